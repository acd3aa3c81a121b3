# Run it with `chaos-ctl run leader-storm`.
version: 1
name: leader-storm
shows: Repeated leader crashes, pauses and partitions cause only brief outages, and no data loss.
needs: {faults: [kill, pause, partition]}
nodes: 5
rounds: 20
random:
  every: 200-700ms
  faults:
    - {weight: 5, kill: {target: leader, downtime: 500ms-1s}}
    - {weight: 2, pause: {target: leader, for: 1-2s}}
    - {weight: 2, partition: {target: leader, shape: [isolate, one-way-in, one-way-out], for: 1-3s}}
    - {weight: 1, transfer: {target: follower}}
load: {read_from: any}
expect: {longest_gap: 5s}
