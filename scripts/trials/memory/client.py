"""The client of one step: its random numbers, its connections, and the outcomes of its calls."""

import asyncio
from collections import Counter
from collections.abc import Iterable
from contextlib import ExitStack
from random import Random

from . import messages
from .cluster import MIB, Cluster, Node
from .connection import OK, Connection, Reading
from .data import Group

# The library looks at all open streams of a connection whenever it opens one.
STREAMS_PER_CONNECTION = 200


class Client:
    """Its connections stay open until `stack` closes them, so they burden the node during the other steps of a round."""

    def __init__(self, cluster: Cluster, groups: list[Group], seed: float, stack: ExitStack) -> None:
        self.cluster = cluster
        self.groups = groups
        self.stack = stack
        self.random = Random(seed)
        self.limit_bytes = cluster.limit_mib * MIB
        self.description = ""
        self.outcomes: Counter[str] = Counter()
        self.prefers_newest = self.random.random() < 0.3
        # The number of running nodes depends on the timing, and must not change the later random numbers.
        self.node = Random(self.random.random()).choice([cluster.leader, *cluster.running()])

    @property
    def group(self) -> Group:
        """The group of keys for this step: mostly the largest, and else the newest."""
        largest = max(self.groups, key=lambda it: len(it.numbers) * it.item_bytes)
        return self.groups[-1] if self.prefers_newest and self.groups[-1].numbers else largest

    def describe(self, description: str) -> None:
        self.description = description

    def __str__(self) -> str:
        counts = ", ".join(f"{outcome}: {count}" for outcome, count in self.outcomes.items())
        return f"{self.node.name}: {self.description} ({counts})"

    def scaled(self, least: float, most: float) -> int:
        """A random number between these numbers for each MiB of the limit."""
        return max(1, int(self.cluster.limit_mib * self.random.uniform(least, most)))

    def flip(self) -> bool:
        return self.random.random() < 0.5

    def any_reading(self) -> Reading:
        readings: list[Reading] = [Reading.FAST, *Reading]
        return self.random.choice(readings)

    async def connect(self, reading: Reading = Reading.FAST, node: Node | None = None) -> Connection:
        connection = Connection(reading, self.outcomes)
        self.stack.callback(connection.close)
        await connection.connect((node or self.node).client)
        return connection

    async def call(self, method: str, request: bytes) -> str:
        return await (await self.connect()).call(method, request)

    async def call_all(self, method: str, requests: Iterable[bytes], depth: int) -> None:
        """Makes a call for each request, `depth` at a time."""
        connection, rest = await self.connect(), iter(requests)

        async def work() -> None:
            for request in rest:
                await connection.call(method, request)
                if not connection.is_open():
                    return

        await asyncio.gather(*(work() for _ in range(depth)))

    async def call_at_once(self, method: str, request: bytes, count: int, reading: Reading) -> None:
        """Makes the same call on `count` connections. A client that reads at full speed waits for the responses."""
        connections = await asyncio.gather(*(self.connect(reading) for _ in range(count)))
        calls = [await connection.begin(method, request) for connection in connections]
        if reading is Reading.FAST:
            await asyncio.gather(*(call.outcome for call in calls))

    async def open_streams(self, method: str, requests: Iterable[list[bytes]], reading: Reading, *, stays_open: bool = True) -> None:
        """Opens a call for each list of requests, and does not wait for responses."""
        for number, some in enumerate(requests):
            if number % STREAMS_PER_CONNECTION == 0:
                connection = await self.connect(reading)
            await connection.begin(method, *some, stays_open=stays_open)

    async def revision(self) -> int:
        """The present revision, or 1 if the node refuses to tell it."""
        call = await (await self.connect()).begin(messages.RANGE, messages.read((b"none", b""), serializable=True))
        return messages.revision_of(call.head) if await call.outcome == OK else 1

    async def grant(self, count: int, seconds: int) -> range:
        """Asks for new leases, and returns their ids. The node may have refused them."""
        first = self.random.randrange(1 << 32, 1 << 62)
        leases = range(first, first + count)
        await self.call_all(messages.GRANT, (messages.grant(lease, seconds) for lease in leases), min(count, 64))
        return leases

    async def make_room(self, part: float) -> None:
        """Deletes a part of the keys, so that the quota admits what the step adds."""
        group = self.group
        span, group.numbers = group.span(1, part), group.first_numbers(1 - part)
        await self.call(messages.DELETE, messages.delete(span))
