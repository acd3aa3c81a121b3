"""Serves one table of SQLite. It takes the requests of chaos-ctl as they are, and exits after any error of SQLite."""

import json
import os
import socketserver
import sqlite3
import sys
import threading

lock = threading.Lock()
database = sqlite3.connect(os.path.join(os.environ["DATA"], "db"), isolation_level=None, check_same_thread=False)
database.executescript(f"""
    PRAGMA journal_mode = {os.environ["JOURNAL"]};
    PRAGMA synchronous = {os.environ["SYNCHRONOUS"]};
    CREATE TABLE IF NOT EXISTS pairs (key TEXT PRIMARY KEY, value TEXT);
""")


def execute(request: dict[str, str]) -> dict[str, object]:
    if request["op"] == "get":
        row = database.execute("SELECT value FROM pairs WHERE key = :key", request).fetchone()
        return {"value": row and row[0]}
    if request["op"] == "cas":
        swap = "UPDATE pairs SET value = :value WHERE key = :key AND value = :expected"
        return {"swapped": database.execute(swap, request).rowcount == 1}
    database.execute("REPLACE INTO pairs VALUES (:key, :value)", request)
    return {}


class Handler(socketserver.StreamRequestHandler):
    def handle(self) -> None:
        for request in map(json.loads, self.rfile):
            with lock:
                try:
                    answer = execute(request)
                except sqlite3.Error as error:
                    print(f"SQLite: {error}", file=sys.stderr, flush=True)
                    os._exit(1)
            self.wfile.write(json.dumps({"result": "ok", **answer}).encode() + b"\n")


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = True
    request_queue_size = 128


Server((os.environ["HOST"], int(os.environ["CLIENT"])), Handler).serve_forever()
