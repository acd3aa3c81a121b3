# Run it with `chaos-ctl run power-loss`.
version: 1
name: power-loss
shows: A power loss on one node or all nodes drops unsynced data, but every acknowledged write survives.
rounds: 15
guards: {max_down: all}
random:
  every: 300-800ms
  faults:
    - {weight: 2, power_loss: {target: all, downtime: 300-600ms}}
    - {weight: 1, power_loss: {target: leader, downtime: 500ms-1s}}
    - {weight: 1, power_loss: {target: majority, downtime: 500ms-1s}}
expect: {longest_gap: 10s}
