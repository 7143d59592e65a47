# Three brokers as one cluster; no rights on the Kubernetes API are needed.
#
#   docker build -t localhost/warren:0.9.0 -f deploy/container/Containerfile .
#   kind load docker-image localhost/warren:0.9.0      (or: minikube image load; or push it, and change `images` below)
#   kubectl create secret generic warren --from-literal=cookie="$(openssl rand -hex 32)" \
#     --from-literal=username=admin --from-literal=password="$(openssl rand -hex 16)"
#   kubectl apply -k deploy/kubernetes
#
# servicemonitor.yaml is for clusters with the Prometheus operator: add it below.
# backup.yaml makes a backup every night: add it below.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
labels:
  - pairs:
      app.kubernetes.io/name: warren
resources:
  - services.yaml
  - statefulset.yaml
  - disruption-budget.yaml
configMapGenerator:
  - name: warren
    files:
      - 20-cluster.conf
      - 30-zone.conf
images:
  - name: localhost/warren
    newName: localhost/warren  # or the registry that you pushed the image to
    newTag: 0.9.0
