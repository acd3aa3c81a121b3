# A three-node cluster on one machine. Servers, clients and chaos-ctl read this file. Only `nodes`
# is required. All other values shown are the defaults, except for the name (`default`) and the
# directories (in .raft/ next to this file).
version: 1

cluster:
  name: demo             # Nodes reject peers with a different cluster name.
  host: 127.0.0.1
  base_port: 7000        # Node 1 uses 7001 for peers, 7101 for clients, 7201 for health checks.

nodes:
  - id: 1
  - id: 2
  - id: 3
  # A node on another machine (its client port is 100 higher, its http port 200 higher):
  #   - {id: 4, addr: 10.0.0.4:7001}
  # A node with every key set:
  #   - {id: 5, peer: 10.0.0.5:7001, client: 10.0.0.5:7101, http: 10.0.0.5:7201,
  #      env: {RUST_LOG: debug}, args: []}

raft:
  heartbeat: 50ms
  election_timeout: 300-600ms   # Randomized in this range; at least three heartbeats.
  fast_failover: true           # Elect a new leader immediately if the leader's process exits.
  command_max: 4MiB             # Larger writes are rejected.
  snapshot:
    bytes: 32MiB         # Snapshot once new entries reach this size and twice the last snapshot's.
    trailing: 10k        # Entries retained for lagging nodes.

storage:
  dir: ../.raft/{name}/n{id}    # Paths are relative to this file.
  segment: 64MiB                # WAL segment size.
  # scrub_interval: 1h          # Pause between background checks for corrupt files.
  # memory: 4GiB                # Default: half of the memory available to the process.
  # quota: 2GiB                 # Total size of keys and values. Default: two thirds of `memory`.

runner:
  bin: raft-server       # Looked up next to chaos-ctl, in target/, and in PATH.
  ready_timeout: 10s
  stop:
    grace: 5s            # Time between SIGTERM and SIGKILL.
  logs:
    dir: ../.raft/{name}/logs
