# yaml-language-server: $schema=system.schema.json
# `chaos-ctl schema system > system.schema.json` writes this schema, with which editors complete the keys.
#
# This file works at once, with a small server that stands in for yours. Replace `start`, then `put` and `get` in the
# client, and run `chaos-ctl check-system {name}.yaml`.
version: 1
name: {name}

# The small server does not replicate. For a cluster, remove this line: then the scenario decides.
nodes: 1

# A name for each TCP port of a node, as in [CLIENT, PEER]. $CLIENT is the node's own port, and $CLIENT_2 that of node 2.
# Partitions cut only connections to these ports. If the numbers are related, write {CLIENT: any, PEER: CLIENT + 1}.
ports: [CLIENT]

# Variables that `--set NAME=VALUE` can change. With `--set SYNC=no`, the small server fails the scenario power-loss.
settings:
  SYNC: "yes"

# Variables that repeat a text for `all` nodes or for the `others`, as in 127.0.0.1:7002,127.0.0.1:7003.
# lists:
#   PEERS:
#     others: "$HOST:$PEER"
#     join: ","

# A script for `sh -eu` that runs one node in the foreground, also after a crash. It gets the variables above, and:
#   ID    the number of the node, from 1     DIR   its working directory
#   HOST  the address to listen at           DATA  the directory for its data, which a power loss affects
#   HERE  the directory of this file         SNAPSHOT_ENTRIES  the entries between two snapshots; a search makes it small
start: exec python3 "$HERE/{name}_server.py" "$HOST" "$CLIENT" "$DATA" "$SYNC" "$SNAPSHOT_ENTRIES"

# A script that talks to one node, and gets the variables of this node.
client: exec python3 "$HERE/{name}_client.py"

# What the client can do: put and get, optionally with cas and delete, or append and list. With status, faults can hit the
# leader.
operations: [put, get]

# A failed check that the system does not promise is shown, but does not fail the run.
promises: [durable, linearizable]

# The time until the cluster must be healthy, at the start and after a fault.
timeout: 1m
