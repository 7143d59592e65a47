warren_room(warren_offline DEPS warren_control TOGETHER)
