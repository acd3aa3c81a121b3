# One Redis server with an append-only file. By default, it syncs the file once a second, so a power loss drops
# acknowledged writes. The safe setting is --set APPENDFSYNC=always.
version: 1
name: redis
nodes: 1
ports: [REDIS]
settings: {PROGRAM: redis-server, APPENDFSYNC: everysec}
start: |
  # A power loss can leave zeros at the end of the log, and Redis then refuses to start.
  log=$DATA/appendonlydir/appendonly.aof.manifest
  [ ! -e "$log" ] || echo y | redis-check-aof --fix "$log"
  exec "$PROGRAM" --bind $HOST --port $REDIS --dir "$DATA" --appendonly yes --appendfsync $APPENDFSYNC
client: exec python3 "$HERE/redis_client.py"
operations: [put, get, cas]
