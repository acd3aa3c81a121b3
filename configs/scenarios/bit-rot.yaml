# Run it with `chaos-ctl run bit-rot`.
version: 1
name: bit-rot
shows: Running nodes repair flipped bits in their WAL and snapshots, so every node can restart. No write is lost.
# An ordinary snapshot would supersede a corrupt file and hide it. With this threshold and rate, only repairs take snapshots.
snapshot: 100M
load: {rate: 500}
guards: {max_down: all}
# Each restart waits for the repairs. It precedes the next flip, because one repair could mask the failure of another.
schedule:
  - {at: 0s, bit_flip: {target: 1, file: wal, running: true}}
  - {at: 1s, bit_flip: {target: 2, file: wal, running: true}}
  - {at: 2s, bit_flip: {target: 3, file: wal, running: true}}
  - {at: 2100ms, kill: {target: all}}
  - {at: 5s, bit_flip: {target: 1, file: snapshot, running: true}}
  - {at: 6s, bit_flip: {target: 2, file: snapshot, running: true}}
  - {at: 7s, bit_flip: {target: 3, file: snapshot, running: true}}
  - {at: 7100ms, kill: {target: all}}
  # No node has an intact copy on disk.
  - {at: 10s, bit_flip: {target: all, file: wal, running: true}}
  - {at: 10100ms, kill: {target: all}}
  - {at: 13s, bit_flip: {target: all, file: snapshot, running: true}}
  - {at: 13100ms, kill: {target: all}}
expect: {longest_gap: 5s}
