# Run it with `chaos-ctl run distant-nodes`.
version: 1
name: distant-nodes
shows: If a round trip between the nodes is longer than a heartbeat, every node still serves every read and write.
warmup: 0s
schedule:
  # A round trip takes 90 ms. The default heartbeat is 50 ms, and the shortest election timeout 300 ms.
  - {at: 0s, link: {links: all, delay: 45ms, for: 25s}}
load: {read_from: any}
# The deadline is shorter than the fault, so that a request cannot succeed by waiting for its end.
expect: {answers_within: 10s}
