warren_room(warren_perf DEPS warren_sockets warren_amqp warren_wire_amqp10_client Boost::headers Boost::json OpenSSL::SSL Threads::Threads)
