# A small store on PySyncObj, a Raft library for Python. Its reads go through the log. With --set READS=local, a node
# answers from its own state, so a node that is cut off returns stale values.
version: 1
name: pysyncobj
ports: [CLIENT, PEER]
settings: {READS: log}
lists:
  OTHERS: {others: "$HOST:$PEER"}
start: exec python3 "$HERE/pysyncobj_server.py"
client: exec python3 "$HERE/relay_client.py"
operations: [put, get, cas, status]
