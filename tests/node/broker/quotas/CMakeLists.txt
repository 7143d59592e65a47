warren_test(quotas_test WITH_BROKER DEPS warren_amqp091)
