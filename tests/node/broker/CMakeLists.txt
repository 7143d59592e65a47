warren_test(broker_test DEPS warren_amqp091 warren_amqp10 warren_stomp warren_storage_memory FOLDERS definitions fairness policies ../clients ../protocols/amqp091)
