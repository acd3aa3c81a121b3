# yaml-language-server: $schema=system.schema.json
# `chaos-ctl schema system > system.schema.json` writes the schema for editor autocompletion.
#
# This file works as is, with a sample server. To test yours, replace `start`, then `put` and `get` in the
# client, and run `chaos-ctl check-system {name}.yaml`.
version: 1
name: {name}

# The sample server does not replicate. For a cluster, remove this line, and the scenario sets the size.
nodes: 1

# Names for a node's TCP ports, such as [CLIENT, PEER]. $CLIENT is this node's port, and $CLIENT_2 is node 2's.
# Partitions only cut connections to these ports. For a fixed offset, write {CLIENT: any, PEER: CLIENT + 1}.
ports: [CLIENT]

# Variables that `--set NAME=VALUE` can override. With `--set SYNC=no`, the sample server fails the power-loss scenario.
settings:
  SYNC: "yes"

# Variables that expand a template for `all` nodes or the `others`, such as 127.0.0.1:7002,127.0.0.1:7003.
# lists:
#   PEERS:
#     others: "$HOST:$PEER"
#     join: ","

# An `sh -eu` script that runs one node in the foreground, and is rerun after a crash. It can use the variables above, and:
#   ID    node ID, starting at 1   DIR   working directory
#   HOST  listen address           DATA  data directory, subject to power loss
#   HERE  this file's directory    SNAPSHOT_ENTRIES  entries between snapshots; a search varies it
start: exec python3 "$HERE/{name}_server.py" "$HOST" "$CLIENT" "$DATA" "$SYNC" "$SNAPSHOT_ENTRIES"

# A script that talks to one node, and receives that node's variables.
client: exec python3 "$HERE/{name}_client.py"

# Supported operations: put and get, optionally with cas and delete, or append and list. Only put or only append is
# enough for a benchmark. With status, faults can target the leader.
operations: [put, get]

# The system's guarantees. Violations of unlisted guarantees are reported, but do not fail the run.
promises: [durable, linearizable]

# Your own faults, as scripts with the same variables. A search includes them, and `chaos-ctl run NAME` repeats one.
# faults:
#   compact: {run: my-admin --server $HOST:$CLIENT compact, target: leader}
#   wipe: {run: rm -rf "$DATA", stopped: true, destroys_data: true}

# How long the cluster may take to start, to fail over, and to recover from a fault.
timeout: 1m

# A regular expression for log lines that fail a run, even if the node keeps running. This one covers Rust, Go, Python and Java.
panic: ' panicked at |^panic: |^Traceback |^Exception in thread '
