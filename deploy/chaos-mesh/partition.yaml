# Partitions node 1 from its peers for 30 seconds. Clients can still reach all nodes.
apiVersion: chaos-mesh.org/v1alpha1
kind: NetworkChaos
metadata: {name: raft-partition}
spec:
  action: partition
  mode: all
  selector: {labelSelectors: {statefulset.kubernetes.io/pod-name: raft-1}}
  direction: both
  target:
    mode: all
    selector:
      labelSelectors: {app: raft}
      expressionSelectors: [{key: statefulset.kubernetes.io/pod-name, operator: NotIn, values: [raft-1]}]
  duration: 30s
