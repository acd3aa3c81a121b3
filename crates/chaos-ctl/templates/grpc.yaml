# A Raft whose gRPC API has one method that names the leader, and one that proposes an entry. Change `start` and the three
# settings, and run `chaos-ctl check-system {name}.yaml`.
version: 1
name: {name}
nodes: 3

# Runs node $ID (1, 2 or 3) in the foreground. It must listen on $HOST:$PORT, and keep its files in $DATA. $HERE is this file's
# directory, and $NODES has the ports of all nodes. After a crash, the script runs again.
start: cd "$DATA" && exec "$HERE/target/release/server" $ID

settings:
  PROTO: proto/raft.proto  # Relative to this file.
  GET_LEADER: GetLeader
  PROPOSE: Propose

# The nodes listen on [::1]:9001 to [::1]:9003. If your server takes its addresses as arguments, write `ports: [PORT]` for free ports.
host: "::1"
ports: {PORT: 9000 + ID}
lists:
  NODES: {all: $PORT}

# `chaos-ctl compare` prints your server's timeouts if you describe them.
# timing: election timeout 1-2s, heartbeat 100ms

# A scenario offers 400 requests per second. If your server cannot sustain that, lower the limit.
# load: {rate: 100}

# Without `list`, lost writes are not checked. To add it, see the end of the client.
client: exec python3 "$HERE/{name}_client.py"
operations: [append, status]
