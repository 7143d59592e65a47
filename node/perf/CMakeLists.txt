warren_room(warren_perf DEPS warren_base warren_amqp Boost::headers Boost::json OpenSSL::SSL Threads::Threads TOGETHER)
