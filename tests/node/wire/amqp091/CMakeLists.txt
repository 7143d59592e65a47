warren_test(amqp_test DEPS warren_amqp)
