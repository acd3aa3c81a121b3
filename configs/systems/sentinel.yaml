# Each node runs a Redis server and a Sentinel. An isolated primary acknowledges writes, and drops
# them when it discovers its successor. There is no safe setting: with --set WAIT=1, a write waits
# for a replica, but reads are still stale.
version: 1
name: sentinel
ports: [REDIS, SENTINEL]
settings: {PROGRAM: redis-server, WAIT: "0"}
lists:
  SERVERS: {all: "$REDIS", join: " "}
start: |
  # Both processes save their roles in their configuration files, so write those only once.
  if [ ! -e sentinel.conf ]; then
    printf '%s\n' "bind $HOST" "port $REDIS" "dir \"$DATA\"" "appendonly yes" "repl-diskless-sync-delay 0" > redis.conf
    [ $ID = 1 ] || echo "replicaof $HOST $REDIS_1" >> redis.conf
    printf '%s\n' "bind $HOST" "port $SENTINEL" "sentinel monitor main $HOST $REDIS_1 2" \
      "sentinel down-after-milliseconds main 1000" "sentinel failover-timeout main 2000" > sentinel.conf
    # A Sentinel would need ten seconds to discover the replicas.
    for port in $SERVERS; do
      [ $port = $REDIS_1 ] || echo "sentinel known-replica main $HOST $port" >> sentinel.conf
    done
  fi
  "$PROGRAM" "$DIR/redis.conf" &
  exec "$PROGRAM" "$DIR/sentinel.conf" --sentinel
timing: down after 1s, failover timeout 2s
client: exec python3 "$HERE/redis_client.py"
operations: [put, get, cas, status]
