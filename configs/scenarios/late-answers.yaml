# Run it with `chaos-ctl run late-answers`.
version: 1
name: late-answers
shows: Votes, responses and snapshots that arrive several election timeouts late do not affect correctness.
needs: {faults: [link]}
nodes: 4
duration: 20s
guards: {max_down: all, healthy_first: false}
schedule:
  - {at: 0s, link: {links: all, hold: 200ms-2500ms, for: 20s}}
# Constant leader changes make the delayed messages arrive in later terms.
random:
  every: 1-2s
  faults:
    - partition: {target: leader, mode: refuse, for: 1-2s}
    - pause: {target: leader, for: 1-2s}
load: {read_from: any}
expect: {longest_gap: 30s}
