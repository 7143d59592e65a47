warren_test(broker_test DEPS warren_broker FOLDERS definitions policies)
