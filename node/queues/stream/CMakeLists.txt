warren_room(warren_stream DEPS warren_base warren_amqp warren_metadata warren_queue warren_raft ZLIB::ZLIB)
