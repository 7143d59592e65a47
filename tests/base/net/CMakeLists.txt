warren_test(sockets_test DEPS warren_sockets)
