# A small store built on PySyncObj, a Raft library for Python. Reads go through the Raft log. With
# --set READS=local, a node serves reads locally, so an isolated node returns stale values.
version: 1
name: pysyncobj
ports: [CLIENT, PEER]
settings: {READS: log}
lists:
  OTHERS: {others: "$HOST:$PEER"}
start: exec python3 "$HERE/pysyncobj_server.py"
client: exec python3 "$HERE/relay_client.py"
operations: [put, get, cas, status]
