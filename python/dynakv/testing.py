"""Utilities for testing applications that use DynaKV.

`StoreMachine` requires Hypothesis, which the ``test`` extra installs.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from contextlib import suppress
from itertools import combinations, permutations, product
from typing import TYPE_CHECKING, Any, TypeVar

from dynakv._common.exceptions import ConfigError
from dynakv._values.by_field import ByField
from dynakv._values.codecs import Codec
from dynakv._values.read_back import first_difference
from dynakv._values.results import Resolver
from dynakv._values.siblings import Sibling
from dynakv._values.stamping import Base, Stamper

if TYPE_CHECKING:
    from dynakv._sim.store_machine import StoreMachine

__all__ = ["StoreMachine", "check_resolver"]

V = TypeVar("V")
EXAMPLES_MAX = 12  # three of them at a time are some thousand merges


def __getattr__(name: str) -> Any:
    if name != "StoreMachine":
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    from dynakv._sim.store_machine import StoreMachine

    return StoreMachine


def check_resolver(
    resolver: Resolver[V],
    examples: Iterable[V | Sibling[V]],
    *,
    codec: Codec[V] | None = None,
    key: Callable[[V], Any] = lambda value: value,
) -> None:
    """Check that a resolver is commutative, associative and idempotent on the given examples.

    Readers merge siblings at different times, and a merged value can become a sibling of older
    values again. Replicas converge only if the result does not depend on the order or grouping of
    merges, and merging a value again changes nothing.

    Parameters
    ----------
    resolver : callable
    examples : iterable of values, or of siblings such as ``kv.get(key).siblings``
        At least two values. The results of merging pairs of them are tested as well.
    codec : Codec, optional
        Required for resolvers that use `Sibling.raw`.
    key : callable, optional
        Applied to values before comparing them; ``key=set`` ignores the order of lists.

    Raises
    ------
    AssertionError
        If a property is violated. The message shows the shortest counterexample.

    Examples
    --------
    >>> from dynakv.resolvers import lww, union
    >>> check_resolver(union, [{"milk"}, {"milk", "eggs"}, set()])
    >>> check_resolver(union, [["milk"], ["eggs"]])
    Traceback (most recent call last):
    AssertionError: union: ['milk'] and ['eggs'] give ['milk', 'eggs'], but ['eggs', 'milk'] when...
    """
    name = getattr(resolver, "__name__", repr(resolver))
    given = [each.value if isinstance(each, Sibling) else each for each in examples]
    if len(given) < 2:
        raise ConfigError("check_resolver requires at least two examples")

    stamped = _StampedMerges(resolver) if isinstance(resolver, ByField) else None

    def merge(*values: V) -> V:
        siblings = [_sibling(value, known, codec) for value in values]
        return stamped.merge(siblings) if stamped else resolver(siblings)

    known: list[V] = given[:EXAMPLES_MAX]
    known += [merge(*pair) for pair in combinations(known, 2)][:EXAMPLES_MAX]
    shortest_first = sorted(known, key=lambda value: len(repr(value)))

    def compare(values: tuple[V, ...], one: V, other: V, when: str) -> None:
        if not _are_equal(key(one), key(other)):
            shown = " and ".join(map(repr, values))
            raise AssertionError(f"{name}: {shown} give {one!r}, but {other!r} when {when}")

    for value in shortest_first:
        compare((value, value), value, merge(value, value), "they are merged")
    for size in (2, 3):
        for values in combinations(shortest_first, size):
            merged = merge(*values)
            for order in permutations(values):
                compare(values, merged, merge(*order), "they are merged in a different order")
            known.append(merged)
            for value in values:
                compare(values, merged, merge(merged, value), f"{value!r} is merged again")
            known.pop()
    for one, two, three in product(shortest_first[:EXAMPLES_MAX], repeat=3):
        all_at_once, first = merge(one, two, three), merge(one, two)
        known.append(first)
        when = "the first two are merged first"
        compare((one, two, three), all_at_once, merge(first, three), when)
        known.pop()


class _StampedMerges:
    """Gives each result of `by_field` the stamps with which a handle would write it back."""

    def __init__(self, resolver: ByField) -> None:
        self._resolver = resolver
        self._values: dict[bytes, Any] = {}  # by their identity, which stands for their bytes
        self._stamps: dict[bytes, bytes] = {}
        self._codec = Codec("example", "", self._name, self._values.__getitem__)

    def merge(self, siblings: list[Sibling[V]]) -> V:
        versions = []
        for each in siblings:
            name = self._name(each.value)
            each._stamps = self._stamps.get(name, b"")
            versions.append((name, each._stamps, each.written_at_packed, None, None))
        merged: V = self._resolver(siblings)
        name, stamper = self._name(merged), Stamper(self._codec, self._resolver, 0)
        self._stamps[name] = stamper.stamped(b"", name, Base(versions))[1]
        return merged

    def _name(self, value: object) -> bytes:
        self._values[name := b"%d" % id(value)] = value
        return name


def _are_equal(one: Any, other: Any) -> bool:
    """Unlike ``==``, this compares arrays, also within records and lists."""
    with suppress(ValueError):  # an array has no truth value
        if not hasattr(one, "shape"):
            return bool(one == other)
    return first_difference(one, other) is None


def _sibling(value: V, known: list[V], codec: Codec[V] | None) -> Sibling[V]:
    """Return it as if it had been written after those that were known before it."""
    at = next((number for number, each in enumerate(known) if each is value), len(known))
    raw = b"" if codec is None else codec.encode(value)
    return Sibling(value, raw=raw, written_at_packed=(at + 1) << 16)
