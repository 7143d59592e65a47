warren_room(warren_amqp DEPS warren_base warren_message)
