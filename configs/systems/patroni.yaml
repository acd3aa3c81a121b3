# PostgreSQL with Patroni and its default timing, which fails over in about 30 s. Replication is
# asynchronous, so a failover drops writes that an isolated primary has acknowledged. The safe setting
# is --set SYNC=true.
#
# Each node also runs a member of the etcd cluster, so that a partition cuts Patroni off from etcd.
version: 1
name: patroni
nodes: 3
ports: [CLIENT, API, DCS, PEER]
settings: {PROGRAM: patroni, SYNC: "false"}
lists:
  CLUSTER: {all: "n$ID=http://$HOST:$PEER"}
start: |
  bin=$(dirname "$(readlink -f "$(command -v postgres)")") as=
  # PostgreSQL refuses to run as root.
  if [ "$(id -u)" = 0 ]; then chown -R nobody "$DIR"; as="setpriv --reuid nobody"; fi
  cat > patroni.yml <<END
  scope: lab
  name: n$ID
  restapi: {listen: "$HOST:$API", connect_address: "$HOST:$API"}
  etcd3: {hosts: ["$HOST:$DCS"], use_proxies: true}
  watchdog: {mode: "off"}
  bootstrap:
    initdb: [no-sync, data-checksums, {wal-segsize: "1"}, {auth: trust}, {locale: C}, {encoding: UTF8}]
    post_bootstrap: $bin/psql -c 'CREATE TABLE pairs (key text PRIMARY KEY, value text)'
    dcs: {synchronous_mode: $SYNC, synchronous_mode_strict: $SYNC, postgresql: {use_pg_rewind: true}}
  postgresql:
    listen: "$HOST:$CLIENT"
    connect_address: "$HOST:$CLIENT"
    data_dir: "$DATA/postgres"
    bin_dir: "$bin"
    pgpass: "$DIR/pgpass"
    basebackup: [no-sync, {checkpoint: fast}]
    authentication: {superuser: {username: lab}, replication: {username: lab}}
    parameters:
      unix_socket_directories: ""
      shared_buffers: 8MB
      dynamic_shared_memory_type: mmap
      recovery_init_sync_method: syncfs
  END
  etcd --name n$ID --data-dir "$DATA/etcd" --initial-cluster "$CLUSTER" --log-level error \
    --listen-client-urls http://$HOST:$DCS --advertise-client-urls http://$HOST:$DCS \
    --listen-peer-urls http://$HOST:$PEER --initial-advertise-peer-urls http://$HOST:$PEER &
  # Patroni exits if etcd has not chosen its cluster version yet.
  fetch='import sys, urllib.request; print(urllib.request.urlopen(sys.argv[1]).read())'
  until python3 -c "$fetch" http://$HOST:$DCS/version 2>/dev/null | grep -q '"etcdcluster":"3'; do sleep 1; done
  HOME=$DIR exec $as "$PROGRAM" patroni.yml
client: exec python3 "$HERE/patroni_client.py"
operations: [put, get, status]
# A deposed primary may still serve reads.
promises: [durable]
load: {rate: 100}
timeout: 3m
