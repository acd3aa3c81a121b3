# Run it with `chaos-ctl run isolate-follower`.
version: 1
name: isolate-follower
shows: An isolated follower serves no stale reads, and catches up afterwards.
rounds: 5
random:
  every: 500ms-1s
  faults:
    - partition: {shape: isolate, target: follower, for: 2-3s}
load: {read_from: any}
expect: {longest_gap: 5s}
