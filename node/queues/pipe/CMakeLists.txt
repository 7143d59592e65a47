warren_room(warren_pipe DEPS warren_base warren_metadata warren_queue warren_raft warren_stream TOGETHER ALONE home_side.cpp)
