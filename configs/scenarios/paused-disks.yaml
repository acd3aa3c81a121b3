# Run it with `chaos-ctl run paused-disks`.
version: 1
name: paused-disks
shows: If every node's disk stalls for more than 5 s, no node exits, and every read and write eventually succeeds.
# The workload continues for a few seconds after the last stall.
duration: 20s
schedule:
  # Delayed fsyncs complete when the fault is removed. The stall is short enough for etcd, whose
  # default request timeout is 7 s.
  - {at: 1s, slow_disk: {target: all, sync: 1m, for: 5500ms}}
  - {at: 11s, slow_disk: {target: all, sync: 1m, for: 5500ms}}
load: {read_from: any}
expect: {answers_within: 30s}
