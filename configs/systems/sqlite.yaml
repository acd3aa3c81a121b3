# SQLite behind a small server, with a write-ahead log that it syncs at each commit. With --set SYNCHRONOUS=normal, a power
# loss drops acknowledged writes. With --set JOURNAL=off, it can corrupt the database.
version: 1
name: sqlite
nodes: 1
ports: [CLIENT]
settings: {JOURNAL: wal, SYNCHRONOUS: full}
start: exec python3 "$HERE/sqlite_server.py"
client: exec python3 "$HERE/relay_client.py"
operations: [put, get, cas]
