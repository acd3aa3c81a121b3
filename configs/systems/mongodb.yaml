# A MongoDB replica set with its default election timeout. With majority writes, it is safe. With
# --set W=1, an isolated primary acknowledges writes that it later rolls back.
version: 1
name: mongodb
nodes: 3
ports: [CLIENT]
settings: {PROGRAM: mongod, W: majority, ELECTION_MS: "10000"}
lists:
  MEMBERS: {all: "$HOST:$CLIENT"}
start: |
  if [ $ID = 1 ] && [ ! -e initiated ]; then
    (until python3 "$HERE/mongodb_client.py" initiate 2>/dev/null; do sleep 1; done; touch initiated) &
  fi
  exec "$PROGRAM" --replSet lab --dbpath "$DATA" --bind_ip $HOST --port $CLIENT --nounixsocket --quiet \
    --wiredTigerCacheSizeGB 0.25 --oplogSize 50 --setParameter diagnosticDataCollectionEnabled=false
client: exec python3 "$HERE/mongodb_client.py"
operations: [put, get, status]
load: {rate: 100}
timing: election timeout 10s, heartbeat 2s
timeout: 90s
faults:
  # An empty member copies all data from another one.
  resync: {run: rm -rf "$DATA", stopped: true, destroys_data: true}
