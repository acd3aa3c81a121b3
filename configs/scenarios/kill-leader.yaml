# Run it with `chaos-ctl run kill-leader`.
version: 1
name: kill-leader
shows: If the leader is killed (SIGKILL), writes resume quickly, and none is lost.
rounds: 30
random:
  every: 200-700ms
  faults:
    - kill: {target: leader, downtime: 500ms-1s}
expect: {median_gap: 100ms, longest_gap: 1s}
