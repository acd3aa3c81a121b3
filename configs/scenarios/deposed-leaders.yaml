# Run it with `chaos-ctl run deposed-leaders`.
version: 1
name: deposed-leaders
shows: A deposed leader that rejoins right after the election wins no votes with its stale log, and returns no stale data. Its delayed messages erase no entries.
needs: {faults: [partition]}
rounds: 10
guards: {max_down: all}
random:
  every: 200-400ms
  faults:
    # The old leader returns with the longer log, and only its successor has the newest entries.
    - weight: 2
      until: last_step
      link: {links: all, delay: 30ms, for: 1m}
      then:
        - {wait: 100ms, until: next_step, partition: {target: leader, mode: refuse, for: 30s}}
        - {after: first_commit, until: new_leader, partition: {target: leader, mode: refuse, for: 5s}}
    # Its clients are still waiting when their entries are overwritten.
    - {until: new_leader, partition: {target: leader, mode: refuse, for: 5s}}
    # It resumes, unaware of the elapsed time and of its successor.
    - weight: 2
      partition: {target: leader, for: 2s}
      then:
        - {until: new_leader, pause: {target: leader, for: 5s}}
    # Messages are reordered, so the last ones that its followers receive are stale.
    - weight: 2
      until: next_step
      link: {links: all, hold: 2-3s, for: 3s}
      then:
        - {wait: 1-2s, until: new_leader, pause: {target: leader, for: 5s}}
load: {concurrency: 24, keys: 4, mix: {put: 40, get: 60}, read_from: any}
expect: {longest_gap: 30s}
