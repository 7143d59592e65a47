warren_room(warren_net DEPS warren_clients warren_config OpenSSL::SSL Threads::Threads TOGETHER)
