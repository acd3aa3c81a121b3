# A ZooKeeper ensemble. By default, a server serves reads locally, so an isolated follower returns
# stale values. The safe setting is --set READS=quorum. With --set FORCE_SYNC=no, a power loss drops
# acknowledged writes.
version: 1
name: zookeeper
nodes: 3
ports: [CLIENT, QUORUM, ELECTION]
# scripts/install-systems creates this wrapper for `java $JVMFLAGS -cp JARS ...QuorumPeerMain FILE`.
settings: {PROGRAM: zookeeper-server, READS: local, FORCE_SYNC: "yes"}
lists:
  SERVERS: {all: "server.$ID=$HOST:$QUORUM:$ELECTION", join: " "}
start: |
  echo $ID > "$DATA/myid"
  # The log grows in steps of 256 KiB, not 64 MiB, because chaos-ctl compares the whole file at each sync.
  printf '%s\n' tickTime=500 initLimit=20 syncLimit=4 preAllocSize=256 "dataDir=$DATA" forceSync=$FORCE_SYNC \
    clientPortAddress=$HOST clientPort=$CLIENT admin.enableServer=false $SERVERS > zoo.cfg
  export JVMFLAGS="-Xmx200m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -XX:-UsePerfData"
  exec "$PROGRAM" zoo.cfg
timing: tick 500ms, sync limit 2s
client: exec python3 "$HERE/zookeeper_client.py"
operations: [put, get, status]
