# Run it with `chaos-ctl run old-entries`.
version: 1
name: old-entries
shows: No committed entry is lost when successive leaders are isolated, each with unreplicated entries.
needs: {faults: [partition]}
rounds: 4
# If a node applied a wrong entry, frequent snapshots would overwrite its state before a check saw
# it.
snapshot: 5000
guards: {max_down: all}
random:
  every: 300-600ms
  faults:
    # Figure 8 of the Raft paper. The first leader rejoins, and replicates some of its old entries.
    # Then the second leader rejoins with entries from a higher term.
    - until: last_step
      link: {links: all, delay: 40ms, rate: 32k, for: 1m}
      then:
        - {wait: 200ms, partition: {target: leader, mode: refuse, for: 5s}}
        - {after: new_leader, until: next_step, partition: {target: leader, mode: refuse, for: 30s}}
        - {after: first_commit, until: new_leader, partition: {target: leader, mode: refuse, for: 5s}}
load: {concurrency: 30}
expect: {longest_gap: 30s}
