# yaml-language-server: $schema=cluster.schema.json
# `chaos-ctl schema > cluster.schema.json` writes this schema, with which editors complete the keys.
#
# A cluster on one machine, with {nodes} nodes. Servers, clients and chaos-ctl read this file. Only `nodes`
# is required: all other values are the defaults, except the name.
version: 1

cluster:
  name: {cluster}             # Nodes of clusters with different names refuse each other.
  host: 127.0.0.1
  base_port: {base_port}        # Node 1 uses {peer} for peers, {client} for clients, {http} for health checks.
  # listen: 0.0.0.0      # Where all nodes listen. By default, at their own addresses.

nodes:
{listed}
  # A node on another machine (its client port is 100 higher, its http port 200 higher):
  #   - {id: {next}, addr: 10.0.0.{next}:7001}

raft:
  heartbeat: 50ms
  election_timeout: 300-600ms   # A time from this range; the minimum is three heartbeats.
  fast_failover: true           # If the process of the leader ends, it is replaced at once.
  command_max: 4MiB             # Larger writes are refused.
  snapshot:
    bytes: 32MiB         # A node takes a snapshot when its new entries reach this size, and twice that of its last snapshot.
    trailing: 10k        # Entries that are kept for slower nodes.

storage:
  dir: .raft/{name}/n{id}       # Paths are relative to this file.
  segment: 64MiB                # Size of a log file.
  # memory: 4GiB                # By default, half of what the process may use.
  # quota: 2GiB                 # Of all keys and values. By default, two thirds of `memory`.
  history: 64MiB                # Of changes in memory, for watches and reads at old revisions.
  history_saved: 1MiB           # Of changes in snapshots and backups.

etcd:
  # request_max: 1536KiB        # By default, `raft.command_max`.
  operations_max: 128           # In each branch of a transaction.
  progress_interval: 5s         # Of notifications for idle watches.
  # keep_age: 1h                # Compacts older revisions. `keep_revisions` is the alternative.

runner:
  bin: raft-server       # Searched beside chaos-ctl, in target/, and in PATH.
  ready_timeout: 10s
  stop:
    grace: 5s            # Time between SIGTERM and SIGKILL.
  logs:
    dir: .raft/{name}/logs
