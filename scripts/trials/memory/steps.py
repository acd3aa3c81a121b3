"""The steps from which a seed draws its load. Each step draws its own sizes, and accepts every refusal."""

import asyncio
import json
import subprocess
from base64 import b64encode
from collections.abc import Callable, Coroutine
from itertools import repeat

from . import messages
from .client import Client
from .connection import HOST, Reading
from .data import OPERATIONS_MAX, VALUE_BYTES_MAX, VALUES, Group, random_size
from .messages import EVERYTHING

Step = Callable[[Client], Coroutine[None, None, None]]

HOUR_S = 3600


async def overwrite(client: Client) -> None:
    group, prev_kv, depth, stride = client.group, client.flip(), client.random.choice((2, 8, 32)), client.random.choice((1, 7))
    client.describe(f"overwrite each key, {depth} transactions at a time, {stride=}, {prev_kv=}")
    batches = (batch for first in range(stride) for batch in group.batches(group.numbers[first::stride]))
    await client.call_all(messages.TXN, (group.puts(batch, prev_kv=prev_kv) for batch in batches), depth)


async def put_few_keys(client: Client) -> None:
    size, depth, prev_kv = random_size(client.random, 1024, VALUE_BYTES_MAX), client.random.choice((4, 16, 64)), client.flip()
    client.describe(f"put {size} B into 4 keys again and again, {depth} at a time, {prev_kv=}")
    await client.make_room(0.12)
    puts = [messages.put(b"few/%d" % number, VALUES[:size], prev_kv=prev_kv) for number in range(4)]
    count = min(client.limit_bytes // 2 // size, 2000)
    await client.call_all(messages.PUT, (puts[number % 4] for number in range(count)), depth)


async def put_at_once(client: Client) -> None:
    size, count, reading = random_size(client.random, 1 << 17, VALUE_BYTES_MAX), client.scaled(0.1, 0.6), client.any_reading()
    client.describe(f"{count} connections put {size} B with prev_kv, and read {reading.value}")
    await client.make_room(0.05)
    await client.call_at_once(messages.PUT, messages.put(b"once", VALUES[:size], prev_kv=True), count, reading)


async def move_to_new_lease(client: Client, seconds: int) -> Group:
    """Attaches the keys of a group to one new lease, as far as the quota admits."""
    group = client.group
    await client.make_room(0.15)
    (lease,) = await client.grant(1, seconds)
    await client.call_all(messages.TXN, (group.attaches(batch, lease) for batch in group.batches(group.numbers)), 8)
    group.leases = [lease]
    return group


async def attach_keys(client: Client) -> None:
    client.describe("attach the keys to a new lease")
    await move_to_new_lease(client, HOUR_S)


async def use_many_leases(client: Client) -> None:
    count, seconds = client.scaled(2, 8), client.random.choice((1, HOUR_S))
    client.describe(f"grant {count} leases of {seconds} s, renew them, and list them")
    await client.make_room(0.05)
    renewals = [messages.of_lease(lease) for lease in await client.grant(count, seconds)]
    await client.open_streams(messages.KEEP_ALIVE, repeat(renewals, 4), client.any_reading())
    await client.call_at_once(messages.LEASES, b"", 32, client.any_reading())


async def compact(client: Client) -> None:
    behind = client.random.choice((0, 10, 100))
    client.describe(f"compact three times, {behind} revisions before the present")
    for _ in range(3):
        await asyncio.sleep(0.15)
        await client.call(messages.COMPACT, messages.compact(max(1, await client.revision() - behind)))


async def delete_range(client: Client) -> None:
    group, part, prev_kv = client.group, client.random.uniform(0.1, 0.9), client.flip()
    client.describe(f"delete {part:.0%} of the keys in a transaction, {prev_kv=}")
    for with_values in (True, False) if prev_kv else (False,):
        await client.call(messages.TXN, messages.txn(deletes=[messages.delete(group.span(1, part), prev_kv=with_values)]))
    group.numbers = group.first_numbers(1 - part)


async def delete_everything(client: Client) -> None:
    prev_kv = client.flip()
    client.describe(f"delete all keys, {prev_kv=}")
    # A node refuses `prev_kv` for a large deletion, so a deletion without it follows.
    for with_values in (True, False) if prev_kv else (False,):
        await client.call(messages.DELETE, messages.delete(EVERYTHING, prev_kv=with_values))
    for group in client.groups:
        group.numbers = range(0)


async def delete_every_other_key(client: Client) -> None:
    group = client.group
    client.describe("delete every other key")
    await client.call_all(messages.TXN, map(group.deletes, group.batches(group.numbers[::2])), 16)
    group.numbers = group.numbers[1::2]


async def revoke_leases(client: Client) -> None:
    client.describe("revoke the leases of all keys")
    if not client.group.leases:
        await move_to_new_lease(client, HOUR_S)
    groups = [group for group in client.groups if group.leases]
    await client.call_all(messages.REVOKE, (messages.of_lease(lease) for group in groups for lease in group.leases), 4)
    for group in groups:
        group.leases, group.numbers = [], range(0)


async def let_lease_expire(client: Client) -> None:
    client.describe("attach the keys to a lease of 1 s, and let it expire")
    group = await move_to_new_lease(client, 1)
    (lease,), group.leases = group.leases, []
    # A node refuses to attach a key to a lease that has ended.
    connection = await client.connect()
    while not (await connection.call(messages.PUT, messages.put(b"probe", b"", lease))).endswith("lease not found"):
        await asyncio.sleep(0.1)


async def read_ranges(client: Client) -> None:
    count, part, reading = client.random.choice((2, 8, 32)), client.random.choice((0.02, 0.1, 0.2, 0.33, 1)), client.any_reading()
    options = {name: True for name in ("sort", "serializable", "keys_only") if client.random.random() < 0.3}
    client.describe(f"{count} connections get {part:.0%} of the keys, with the options {list(options)}, and read {reading.value}")
    span, limit = (EVERYTHING, 1 + int(len(client.group.numbers) * part)) if client.flip() else (client.group.span(0.5, part), 0)
    await client.call_at_once(messages.RANGE, messages.read(span, limit=limit, **options), count, reading)


async def read_old_revisions(client: Client) -> None:
    count, part, behind, reading = client.random.choice((2, 8)), client.random.choice((0.02, 0.1, 0.3)), client.random.choice((1, 5)), client.any_reading()
    client.describe(f"{count} connections get {part:.0%} of the keys, {behind} revisions before the present, and read {reading.value}")
    # A full node keeps little history, so each read follows its revision at once.
    for connection in [await client.connect(reading) for _ in range(count)]:
        revision = max(1, await client.revision() - behind)
        await connection.begin(messages.RANGE, messages.read(client.group.span(0, part), revision=revision))


async def read_in_txns(client: Client) -> None:
    count, ranges, writes, reading = client.random.choice((2, 16)), client.random.choice((4, OPERATIONS_MAX - 1)), client.flip(), client.any_reading()
    part = client.random.choice((0.05, 0.2, 2)) / ranges
    client.describe(f"{count} transactions compare a range and get {ranges} times {part:.2%} of the keys, {writes=}, and read {reading.value}")
    reads = [messages.read(client.group.span(client.random.random(), part)) for _ in range(ranges)]
    request = messages.compare(client.group.span(0, 0.1)) + messages.txn(reads=reads, deletes=[messages.delete((b"none", b""))] * writes)
    await client.call_at_once(messages.TXN, request, count, reading)


async def read_small_ranges(client: Client) -> None:
    count, limit, reading = client.scaled(1, 6), client.random.choice((1, 20, 200)), client.any_reading()
    client.describe(f"{count} calls get {limit} keys, and read {reading.value}")
    limit = min(limit, 1 + (256 << 10) // client.group.item_bytes)
    await client.open_streams(messages.RANGE, repeat([messages.read(client.group.span(), limit=limit)], count), reading, stays_open=False)


async def list_keys_of_lease(client: Client) -> None:
    count, reading = client.random.choice((4, 16, 32)), client.any_reading()
    client.describe(f"{count} connections list the keys of a lease, and read {reading.value}")
    lease = (client.group.leases or (await move_to_new_lease(client, HOUR_S)).leases)[0]
    await client.call_at_once(messages.TIME_TO_LIVE, messages.of_lease(lease, keys=True), count, reading)


async def ask_for_hash(client: Client) -> None:
    client.describe("ask for the status and the hash")
    await client.call(messages.STATUS, b"")
    await client.call_at_once(messages.HASH, b"", 4, Reading.FAST)


async def use_json(client: Client) -> None:
    count, reads = client.random.choice((4, 16, 64)), client.flip()
    first, end = (b64encode(key).decode() for key in client.group.span(0, client.random.choice((0.01, 0.1, 0.3))))
    span = {"key": first, "range_end": end}
    bodies: dict[str, object] = {
        "kv/range": span,
        "kv/put": {"key": first, "value": b64encode(VALUES[: random_size(client.random, 1 << 16, VALUE_BYTES_MAX)]).decode(), "prev_kv": True},
        "watch": {"create_request": span | {"prev_kv": True}},
        "lease/timetolive": {"ID": next(iter(client.group.leases), 1), "keys": True},
    }
    path = client.random.choice(("kv/range", *bodies))
    client.describe(f"{count} connections post JSON to /v3/{path}, {reads=}")
    body = json.dumps(bodies[path])
    request = f"POST /v3/{path} HTTP/1.1\r\nHost: {HOST}\r\nConnection: close\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode()

    async def post() -> None:
        try:
            reader, writer = await asyncio.open_connection(HOST, client.node.client)
            client.stack.callback(writer.transport.abort)
            writer.write(request)
            client.outcomes[(await reader.readline()).decode().strip() or "no response"] += 1
            while reads and await reader.read(1 << 20):
                pass
        except OSError as error:
            client.outcomes[type(error).__name__] += 1

    await asyncio.gather(*(post() for _ in range(count)))


async def watch_everything(client: Client) -> None:
    reading, prev_kv, fragment, behind = client.any_reading(), client.flip(), client.flip(), client.random.choice((0, 0, 5, 100))
    # The client pays for each event that it reads.
    streams = client.random.choice((1, 3) if reading is Reading.FAST else (4, 50, 400))
    client.describe(f"{streams} streams watch all keys, from {behind} revisions before the present, {prev_kv=}, {fragment=}, and read {reading.value}")
    revision = max(1, await client.revision() - behind) if behind else 0
    request = messages.watch(EVERYTHING, revision=revision, prev_kv=prev_kv, fragment=fragment)
    await client.open_streams(messages.WATCH, repeat([request], streams), reading)


async def watch_single_keys(client: Client) -> None:
    group, streams, prev_kv, reading = client.group, client.scaled(0.1, 1), client.flip(), client.any_reading()
    client.describe(f"{streams} streams watch 50 single keys each, {prev_kv=}, and read {reading.value}")
    requests = [messages.watch((group.key(group.numbers.stop * number // 50), b""), prev_kv=prev_kv) for number in range(50)]
    await client.open_streams(messages.WATCH, repeat(requests, streams), reading)


async def open_idle_streams(client: Client) -> None:
    method, count = client.random.choice((messages.WATCH, messages.KEEP_ALIVE, messages.OBSERVE)), client.scaled(4, 32)
    client.describe(f"open {count} idle streams of {method}")
    requests = [messages.of_name(b"nobody")] if method == messages.OBSERVE else []
    await client.open_streams(method, repeat(requests, count), Reading.FAST, stays_open=not requests)


async def renew_without_reading(client: Client) -> None:
    streams, reading = client.scaled(0.5, 4), client.random.choice((Reading.NO_WINDOW, Reading.NO_SOCKET))
    client.describe(f"{streams} streams renew a lease 100 times, and read {reading.value}")
    await client.make_room(0.01)
    (lease,) = await client.grant(1, HOUR_S)
    await client.open_streams(messages.KEEP_ALIVE, repeat([messages.of_lease(lease)] * 100, streams), reading)


async def observe_election(client: Client) -> None:
    streams, size, reading = client.scaled(0.2, 3), random_size(client.random, 1024, VALUE_BYTES_MAX), client.random.choice(list(Reading)[1:])
    client.describe(f"{streams} streams observe a leader with a value of {size} B, and read {reading.value}")
    await client.make_room(0.05)
    (lease,) = await client.grant(1, HOUR_S)
    name = b"election%d" % lease
    await client.open_streams(messages.OBSERVE, repeat([messages.of_name(name)], streams), reading, stays_open=False)
    await client.call_all(messages.CAMPAIGN, repeat(messages.of_name(name, lease, VALUES[:size]), 8), 1)


async def wait_for_lock(client: Client) -> None:
    method, count, size = client.random.choice((messages.LOCK, messages.CAMPAIGN)), client.scaled(0.5, 2), random_size(client.random, 8, 1 << 16)
    name = (b"lock%d" % client.random.randrange(1 << 32)).ljust(random_size(client.random, 16, 2048), b"x")
    value = VALUES[:size] if method == messages.CAMPAIGN else b""
    client.describe(f"{count} calls of {method} wait, with a name of {len(name)} B and a value of {len(value)} B")
    await client.make_room(0.1)
    requests = ([messages.of_name(name, lease, value)] for lease in await client.grant(count, HOUR_S))
    await client.open_streams(method, requests, Reading.FAST, stays_open=False)


async def open_connections(client: Client) -> None:
    count = client.scaled(0.5, 2.5)
    client.describe(f"{count} connections get one key, and stay open")
    await client.call_at_once(messages.RANGE, messages.read(client.group.span(), limit=1), count, Reading.FAST)


async def save_snapshot(client: Client) -> None:
    reading = client.random.choice((Reading.SLOW, *Reading))
    client.describe(f"save a snapshot, and read {reading.value}")
    await (await client.connect(reading)).begin(messages.SNAPSHOT, b"")


async def back_up(client: Client) -> None:
    reads = client.flip()
    client.describe(f"run raft-client backup, {reads=}")
    process = client.stack.enter_context(client.cluster.back_up(subprocess.DEVNULL if reads else subprocess.PIPE))
    client.stack.callback(process.kill)
    client.stack.callback(lambda: client.outcomes.update(["still running" if process.poll() is None else f"exit code {process.returncode}"]))


# A round draws from each of these lists. A step that appears twice is twice as likely.
# A step of the first list ends when its streams are open, and the streams stay until the end of the round.
STREAMS: list[Step] = [
    watch_everything,
    watch_everything,
    watch_single_keys,
    open_idle_streams,
    open_idle_streams,
    renew_without_reading,
    observe_election,
    wait_for_lock,
    open_connections,
    save_snapshot,
    save_snapshot,
    save_snapshot,
    back_up,
]
WRITES: list[Step] = [overwrite, overwrite, overwrite, overwrite, put_few_keys, put_at_once, attach_keys, use_many_leases, compact]
READS: list[Step] = [read_ranges, read_ranges, read_old_revisions, read_in_txns, read_small_ranges, list_keys_of_lease, ask_for_hash, use_json]
DELETIONS: list[Step] = [delete_range, delete_everything, delete_everything, delete_every_other_key, delete_every_other_key, revoke_leases, let_lease_expire]
