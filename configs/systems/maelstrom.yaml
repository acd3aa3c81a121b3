# Runs a program that was written for Maelstrom's workload lin-kv, unchanged:
#
#   chaos-ctl search --system configs/systems/maelstrom.yaml --set NODE="python3 $PWD/raft.py" --skip kill,restart
#
# It needs Python 3.11. The program starts in $DATA, so name it by an absolute path. If it stores its log there, add `durable` to the
# promises, and leave out --skip. A node without files forgets its votes and entries when it is killed, which Raft does not allow.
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
