apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: warren
spec:
  serviceName: warren-nodes
  replicas: 3
  # Pods start in parallel, because after a power loss a node waits for a majority of the others.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      app.kubernetes.io/name: warren
  template:
    metadata:
      labels:
        app.kubernetes.io/name: warren
    spec:
      enableServiceLinks: false
      automountServiceAccountToken: false
      # The commands of the stop hook may take 4200 s, and the node needs time to stop afterwards.
      terminationGracePeriodSeconds: 4260
      securityContext:
        runAsUser: 999
        runAsGroup: 999
        runAsNonRoot: true
        fsGroup: 999
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      topologySpreadConstraints:
        # Change this to DoNotSchedule if every Kubernetes node has a zone.
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: warren
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: warren
      containers:
        - name: broker
          image: localhost/warren:0.9.0
          imagePullPolicy: IfNotPresent
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            # Kubernetes 1.35 and later copy this label from the node to the pod. Without it, the value is empty.
            - name: POD_ZONE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['topology.kubernetes.io/zone']
            - name: RABBITMQ_USE_LONGNAME
              value: "true"
            - name: RABBITMQ_NODENAME
              value: rabbit@$(POD_NAME).warren-nodes.$(POD_NAMESPACE).svc
            - name: RABBITMQ_LOGS
              value: "-"
            - name: RABBITMQ_ERLANG_COOKIE
              valueFrom:
                secretKeyRef:
                  name: warren
                  key: cookie
            # The secret has this key only while the cookie is being changed (docs/operate/maintenance.md).
            - name: RABBITMQ_ERLANG_COOKIE_PREVIOUS
              valueFrom:
                secretKeyRef:
                  name: warren
                  key: previous-cookie
                  optional: true
            - name: RABBITMQ_DEFAULT_USER
              valueFrom:
                secretKeyRef:
                  name: warren
                  key: username
            - name: RABBITMQ_DEFAULT_PASS
              valueFrom:
                secretKeyRef:
                  name: warren
                  key: password
          ports:
            - name: amqp
              containerPort: 5672
            - name: management
              containerPort: 15672
            - name: metrics
              containerPort: 15692
            - name: mqtt
              containerPort: 1883
            - name: stomp
              containerPort: 61613
            - name: web-mqtt
              containerPort: 15675
            - name: web-stomp
              containerPort: 15674
            - name: stream
              containerPort: 5552
            - name: nodes
              containerPort: 25672
            - name: standby
              containerPort: 26672
          # A node that is waiting for the others counts as alive, so that it is not killed. The probe needs no DNS.
          livenessProbe:
            exec:
              command: ["rabbitmq-diagnostics", "-q", "ping"]
            initialDelaySeconds: 30
            periodSeconds: 30
            timeoutSeconds: 15
            failureThreshold: 5
            # A hung node ends only when it is killed, which must not wait for the pod's long grace period.
            terminationGracePeriodSeconds: 60
          # The port is closed while the node starts, is in maintenance, has a hung disc, or is cut off from the majority.
          readinessProbe:
            tcpSocket:
              port: amqp
            periodSeconds: 5
          lifecycle:
            # The first command gives up early when all remaining pods are being stopped.
            # The second one waits longer, but only while a running pod still lacks its copies.
            preStop:
              exec:
                command:
                  - sh
                  - -c
                  - >-
                    rabbitmq-upgrade -t 540 await_online_quorum_plus_one;
                    rabbitmq-upgrade -t 3600 await_rebuilt_copies;
                    rabbitmq-upgrade -t 60 drain
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: ["ALL"]
          resources:
            requests:
              cpu: 250m
              # The memory watermark follows the limit. Kubernetes evicts first the pods that exceed their request.
              memory: 2Gi
            limits:
              memory: 2Gi
          volumeMounts:
            - name: data
              mountPath: /var/lib/rabbitmq
            - name: config
              mountPath: /etc/rabbitmq/conf.d
            - name: scratch
              mountPath: /tmp
      volumes:
        - name: config
          configMap:
            name: warren
        - name: scratch
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: ["ReadWriteOnce"]
        resources:
          requests:
            storage: 10Gi
