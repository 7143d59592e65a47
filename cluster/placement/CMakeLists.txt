warren_room(warren_placement DEPS warren_metadata warren_raft fmt::fmt)
