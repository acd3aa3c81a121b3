# A cluster on one machine, with three nodes. Servers, clients and chaos-ctl read this file. Only
# `nodes` is required: all other values are the defaults, except the name (`default`) and the
# directories (in .raft/ beside this file).
version: 1

cluster:
  name: demo             # Nodes of clusters with different names refuse each other.
  host: 127.0.0.1
  base_port: 7000        # Node 1 uses 7001 for peers, 7101 for clients, 7201 for health checks.

nodes:
  - id: 1
  - id: 2
  - id: 3
  # A node on another machine (its client port is 100 higher, its http port 200 higher):
  #   - {id: 4, addr: 10.0.0.4:7001}
  # A node with all its keys:
  #   - {id: 5, peer: 10.0.0.5:7001, client: 10.0.0.5:7101, http: 10.0.0.5:7201,
  #      env: {RUST_LOG: debug}, args: []}

raft:
  heartbeat: 50ms
  election_timeout: 300-600ms   # A time from this range; the minimum is three heartbeats.
  fast_failover: true           # If the process of the leader ends, it is replaced at once.
  command_max: 4MiB             # Larger writes are refused.
  snapshot:
    bytes: 32MiB         # A node takes a snapshot when its new entries reach this size, and twice that of its last snapshot.
    trailing: 10k        # Entries that are kept for slower nodes.

storage:
  dir: ../.raft/{name}/n{id}    # Paths are relative to this file.
  segment: 64MiB                # Size of a log file.
  # memory: 4GiB                # By default, half of what the process may use.
  # quota: 2GiB                 # Of all keys and values. By default, two thirds of `memory`.

runner:
  bin: raft-server       # Searched beside chaos-ctl, in target/, and in PATH.
  ready_timeout: 10s
  stop:
    grace: 5s            # Time between SIGTERM and SIGKILL.
  logs:
    dir: ../.raft/{name}/logs
