# See docs/guides/helm.md. The cluster and its Kubernetes objects are named after the release.
image: raft:0.3.0
imagePullSecrets: []

# The number of nodes, from 1 to 9.
replicas: 3

# The role and leader priority of single nodes, by ID: {"1": {priority: 10}, "4": {role: learner}}. See docs/guides/members.md.
nodes: {}

# The Kubernetes DNS domain. If empty, hostnames resolve only within the release namespace. Do not change it after installation.
clusterDomain: cluster.local

# Additional cluster file settings (docs/reference/settings.md), such as `access` or `raft`.
# For IPv6-only pods, set `cluster: {listen: "::"}`.
config: {}

tls:
  # The Secret that holds the certificates. Defaults to NAME-certs.
  secret: ""
  # A cert-manager issuer, such as {name: raft-ca, kind: Issuer}. If set, cert-manager creates the Secret above and NAME-admin.
  issuer: {}

# A Secret that holds the root user's password. If set, clients must authenticate as a user, unless `config.access` lists them.
rootPassword:
  secret: ""
  key: password

# Each node's persistent volume. Kubernetes rejects changes after installation.
storage:
  size: 20Gi
  className: ""

# Resources for each node, and for the recovery and restore jobs. The memory limit determines how much data the cluster can store,
# and Kubernetes reserves all of that memory. Set a CPU limit only if a resource quota requires one: a throttled leader loses
# its leadership.
resources:
  requests: {cpu: "1"}
  limits: {memory: 2Gi}

# Resources for all other jobs, and for the NAME-members pod.
jobResources:
  requests: {cpu: 10m, memory: 32Mi}
  limits: {memory: 512Mi}

# The next four values apply to all pods, including job pods.
podLabels: {}
podAnnotations: {}
# If the platform assigns user and group IDs, as OpenShift does, set runAsUser, runAsGroup and fsGroup to null.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
containerSecurityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}

# Schedules each node on a separate machine (pod anti-affinity). Set to false to try the chart on fewer machines.
separateMachines: true
nodeSelector: {}
tolerations: []
priorityClassName: ""

# The maximum time that a terminating pod waits until it is safe to stop.
terminationGracePeriodSeconds: 3600

# Only nodes can reach the peer port. Each list is the `from` field of a NetworkPolicy rule. An empty list allows all sources.
networkPolicy:
  enabled: true
  clients: []
  monitoring: []

# Prometheus Operator resources, and the labels that it selects them by.
monitoring:
  podMonitor: false
  # The alerts cover all clusters that a Prometheus scrapes, so enable them in one release only.
  prometheusRule: false
  labels: {}

# Scheduled backups. To enable them, set `claim` to an existing PersistentVolumeClaim.
backup:
  claim: ""
  schedule: "0 3 * * *"
  keep: 7

# Disaster recovery after quorum loss: on install, creates a new cluster from this node's volume. A running cluster is not affected.
# While this value is set, Helm fails unless the cluster has a leader.
recover:
  node: 0

# Like `recover`, but creates the cluster from a backup file on an existing PersistentVolumeClaim.
restore:
  claim: ""
  file: ""

# `helm install` bootstraps the cluster automatically. With `helm template` or tools based on it, set this for the first apply only:
# while it is set, any apply bootstraps an empty cluster if all volumes are empty.
found: false

# The `helm test` workload. The rate is in requests per second.
verify:
  duration: 1m
  rate: 100
