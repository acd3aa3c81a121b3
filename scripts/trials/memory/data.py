"""The keys and values of a seed: their random sizes, and the transactions that write them."""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from random import Random

from . import messages
from .messages import Span

KEY_BYTES_MIN = 9
KEY_BYTES_MAX = 4096
VALUE_BYTES_MAX = 1 << 20
# The quota counts this many bytes for each key, besides the key and the value.
ITEM_BYTES = 160
OPERATIONS_MAX = 128
TXN_BYTES = 512 << 10

# A placeholder for the number in a key. No other part of a request contains these bytes.
DIGITS = b"#" * 7
VALUES = Random(0).randbytes(VALUE_BYTES_MAX + 1).replace(b"#", b"-")


def random_size(random: Random, least: int, most: int) -> int:
    """Each power of two is as likely as any other. Half of the sizes are just above one of an allocator's usual size classes."""
    power = 1 << random.randrange(least.bit_length() - 1, most.bit_length() - 1)
    return max(least, random.choice((power + random.randint(0, power), power + random.choice((0, 0, power // 4, power // 2)) + 1)))


@dataclass(frozen=True)
class Shape:
    """The sizes of a group of keys, and the number of leases among which the keys are divided."""

    key_bytes: int
    value_bytes: tuple[int, ...]
    leases: int

    @staticmethod
    def random(random: Random) -> "Shape":
        key_bytes = random.choice((random_size(random, KEY_BYTES_MIN, 256), random_size(random, 256, KEY_BYTES_MAX), random_size(random, 2048, KEY_BYTES_MAX)))
        sizes = []
        for _ in range(random.choice((1, 1, 1, 3))):
            least, most = random.choice(((1, 256), (256, 8192), (1024, 8192), (8192, VALUE_BYTES_MAX)))
            sizes.append(0 if random.random() < 0.1 else random_size(random, least, most))
        return Shape(min(key_bytes, KEY_BYTES_MAX), tuple(sizes), random.choice((0, 0, 1, 1, 20)))

    def __str__(self) -> str:
        return f"keys of {self.key_bytes} B, values of {' or '.join(map(str, self.value_bytes))} B, leases: {self.leases}"


class Group:
    """The keys of one fill. Each has the group's prefix and a number."""

    def __init__(self, number: int, shape: Shape) -> None:
        self.shape = shape
        self.prefix = b"k%c" % (ord("a") + number)
        self.template = (self.prefix + DIGITS).ljust(shape.key_bytes, b"x")
        self.leases = [1000 * (number + 1) + it for it in range(shape.leases)]
        # The numbers of the keys that probably exist. Concurrent steps and refusals make this inexact.
        self.numbers = range(0)
        self.item_bytes = ITEM_BYTES + shape.key_bytes + sum(shape.value_bytes) // len(shape.value_bytes)
        self.keys_per_txn = max(1, min(OPERATIONS_MAX, TXN_BYTES // (shape.key_bytes + max(shape.value_bytes))))

    def key(self, number: int) -> bytes:
        return self.template.replace(DIGITS, b"%07d" % number)

    def span(self, begin: float = 0, part: float = 1) -> Span:
        """A part of the group's keys. `begin` moves the part from the first keys (0) to the last keys (1)."""
        width = self.numbers.stop - self.numbers.start
        first = self.numbers.start + int(width * begin * (1 - part))
        return self.prefix + b"%07d" % first, self.prefix + b"%07d" % (first + int(width * part) + 1)

    def first_numbers(self, part: float) -> range:
        return self.numbers[: int(len(self.numbers) * part)]

    def batches(self, numbers: Sequence[int]) -> Iterator[Sequence[int]]:
        return (numbers[at : at + self.keys_per_txn] for at in range(0, len(numbers), self.keys_per_txn))

    def txn(self, numbers: Sequence[int], operation: Callable[[bytes], bytes]) -> bytes:
        """A transaction with the same operation for each key. Only the number differs, so the operation is encoded once."""
        before, _, after = operation(self.template).partition(DIGITS)
        return b"".join((before, (after + before).join([b"%07d" % number for number in numbers]), after))

    def puts(self, numbers: Sequence[int], *, prev_kv: bool = False) -> bytes:
        """A transaction that writes keys. Its first key determines the size of the values and the lease."""
        turn = numbers[0] // self.keys_per_txn
        value = VALUES[: self.shape.value_bytes[turn % len(self.shape.value_bytes)]]
        lease = self.leases[turn % len(self.leases)] if self.leases else 0
        return self.txn(numbers, lambda key: messages.txn(puts=[messages.put(key, value, lease, prev_kv=prev_kv)]))

    def deletes(self, numbers: Sequence[int]) -> bytes:
        return self.txn(numbers, lambda key: messages.txn(deletes=[messages.delete((key, b""))]))

    def attaches(self, numbers: Sequence[int], lease: int) -> bytes:
        return self.txn(numbers, lambda key: messages.txn(puts=[messages.attach(key, lease)]))
