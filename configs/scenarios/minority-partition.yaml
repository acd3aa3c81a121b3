# Run it with `chaos-ctl run minority-partition`.
version: 1
name: minority-partition
shows: Nodes without a quorum acknowledge no writes, and the majority side stays available.
nodes: 5
rounds: 8
random:
  every: 500ms-1s
  faults:
    - {weight: 2, partition: {shape: halves, for: 2-4s}}
    - {weight: 1, partition: {shape: isolate, target: leader, for: 2-4s}}
    - {weight: 1, partition: {shape: isolate, target: leader, mode: refuse, for: 2-4s}}
load: {read_from: any}
expect: {longest_gap: 5s}
