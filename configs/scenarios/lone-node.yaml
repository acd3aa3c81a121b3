# Run it with `chaos-ctl run lone-node`.
version: 1
name: lone-node
shows: A node that restarts long before the others never exposes an older state, and keeps its watches until they return.
needs: {checks: [complete watches]}
guards: {max_down: all, healthy_first: false}
# The outage outlasts the ten seconds for which a node retries a request.
schedule:
  - {at: 0s, kill: {target: 1, downtime: 400ms}}
  - {at: 100ms, kill: {target: "2,3", downtime: 13s}}
# At this rate, the nodes have no snapshot yet, so they restart with an empty state.
load: {rate: 1k}
expect: {longest_gap: 20s}
