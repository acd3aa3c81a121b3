"""A tiny system for tests: node 1 has the data, and the other nodes forward requests to it.

    star.py server   runs a node; with SYNC=no, it never syncs, and with SYNC=ignore, it ignores failed syncs;
                     with BUG=diverge, it reports another state after a restart;
                     with BUG=unreadable, it cannot read its keys after a restart;
                     with BUG=udp, it also has a UDP port;
                     with CHECKSUMS=yes, it exits if its log is damaged
    star.py client   the client of a node; BUG selects an error
"""

import json
import os
import socket
import sys
import threading
import zlib
from pathlib import Path
from typing import Any, TextIO

Message = dict[str, Any]


class Connection:
    """Sends requests to a port, and never repeats one."""

    def __init__(self, port: str) -> None:
        self.port = int(port)
        self.stream: TextIO | None = None

    def ask(self, request: Message) -> Message:
        result = "fail"
        try:
            if self.stream is None:
                self.stream = socket.create_connection((os.environ["HOST"], self.port), 5).makefile("rw")
            result = "unknown"
            print(json.dumps(request), file=self.stream, flush=True)
            return dict(json.loads(self.stream.readline()))
        except (OSError, ValueError) as error:
            self.stream = None
            return {"result": result, "error": str(error)}


class Store:
    """Keys and a list, with a log of all writes."""

    def __init__(self) -> None:
        self.lock = threading.Lock()
        self.keys: dict[str, str] = {}
        self.values: list[str] = []
        path = Path(os.environ["DATA"], "log")
        self.has_restarted = path.exists()
        self.log = path.open("a")
        self.has_failed = False
        # A power loss can leave zeros in place of records.
        records = path.read_text().split("\0")[0].split("\n")[:-1]
        self.log.truncate(sum(len(line) + 1 for line in records))
        for line in records:
            write, _, checksum = line.partition("\t")
            if os.environ.get("CHECKSUMS") and checksum != str(zlib.crc32(write.encode())):
                sys.exit("the log is damaged")
            self.apply(json.loads(write))

    def apply(self, write: Message) -> None:
        if write["op"] == "put":
            self.keys[write["key"]] = write["value"]
        else:
            self.values.append(write["value"])

    def ask(self, request: Message) -> Message:
        with self.lock:
            if request["op"] == "get" and self.has_restarted and os.environ["BUG"] == "unreadable":
                return {"result": "fail", "error": "checksum mismatch"}
            if request["op"] == "get":
                return {"result": "ok", "value": self.keys.get(request["key"])}
            if request["op"] == "list":
                return {"result": "ok", "values": list(self.values)}
            if self.has_failed:
                return {"result": "fail", "error": "a sync has failed"}
            write = json.dumps(request)
            print(write, zlib.crc32(write.encode()), sep="\t", file=self.log, flush=True)
            try:
                if os.environ["SYNC"] != "no":
                    os.fsync(self.log.fileno())
            except OSError:
                self.has_failed = os.environ["SYNC"] != "ignore"
                if self.has_failed:
                    raise
            self.apply(request)
            return {"result": "ok"}


def serve(connection: socket.socket, store: Store) -> None:
    is_leader = os.environ["ID"] == "1"
    ask = store.ask if is_leader else Connection(os.environ["PEER_1"]).ask
    try:
        for line in connection.makefile("r"):
            request = json.loads(line)
            answer = {"result": "ok", "leader": is_leader} if request["op"] == "status" else ask(request)
            if request["op"] == "status" and os.environ["BUG"] == "diverge":
                answer.update(applied=1, hash=str(store.has_restarted))
            connection.sendall(json.dumps(answer).encode() + b"\n")
    except (OSError, ValueError):
        connection.close()


def listen(port: str, store: Store) -> None:
    listener = socket.create_server((os.environ["HOST"], int(port)))
    while True:
        threading.Thread(target=serve, args=(listener.accept()[0], store), daemon=True).start()


def server() -> None:
    store = Store()
    gossip = socket.socket(type=socket.SOCK_DGRAM)
    if os.environ["BUG"] == "udp":
        gossip.bind((os.environ["HOST"], 0))
    threading.Thread(target=listen, args=(os.environ["PEER"], store), daemon=True).start()
    listen(os.environ["CLIENT"], store)


def client() -> None:
    bug = os.environ["BUG"]
    if bug == "crash":
        raise ModuleNotFoundError("No module named 'star'")
    if bug == "chatty":
        print("connecting", flush=True)
    node = Connection(os.environ["CLIENT_1" if bug == "bypass" else "CLIENT"])
    for number, line in enumerate(sys.stdin):
        request = json.loads(line)
        if bug == "refuse" and request["op"] == "put" and request["key"].startswith("bench"):
            print(json.dumps({"id": request["id"], "result": "fail", "error": "too many keys"}), flush=True)
            continue
        if bug == "exit" and number == 20:
            sys.exit(1)
        answer = {"result": "ok", "value": None} if bug == "invent" else node.ask(request)
        if bug == "forget" and os.environ["ID"] == "2" and answer.get("value") and request["key"].startswith("bench"):
            answer["value"] = None
        if bug == "timeout" and number % 3 == 2 and request["op"] == "put" and request["key"].startswith("bench"):
            answer = {"result": "fail", "error": "timed out"}
        print(json.dumps({"id": request["id"], **answer}), flush=True)


{"server": server, "client": client}[sys.argv[1]]()
