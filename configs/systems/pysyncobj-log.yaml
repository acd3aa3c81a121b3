# PySyncObj as a plain replicated log: clients can only append a command, and list the commands that
# a node has applied. It survives SIGKILL on all nodes. A power loss drops acknowledged commands,
# because the library does not sync its journal.
version: 1
name: pysyncobj-log
ports: [CLIENT, PEER]
lists:
  OTHERS: {others: "$HOST:$PEER"}
start: exec python3 "$HERE/pysyncobj_server.py"
client: exec python3 "$HERE/relay_client.py"
operations: [append, list, status]
