# A NATS JetStream stream with three replicas. By default, a server syncs its files every two
# minutes, so a power loss on all nodes drops acknowledged writes. The safe setting is
# --set SYNC=always, which requires NATS 2.10.
#
# Avoid NATS 2.10.27. After a rare race at startup, a server drops all of its outgoing Raft messages,
# and creating the stream fails with "no suitable peers for placement".
version: 1
name: nats
nodes: 3
ports: [CLIENT, ROUTE]
settings: {PROGRAM: nats-server, SYNC: 2m}
lists:
  ROUTES: {others: "nats://$HOST:$ROUTE"}
start: |
  cat > nats.conf <<END
  server_name: n$ID
  listen: $HOST:$CLIENT
  jetstream { store_dir: "$DATA", sync_interval: "$SYNC" }
  cluster { name: test, listen: $HOST:$ROUTE, routes: [$ROUTES] }
  END
  exec "$PROGRAM" --config nats.conf
timing: election timeout 4-9s, heartbeat 1s
client: exec python3 "$HERE/nats_client.py"
operations: [put, get]
# A deposed stream leader may still serve reads.
promises: [durable]
