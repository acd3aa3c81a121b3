# Kills node 1. Kubernetes restarts it.
apiVersion: chaos-mesh.org/v1alpha1
kind: PodChaos
metadata: {name: raft-kill}
spec:
  action: container-kill
  mode: all
  selector: {labelSelectors: {statefulset.kubernetes.io/pod-name: raft-1}}
  containerNames: [raft]
