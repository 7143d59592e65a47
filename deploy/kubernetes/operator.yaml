# With RabbitMQ's cluster operator: the same object as for RabbitMQ, with another image.
apiVersion: rabbitmq.com/v1beta1
kind: RabbitmqCluster
metadata:
  name: broker
spec:
  replicas: 3
  image: localhost/warren:0.4.0  # as kustomization.yaml builds it, or in your registry
