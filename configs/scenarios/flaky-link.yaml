# Run it with `chaos-ctl run flaky-link`.
version: 1
name: flaky-link
shows: Slow, lossy, throttled and broken links slow the cluster down, but do not affect correctness.
rounds: 8
random:
  every: 500ms-1s
  faults:
    - {weight: 2, link: {links: all, delay: 5-30ms, for: 2-4s}}
    - {weight: 2, link: {links: all, loss: 5%, for: 2-4s}}
    - {weight: 1, link: {links: target, target: leader, reset: 50%, for: 2-4s}}
    - {weight: 1, link: {links: target, target: follower, stall: 100-400ms, for: 2-4s}}
    - {weight: 1, link: {links: target, target: leader, rate: 64k, for: 2-4s}}
    - {weight: 1, swizzle: {for: 3-5s}}
expect: {longest_gap: 10s}
