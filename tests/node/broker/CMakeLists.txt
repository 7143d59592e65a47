warren_test(broker_test DEPS warren_amqp091 FOLDERS definitions policies ../clients ../protocols/amqp091)
