"""Runs one seed: fills the quota, runs rounds of concurrent steps, and restarts all nodes.

The seed and the limit determine the settings, the steps and their sizes. The timing differs between runs.
"""

import asyncio
import time
from collections.abc import AsyncIterator
from contextlib import ExitStack, asynccontextmanager, suppress
from enum import Enum
from random import Random

from . import messages, steps
from .client import Client
from .cluster import POLL_S, Cluster, Failure, Machine, Node
from .connection import INVALID, NO_SPACE, OK
from .data import VALUES, Group, Shape
from .steps import Step

ROUNDS = 3
# The calls of a round have at least the first time. Unless they have ended, they have the second time in addition.
ROUND_S_MIN = 0.5
ROUND_S_PER_MIB = 1 / 256
# A node must serve within this time when it has no load.
PATIENCE_S = 60
# A fill also ends if the leader accepts no write for this time.
STALL_S = 5
FILL_DEPTH = 6
SLOW_SYNC_MS = 30
# Each fill writes this key first. So the quota admits further writes of it, which lengthen the log quickly.
BALLAST = messages.put(b"ballast", VALUES[: 256 << 10])


class Settings(Enum):
    FILE = "a cluster file"
    FLAGS = "etcd's flags"
    LARGE_QUOTA = "etcd's flags and a quota of 64 times the memory"


class Fault(Enum):
    NONE = "no fault"
    PAUSE = "a paused follower"
    SLOW_DISK = "a follower with a slow disk"


class Trial:
    """One seed at one limit. `stack` ends the nodes and removes their files."""

    def __init__(self, machine: Machine, limit_mib: int, seed: int, stack: ExitStack) -> None:
        self.random = Random(f"{seed} {limit_mib}")
        self.fault = Fault.NONE if seed % 4 else Fault.PAUSE if seed % 8 else Fault.SLOW_DISK
        settings = self.random.choices(list(Settings), (3, 2, 1))[0]
        # etcd's flags have no option for a simulated disk.
        self.settings = Settings.FILE if self.fault is Fault.SLOW_DISK else settings
        self.cluster = Cluster(machine, 1 if self.fault is Fault.NONE else 3, limit_mib, stack)
        self.groups: list[Group] = []
        self.began = time.monotonic()
        self.journal: list[tuple[float, str | Client]] = []
        # What the seed did not reach, although no node has failed.
        self.remarks: list[str] = []

    def note(self, entry: str | Client) -> None:
        self.journal.append((time.monotonic() - self.began, entry))

    def new_client(self, stack: ExitStack) -> Client:
        client = Client(self.cluster, self.groups, self.random.random(), stack)
        self.note(client)
        return client

    async def run(self) -> str | None:
        """Returns the reason if the seed fails."""
        reason = None
        try:
            async with asyncio.TaskGroup() as tasks:
                supervisor = tasks.create_task(self.cluster.supervise())
                await self.run_all_parts(tasks)
                supervisor.cancel()
            self.cluster.check()
            self.check_requests()
        except* Failure as failures:
            reason = str(failures.exceptions[0])
        return reason

    async def run_all_parts(self, tasks: asyncio.TaskGroup) -> None:
        await self.start()
        await self.fill()
        with ExitStack() as stack:
            fault = None
            if self.fault is not Fault.NONE:
                fault = tasks.create_task(self.leave_behind(await self.begin_fault(), self.new_client(stack)))
            # One round frees space for keys of another shape. A deletion in the last round is still in the log at the restart.
            refill_after = self.random.randrange(1, ROUNDS)
            for number in range(1, ROUNDS + 1):
                # The follower must catch up under the load of at least one round.
                if number == ROUNDS and fault:
                    await fault
                await self.run_round(number, deletes=number == refill_after or (number == ROUNDS and self.random.random() < 0.7))
                if number == refill_after:
                    await self.fill()
        self.note("end the load")
        await self.expect_reads("after the load")
        self.note("kill all nodes, and start them again")
        self.cluster.restart()
        await self.expect_reads("after the restart")
        await self.expect(self.cluster.nodes[0], "delete all keys after the restart", messages.DELETE, messages.delete(messages.EVERYTHING))
        await self.expect(self.cluster.nodes[0], "write after the deletion", messages.PUT, BALLAST)
        await self.expect_reads("after the last write")

    async def start(self) -> None:
        self.note(f"start with {self.settings.value}")
        match self.settings:
            case Settings.FILE:
                self.cluster.use_cluster_file()
            case Settings.FLAGS:
                self.cluster.use_etcd_flags()
            case Settings.LARGE_QUOTA:
                self.cluster.use_etcd_flags(f"--quota-backend-bytes={64 * self.cluster.limit_mib << 20}")
        self.cluster.restart()
        await self.expect_reads("after the first start")

    async def fill(self) -> None:
        """Writes keys of a new shape until the leader has no space."""
        group = Group(len(self.groups), Shape.random(self.random))
        self.groups.append(group)
        async with deadline("the cluster did not elect a leader"):
            await self.cluster.find_leader()
        with ExitStack() as stack:
            client = self.new_client(stack)
            client.node = self.cluster.leader
            client.describe(f"fill the quota with {group.shape}")
            try:
                await write_until_full(client, group)
            except TimeoutError:
                self.remarks.append(f"fill {len(self.groups)} stalled before the quota")
        if len(self.groups) == 1 and not group.numbers:
            raise Failure("the leader accepted no write")

    async def run_round(self, number: int, *, deletes: bool) -> None:
        """Opens streams, and then runs writes and reads at once. A deletion follows while the streams are still open."""
        draw = self.random.choices
        streams, calls = draw(steps.STREAMS, k=self.random.randint(1, 3)), draw(steps.WRITES, k=2) + draw(steps.READS, k=2)
        deletion = draw(steps.DELETIONS, k=1 if deletes else 0)
        self.note(f"round {number}")
        seconds = ROUND_S_MIN + ROUND_S_PER_MIB * self.cluster.limit_mib
        with ExitStack() as stack:
            running: list[asyncio.Task[None]] = []

            async def add(some: list[Step], seconds: float) -> None:
                added = [tasks.create_task(step(self.new_client(stack))) for step in some]
                running.extend(added)
                if added:
                    await asyncio.wait(added, timeout=seconds)

            async with asyncio.TaskGroup() as tasks:
                await add(streams, seconds)
                await asyncio.gather(add(calls, seconds), asyncio.sleep(ROUND_S_MIN))
                await add(deletion, 2 * seconds)
                for task in running:
                    task.cancel()

    async def begin_fault(self) -> Node:
        """Slows down or pauses a follower, and returns it."""
        async with deadline("the cluster did not elect a leader"):
            follower = await self.cluster.find_follower()
        if self.fault is Fault.SLOW_DISK:
            self.note(f"restart {follower.name} with syncs of {SLOW_SYNC_MS} ms")
            self.cluster.slow_down_disk(follower, SLOW_SYNC_MS)
            await self.expect_reads("with a slow disk")
        else:
            self.note(f"pause {follower.name}")
            follower.pause()
        return follower

    async def leave_behind(self, follower: Node, client: Client) -> None:
        """Lengthens the log beside the rounds. After two snapshots of the leader, a paused follower needs a snapshot."""
        client.node = self.cluster.leader
        client.describe("write until this node has taken two snapshots")
        await self.write_until_snapshots(client, 2)
        if follower.is_paused:
            self.note(f"resume {follower.name}")
            follower.resume()

    async def write_until_snapshots(self, client: Client, count: int) -> None:
        try:
            async with asyncio.timeout(PATIENCE_S):
                connection = await client.connect()
                for _ in range(count):
                    while not (status := await client.node.status()):
                        await asyncio.sleep(POLL_S)
                    while (await client.node.status()).get("snapshot", 0) <= status["applied"]:
                        if not connection.is_open():
                            connection = await client.connect()
                        if OK not in await asyncio.gather(*(connection.call(messages.PUT, BALLAST) for _ in range(16))):
                            await asyncio.sleep(POLL_S)
        except TimeoutError:
            self.remarks.append("the leader took too few snapshots for the fault")

    async def expect_reads(self, when: str) -> None:
        for node in self.cluster.nodes:
            await self.expect(node, f"read all keys {when}", messages.RANGE, messages.read(messages.EVERYTHING))

    async def expect(self, node: Node, action: str, method: str, request: bytes) -> None:
        """Repeats a call until it succeeds."""
        with ExitStack() as stack:
            client = self.new_client(stack)
            client.node = node
            client.describe(action)
            async with deadline(f"{node.name} did not {action}"):
                while await client.call(method, request) != OK:
                    stack.close()
                    await asyncio.sleep(POLL_S)

    def check_requests(self) -> None:
        """Fails if a node did not understand a request, because the step has then tested nothing."""
        for _, entry in self.journal:
            for outcome in entry.outcomes if isinstance(entry, Client) else ():
                # A deletion can remove a key before a step attaches it.
                if outcome.startswith(INVALID) and not outcome.endswith("key not found"):
                    raise Failure(outcome)


