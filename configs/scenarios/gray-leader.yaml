# Run it with `chaos-ctl run gray-leader`.
version: 1
name: gray-leader
shows: If the leader's disk is slow, writes commit at the speed of the fastest quorum, and none is lost.
rounds: 6
random:
  every: 500ms-1s
  faults:
    - {weight: 3, slow_disk: {target: leader, sync: 20-80ms, for: 3-5s}}
    - {weight: 1, slow_disk: {target: follower, sync: 200-400ms, for: 3-5s}}
expect: {longest_gap: 5s}
