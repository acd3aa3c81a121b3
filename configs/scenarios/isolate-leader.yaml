# Run it with `chaos-ctl run isolate-leader`.
version: 1
name: isolate-leader
shows: An isolated leader is replaced, and neither acknowledges writes nor serves stale reads.
rounds: 5
random:
  every: 500ms-1s
  faults:
    - partition: {shape: isolate, target: leader, for: 2-3s}
load: {read_from: any}
expect: {longest_gap: 5s}
