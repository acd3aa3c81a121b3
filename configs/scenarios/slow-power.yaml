# Run it with `chaos-ctl run slow-power`.
version: 1
name: slow-power
shows: If all nodes lose power while their disks are slow, a quorum has already synced every acknowledged write.
needs: {faults: [slow_disk, power_loss]}
rounds: 16
guards: {max_down: all, healthy_first: false}
random:
  every: 400ms-1s
  faults:
    - {weight: 2, slow_disk: {target: all, sync: 20-60ms, for: 2-4s}}
    - {weight: 2, power_loss: {target: all, downtime: 200-400ms}}
expect: {longest_gap: 15s}
