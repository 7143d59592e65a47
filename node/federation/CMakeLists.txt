warren_room(warren_federation DEPS warren_base warren_amqp warren_shovel Boost::json fmt::fmt)
