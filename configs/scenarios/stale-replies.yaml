# Run it with `chaos-ctl run stale-replies`.
version: 1
name: stale-replies
shows: A node that is cut off does not mistake replies from an earlier term or round for a quorum.
rounds: 1
random:
  every: 100-300ms
  faults:
    - link: {links: all, lag: 1-3s, for: 20s}
load: {keys: 8, mix: {put: 40, get: 60}, read_from: any}
expect: {longest_gap: 30s}
