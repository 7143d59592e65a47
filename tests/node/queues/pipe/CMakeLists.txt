warren_test(pipe_test WITH_BROKER DEPS warren_amqp091)
