# docs/guides/helm.md describes the chart. The name of the release is the name of the cluster and of its objects.
image: raft:0.1.4
imagePullSecrets: []

# The number of nodes, from 1 to 9.
replicas: 3

# The end of the full host names. With "", the names work only in the namespace of the cluster. Do not change it after the installation.
clusterDomain: cluster.local

# Further keys of the cluster file (docs/reference/settings.md), such as `access` or `raft`.
# For pods with IPv6 addresses only, write `cluster: {listen: "::"}`.
config: {}

tls:
  # The secret with the certificates. The default is NAME-certs.
  secret: ""
  # An issuer of cert-manager, such as {name: raft-ca, kind: Issuer}. It then writes this secret, and the secret NAME-admin.
  issuer: {}

# A secret with the password of the user root. With it, clients need a user, unless `config.access` lists them.
rootPassword:
  secret: ""
  key: password

# The volume of each node. Kubernetes refuses later changes.
storage:
  size: 20Gi
  className: ""

# The resources of each node, and of the job that recovers or restores its data. The limit of the memory determines how much data the
# cluster takes, and Kubernetes reserves all of it. Limit the processor only if a quota demands it: a leader that has to pause loses
# its leadership.
resources:
  requests: {cpu: "1"}
  limits: {memory: 2Gi}

# The resources of all other jobs, and of the pod NAME-members.
jobResources:
  requests: {cpu: 10m, memory: 32Mi}
  limits: {memory: 512Mi}

# The next four values apply to all pods, including those of jobs.
podLabels: {}
podAnnotations: {}
# If the cluster assigns the ids, as OpenShift does, set runAsUser, runAsGroup and fsGroup to null.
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

# Each node needs a machine of its own. Write false for a trial on fewer machines.
separateMachines: true
nodeSelector: {}
tolerations: []
priorityClassName: ""

# How long a pod that should stop waits until the cluster can spare it.
terminationGracePeriodSeconds: 3600

# Only nodes reach the port for peers. The lists are the `from` of a NetworkPolicy, and an empty list admits everybody.
networkPolicy:
  enabled: true
  clients: []
  monitoring: []

# Objects for the Prometheus Operator, with the labels by which it selects them.
monitoring:
  podMonitor: false
  # The alerts cover all clusters that a Prometheus scrapes, so enable them in one release only.
  prometheusRule: false
  labels: {}

# Writes backups to an existing PersistentVolumeClaim, if `claim` names one.
backup:
  claim: ""
  schedule: "0 3 * * *"
  keep: 7

# At the installation, makes a new cluster from the claim of this node, after a majority is lost. It changes no running cluster.
# While this value is set, Helm fails unless the cluster has a leader.
recover:
  node: 0

# The same from this backup, on an existing PersistentVolumeClaim.
restore:
  claim: ""
  file: ""

# `helm install` founds the cluster by itself. With `helm template` and tools that build on it, set this value for the first apply only:
# each apply with it founds an empty cluster if all volumes are empty.
found: false

# The load of `helm test`, with its requests per second.
verify:
  duration: 1m
  rate: 100
