warren_room(warren_routing DEPS warren_base warren_amqp TOGETHER)
