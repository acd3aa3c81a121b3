# Run it with `chaos-ctl run crash-loop`.
version: 1
name: crash-loop
shows: A crash-looping node does not disrupt the other nodes.
rounds: 25
guards: {healthy_first: false}
random:
  every: 300-600ms
  faults:
    - kill: {target: 1, downtime: 50-200ms}
expect: {longest_gap: 2s}
