"""How the Merkle trees of nodes compare: which slots differ, and which keys in them.

Nothing here asks a node: each function is a generator that yields the questions of a round, is sent
their answers, and returns the result. So blocking clients and asyncio share it.
"""

from __future__ import annotations

from collections.abc import Generator, Sequence
from dataclasses import dataclass
from functools import reduce
from operator import xor
from typing import TypeAlias, TypeVar

from dynakv import _core
from dynakv._admin.verify import UnevenKey
from dynakv._common.arguments import bucket_name, check_number
from dynakv._common.exceptions import ConfigError, DynakvError
from dynakv._common.item_keys import is_item_keyspace
from dynakv._core import Layout, Member

SLOT_COUNT = 1 << 14  # kSlotCount of the core
_GROUP_BITS = 7  # the ring is compared by 128 groups of 128 slots
_LEAF_BITS = 10  # as many parts of a slot as a node shows

# (node, another that must own it too, range, parts as a power of two, or else its objects, from
# this place on). Ranges have the numbers of TokenRange: 1 is the whole ring, n has the halves 2n
# and 2n + 1.
Question = tuple[str, str, int, int, bool, bytes]
Answer: TypeAlias = "_core.RangeFields | DynakvError"
Result = TypeVar("Result")
Asking = Generator[list[Question], Sequence[Answer], Result]


@dataclass(frozen=True, slots=True, repr=False)
class SlotTree:
    """One node's Merkle tree for a slot.

    Parameters
    ----------
    node : str
    leaves : tuple of int
        The digests of the slot's equal-sized hash ranges, in hash order. Their number is a power of
        two. An empty range has the digest 0.
    """

    node: str
    leaves: tuple[int, ...]

    @property
    def depth(self) -> int:
        """The number of levels below the root."""
        return len(self.leaves).bit_length() - 1

    def level(self, depth: int) -> tuple[int, ...]:
        """Return the 2**depth digests at the given depth; depth 0 is the root."""
        size = len(self.leaves) >> depth
        return tuple(
            reduce(xor, self.leaves[i : i + size]) for i in range(0, len(self.leaves), size)
        )

    def __repr__(self) -> str:
        return f"SlotTree({self.node}: {self.level(0)[0]:016x}, leaves: {len(self.leaves)})"


@dataclass(frozen=True, slots=True)
class UnevenLeaf:
    """A Merkle tree leaf whose digest differs between replicas.

    Parameters
    ----------
    number : int
        The leaf's index in `SlotTree.leaves`.
    keys : tuple of UnevenKey
        The divergent keys. Empty if the replicas converged during the comparison, or the limit on
        keys was already reached.
    """

    number: int
    keys: tuple[UnevenKey, ...]


@dataclass(frozen=True, slots=True, repr=False)
class SlotComparison:
    """The result of comparing a slot's replicas, limited to data that all compared nodes own.

    Parameters
    ----------
    slot : int
    trees : tuple of SlotTree
        One tree per node, all with the same number of leaves.
    uneven : tuple of UnevenLeaf
        The leaves that differ.
    complete : bool
        False if the list of keys was truncated at the limit.
    """

    slot: int
    trees: tuple[SlotTree, ...]
    uneven: tuple[UnevenLeaf, ...]
    complete: bool

    @property
    def equal(self) -> bool:
        """Whether all compared replicas are identical."""
        return not self.uneven

    @property
    def nodes(self) -> tuple[str, ...]:
        """The names of the compared nodes."""
        return tuple(tree.node for tree in self.trees)

    @property
    def keys(self) -> tuple[UnevenKey, ...]:
        """The divergent keys of all leaves."""
        return tuple(key for leaf in self.uneven for key in leaf.keys)

    def __repr__(self) -> str:
        said = f"SlotComparison(slot {self.slot} of {', '.join(self.nodes)}: "
        if self.equal:
            return said + "equal)"
        count = len(self.trees[0].leaves)
        keys = f"{len(self.keys)}{'' if self.complete else ' or more'}"
        return f"{said}divergent leaves: {len(self.uneven)} of {count}, divergent keys: {keys})"


def compare_slot(
    layout: Layout, slot: int, nodes: Sequence[str], bucket: str, limit: int
) -> Asking[SlotComparison]:
    """Compare a slot at some of its owners (none given: at all); name the keys that differ."""
    check_number("slot", slot, 0, SLOT_COUNT - 1)
    check_number("limit", limit, 0, 1 << 31)
    owners = layout.slot_owners(bucket_name(bucket))[slot]
    for name in nodes:
        if name not in owners:
            raise ConfigError(f"{name!r} does not own slot {slot}; its owners: {', '.join(owners)}")
    compared = _Compared(layout, [name for name in owners if not nodes or name in nodes])
    whole = SLOT_COUNT + slot
    answers = yield from compared.ask(whole, _LEAF_BITS)
    depth = min(len(answer["digests"]) for answer in answers).bit_length() - 1
    trees = tuple(
        SlotTree(member.name, SlotTree("", tuple(answer["digests"])).level(depth))
        for member, answer in zip(compared.members, answers, strict=True)
    )
    uneven: list[UnevenLeaf] = []
    left = limit
    complete = True
    for number, digests in enumerate(zip(*(tree.leaves for tree in trees), strict=True)):
        if len(set(digests)) == 1:
            continue
        keys: tuple[UnevenKey, ...] = ()
        if left > 0:
            keys = yield from compared.uneven_keys((whole << depth) + number, left)
        complete = complete and 0 < left >= len(keys)
        uneven.append(UnevenLeaf(number, keys[:left]))
        left -= len(uneven[-1].keys)
    return SlotComparison(slot, trees, tuple(uneven), complete)


