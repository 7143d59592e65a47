warren_room(warren_outbound DEPS warren_base CURL::libcurl OpenSSL::SSL Threads::Threads)
