warren_room(warren_membership DEPS warren_metadata warren_raft Boost::json fmt::fmt)
