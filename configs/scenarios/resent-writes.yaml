# Run it with `chaos-ctl run resent-writes`.
version: 1
name: resent-writes
shows: A write that is under way while the leader changes does not overwrite later writes.
needs: {faults: [partition]}
rounds: 8
snapshot: 20
guards: {max_down: all}
random:
  every: 100-300ms
  faults:
    # The followers get the last entries of the leader, but it does not learn that. It returns while its clients
    # still wait, and slow links keep it from catching up at once.
    - weight: 2
      until: next_step
      partition: {target: leader, shape: one-way-in, for: 30s}
      then:
        - {wait: 100ms, until: next_step, partition: {target: leader, mode: refuse, for: 30s}}
        - {after: new_leader, wait: 100-300ms, link: {links: all, delay: 40ms, for: 700ms}}
    # The links are so slow that nodes send writes again. So a follower restarts from a snapshot that lies between a write
    # and its repetition.
    - until: last_step
      link: {links: all, delay: 100-400ms, for: 9s}
      then:
        - &restart {wait: 2s, kill: {target: follower, downtime: 100ms}}
        - *restart
        - *restart
        - *restart
load: {concurrency: 24, keys: 4, mix: {put: 40, get: 60}, read_from: any}
expect: {longest_gap: 30s}
