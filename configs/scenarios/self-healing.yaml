# Run it with `chaos-ctl run self-healing`.
version: 1
name: self-healing
shows: A node whose files are wiped, reverted or corrupt votes again without an operator. No write is lost.
rounds: 8
# Each fault waits until the previous target votes again. The first four rounds cover every type of loss.
random:
  every: 200-500ms
  in_order: true
  faults:
    - data_loss: {target: leader, mode: wipe, downtime: 0-500ms}
    - data_loss: {target: follower, mode: revert-to-copy, downtime: 0-500ms}
    - data_loss: {target: leader, mode: revert-in-place, downtime: 0-500ms}
    - bit_flip: {target: follower}
    - data_loss: {target: follower, mode: wipe, downtime: 0-500ms}
    - data_loss: {target: leader, mode: revert-to-copy, downtime: 0-500ms}
    - data_loss: {target: follower, mode: revert-in-place, downtime: 0-500ms}
    - bit_flip: {target: leader}
expect: {longest_gap: 5s, recovered_within: 10s}
