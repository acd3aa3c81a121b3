# Delays every fsync on node 1 by 200 ms, for 30 seconds. The pod needs `readOnlyRootFilesystem: false`.
apiVersion: chaos-mesh.org/v1alpha1
kind: IOChaos
metadata: {name: raft-slow-disk}
spec:
  action: latency
  mode: all
  selector: {labelSelectors: {statefulset.kubernetes.io/pod-name: raft-1}}
  containerNames: [raft]
  volumePath: /data
  methods: [fsync]
  delay: 200ms
  duration: 30s
