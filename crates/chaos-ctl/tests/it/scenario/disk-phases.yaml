# Each disk fault hits a running, a stopping and a starting node.
version: 1
name: disk-phases
shows: No disk fault makes a node crash.
nodes: 5
warmup: 200ms
guards: {max_down: all, healthy_first: false}
load: {rate: 300}
schedule:
  - at: 0s
    until: last_step
    slow_disk: {target: 1, sync: 5ms, for: 1m}
    then:
      - {until: last_step, disk_full: {target: 2, for: 1m}}
      - {wait: 100ms, restart: {target: "1,2"}}
      # A paused node notices the disk error only when it is restarted.
      - {wait: 1s, pause: {target: "3,4", for: 2s}}
  - {at: 0s, disk_error: {target: "3,4,5", for: 6s}}
  - at: 0s
    kill: {target: 3, downtime: 1ms}
    then: [{wait: 1s, restart: {target: 4}}]
