# Run it with `chaos-ctl run late-answers`.
version: 1
name: late-answers
shows: Votes, answers and snapshots that arrive several election timeouts late cause no wrong results.
needs: {faults: [link]}
nodes: 4
duration: 20s
guards: {max_down: all, healthy_first: false}
schedule:
  - {at: 0s, link: {links: all, hold: 200ms-2500ms, for: 20s}}
# The leaders change all the time, so that the late messages meet new terms.
random:
  every: 1-2s
  faults:
    - partition: {target: leader, mode: refuse, for: 1-2s}
    - pause: {target: leader, for: 1-2s}
load: {read_from: any}
expect: {longest_gap: 30s}
