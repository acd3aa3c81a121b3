# yaml-language-server: $schema=cluster.schema.json
# `chaos-ctl schema > cluster.schema.json` writes the schema for editor autocompletion.
#
# A {nodes}-node cluster on one machine. Servers, clients and chaos-ctl read this file. Only `nodes`
# is required. All other values shown are the defaults, except for the name.
version: 1

cluster:
  name: {cluster}             # Nodes reject peers with a different cluster name.
  host: 127.0.0.1
  base_port: {base_port}        # Node 1 uses {peer} for peers, {client} for clients, {http} for health checks.
  # listen: 0.0.0.0      # Listen address for all nodes. Default: each node's own address.

nodes:
{listed}
  # A node on another machine (its client port is 100 higher, its http port 200 higher):
  #   - {id: {next}, addr: 10.0.0.{next}:7001}

raft:
  heartbeat: 50ms
  election_timeout: 300-600ms   # Randomized in this range; at least three heartbeats.
  fast_failover: true           # Elect a new leader immediately if the leader's process exits.
  command_max: 4MiB             # Larger writes are rejected.
  snapshot:
    bytes: 32MiB         # Snapshot once new entries reach this size and twice the last snapshot's.
    trailing: 10k        # Entries retained for lagging nodes.

storage:
  dir: .raft/{name}/n{id}       # Paths are relative to this file.
  segment: 64MiB                # WAL segment size.
  # scrub_interval: 1h          # Pause between background checks for corrupt files.
  # memory: 4GiB                # Default: half of the memory available to the process.
  # quota: 2GiB                 # Total size of keys and values. Default: two thirds of `memory`.
  # history: 256MiB             # For watches and reads at old revisions. Default: 64MiB, or 1GiB with auto-compaction.

etcd:
  # request_max: 1536KiB        # Default: `raft.command_max`.
  operations_max: 128           # Per transaction branch.
  progress_interval: 5s         # Time between progress notifications on idle watches.
  # keepalive_interval: 2h      # Time between pings to each gRPC client.
  # keepalive_timeout: 20s      # Time to wait for the response.
  # slow_request: 300ms         # Log requests that take this long.
  # keep_age: 1h                # Auto-compact older revisions. Alternatively, set `keep_revisions`.

runner:
  bin: raft-server       # Looked up next to chaos-ctl, in target/, and in PATH.
  ready_timeout: 10s
  stop:
    grace: 5s            # Time between SIGTERM and SIGKILL.
  logs:
    dir: .raft/{name}/logs
