warren_room(warren_sockets DEPS warren_base OpenSSL::SSL Threads::Threads)
