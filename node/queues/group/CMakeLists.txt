warren_room(warren_group DEPS warren_base warren_queue warren_pipe TOGETHER)
