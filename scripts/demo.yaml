# `scripts/local-cluster.sh demo` runs this scenario: `kill-leader` with one pause before the kills.
version: 1
name: kill-leader
shows: A killed leader is replaced within moments, and a paused one after an election timeout. No write is lost or applied twice.
rounds: 10
# Like real users, the clients send on time however slow the cluster is. So an outage delays every request that falls into it.
load: {rate: 1500, concurrency: 100}
schedule:
  - {at: 0s, pause: {target: leader, for: 1500ms}}
random:
  every: 200-700ms
  faults:
    - kill: {target: leader, downtime: 500ms-1s}
expect: {median_gap: 100ms, longest_gap: 2s}
