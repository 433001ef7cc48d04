"""Resolvers, which merge siblings into one value.

A resolver takes two or more siblings of a key and returns the value that replaces them. It runs in
the caller's thread or task. Its result must not depend on the order of the siblings, so that all
readers converge on the same value.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence, Set
from dataclasses import fields, is_dataclass
from typing import Any, NoReturn, TypeVar, cast

from dynakv._common.exceptions import ArgumentTypeError, SiblingsError
from dynakv._values.classes import stored_form
from dynakv._values.items import Items, items_codec, merge_items
from dynakv._values.records import fields_of, is_unset, with_fields
from dynakv._values.results import Resolver
from dynakv._values.siblings import Sibling, write_order
from dynakv._values.stored import Stored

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
        return hash(tuple(map(_fingerprint, item)))
    if isinstance(item, Mapping):
        return hash(frozenset((key, _fingerprint(value)) for key, value in item.items()))
    if isinstance(item, Set):
        return hash(frozenset(map(_fingerprint, item)))
    if isinstance(item, bytearray):
        return hash(bytes(item))
    if is_dataclass(item) and not isinstance(item, Hashable):
        return _fingerprint([getattr(item, each.name) for each in fields(item) if each.compare])
    try:
        return hash(item)
    except TypeError:  # items with an equality of their own are compared one by one
        equality = getattr(type(item).__eq__, "__module__", "msgspec")
        return _fingerprint(fields_of(item)) if equality in ("pydantic.main", "msgspec") else 0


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

    An item that one writer removed and another kept reappears. Use `Items` for a set that preserves
    removals.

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
    name, for example from two threads, are merged into a single increment.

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
) -> Resolver[Any]:
    """Return a resolver that merges records field by field, with a resolver for each field.

    A record is a dict, a dataclass, a pydantic model or a msgspec struct. In a class, a field that
    was not stored counts as absent, although it has a default. So does a field that is None, except
    for `lww`. Of siblings with different classes, only those of the latest write's class count.

    Fields that are not in `resolvers` use `others`. A resolver sees only the values, not which
    fields each writer changed. With the default `lww`, the later write therefore wins in every
    field that it contains, and a concurrent change to another existing field is lost. A field that
    one writer deleted and another kept reappears.

    Raises
    ------
    ArgumentTypeError
        Raised by the returned resolver if a value is not a record, or its class lacks a field
        of `resolvers`.

    Examples
    --------
    >>> from dynakv import Sibling
    >>> merge = by_field({"tags": union, "seen": merge_counters})
    >>> merge([Sibling({"tags": ["a"], "seen": {"x": 2}}), Sibling({"tags": ["b"]})])
    {'seen': {'x': 2}, 'tags': ['a', 'b']}
    """

    def resolver(siblings: Sequence[Sibling[V]]) -> V:
        records = [_Record(each) for each in sorted(siblings, key=write_order)]
        last: Any = records[-1].sibling.value if records else {}
        is_class = not isinstance(last, Mapping)
        if is_class:
            records = [each for each in records if type(each.sibling.value) is type(last)]
        names = list(dict.fromkeys(name for each in records for name in each.fields))
        merged = {}
        # Only a class's codec stores the order of a dict.
        for name in names if is_class or any(each.form for each in records) else sorted(names):
            holders = [each for each in records if name in each.fields]
            holders = [each for each in holders if each.has_stored(name)] or holders[-1:]
            values = [each.part(name) for each in holders]
            merge = resolvers.get(name, others)
            if merge is not lww and is_class:
                values = [each for each in values if not is_unset(each.value)] or values[:1]
            merged[name] = values[0].value if len(values) == 1 else merge(values)
        if not is_class:
            return cast(V, merged)
        known = {name for each in siblings for name in _fields(each.value)}
        unknown = resolvers.keys() - known
        if unknown and getattr(last, "model_extra", None) is None:
            raise ArgumentTypeError(
                f"by_field() has a resolver for {min(unknown)!r}, which is not a field of "
                f"{type(last).__name__}"
            )
        return cast(V, with_fields(last, merged))

    return resolver


class _Part(Sibling[Any]):
    """One field of a sibling. It tells a nested `by_field` what was stored."""

    __slots__ = ("form",)
    form: Stored | None


class _Record:
    """A sibling whose value has fields."""

    def __init__(self, sibling: Sibling[Any]) -> None:
        self.sibling = sibling
        self.fields = _fields(sibling.value)
        self.form = sibling.form if isinstance(sibling, _Part) else stored_form(sibling)
        parts = (self.form and self.form.parts) or {}
        self._forms = {id(part.value): part for part in parts.values()}

    def has_stored(self, name: str) -> bool:
        return self.form is None or name not in self.form.defaulted

    def part(self, name: str) -> Sibling[Any]:
        whole, value = self.sibling, self.fields[name]
        part = _Part(value, dot=whole.dot, written_at_packed=whole.written_at_packed)
        part.form = self._forms.get(id(value))
        return part


def _fields(value: object) -> Mapping[str, Any]:
    record = value if isinstance(value, Mapping) else fields_of(value)
    if record is None:
        raise ArgumentTypeError(
            f"by_field() merges dicts, not {type(value).__name__}; choose a codec that decodes to "
            "them, such as json_codec, or a class as the codec"
        )
    return record


def fail(siblings: Sequence[Sibling[Any]]) -> NoReturn:
    """Raise `SiblingsError` instead of merging. Use it to disable a bucket's resolver for a call.

    Raises
    ------
    SiblingsError
        Always.
    """
    raise SiblingsError(f"the key has {len(siblings)} siblings")
