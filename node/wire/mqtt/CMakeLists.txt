warren_room(warren_wire_mqtt DEPS warren_base TOGETHER)
