# Run it with `chaos-ctl run snapshot-catchup`.
version: 1
name: snapshot-catchup
shows: A node that needs entries the leader has already compacted receives a snapshot under load, and catches up.
rounds: 3
random:
  every: 500ms-1s
  faults:
    - {weight: 1, until: snapshot_needed, partition: {target: follower, shape: isolate, for: 1m}}
    - {weight: 1, until: snapshot_needed, kill: {target: follower, downtime: 1m}}
expect: {longest_gap: 2s}
