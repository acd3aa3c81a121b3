# A three-node cluster for Kubernetes 1.28 or later. See docs/guides/helm.md.
# Generated from the Helm chart by scripts/release/check-chart --write.
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: raft
  labels: {app: raft}
spec:
  podSelector: {matchLabels: {app: raft}}
  policyTypes: [Ingress]
  ingress:
    - from: [{podSelector: {matchLabels: {app: raft}}}]
    - from: [{podSelector: {matchLabels: {client-of: raft}}}]
      ports: [{port: 7101}]
    - ports: [{port: 7101}]
    - ports: [{port: 7201}]
---
# A three-node cluster tolerates one failure, so only one pod at a time may be evicted.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: raft
  labels: {app: raft}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app: raft}}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: raft
  labels: {app: raft}
data:
  cluster.yaml: |
    access:
      admin: all
    cluster:
      listen: 0.0.0.0
      name: raft
    storage:
      dir: /data/raft
    tls:
      dir: /etc/raft-certs
      name: raft
      overlap: 5m
    nodes:
      - {id: 1, addr: "raft-1.raft:7001"}
      - {id: 2, addr: "raft-2.raft:7001"}
      - {id: 3, addr: "raft-3.raft:7001"}
---
# The headless Service gives each pod a DNS name. Names must resolve before pods are ready, because readiness depends on the peers.
apiVersion: v1
kind: Service
metadata:
  name: raft
  labels: {app: raft}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: raft}
  ports:
    - {name: peer, port: 7001}
    - {name: client, port: 7101}
    - {name: http, port: 7201}
---
# Routes clients to ready nodes.
apiVersion: v1
kind: Service
metadata:
  name: raft-client
  labels: {app: raft}
spec:
  selector: {app: raft}
  ports: [{name: client, port: 7101}]
---
# Adds and removes members when the cluster file changes. It never bootstraps a cluster.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: raft-members
  labels: {app: raft}
spec:
  # Two pods with different cluster files must not run concurrently.
  strategy: {type: Recreate}
  selector: {matchLabels: {app: raft-members}}
  template:
    metadata:
      labels: {"app":"raft-members","client-of":"raft"}
      annotations: {"replicas":"3"}
    spec:
      restartPolicy: Always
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
        - name: members
          command: ["raft-client","set-config","--file","/etc/raft/cluster.yaml","--watch"]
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
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: raft
  labels: {app: raft}
spec:
  serviceName: raft
  replicas: 3
  ordinals: {start: 1}
  # A node cannot become ready without its peers, so the pods must start in parallel.
  podManagementPolicy: Parallel
  minReadySeconds: 5
  selector: {matchLabels: {app: raft}}
  template:
    metadata:
      # A configuration change restarts the pods. Membership and permission changes apply without a restart.
      labels: {"app":"raft"}
      annotations: {"checksum":"6abfcab156c04565"}
    spec:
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
      terminationGracePeriodSeconds: 3600
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector: {matchLabels: {app: raft}}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: {matchLabels: {app: raft}}
      containers:
        - name: raft
          args: [--join, --log-format, json]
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
            - {name: RAFT_EXIT_FILE, value: /dev/termination-log}
            - name: RAFT_ID
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}}
          ports:
            - {name: peer, containerPort: 7001}
            - {name: client, containerPort: 7101}
            - {name: http, containerPort: 7201}
          # Rolling updates ignore the disruption budget, so the pod itself waits until it is safe to stop.
          lifecycle:
            preStop:
              exec:
                command: [raft-client, health, --can-stop, --allow-shutdown, --timeout, 3600s,
                  --config, /etc/raft/cluster.yaml, --endpoints, "localhost:7101"]
          livenessProbe:
            httpGet: {path: /livez, port: http}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 3
            terminationGracePeriodSeconds: 10
          readinessProbe: {httpGet: {path: /readyz, port: http}, periodSeconds: 2, timeoutSeconds: 2}
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: "1"
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: config, mountPath: /etc/raft, readOnly: true}
            - {name: certs, mountPath: /etc/raft-certs, readOnly: true}
            - {name: admin, mountPath: /etc/raft-admin, readOnly: true}
      volumes:
        - {name: config, configMap: {name: raft}}
        - {name: certs, secret: {secretName: raft-certs}}
        - {name: admin, secret: {secretName: raft-certs, items: [{key: admin.pem, path: admin.pem}]}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 20Gi}}
---
# Bootstraps the cluster if all nodes respond and none has data. This is not a hook, because Helm may wait for ready pods before a hook.
apiVersion: batch/v1
kind: Job
metadata:
  name: raft-found-1
  labels: {app: raft}
spec:
  ttlSecondsAfterFinished: 600
  template:
    metadata:
      labels: {"app":"raft-found","client-of":"raft"}
    spec:
      restartPolicy: OnFailure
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
        - name: found
          command: ["raft-client","set-config","--file","/etc/raft/cluster.yaml","--bootstrap","--timeout","24h"]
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
