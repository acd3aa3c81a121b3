# Run it with `chaos-ctl run distant-nodes`.
version: 1
name: distant-nodes
shows: If the round-trip time between nodes exceeds the heartbeat interval, every node still serves every read and write.
warmup: 0s
schedule:
  # A round trip takes 90 ms. By default, the heartbeat interval is 50 ms, and the minimum election
  # timeout is 300 ms.
  - {at: 0s, link: {links: all, delay: 45ms, for: 25s}}
load: {read_from: any}
# The deadline is shorter than the fault, so a request cannot succeed by waiting it out.
expect: {answers_within: 10s}
