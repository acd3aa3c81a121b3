# Run it with `chaos-ctl run broken-elections`.
version: 1
name: broken-elections
shows: A node that loses power mid-election, during or right after an fsync, restarts and loses no writes.
needs: {faults: [power_loss]}
rounds: 6
guards: {max_down: all}
random:
  every: 300-600ms
  faults:
    - kill: {target: leader, downtime: 500ms-2s}
      then:
        - {after: sync, power_loss: {target: any, downtime: 50-300ms}}
    # With slow disks, the power loss hits while a term or vote is being synced, and can cause a
    # torn write.
    - weight: 2
      kill: {target: leader, downtime: 500ms-2s}
      then:
        - {until: last_step, slow_disk: {target: all, sync: 300ms, for: 30s}}
        - {after: sync, wait: 0-900ms, power_loss: {target: all, downtime: 50-300ms}}
expect: {longest_gap: 30s}
