# `kill-leader` with one pause before the kills. Released commands refer to this file by its path.
version: 1
name: kill-leader
shows: A killed leader is replaced almost immediately, and a paused one after an election timeout. No write is lost or applied twice.
rounds: 10
# The workload is open-loop: like real users, clients send on schedule however slow the cluster is.
# An outage therefore delays every request scheduled during it.
load: {rate: 1500, concurrency: 100}
schedule:
  - {at: 0s, pause: {target: leader, for: 1500ms}}
random:
  every: 200-700ms
  faults:
    - kill: {target: leader, downtime: 500ms-1s}
expect: {median_gap: 100ms, longest_gap: 2s}
