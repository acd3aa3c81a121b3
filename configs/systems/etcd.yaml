# etcd 3.4 or later, with its default timeouts. Debian: apt-get install etcd-server etcd-client
#
# `--system etcd` uses this file without its faults, so that it does not need etcdctl.
version: 1
name: etcd
ports: [CLIENT, PEER]
settings:
  PROGRAM: etcd
  FLAGS: ""  # Extra flags, as in --set FLAGS=--unsafe-no-fsync.
lists:
  CLUSTER: {all: "n$ID=http://$HOST:$PEER"}
  OTHERS: {others: "$HOST:$CLIENT"}
# The cluster token is the run directory, so that members of different runs reject each other. A long
# run would hit the default 2 GiB quota.
start: |
  if [ -e replaced ]; then state=existing; else state=new; fi
  exec "$PROGRAM" --name n$ID --data-dir "$DATA" \
    --listen-peer-urls "http://$HOST:$PEER" --initial-advertise-peer-urls "http://$HOST:$PEER" \
    --listen-client-urls "http://$HOST:$CLIENT" --advertise-client-urls "http://$HOST:$CLIENT" \
    --initial-cluster "$CLUSTER" --initial-cluster-token "${DIR%/*}" --initial-cluster-state $state \
    --snapshot-count $SNAPSHOT_ENTRIES --quota-backend-bytes 8589934592 \
    --logger zap --log-outputs stderr $FLAGS
timing: by default, election timeout 1-2s, heartbeat 100ms
client: {builtin: etcd}
faults:
  # Discards all old revisions, and rewrites the member's database file.
  compact:
    run: |
      export ETCDCTL_ENDPOINTS=$HOST:$CLIENT
      # The write creates a revision that has not been compacted yet.
      revision() { etcdctl put compaction "" --write-out fields | sed -n 's/^"Revision" : //p'; }
      until etcdctl compact --physical "$(revision)"; do sleep 1; done
      etcdctl defrag --command-timeout 1m
  # Replaces a member with an empty one at the same address. etcd rejects a membership change for a
  # few seconds after a member has connected, and a request that times out may still take effect.
  replace-member:
    stopped: true
    destroys_data: true
    run: |
      export ETCDCTL_ENDPOINTS=$OTHERS
      url=http://$HOST:$PEER
      member() {
        until members=$(etcdctl member list); do sleep 1; done
        echo "$members" | awk -F ', ' -v url=$url '$4 == url { print $1 }'
      }
      while id=$(member) && [ -n "$id" ]; do etcdctl member remove $id || sleep 1; done
      rm -rf "$DATA"
      while [ -z "$(member)" ]; do etcdctl member add n$ID --peer-urls $url || sleep 1; done
      touch replaced
