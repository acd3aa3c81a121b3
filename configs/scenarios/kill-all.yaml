# Run it with `chaos-ctl run kill-all`.
version: 1
name: kill-all
shows: If all nodes are killed (SIGKILL) simultaneously, every acknowledged write is still on disk.
rounds: 30
guards: {max_down: all}
random:
  every: 200-700ms
  faults:
    - kill: {target: all, downtime: 500ms-1s}
expect: {longest_gap: 5s}
