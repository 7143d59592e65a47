warren_room(warren_shovel DEPS warren_base warren_amqp Boost::json fmt::fmt TOGETHER)
