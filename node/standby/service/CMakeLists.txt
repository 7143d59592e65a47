warren_room(warren_standby DEPS warren_runtime warren_standby_link OpenSSL::SSL)
