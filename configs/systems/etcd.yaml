# etcd 3.4 or later, with its default timeouts. Debian: apt-get install etcd-server
version: 1
name: etcd
ports: [CLIENT, PEER]
settings:
  PROGRAM: etcd
  FLAGS: ""  # Extra flags, as in --set FLAGS=--unsafe-no-fsync.
lists:
  CLUSTER: {all: "n$ID=http://$HOST:$PEER"}
# The cluster token is the run directory, so that members of different runs reject each other. A long
# run would hit the default 2 GiB quota.
start: |
  exec "$PROGRAM" --name n$ID --data-dir "$DATA" \
    --listen-peer-urls "http://$HOST:$PEER" --initial-advertise-peer-urls "http://$HOST:$PEER" \
    --listen-client-urls "http://$HOST:$CLIENT" --advertise-client-urls "http://$HOST:$CLIENT" \
    --initial-cluster "$CLUSTER" --initial-cluster-token "${DIR%/*}" --initial-cluster-state new \
    --snapshot-count $SNAPSHOT_ENTRIES --quota-backend-bytes 8589934592 \
    --logger zap --log-outputs stderr $FLAGS
client: {builtin: etcd}
