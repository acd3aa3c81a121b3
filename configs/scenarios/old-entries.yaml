# Run it with `chaos-ctl run old-entries`.
version: 1
name: old-entries
shows: Leaders that are cut off one after another, each with entries that the others lack, lose no committed entry.
needs: {faults: [partition]}
rounds: 4
# Frequent snapshots would overwrite the state of a node that has applied a wrong entry, before a check sees it.
snapshot: 5000
guards: {max_down: all}
random:
  every: 300-600ms
  faults:
    # Figure 8 of the Raft paper. The first leader returns, and sends a part of its old entries. Then the second
    # leader returns, whose entries have a higher term.
    - until: last_step
      link: {links: all, delay: 40ms, rate: 32k, for: 1m}
      then:
        - {wait: 200ms, partition: {target: leader, mode: refuse, for: 5s}}
        - {after: new_leader, until: next_step, partition: {target: leader, mode: refuse, for: 30s}}
        - {after: first_commit, until: new_leader, partition: {target: leader, mode: refuse, for: 5s}}
load: {concurrency: 30}
expect: {longest_gap: 30s}
