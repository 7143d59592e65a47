warren_test(transport_test DEPS warren_transport FOLDERS auth calls peers sockets)
