warren_room(warren_cluster_access DEPS warren_metadata warren_message Boost::json)
