warren_room(warren_stomp_wire DEPS warren_base)
