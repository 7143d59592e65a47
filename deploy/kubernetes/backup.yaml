# A nightly backup with messages. Add this file to the resources in kustomization.yaml.
# Choose a storage class whose volumes do not share the fate of the brokers' volumes.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: warren-backups
spec:
  accessModes: ["ReadWriteOnce"]
  resources:
    requests:
      storage: 50Gi
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: warren-backup
spec:
  schedule: "0 2 * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 2
      # A backup that hangs must not keep the next one from starting.
      activeDeadlineSeconds: 72000
      template:
        metadata:
          labels:
            # The services and the disruption budget select the name `warren`, which this pod must not have.
            app.kubernetes.io/name: warren-backup
        spec:
          restartPolicy: Never
          enableServiceLinks: false
          automountServiceAccountToken: false
          securityContext:
            runAsUser: 999
            runAsGroup: 999
            runAsNonRoot: true
            fsGroup: 999
            fsGroupChangePolicy: OnRootMismatch
            seccompProfile:
              type: RuntimeDefault
          containers:
            - name: backup
              image: localhost/warren:0.9.0
              imagePullPolicy: IfNotPresent
              command: ["/usr/lib/warren/scheduled-backup"]
              env:
                - name: POD_NAMESPACE
                  valueFrom:
                    fieldRef:
                      fieldPath: metadata.namespace
                - name: RABBITMQ_USE_LONGNAME
                  value: "true"
                - name: RABBITMQ_ERLANG_COOKIE
                  valueFrom:
                    secretKeyRef:
                      name: warren
                      key: cookie
                - name: WARREN_BACKUP_NODES
                  value: >-
                    rabbit@warren-0.warren-nodes.$(POD_NAMESPACE).svc
                    rabbit@warren-1.warren-nodes.$(POD_NAMESPACE).svc
                    rabbit@warren-2.warren-nodes.$(POD_NAMESPACE).svc
                - name: WARREN_BACKUP_DIR
                  value: /backups
                - name: WARREN_BACKUP_KEEP
                  value: "7"
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities:
                  drop: ["ALL"]
              resources:
                requests:
                  cpu: 100m
                  memory: 128Mi
                limits:
                  memory: 512Mi
              volumeMounts:
                - name: backups
                  mountPath: /backups
          volumes:
            - name: backups
              persistentVolumeClaim:
                claimName: warren-backups
