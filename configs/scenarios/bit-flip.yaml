# Run it with `chaos-ctl run bit-flip`.
version: 1
name: bit-flip
shows: A node detects a flipped bit in its files at startup, and rejoins by itself. No write is lost.
rounds: 3
random:
  every: 500ms-1s
  faults:
    - bit_flip: {target: follower}
expect: {longest_gap: 5s}
