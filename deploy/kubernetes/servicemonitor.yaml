apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: warren
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: warren
  endpoints:
    - port: metrics
      interval: 15s
    - port: metrics
      path: /metrics/conditions
      interval: 60s
      relabelings:
        - {targetLabel: job, replacement: conditions}
