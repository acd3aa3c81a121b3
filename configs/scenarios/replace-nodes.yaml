# Run it with `chaos-ctl run replace-nodes`.
version: 1
name: replace-nodes
shows: Under load and crashes, a cluster can grow, replace every node, and shrink without losing a write.
schedule:
  - {at: 0s, membership: {change: grow}}
  - {at: 2s, kill: {target: leader}}
  - {at: 4s, membership: {change: replace, target: 1}}
  - {at: 4100ms, kill: {target: leader}}
  - {at: 8s, membership: {change: replace, target: 2}}
  - {at: 8100ms, kill: {target: any}}
  - {at: 12s, membership: {change: replace, target: 3}}
  - {at: 12100ms, kill: {target: leader}}
  - {at: 16s, membership: {change: shrink}}
  - {at: 16100ms, kill: {target: any}}
expect: {longest_gap: 5s}
