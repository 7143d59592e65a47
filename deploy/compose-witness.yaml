# Two brokers and a witness. Either broker goes on when the other dies (docs/operate/witness.md):
#
#   export RABBITMQ_ERLANG_COOKIE=$(openssl rand -hex 32)       # keep it: all nodes need the same
#   docker compose -f deploy/compose-witness.yaml up -d
x-broker: &broker
  image: ${WARREN_IMAGE:-warren}
  healthcheck:
    test: ["CMD", "rabbitmq-diagnostics", "-q", "check_running"]
    interval: 10s
    timeout: 10s
    retries: 12
  stop_grace_period: 60s
  restart: unless-stopped

x-environment: &environment
  RABBITMQ_ERLANG_COOKIE: ${RABBITMQ_ERLANG_COOKIE:?set it to a long secret that only these nodes know}
  # The old cookie, while the cookie is being changed (docs/operate/maintenance.md).
  RABBITMQ_ERLANG_COOKIE_PREVIOUS: ${RABBITMQ_ERLANG_COOKIE_PREVIOUS:-}
  RABBITMQ_DEFAULT_USER: ${RABBITMQ_DEFAULT_USER:-guest}
  RABBITMQ_DEFAULT_PASS: ${RABBITMQ_DEFAULT_PASS:-guest}

# The ports of each broker: AMQP and management; then, with their plugins, MQTT, STOMP, both over WebSocket, and streams.
services:
  broker1:
    <<: *broker
    hostname: broker1
    environment: *environment
    ports: ["5672:5672", "15672:15672", "1883:1883", "61613:61613", "15675:15675", "15684:15674", "5552:5552"]
    volumes: ["data1:/var/lib/rabbitmq", "./container/20-witness-cluster.conf:/etc/rabbitmq/conf.d/20-cluster.conf:ro"]
  broker2:
    <<: *broker
    hostname: broker2
    environment: *environment
    ports: ["5673:5672", "15673:15672", "1884:1883", "61614:61613", "15676:15675", "15685:15674", "5553:5552"]
    volumes: ["data2:/var/lib/rabbitmq", "./container/20-witness-cluster.conf:/etc/rabbitmq/conf.d/20-cluster.conf:ro"]
  # The witness stores no messages and takes no clients.
  witness:
    <<: *broker
    hostname: witness
    environment: *environment
    volumes:
      - "witness:/var/lib/rabbitmq"
      - "./container/20-witness-cluster.conf:/etc/rabbitmq/conf.d/20-cluster.conf:ro"
      - "./container/30-witness.conf:/etc/rabbitmq/conf.d/30-witness.conf:ro"

volumes:
  data1:
  data2:
  witness:
