warren_room(warren_net DEPS warren_broker warren_config OpenSSL::SSL Threads::Threads TOGETHER)
