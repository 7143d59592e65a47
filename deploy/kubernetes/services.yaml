# DNS names for the pods. They are needed before the pods are ready, because the pods find each other at startup.
apiVersion: v1
kind: Service
metadata:
  name: warren-nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: warren
  ports:
    - name: nodes
      port: 25672
---
# What clients connect to.
apiVersion: v1
kind: Service
metadata:
  name: warren
spec:
  selector:
    app.kubernetes.io/name: warren
  ports:
    - name: amqp
      port: 5672
    - name: management
      port: 15672
    - name: metrics
      port: 15692
    # These answer once their plugins are enabled.
    - name: mqtt
      port: 1883
    - name: stomp
      port: 61613
    - name: web-mqtt
      port: 15675
    - name: web-stomp
      port: 15674
    - name: stream
      port: 5552
