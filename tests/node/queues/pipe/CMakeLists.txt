warren_test(pipe_test DEPS warren_amqp091)
