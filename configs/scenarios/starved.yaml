# Run it with `chaos-ctl run starved`.
version: 1
name: starved
shows: Nodes that run out of file descriptors, or whose log output blocks, keep working or lose leadership.
needs: {faults: [fds, block_log]}
rounds: 6
random:
  every: 500ms-1s
  faults:
    - {weight: 1, fds: {target: any, for: 2-4s}}
    - {weight: 1, block_log: {target: leader, for: 2-4s}}
expect: {longest_gap: 10s}
