# Run it with `chaos-ctl run failed-syncs`.
version: 1
name: failed-syncs
shows: A write is not acknowledged if its fsync fails.
rounds: 4
guards: {max_down: all}
random:
  every: 500ms-1s
  faults:
    - disk_error: {target: {all: 2, any: 1}, for: 500ms-1s}
expect: {longest_gap: 15s}
