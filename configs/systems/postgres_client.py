"""Client for PostgreSQL, with the library psycopg. Each request is a transaction of its own."""

import json
import os
import sys

import psycopg

PUT = "INSERT INTO pairs VALUES (%(key)s, %(value)s) ON CONFLICT (key) DO UPDATE SET value = excluded.value"
GET = "SELECT value FROM pairs WHERE key = %(key)s"
SWAP = "UPDATE pairs SET value = %(value)s WHERE key = %(key)s AND value = %(expected)s"
ADDRESS = f"host={os.environ['HOST']} port={os.environ['CLIENT']} user=lab dbname=postgres connect_timeout=2"


def execute(server: psycopg.Connection, request: dict[str, str]) -> dict[str, object]:
    if request["op"] == "get":
        row = server.execute(GET, request).fetchone()
        return {"value": row and row[0]}
    if request["op"] == "cas":
        return {"swapped": server.execute(SWAP, request).rowcount == 1}
    server.execute(PUT, request)
    return {}


server: psycopg.Connection | None = None
for request in map(json.loads, sys.stdin):
    try:
        server = server or psycopg.connect(ADDRESS, autocommit=True)
        answer = {"result": "ok", **execute(server, request)}
    except psycopg.Error as error:
        # Without a connection, the request was not sent.
        answer = {"result": "unknown" if server else "fail", "error": str(error)}
        server = None
    print(json.dumps({"id": request["id"], **answer}), flush=True)
