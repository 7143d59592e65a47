warren_room(warren_raft DEPS warren_base)
