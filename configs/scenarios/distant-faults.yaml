# Run it with `chaos-ctl run distant-faults`.
version: 1
name: distant-faults
shows: If distant followers acknowledge writes before the leader has committed them, no write is lost and no read is stale.
needs: {faults: [link]}
warmup: 0s
duration: 20s
guards: {healthy_first: false}
schedule:
  # The delay varies, so that a read can overtake the follower's acknowledgement.
  - {at: 0s, link: {links: all, delay: 5-35ms, for: 20s}}
random:
  every: 1-3s
  faults:
    - {weight: 2, power_loss: {target: leader, downtime: 500ms-2s}}
    - {weight: 2, partition: {shape: [isolate, one-way-in, one-way-out, bridge], for: 1-2s}}
    - {weight: 2, slow_disk: {target: any, sync: 20-100ms, for: 1-3s}}
    - {weight: 1, kill: {target: follower, downtime: 500ms-2s}}
    - {weight: 1, pause: {target: leader, for: 500ms-2s}}
    - {weight: 1, transfer: {target: follower}}
load: {concurrency: 24, keys: 4, mix: {put: 40, get: 60}, read_from: any}
expect: {longest_gap: 30s}