def uneven_slots(layout: Layout, one: str, other: str) -> Asking[tuple[int, ...]]:
    """Find the slots in which two nodes differ."""
    compared = _Compared(layout, [one, other])
    groups = yield from compared.uneven_parts([1])
    slots = yield from compared.uneven_parts(groups)
    return tuple(number - SLOT_COUNT for number in slots)


class _Compared:
    """The nodes that are compared, in the order in which a slot prefers them."""

    def __init__(self, layout: Layout, names: Sequence[str]) -> None:
        known = {member.name: member for member in layout.members}
        for name in names:
            if name not in known:
                raise ConfigError(f"{name!r} is not a member; the members are {', '.join(known)}")
        if len(set(names)) < 2:
            raise ConfigError("a comparison requires at least two nodes")
        self.members: list[Member] = [known[name] for name in names]

    def ask(
        self, number: int, bits: int, *, objects: bool = False
    ) -> Asking[list[_core.RangeFields]]:
        return (yield from self._ask_all([number], bits, objects=objects))[0]

    def _ask_all(
        self, numbers: Sequence[int], bits: int, *, objects: bool = False, place: bytes = b""
    ) -> Asking[list[list[_core.RangeFields]]]:
        """Ask each node after each of these ranges; return a list for each range."""
        ids = [member.id for member in self.members]
        # What the last one owns, all before it own too.
        others = [*[ids[-1]] * (len(ids) - 1), ids[0]]
        said = yield [
            (node, other, number, bits, objects, place)
            for number in numbers
            for node, other in zip(ids, others, strict=True)
        ]
        answers: list[_core.RangeFields] = []
        for i, answer in enumerate(said):
            if isinstance(answer, DynakvError):
                raise _of_node(self.members[i % len(ids)].name, answer)
            answers.append(answer)
        return [answers[i : i + len(ids)] for i in range(0, len(answers), len(ids))]

    def uneven_parts(self, numbers: Sequence[int]) -> Asking[list[int]]:
        """Return the parts of these ranges that differ."""
        if not numbers:
            return []
        answers = yield from self._ask_all(numbers, _GROUP_BITS)
        return [
            (number << _GROUP_BITS) + i
            for number, said in zip(numbers, answers, strict=True)
            for i, digests in enumerate(zip(*(each["digests"] for each in said), strict=True))
            if len(set(digests)) > 1
        ]

    def uneven_keys(self, number: int, limit: int) -> Asking[tuple[UnevenKey, ...]]:
        """Return the keys in a range that not all hold alike; it may stop beyond the limit."""
        answers = yield from self.ask(number, 0, objects=True)
        if not any(answer["cut"] for answer in answers):
            return self._differences([answer["objects"] for answer in answers])
        if any(is_item_keyspace(each[0]) for answer in answers for each in answer["objects"]):
            return (yield from self._uneven_keys_by_page(number, answers, limit))
        first = yield from self.uneven_keys(2 * number, limit)
        second = yield from self.uneven_keys(2 * number + 1, limit)
        return first + second

    def _uneven_keys_by_page(
        self, number: int, answers: list[_core.RangeFields], limit: int
    ) -> Asking[tuple[UnevenKey, ...]]:
        """Walk through a range in key order, since halving it cannot split a collection."""
        uneven: tuple[UnevenKey, ...] = ()
        while True:
            ends = [_core.place_behind(*each["objects"][-1][:2]) for each in answers if each["cut"]]
            end = min(ends, default=None)
            uneven += self._differences(
                [
                    [
                        one
                        for one in each["objects"]
                        if not end or _core.place_behind(*one[:2]) <= end
                    ]
                    for each in answers
                ]
            )
            if end is None or len(uneven) > limit:
                return uneven
            answers = (yield from self._ask_all([number], 0, objects=True, place=end))[0]

    def _differences(self, pages: list[list[tuple[bytes, bytes, int]]]) -> tuple[UnevenKey, ...]:
        held = [{(bucket, key): digest for bucket, key, digest in page} for page in pages]
        uneven = []
        for bucket, key in sorted(set().union(*held)):
            digests = [copies.get((bucket, key)) for copies in held]
            if len(set(digests)) == 1:
                continue
            lacking = tuple(
                member.name
                for member, digest in zip(self.members, digests, strict=True)
                if digest is None
            )
            differing = len(set(digests) - {None}) > 1
            uneven.append(UnevenKey._from_stored(bucket, key, lacking, differing=differing))
        return tuple(uneven)


def _of_node(name: str, error: DynakvError) -> DynakvError:
    """Say which node an error is of."""
    return type(error)(f"{name}: {error.message}", code=error.code, retryable=error.retryable)
