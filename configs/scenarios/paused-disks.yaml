# Run it with `chaos-ctl run paused-disks`.
version: 1
name: paused-disks
shows: If the disks of all nodes pause for more than 5 s, no node exits, and every read and write waits and succeeds.
# The load goes on for some seconds after the last pause.
duration: 20s
schedule:
  # The end of the fault also ends the syncs that it has delayed. The pause is short enough for etcd, which gives up
  # on a request after 7 s with its default flags.
  - {at: 1s, slow_disk: {target: all, sync: 1m, for: 5500ms}}
  - {at: 11s, slow_disk: {target: all, sync: 1m, for: 5500ms}}
load: {read_from: any}
expect: {answers_within: 30s}
