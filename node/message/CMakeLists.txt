warren_room(warren_message DEPS warren_base)
