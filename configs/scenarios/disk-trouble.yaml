# Run it with `chaos-ctl run disk-trouble`.
version: 1
name: disk-trouble
shows: A node exits when an fsync fails, and a full disk stops writes only on that node.
needs: {faults: [disk_error, disk_full]}
rounds: 6
random:
  every: 500ms-1s
  faults:
    - {weight: 2, disk_error: {target: any, for: 500ms-1s}}
    - {weight: 1, disk_full: {target: follower, for: 2-4s}}
    - {weight: 1, disk_full: {target: leader, for: 2-4s}}
load: {value: 4k}
expect: {longest_gap: 10s}
