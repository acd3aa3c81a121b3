# A NATS JetStream stream with three replicas. By default, a server syncs its files every two
# minutes, so a power loss on all nodes drops acknowledged writes. The safe setting is
# --set SYNC=always, which requires NATS 2.10.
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
  cluster { name: test, listen: $HOST:$ROUTE, routes: [$ROUTES], pool_size: -1 }
  END
  # The cluster may form without a server whose routes are incomplete at the first election, so the
  # third server joins later.
  [ "$ID" -lt 3 ] || [ -d "$DATA/jetstream" ] || sleep 2
  exec "$PROGRAM" --config nats.conf
client: exec python3 "$HERE/nats_client.py"
operations: [put, get]
# A deposed stream leader may still serve reads.
promises: [durable]
