# Runs an unmodified node written for Maelstrom's lin-kv workload:
#
#   chaos-ctl search --system configs/systems/maelstrom.yaml --set NODE="python3 $PWD/raft.py" --skip kill,restart
#
# Requires Python 3.11. The node starts in $DATA, so use an absolute path. If it persists its Raft
# log there, add `durable` to the promises, and omit --skip. An in-memory node forgets its votes and
# entries when it is killed, which Raft does not allow.
version: 1
name: maelstrom
ports: [CLIENT, PEER]
settings: {NODE: ""}
lists:
  NODES: {all: "n$ID=$PEER"}
start: cd "$DATA" && exec python3 -S "$HERE/maelstrom_bridge.py"
client: exec python3 -S "$HERE/relay_client.py"
operations: [put, get, cas]
promises: [linearizable]
load: {rate: 100, value: 16}
