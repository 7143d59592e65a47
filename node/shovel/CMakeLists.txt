warren_room(warren_shovel DEPS warren_base warren_message warren_amqp warren_wire_amqp10_client warren_wire_amqp10_message
            Boost::json fmt::fmt)
