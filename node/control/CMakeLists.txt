warren_room(warren_control DEPS warren_stats warren_contents warren_standby warren_migration
            FOLDERS alteration backup balancing checks clients contents federation leader messages migration rebalance repair resources standby views
            TOGETHER ALONE admin_lifecycle.cpp admin_list.cpp admin_policies.cpp admin_recover.cpp admin_replicas.cpp
            admin_status.cpp)
