# Run it with `chaos-ctl run early-acks`.
version: 1
name: early-acks
shows: If the leader dies and the followers lose power, they elect a leader that has every acknowledged write.
needs: {faults: [power_loss]}
rounds: 8
guards: {max_down: all}
random:
  every: 200-400ms
  faults:
    # With slow disks, an entry that a follower acknowledges before its fsync is not yet durable.
    - until: last_step
      slow_disk: {target: all, sync: 150ms, for: 30s}
      then:
        - {wait: 200-500ms, until: new_leader, kill: {target: leader, downtime: 10s}}
        - power_loss: {target: all, downtime: 50-100ms}
expect: {longest_gap: 30s}
