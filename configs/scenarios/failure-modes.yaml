# Run it with `chaos-ctl run failure-modes`. `scripts/local-cluster.sh demo` adds a baseline.
# It measures outages, and sets no limits for them.
version: 1
name: failure-modes
shows: Each kind of failure stops writes for a different time, and none loses a write.
rounds: 15
guards: {max_down: all}
# The workload is open-loop: like real users, clients send on schedule however slow the cluster is.
# An outage therefore delays every request scheduled during it.
load: {rate: 1500, concurrency: 100}
random:
  every: 200-300ms
  in_order: true
  faults:
    - kill: {target: follower, downtime: 500ms}
    - kill: {target: leader, downtime: 500ms}
    - power_loss: {target: leader, downtime: 1200ms}
    - partition: {target: leader, for: 1200ms}
    - kill: {target: majority, downtime: 1s}
