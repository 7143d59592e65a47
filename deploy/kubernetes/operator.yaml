# With RabbitMQ's cluster operator: the same object as for RabbitMQ, with another image.
apiVersion: rabbitmq.com/v1beta1
kind: RabbitmqCluster
metadata:
  name: broker
spec:
  replicas: 3
  image: localhost/warren:0.9.0  # as kustomization.yaml builds it, or in your registry
  rabbitmq:
    # Optional. A pod on a new volume then waits for its peers, and replaces its old identity.
    additionalConfig: |
      cluster_formation.target_cluster_size_hint = 3
      warren.founding_wait = infinity
      warren.replace_lost_identity = true
