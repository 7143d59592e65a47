# One broker with its data in a volume: docker compose -f deploy/compose.yaml up -d
services:
  broker:
    image: ${WARREN_IMAGE:-warren}
    build:
      context: ..
      dockerfile: deploy/container/Containerfile
    hostname: broker  # part of the node's name, and so of its data folder's
    ports:
      - "5672:5672"
      - "15672:15672"
      # MQTT, STOMP, their WebSocket forms and the stream protocol answer once their plugins are enabled.
      - "1883:1883"
      - "61613:61613"
      - "15675:15675"
      - "15674:15674"
      - "5552:5552"
    environment:
      RABBITMQ_DEFAULT_USER: ${RABBITMQ_DEFAULT_USER:-guest}
      RABBITMQ_DEFAULT_PASS: ${RABBITMQ_DEFAULT_PASS:-guest}
    volumes:
      - data:/var/lib/rabbitmq
    healthcheck:
      test: ["CMD", "rabbitmq-diagnostics", "-q", "ping"]
      interval: 10s
      timeout: 10s
      retries: 5
    stop_grace_period: 60s
    restart: unless-stopped
volumes:
  data:
