# Run it with `chaos-ctl run rolling-restart`.
version: 1
name: rolling-restart
shows: Clients barely notice a rolling restart that stops each node with SIGTERM.
rounds: 15
random:
  every: 200-700ms
  faults:
    - restart: {target: next}
expect: {median_gap: 50ms, longest_gap: 1s}
