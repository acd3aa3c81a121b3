# Run it with `chaos-ctl run snapshot-storm`.
version: 1
name: snapshot-storm
shows: With a snapshot every few entries, paused leaders and killed nodes, no write is applied twice.
needs: {faults: [pause, kill], checks: [no write applied twice]}
snapshot: 40
rounds: 24
guards: {max_down: all, healthy_first: false}
random:
  every: 300-800ms
  faults:
    - {weight: 3, pause: {target: leader, for: 1200ms-2s}}
    - {weight: 3, kill: {target: all, downtime: 150-300ms}}
    - {weight: 1, power_loss: {target: all, downtime: 150-300ms}}
expect: {longest_gap: 15s}
