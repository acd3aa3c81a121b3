"""A small key-value server with one node. Delete this file when the system file starts your own server."""

import contextlib
import itertools
import json
import os
import socketserver
import sys
import threading

HOST, PORT, DATA, SYNC, SNAPSHOT_ENTRIES = sys.argv[1:]
SNAPSHOT = os.path.join(DATA, "snapshot")
values: dict[str, str] = {}
lock = threading.Lock()
writes = itertools.count(1)


def sync(descriptor: int) -> None:
    if SYNC != "no":
        os.fsync(descriptor)


def take_snapshot() -> None:
    """The log may be emptied only when the snapshot and its name are durable."""
    with open(SNAPSHOT + ".new", "wb") as file:
        file.write(json.dumps(values).encode())
        file.flush()
        sync(file.fileno())
    os.rename(SNAPSHOT + ".new", SNAPSHOT)
    sync(directory)
    log.truncate(0)
    sync(log.fileno())


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = True
    request_queue_size = 128


class Handler(socketserver.StreamRequestHandler):
    def handle(self) -> None:
        # A client may disconnect at any time. A traceback in the log would count as a panic.
        with contextlib.suppress(ConnectionError):
            self.respond()

    def respond(self) -> None:
        line = self.rfile.readline()
        if not line.endswith(b"\n"):
            return
        operation, key, *value = json.loads(line)
        with lock:
            if operation == "put":
                log.write(line)
                log.flush()
                sync(log.fileno())
                values[key] = value[0]
                if next(writes) % int(SNAPSHOT_ENTRIES) == 0:
                    take_snapshot()
            answer = values.get(key)
        self.wfile.write(json.dumps(answer).encode() + b"\n")


directory = os.open(DATA, os.O_RDONLY)
if os.path.exists(SNAPSHOT):
    with open(SNAPSHOT, "rb") as saved:
        values.update(json.load(saved))
with open(os.path.join(DATA, "log"), "ab+") as log:
    log.seek(0)
    *records, torn = log.read().split(b"\n")
    values.update(json.loads(record)[1:] for record in records)
    # A crash can leave half a record, or a whole one that is not yet durable.
    log.truncate(log.tell() - len(torn))
    os.fsync(log.fileno())
    os.fsync(directory)
    Server((HOST, int(PORT)), Handler).serve_forever()
