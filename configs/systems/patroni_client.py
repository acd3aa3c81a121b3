"""Client for one PostgreSQL server under Patroni. It reads and writes only while that server is the primary."""

import json
import os
import signal
import sys
from types import FrameType

import psycopg

PUT = "INSERT INTO pairs VALUES (%(key)s, %(value)s) ON CONFLICT (key) DO UPDATE SET value = excluded.value"
GET = "SELECT value FROM pairs WHERE key = %(key)s"
STATUS = """
SELECT NOT pg_is_in_recovery(),
       CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_flush_lsn() END - '0/0'
"""
ADDRESS = f"host={os.environ['HOST']} port={os.environ['CLIENT']} user=lab dbname=postgres"
TIMEOUT_S = 2


def raise_timeout(_signal: int, _frame: FrameType | None) -> None:
    """The timeout must be the client's. If the server cancels the wait for a replica, it reports the commit as successful."""
    raise TimeoutError("timed out")


def execute(server: psycopg.Connection, request: dict[str, str]) -> dict[str, object]:
    [(is_primary, position)] = server.execute(STATUS).fetchall()
    if request["op"] == "status":
        return {"leader": is_primary, "applied": int(position)}
    if not is_primary:
        return {"result": "fail", "error": "not the primary"}
    if request["op"] == "get":
        row = server.execute(GET, request).fetchone()
        return {"value": row and row[0]}
    server.execute(PUT, request)
    return {}


signal.signal(signal.SIGALRM, raise_timeout)
server: psycopg.Connection | None = None
for request in map(json.loads, sys.stdin):
    try:
        signal.alarm(TIMEOUT_S)
        try:
            server = server or psycopg.connect(ADDRESS, autocommit=True)
            response = {"result": "ok", **execute(server, request)}
        finally:
            signal.alarm(0)
    except (psycopg.Error, TimeoutError) as error:
        # Without a connection, the request was not sent.
        response = {"result": "unknown" if server else "fail", "error": str(error)}
        if server:
            server.close()
        server = None
    print(json.dumps({"id": request["id"], **response}), flush=True)
