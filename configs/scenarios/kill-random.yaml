# Run it with `chaos-ctl run kill-random`.
version: 1
name: kill-random
shows: If any node is killed (SIGKILL), the cluster stays available, and the node catches up after restarting.
rounds: 20
random:
  every: 200-700ms
  faults:
    - kill: {target: any, downtime: 500ms-2s}
expect: {median_gap: 100ms, longest_gap: 1s}
