"""Resolvers, which merge siblings into one value.

A resolver takes two or more siblings of a key and returns the value that replaces them. It runs in
the caller's thread or task. Its result must not depend on the order of the siblings, so that all
readers converge on the same value.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence, Set
from dataclasses import fields, is_dataclass
from typing import Any, NoReturn, TypeVar

from dynakv._common.exceptions import ArgumentTypeError, SiblingsError
from dynakv._values.by_field import ByField
from dynakv._values.items import Items, items_codec, merge_items
from dynakv._values.records import SCALARS, attribute_names, fields_of, per_class
from dynakv._values.results import Resolver
from dynakv._values.siblings import Sibling, write_order

__all__ = [
    "Items",
    "Resolver",
    "by_field",
    "fail",
    "items_codec",
    "lww",
    "max_by",
    "merge_counters",
    "merge_items",
    "union",
]

V = TypeVar("V")
K = TypeVar("K", bound=Hashable)


def _canonical(value: object) -> str:
    """Return a text that orders values, whatever the insertion order of their dicts and sets."""
    if isinstance(value, Mapping):
        pairs = (f"{_canonical(key)}:{_canonical(item)}" for key, item in value.items())
        return f"{{{','.join(sorted(pairs))}}}"
    if isinstance(value, Set):
        return f"{{{','.join(sorted(map(_canonical, value)))}}}"
    if isinstance(value, (list, tuple)):
        return f"[{','.join(map(_canonical, value))}]"
    return repr(value)


def _greatest(siblings: Sequence[Sibling[V]], rank: Callable[[Sibling[V]], Any]) -> V:
    """Return the value with the highest rank; ties go by content, never by position."""
    ranks = [rank(sibling) for sibling in siblings]
    highest = max(ranks)
    tied = [each for each, its in zip(siblings, ranks, strict=True) if not its < highest]
    if len(tied) == 1:
        return tied[0].value
    return max(tied, key=lambda s: (s.raw, _canonical(s.value), s.dot or (0, 0))).value


def lww(siblings: Sequence[Sibling[V]]) -> V:
    """Return the value with the latest timestamp (last write wins), discarding the others.

    Examples
    --------
    >>> from dynakv import Sibling
    >>> lww([Sibling("old", written_at_packed=1 << 16), Sibling("new", written_at_packed=2 << 16)])
    'new'
    """
    return _greatest(siblings, write_order)


def max_by(key: Callable[[V], Any]) -> Resolver[V]:
    """Return a resolver that picks the value with the largest `key`, breaking ties by raw bytes.

    Examples
    --------
    >>> from dynakv import Sibling
    >>> max_by(len)([Sibling("aa", raw=b"aa"), Sibling("b", raw=b"b")])
    'aa'
    """

    def resolver(siblings: Sequence[Sibling[V]]) -> V:
        return _greatest(siblings, lambda sibling: key(sibling.value))

    return resolver


def _fingerprint(item: object) -> int:
    """Return a hash that equal items share, also if they are lists or dicts."""
    if isinstance(item, (str, int, float)):
        return hash(item)
    if isinstance(item, (list, tuple)):
        is_flat = SCALARS.issuperset(map(type, item))
        return hash(tuple(map(hash if is_flat else _fingerprint, item)))
    if (compared := _compared_fields(type(item))) is not None:
        return _fingerprint([getattr(item, name, None) for name in compared])
    if isinstance(item, Mapping):
        return hash(frozenset((key, _fingerprint(value)) for key, value in item.items()))
    if isinstance(item, Set):
        return hash(frozenset(map(_fingerprint, item)))
    if isinstance(item, bytearray):
        return hash(bytes(item))
    try:
        return hash(item)
    except TypeError:  # items with an equality of their own are compared one by one
        equality = getattr(type(item).__eq__, "__module__", "msgspec")
        return _fingerprint(fields_of(item)) if equality in ("pydantic.main", "msgspec") else 0


@per_class
def _compared_fields(cls: type) -> Sequence[str] | None:
    """Return the fields that decide the equality of a dataclass or struct that has no hash."""
    if getattr(cls, "__hash__", None) or issubclass(cls, (Mapping, Set)):
        return None
    if is_dataclass(cls):
        return [each.name for each in fields(cls) if each.compare]
    return None if hasattr(cls.__eq__, "__module__") else attribute_names(cls)


def _distinct(items: Iterable[V]) -> list[V]:
    """Return the first of each group of equal items, in linear time."""
    groups: dict[int, list[V]] = {}
    distinct = []
    for item in items:
        group = groups.setdefault(_fingerprint(item), [])
        if item not in group:
            group.append(item)
            distinct.append(item)
    return distinct


def union(siblings: Sequence[Sibling[V]]) -> V:
    """Return the union of sets, of lists (in order, without duplicates), or of dicts.

    An item that one writer removed and another kept reappears. The sets of a ``crdt`` bucket
    preserve removals.

    Lists are concatenated from the oldest write to the newest. If dicts have different values for a
    key, one is chosen by an arbitrary but deterministic order; use `by_field` to merge them
    instead.

    Raises
    ------
    ArgumentTypeError
        If the values are not collections of the same kind.

    Examples
    --------
    >>> from dynakv import Sibling
    >>> union([Sibling(["milk", "eggs"]), Sibling(["milk", "tea"])])
    ['milk', 'eggs', 'tea']
    """
    values: list[Any] = [sibling.value for sibling in sorted(siblings, key=write_order)]
    if all(isinstance(value, (set, frozenset)) for value in values):
        return type(values[0])().union(*values)  # type: ignore[no-any-return]
    if all(isinstance(value, (list, tuple)) for value in values):
        items = _distinct(item for value in values for item in value)
        return type(values[0])(items)  # type: ignore[no-any-return]
    if all(isinstance(value, Mapping) for value in values):
        merged: dict[Any, Any] = {}
        for value in values:
            for key, item in value.items():
                merged[key] = max(merged[key], item, key=_canonical) if key in merged else item
        return merged  # type: ignore[return-value]
    kinds = ", ".join(sorted({type(value).__name__ for value in values}))
    raise ArgumentTypeError(
        f"union() takes sets, lists or dicts, not {kinds}; choose a codec that decodes to them, "
        "such as json_codec, or write a custom resolver"
    )


def merge_counters(siblings: Sequence[Sibling[Mapping[K, int]]]) -> dict[K, int]:
    """Merge grow-only counters (G-Counter CRDTs) by taking each writer's highest count.

    A counter is a dict with one count per writer, and its value is the sum of the counts. Each
    writer must have a unique name and increment only its own count. Concurrent increments under one
    name, for example from two threads, are merged into a single increment, and a decrement is lost.
    The counters of a ``crdt`` bucket have neither limit.

    Examples
    --------
    >>> from dynakv import Sibling
    >>> merge_counters([Sibling({"a": 2, "b": 1}), Sibling({"a": 1, "c": 5})])
    {'a': 2, 'b': 1, 'c': 5}
    """
    merged: dict[K, int] = {}
    for sibling in siblings:
        for writer, count in sibling.value.items():
            merged[writer] = max(count, merged.get(writer, count))
    return merged


def by_field(
    resolvers: Mapping[str, Resolver[Any]], *, others: Resolver[Any] = lww
) -> Callable[[Sequence[Sibling[V]]], V]:
    """Return a resolver that merges records field by field.

    A record is a dict, a dataclass, a pydantic model or a msgspec struct. In a bucket with
    siblings, a handle with this resolver stamps the fields that each write changes or removes. The
    merge takes each field from its latest change, so concurrent changes to different fields are all
    kept. A write without stamps, such as one through HTTP, has changed every field that it has.

    Parameters
    ----------
    resolvers : mapping
        The resolvers of single fields. Another `by_field` merges a nested record by its own fields.
        Any other resolver but `lww` receives the values of the siblings that have the field, so a
        field that one writer removed and another kept reappears. In a class, such a resolver does
        not receive None, or the default of a field that was not stored.
    others : callable
        The resolver of the remaining fields. With `lww`, a field's latest change wins.

    Raises
    ------
    ArgumentTypeError
        Raised by the returned resolver if a value is not a record, or its class lacks a field
        of `resolvers`. Of siblings with different classes, only those of the latest write's class
        count.

    Examples
    --------
    >>> people = kv.bucket("people", codec=dynakv.json_codec, resolver=by_field({"tags": union}))
    >>> _ = people.put("eve", {"city": "Oslo", "phone": "1"})
    >>> read = people.get("eve")
    >>> _ = people.put("eve", {"city": "Rome", "phone": "1"}, context=read.context)
    >>> _ = people.put("eve", {"city": "Oslo", "phone": "2"}, context=read.context)
    >>> people["eve"]
    {'city': 'Rome', 'phone': '2'}
    """
    return ByField(resolvers, others, lww)


def fail(siblings: Sequence[Sibling[Any]]) -> NoReturn:
    """Raise `SiblingsError` instead of merging. Use it to disable a bucket's resolver for a call.

    Raises
    ------
    SiblingsError
        Always.
    """
    raise SiblingsError(f"the key has {len(siblings)} siblings")
