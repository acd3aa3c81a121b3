# Run it with `chaos-ctl run starved`.
version: 1
name: starved
shows: Nodes that cannot open files, or whose log output is not read, keep working or are replaced as leaders.
needs: {faults: [fds, block_log]}
rounds: 6
random:
  every: 500ms-1s
  faults:
    - {weight: 1, fds: {target: any, for: 2-4s}}
    - {weight: 1, block_log: {target: leader, for: 2-4s}}
expect: {longest_gap: 10s}
