warren_room(warren_net DEPS warren_amqp091 warren_config OpenSSL::SSL Threads::Threads TOGETHER)
