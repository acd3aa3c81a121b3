"""Runs one node that speaks Maelstrom's protocol on its standard input and output.

The bridge carries the node's messages to the other nodes over TCP, so that faults can cut them. It also translates the
requests of chaos-ctl into those of the workload lin-kv.
"""

import asyncio
import contextlib
import hashlib
import itertools
import json
import os
import sys
import time
from pathlib import Path
from typing import Any

Json = dict[str, Any]

HOST = os.environ["HOST"]
ME = "n" + os.environ["ID"]
PORTS = {name: int(port) for name, port in (node.split("=") for node in os.environ["NODES"].split(","))}
# All nodes share this directory. It has a link from each number to its text.
TEXTS = Path(os.environ["DIR"]).parent / "maelstrom-texts"

LINE_BYTES_MAX = 1 << 28
WAITING_MESSAGES_MAX = 1000
INIT_SECONDS, ANSWER_SECONDS = 30, 1.5
# Maelstrom's codes of errors. After the indefinite ones, and after those of the program itself, a write may take effect.
NO_SUCH_KEY, OTHER_VALUE = 20, 22
INDEFINITE, FIRST_OWN_CODE = (0, 13), 1000


def number_of(text: str) -> int:
    """lin-kv has numbers as keys and values. These have 48 bits, so every JSON library reads them exactly."""
    number = int.from_bytes(hashlib.sha256(text.encode()).digest()[:6], "big")
    with contextlib.suppress(FileExistsError):
        os.symlink(text, TEXTS / str(number))
    return number


def text_of(number: object) -> str:
    try:
        return os.readlink(TEXTS / str(number))
    except OSError:
        return f"never-written-{number}"


def body_of(request: Json) -> Json:
    key = number_of(request["key"])
    if request["op"] == "get":
        return {"type": "read", "key": key}
    if request["op"] == "put":
        return {"type": "write", "key": key, "value": number_of(request["value"])}
    return {"type": "cas", "key": key, "from": number_of(request["expected"]), "to": number_of(request["value"])}


def answer_of(op: str, reply: Json) -> Json:
    if reply["type"] != "error":
        fields: dict[str, Json] = {"get": {"value": text_of(reply.get("value"))}, "cas": {"swapped": True}, "put": {}}
        return {"result": "ok", **fields[op]}
    code = reply["code"]
    if op == "get" and code == NO_SUCH_KEY:
        return {"result": "ok", "value": None}
    if op == "cas" and code in (NO_SUCH_KEY, OTHER_VALUE):
        return {"result": "ok", "swapped": False}
    is_indefinite = code in INDEFINITE or code >= FIRST_OWN_CODE
    return {"result": "unknown" if is_indefinite else "fail", "error": f"error {code}: {reply.get('text', '')}"}


class Bridge:
    def __init__(self, node_input: asyncio.StreamWriter) -> None:
        self.node_input = node_input
        self.outboxes: dict[str, asyncio.Queue[bytes]] = {name: asyncio.Queue(WAITING_MESSAGES_MAX) for name in PORTS}
        self.calls: dict[str, asyncio.Future[Json]] = {}
        # No number is used again after a restart.
        self.numbers = itertools.count(time.time_ns() // 1000)

    def route(self, line: bytes) -> None:
        """The name of a client ends with the digit of its node, so that the answer of any node finds its way back."""
        message = json.loads(line)
        recipient: str = message["dest"]
        home = "n" + recipient[-1] if recipient.startswith("c") else recipient
        if home not in PORTS:
            sys.exit(f"the node sent a message to {recipient}, which is neither a node nor a client")
        if home != ME:
            with contextlib.suppress(asyncio.QueueFull):
                self.outboxes[home].put_nowait(line)
        elif recipient == ME:
            self.node_input.write(line)
        elif (call := self.calls.get(recipient)) and not call.done():
            call.set_result(message["body"])

    async def call(self, body: Json, seconds: float) -> Json:
        client = f"c{next(self.numbers)}{ME[-1]}"
        self.calls[client] = asyncio.get_running_loop().create_future()
        self.route(json.dumps({"src": client, "dest": ME, "body": {**body, "msg_id": 1}}).encode() + b"\n")
        try:
            return await asyncio.wait_for(self.calls[client], seconds)
        finally:
            del self.calls[client]

    async def serve_client(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.suppress(OSError), contextlib.closing(writer):
            async for line in reader:
                request = json.loads(line)
                try:
                    answer = answer_of(request["op"], await self.call(body_of(request), ANSWER_SECONDS))
                except TimeoutError:
                    answer = {"result": "unknown", "error": "timed out"}
                writer.write(json.dumps(answer).encode() + b"\n")

    async def route_all(self, reader: asyncio.StreamReader) -> None:
        """A broken connection may end with half a line."""
        async for line in reader:
            if line.endswith(b"\n") and line.strip():
                self.route(line)

    async def serve_peer(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.suppress(OSError), contextlib.closing(writer):
            await self.route_all(reader)

    async def send_to(self, peer: str) -> None:
        """Drops the messages that it cannot send, as Maelstrom's network does."""
        writer = None
        while True:
            line = await self.outboxes[peer].get()
            try:
                writer = writer or (await asyncio.open_connection(HOST, PORTS[peer]))[1]
                writer.write(line)
                await writer.drain()
            except OSError:
                writer = None


async def main() -> None:
    command = os.environ["NODE"] or sys.exit('name your program with --set NODE="COMMAND"')
    TEXTS.mkdir(exist_ok=True)
    pipe = asyncio.subprocess.PIPE
    node = await asyncio.create_subprocess_shell(f"exec {command}", stdin=pipe, stdout=pipe, limit=LINE_BYTES_MAX)
    assert node.stdin and node.stdout
    bridge = Bridge(node.stdin)

    async def serve() -> None:
        await bridge.call({"type": "init", "node_id": ME, "node_ids": list(PORTS)}, INIT_SECONDS)
        await asyncio.start_server(bridge.serve_peer, HOST, PORTS[ME], limit=LINE_BYTES_MAX)
        await asyncio.start_server(bridge.serve_client, HOST, int(os.environ["CLIENT"]))
        await asyncio.gather(*map(bridge.send_to, PORTS))

    tasks = [asyncio.create_task(bridge.route_all(node.stdout)), asyncio.create_task(serve())]
    ended, _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
    ended.pop().result()
    sys.exit(await node.wait() or 1)


asyncio.run(main())
