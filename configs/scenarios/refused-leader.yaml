# Run it with `chaos-ctl run refused-leader`.
version: 1
name: refused-leader
shows: A leader whose connections are refused is replaced, keeps running, and serves no stale reads.
rounds: 10
random:
  every: 300-700ms
  faults:
    - partition: {target: leader, shape: isolate, mode: refuse, for: 1-2s}
load: {read_from: any, keys: 8, mix: {put: 40, get: 60}}
expect: {longest_gap: 5s}
