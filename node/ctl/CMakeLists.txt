warren_room(warren_ctl DEPS warren_backup warren_base warren_config warren_membership warren_calls Boost::headers Boost::json OpenSSL::Crypto ZLIB::ZLIB
            FOLDERS backup balancing commands invocation migrate output runners
            TOGETHER ALONE commands_cluster.cpp commands_diagnostics.cpp commands_nodes.cpp commands_objects.cpp
            commands_policies.cpp commands_streams.cpp commands_users.cpp help.cpp)