@asynccontextmanager
async def deadline(reason: str) -> AsyncIterator[None]:
    try:
        async with asyncio.timeout(PATIENCE_S):
            yield
    except TimeoutError:
        raise Failure(f"{reason} within {PATIENCE_S} s") from None


async def write_until_full(client: Client, group: Group) -> None:
    """Raises `TimeoutError` if the writes stall before the leader reports a full quota."""
    batches = group.batches(range(10**7))

    async def write() -> None:
        connection = await client.connect()
        for batch in batches:
            request = group.puts(batch)
            while (outcome := await connection.call(messages.TXN, request)) != OK:
                if outcome == NO_SPACE:
                    return
                await asyncio.sleep(POLL_S)
                if not connection.is_open():
                    connection = await client.connect()
            group.numbers = range(max(group.numbers.stop, batch[-1] + 1))
            with suppress(RuntimeError):  # The time has just run out.
                stall.reschedule(asyncio.get_running_loop().time() + STALL_S)

    async with asyncio.timeout(PATIENCE_S if len(client.groups) == 1 else STALL_S) as stall:
        await client.call(messages.PUT, BALLAST)
        for lease in group.leases:
            while (outcome := await client.call(messages.GRANT, messages.grant(lease, steps.HOUR_S))) != OK:
                if outcome == NO_SPACE:
                    return
                if outcome.endswith("lease already exists"):
                    break
                await asyncio.sleep(POLL_S)
        await asyncio.gather(*(write() for _ in range(FILL_DEPTH)))
