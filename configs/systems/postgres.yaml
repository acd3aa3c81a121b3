# One PostgreSQL server with its default durability. With --set SYNCHRONOUS_COMMIT=off, a power loss drops acknowledged
# writes. Debian installs the binary outside PATH: use --bin /usr/lib/postgresql/15/bin/postgres.
version: 1
name: postgres
nodes: 1
ports: [CLIENT]
settings: {PROGRAM: postgres, SYNCHRONOUS_COMMIT: "on"}
start: |
  bin=$(dirname "$(readlink -f "$PROGRAM")") as=
  # PostgreSQL refuses to run as root.
  if [ "$(id -u)" = 0 ]; then chown -R nobody "$DATA"; as="setpriv --reuid nobody"; fi
  if [ ! -e made ]; then
    $as "$bin/initdb" -D "$DATA" -U lab -A trust --locale C -E UTF8 --wal-segsize 1 --no-sync
    echo 'CREATE TABLE pairs (key text PRIMARY KEY, value text)' | $as "$bin/postgres" --single -F -D "$DATA" postgres
    touch made
  fi
  # A power loss during startup can leave this file empty, and PostgreSQL then needs manual
  # intervention.
  rm -f "$DATA/postmaster.pid"
  exec $as "$bin/postgres" -D "$DATA" -h $HOST -p $CLIENT -k '' -c synchronous_commit=$SYNCHRONOUS_COMMIT \
    -c shared_buffers=8MB -c dynamic_shared_memory_type=mmap -c recovery_init_sync_method=syncfs
client: exec python3 "$HERE/postgres_client.py"
operations: [put, get, cas]
