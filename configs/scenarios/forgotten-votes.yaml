# Run it with `chaos-ctl run forgotten-votes`.
version: 1
name: forgotten-votes
shows: A node that loses power right after voting does not vote again in the same term.
needs: {faults: [power_loss], checks: [one leader per term]}
rounds: 6
guards: {max_down: all}
random:
  every: 300-600ms
  faults:
    # Slow links keep the new leader's entries from reaching its voter. The old leader has not seen
    # the new term, and becomes a second candidate in it.
    - until: last_step
      link: {links: all, delay: 50ms, for: 30s}
      then: &second_candidate
        - {wait: 200ms, until: next_step, kill: {target: leader, downtime: 30s}}
        - {after: new_leader, until: new_leader, partition: {target: leader, for: 4s}}
        - power_loss: {target: follower, downtime: 50-300ms}
    # With slow disks, a vote sent before its fsync is not yet durable.
    - until: last_step
      slow_disk: {target: all, sync: 10-150ms, for: 30s}
      then: *second_candidate
expect: {longest_gap: 30s}
