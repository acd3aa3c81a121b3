# The workload for these Chaos Mesh faults.
# Generated from the Helm chart by scripts/release/check-chart --write.
---
# Writes keys, reads them all back, and deletes them. The job fails if the cluster has lost an acknowledged write or applied one twice.
apiVersion: batch/v1
kind: Job
metadata:
  name: raft-verify
  labels: {app: raft}
  annotations: {helm.sh/hook: test}
spec:
  backoffLimit: 0
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      labels: {"app":"raft-verify","client-of":"raft"}
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: verify
          command: ["raft-client","bench","--verify","--no-files","--duration","10m","--rate","100"]
          image: raft:0.3.0
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          env:
            - {name: RAFT_CONFIG, value: /etc/raft/cluster.yaml}
            - {name: RAFT_CERT, value: /etc/raft-admin/admin.pem}
          resources:
            limits:
              memory: 512Mi
            requests:
              cpu: 10m
              memory: 32Mi
          volumeMounts:
            - {name: config, mountPath: /etc/raft, readOnly: true}
            - {name: admin, mountPath: /etc/raft-admin, readOnly: true}
      volumes:
        - {name: config, configMap: {name: raft}}
        - {name: admin, secret: {secretName: raft-certs, items: [{key: admin.pem, path: admin.pem}]}}
