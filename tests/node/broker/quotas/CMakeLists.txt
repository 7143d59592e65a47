warren_test(quotas_test DEPS warren_amqp091)
