warren_room(warren_control DEPS warren_stats warren_contents warren_standby warren_migration ZLIB::ZLIB
            FOLDERS alteration backup balancing checks clients contents copies definitions explain federation host leader listings
                    members messages migration policies rebalance repair resources standby timeline verdict views)
