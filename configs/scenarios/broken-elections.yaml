# Run it with `chaos-ctl run broken-elections`.
version: 1
name: broken-elections
shows: A node that loses power in an election, right after a sync, starts again and loses no write.
needs: {faults: [power_loss]}
rounds: 6
guards: {max_down: all}
random:
  every: 300-600ms
  faults:
    - kill: {target: leader, downtime: 500ms-2s}
      then:
        - {after: sync, power_loss: {target: any, downtime: 50-300ms}}
expect: {longest_gap: 30s}
