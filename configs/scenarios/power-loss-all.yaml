# Run it with `chaos-ctl run power-loss-all`.
version: 1
name: power-loss-all
shows: Every acknowledged write survives a simultaneous power loss on all nodes.
rounds: 10
guards: {max_down: all}
random:
  every: 500ms-1s
  faults:
    - power_loss: {target: all, downtime: 300-600ms}
expect: {longest_gap: 10s}
