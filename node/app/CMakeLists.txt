warren_room(warren_app DEPS warren_stack warren_bridges warren_mqtt_state warren_mqtt warren_stomp warren_websocket
            warren_stream_protocol warren_outbound warren_logins_http warren_logins_ldap warren_logins_oauth
            warren_amqp091 warren_amqp10 warren_queue_logs warren_references warren_transport warren_membership warren_replica
            warren_storage_disc warren_storage_memory warren_storage_journal warren_storage_scratch warren_balancing
            warren_upgrade
            FOLDERS core)
