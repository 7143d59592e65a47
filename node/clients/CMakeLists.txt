warren_room(warren_clients DEPS warren_broker)
