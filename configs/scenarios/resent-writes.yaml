# Run it with `chaos-ctl run resent-writes`.
version: 1
name: resent-writes
shows: A write that is in flight during a leader change does not overwrite later writes.
needs: {faults: [partition]}
rounds: 8
snapshot: 20
guards: {max_down: all}
random:
  every: 100-300ms
  faults:
    # The followers receive the leader's last entries, but their acknowledgements are lost. It
    # rejoins while its clients are still waiting, and slow links keep it from catching up
    # immediately.
    - weight: 2
      until: next_step
      partition: {target: leader, shape: one-way-in, for: 30s}
      then:
        - {wait: 100ms, until: next_step, partition: {target: leader, mode: refuse, for: 30s}}
        - {after: new_leader, wait: 100-300ms, link: {links: all, delay: 40ms, for: 700ms}}
    # The links are so slow that nodes retry writes. A follower then restarts from a snapshot taken
    # between a write and its retry.
    - until: last_step
      link: {links: all, delay: 100-400ms, for: 9s}
      then:
        - &restart {wait: 2s, kill: {target: follower, downtime: 100ms}}
        - *restart
        - *restart
        - *restart
load: {concurrency: 24, keys: 4, mix: {put: 40, get: 60}, read_from: any}
expect: {longest_gap: 30s}
