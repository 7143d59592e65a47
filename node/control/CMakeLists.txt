warren_room(warren_control DEPS warren_stats warren_contents warren_standby warren_migration ZLIB::ZLIB
            FOLDERS access alteration backup balancing checks clients contents copies definitions explain federation host leader
                    listings members messages migration mqtt policies rebalance repair resources shovels standby streams timeline
                    topology verdict views)
