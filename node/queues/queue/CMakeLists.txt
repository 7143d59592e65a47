warren_room(warren_queue DEPS warren_base warren_raft TOGETHER)
