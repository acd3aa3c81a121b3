# Run it with `chaos-ctl run clock-jumps`.
version: 1
name: clock-jumps
shows: Wall clocks that jump by an hour, or run fast or slow, do not affect correctness.
rounds: 8
random:
  every: 500ms-1s
  faults:
    - {weight: 1, clock: {target: leader, jump_s: 3600, for: 2-4s}}
    - {weight: 1, clock: {target: any, jump_s: -3600, for: 2-4s}}
    - {weight: 1, clock: {target: any, rate_percent: 150, for: 2-4s}}
    - {weight: 1, clock: {target: leader, rate_percent: 50, for: 2-4s}}
expect: {longest_gap: 10s}
