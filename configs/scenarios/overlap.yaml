# Run it with `chaos-ctl run overlap`.
version: 1
name: overlap
shows: Overlapping faults of many types do not affect correctness.
needs: {faults: [kill, partition]}
nodes: 5
duration: 1m
guards: {healthy_first: false}
random:
  every: 500ms-2s
  faults:
    - {weight: 4, kill: {target: {leader: 60, follower: 40}, downtime: 500ms-3s}}
    - {weight: 2, power_loss: {target: any, downtime: 500ms-2s}}
    - {weight: 2, pause: {target: {leader: 60, follower: 40}, for: 500ms-3s}}
    - {weight: 3, partition: {shape: [isolate, one-way-in, one-way-out, halves, ring, bridge], for: 1-4s}}
    - {weight: 2, link: {links: all, delay: 2-20ms, for: 1-5s}}
    - {weight: 1, link: {links: target, target: any, loss: 5%, for: 1-5s}}
    - {weight: 1, link: {links: pair, target: any, reset: 50%, for: 1-5s}}
    - {weight: 1, swizzle: {for: 2-4s}}
    - {weight: 2, slow_disk: {target: any, sync: 10-50ms, for: 2-5s}}
    - {weight: 1, disk_error: {target: any, for: 500ms-2s}}
    - {weight: 1, disk_full: {target: any, for: 1-3s}}
    - {weight: 1, restart: {target: any}}
    - {weight: 1, transfer: {target: follower}}
    - {weight: 1, clock: {target: any, jump_s: 3600, for: 1-4s}}
load: {rate: 1k, value: 1k}
expect: {longest_gap: 30s}
