warren_room(warren_outbound DEPS warren_base warren_plain_sockets CURL::libcurl OpenSSL::SSL Threads::Threads)
