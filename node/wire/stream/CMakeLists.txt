warren_room(warren_stream_wire DEPS warren_base TOGETHER)
