warren_test(broker_test WITH_BROKER DEPS warren_amqp091 FOLDERS definitions fairness policies ../clients ../protocols/amqp091)
