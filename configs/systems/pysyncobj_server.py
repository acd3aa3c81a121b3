"""A store and a list of commands on PySyncObj, with a journal file. It stands for your own Raft server."""

import asyncio
import json
import os

from pysyncobj import FAIL_REASON, SyncObj, SyncObjConf, replicated  # type: ignore[import-untyped]

HOST, DATA = os.environ["HOST"], os.environ["DATA"]
Answer = dict[str, object]


class Store(SyncObj):  # type: ignore[misc]
    def __init__(self) -> None:
        files = {"journalFile": f"{DATA}/journal", "fullDumpFile": f"{DATA}/dump"}
        # After a reconnect, the leader backtracks through a conflicting log one entry at a time, and may start over if
        # two appends are in flight. That can take minutes, so send large batches, and let connections outlast a partition.
        catch_up = {"appendEntriesBatchSizeBytes": 1 << 24, "connectionTimeout": 30}
        options = SyncObjConf(**files, **catch_up, autoTick=False, connectionRetryTime=0.5)
        super().__init__(f"{HOST}:{os.environ['PEER']}", os.environ["OTHERS"].split(","), options)
        self.values: dict[str, str] = {}
        self.commands: list[str] = []

    @replicated  # type: ignore[untyped-decorator]
    def apply(self, request: dict[str, str]) -> Answer:
        if request["op"] == "append":
            self.commands.append(request["value"])
            return {}
        found = self.values.get(request["key"])
        if request["op"] == "get":
            return {"value": found}
        if request["op"] == "cas" and found != request["expected"]:
            return {"swapped": False}
        self.values[request["key"]] = request["value"]
        return {"swapped": True} if request["op"] == "cas" else {}

    async def execute(self, request: dict[str, str]) -> Answer:
        if request["op"] == "status":
            return {"result": "ok", "leader": self._isLeader(), "term": self.raftCurrentTerm}
        if request["op"] == "list":
            return {"result": "ok", "values": self.commands}
        if request["op"] == "get" and os.environ["READS"] == "local":
            return {"result": "ok", "value": self.values.get(request["key"])}
        outcomes: asyncio.Queue[tuple[Answer, int]] = asyncio.Queue()
        self.apply(request, callback=lambda *outcome: outcomes.put_nowait(outcome))
        try:
            answer, reason = await asyncio.wait_for(outcomes.get(), 1)
        except TimeoutError:
            return {"result": "unknown", "error": "timed out"}
        if reason != FAIL_REASON.SUCCESS:
            return {"result": "unknown", "error": f"FAIL_REASON {reason}"}
        return {"result": "ok", **answer}

    async def serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        async for line in reader:
            writer.write(json.dumps(await self.execute(json.loads(line))).encode() + b"\n")
            await writer.drain()
        writer.close()


async def main() -> None:
    store = Store()
    async with await asyncio.start_server(store.serve, HOST, int(os.environ["CLIENT"])):
        while True:
            store.doTick()
            await asyncio.sleep(0.005)


asyncio.run(main())
