"""Encodes the requests of etcd's API. The numbers of the fields are those in proto/etcd."""

from collections.abc import Iterable

RANGE = "/etcdserverpb.KV/Range"
PUT = "/etcdserverpb.KV/Put"
DELETE = "/etcdserverpb.KV/DeleteRange"
TXN = "/etcdserverpb.KV/Txn"
COMPACT = "/etcdserverpb.KV/Compact"
WATCH = "/etcdserverpb.Watch/Watch"
GRANT = "/etcdserverpb.Lease/LeaseGrant"
REVOKE = "/etcdserverpb.Lease/LeaseRevoke"
KEEP_ALIVE = "/etcdserverpb.Lease/LeaseKeepAlive"
TIME_TO_LIVE = "/etcdserverpb.Lease/LeaseTimeToLive"
LEASES = "/etcdserverpb.Lease/LeaseLeases"
SNAPSHOT = "/etcdserverpb.Maintenance/Snapshot"
STATUS = "/etcdserverpb.Maintenance/Status"
HASH = "/etcdserverpb.Maintenance/HashKV"
LOCK = "/v3lockpb.Lock/Lock"
CAMPAIGN = "/v3electionpb.Election/Campaign"
OBSERVE = "/v3electionpb.Election/Observe"

# The first key of a range, and the key after its end.
Span = tuple[bytes, bytes]
EVERYTHING: Span = (b"\0", b"\0")


def varint(number: int) -> bytes:
    digits = bytearray()
    while number >= 0x80:
        number, digit = divmod(number, 0x80)
        digits.append(0x80 + digit)
    digits.append(number)
    return bytes(digits)


def encode(fields: dict[int, int | bytes]) -> bytes:
    """Encodes fields by their numbers, and leaves out those with the default value."""
    parts: list[bytes] = []
    for number, value in fields.items():
        if value and isinstance(value, int):
            parts += varint(8 * number), varint(value)
        elif value and isinstance(value, bytes):
            parts += varint(8 * number + 2), varint(len(value)), value
    return b"".join(parts)


def revision_of(response: bytes) -> int:
    """The revision in the header of a response. The header is the first field, and has only numbers."""
    numbers, number, shift = [], 0, 0
    for byte in response[2 : 2 + response[1]]:
        number, shift = number + (byte % 0x80 << shift), shift + 7
        if byte < 0x80:
            numbers.append(number)
            number = shift = 0
    return dict(zip(numbers[::2], numbers[1::2], strict=True)).get(8 * 3, 0)


def put(key: bytes, value: bytes, lease: int = 0, *, prev_kv: bool = False) -> bytes:
    return encode({1: key, 2: value, 3: lease, 4: prev_kv})


def attach(key: bytes, lease: int) -> bytes:
    """A put that changes only the lease of a key."""
    return encode({1: key, 3: lease, 5: True})


def read(span: Span, *, limit: int = 0, revision: int = 0, sort: bool = False, serializable: bool = False, keys_only: bool = False) -> bytes:
    """A range request. With `sort`, the largest value comes first."""
    return encode({1: span[0], 2: span[1], 3: limit, 4: revision, 5: 2 * sort, 6: 4 * sort, 7: serializable, 8: keys_only})


def delete(span: Span, *, prev_kv: bool = False) -> bytes:
    return encode({1: span[0], 2: span[1], 3: prev_kv})


def txn(*, reads: Iterable[bytes] = (), puts: Iterable[bytes] = (), deletes: Iterable[bytes] = ()) -> bytes:
    """A transaction without comparisons. Joined transactions are one transaction with all their operations."""
    kinds = enumerate((reads, puts, deletes), 1)
    return b"".join(encode({2: encode({kind: request})}) for kind, requests in kinds for request in requests)


def compare(span: Span) -> bytes:
    """The part of a transaction that demands a version other than 2 ** 40 of all keys, which always holds."""
    return encode({1: encode({1: 3, 3: span[0], 4: 1 << 40, 64: span[1]})})


def compact(revision: int) -> bytes:
    return encode({1: revision})


def watch(span: Span, *, revision: int = 0, prev_kv: bool = False, fragment: bool = False) -> bytes:
    return encode({1: encode({1: span[0], 2: span[1], 3: revision, 6: prev_kv, 8: fragment})})


def grant(lease: int, seconds: int) -> bytes:
    return encode({1: seconds, 2: lease})


def of_lease(lease: int, *, keys: bool = False) -> bytes:
    """A request to revoke or renew a lease, or for its time to live."""
    return encode({1: lease, 2: keys})


def of_name(name: bytes, lease: int = 0, value: bytes = b"") -> bytes:
    """A request to lock, to campaign or to observe."""
    return encode({1: name, 2: lease, 3: value})
