"""Gives a record its stamps, by comparing it with the values that it continues.

Both sides are compared as the writer's codec writes them, so a default that a class adds, or
another form of a number or a time, is no change.
"""

from __future__ import annotations

import zlib
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from decimal import Decimal
from functools import cached_property, partial
from typing import Any, NamedTuple

from dynakv import _core
from dynakv._common.exceptions import ArgumentTypeError, ConfigError, ValueTooLarge
from dynakv._values import documents, stamps
from dynakv._values.by_field import ByField
from dynakv._values.classes import defaults_in, is_json, with_unknown_from, written_document
from dynakv._values.codecs import Codec
from dynakv._values.defaults import Defaults
from dynakv._values.read_back import first_difference
from dynakv._values.records import record_in
from dynakv._values.siblings import Sibling
from dynakv._values.stamps import NONE, Dots, Stamps, Version, name_of

REMOVALS_MAX = 1000
_DEPTH_MAX = 32

_Document = dict[str, Any]

# Stands for the values of a read that has found none.
NOTHING_FOUND: tuple[Version, ...] = ((b"", b"", 1, None, None),)


class Base(NamedTuple):
    """What a write continues. Without any version, it is blind."""

    versions: Sequence[Version] = ()
    # The context of the writer's read, if `versions` are the present values instead of those.
    lost_read: _core.Context | None = None

    def missed(self, decoded: list[tuple[Stamps, Dots]]) -> set[int]:
        """Return the stamps of the changes that others have made since the writer's read."""
        if (read := self.lost_read) is None:
            return set()
        missed: set[int] = set()
        seen: set[int] = set()
        for version, (_, dots) in zip(self.versions, decoded, strict=True):
            if version[3] is not None and read._covers(version[3]):
                seen.update(dots)
            missed.update(stamp for stamp, dot in dots.items() if not read._covers(dot))
        return missed - seen


class Stamper:
    """Stamps the writes of one handle."""

    def __init__(self, codec: Codec[Any], merge: ByField, now: float) -> None:
        self._codec = codec
        self._merge = merge
        milliseconds, microseconds = divmod(round(now * 1e6), 1000)
        self._now = milliseconds << 16 | microseconds << 6

    def stamped(
        self, key: bytes, raw: bytes, base: Base, *, is_plain: bool = False
    ) -> tuple[bytes, bytes]:
        """Return the bytes to store, and their stamps; a value that is no record has none.

        With `is_plain`, the bytes are as the codec writes them, with nothing of the old values.

        Raises
        ------
        ValueTooLarge
        """
        decoded = [stamps.decode(each) for each in base.versions]
        latest = max((each.latest for each, _ in decoded), default=NONE)
        # The checksum orders the writes of one microsecond alike in all fields.
        stamp = max(self._now, latest) + 1 + (zlib.crc32(raw) & 0x3F)
        dots = {stamp: dot for _, its in decoded for stamp, dot in its.items()}
        missed = base.missed(decoded)
        # A value that consists only of missed changes tells nothing about what was read.
        olds = [
            (version, its)
            for version, (its, _) in zip(base.versions, decoded, strict=True)
            if not missed or not missed.issuperset(filter(None, its.every()))
        ]
        versions, befores = [each for each, _ in olds], [each for _, each in olds]

        load = partial(self._codec.load, raw, key)
        new = self._record(load, raw if is_plain else None)
        if new is None:
            return raw, b""
        changes = _Changes(stamp, missed, lambda: defaults_in(self._codec, load()))
        if base.versions == NOTHING_FOUND:
            return raw, self._encoded(key, raw, changes.created(NONE, changes.defaults), {})
        old = self._record(lambda: self._as_read(key, versions)) if versions else None
        if old is None:
            return raw, stamps.encode(Stamps(stamp, {}), {})
        before = befores[0]
        if len(versions) > 1:
            held = [self._held(key, each[0]) for each in versions]
            merged, before = _joined(list(zip(held, befores, strict=True)))
            if any(each[1] for each in versions):
                raw = with_unknown_from(self._codec, raw, merged, (old, new))
        return raw, self._encoded(key, raw, changes.applied(before, old, new), dots)

    def _record(self, load: Callable[[], Any], plain: bytes | None = None) -> _Document | None:
        """Return a value as the codec writes it; None if it is unreadable or no record."""
        try:
            is_text = is_json(self._codec)
            written = written_document(self._codec, load, plain) if is_text else _tree(load())
        except (ConfigError, ArgumentTypeError, ValueError, RecursionError):
            return None
        return written if isinstance(written, dict) else None

    def _as_read(self, key: bytes, versions: Sequence[Version]) -> Any:
        if len(versions) == 1:
            return self._codec.load(versions[0][0], key)
        siblings = [Sibling._from_version(each, key, self._codec) for each in versions]
        return self._merge.by_stamps()(siblings)

    def _held(self, key: bytes, raw: bytes) -> _Document:
        """Return the fields that are stored, also those that a class lacks."""
        if is_json(self._codec) and isinstance(document := documents.parse(raw), dict):
            return document
        return self._record(lambda: self._codec.load(raw, key)) or {}

    def _encoded(self, key: bytes, raw: bytes, after: Stamps, dots: Dots) -> bytes:
        encoded = stamps.encode(after, dots)
        if len(encoded) < REMOVALS_MAX:  # an entry takes more than a byte, also when compressed
            return encoded
        removals = sorted(_removals(after, self._held(key, raw)), key=lambda each: -each[0])
        for count in (REMOVALS_MAX, 0):
            if removals[count:]:
                for _, fields, name in removals[count:]:
                    fields.pop(name, None)
                encoded = stamps.encode(after, dots)
            if len(encoded) <= _core.STAMP_BYTES_MAX:
                return encoded
        raise ValueTooLarge(
            f"the record {key[:100]!r} has too many changed fields, whose stamps may take "
            f"{_core.STAMP_BYTES_MAX >> 10} KiB; nothing was written; store its fields as the "
            "items of a collection, or reset the stamps with put(..., overwrite=True)"
        )


@dataclass
class _Changes:
    """Turns the differences of one write into stamps."""

    stamp: int
    missed: set[int]
    find_defaults: Callable[[], Defaults]

    @cached_property
    def defaults(self) -> Defaults:
        return self.find_defaults()

    def applied(
        self, before: Stamps, old: _Document, new: _Document, path: tuple[str, ...] = ()
    ) -> Stamps:
        fields = dict(before.fields)
        differing = [name for name, part in new.items() if name not in old or old[name] != part]
        for name in differing + [name for name in old if name not in new]:
            its, was, part = before.of(name, is_held=name in old), old.get(name), new.get(name)
            is_record = isinstance(part, dict) and len(path) < _DEPTH_MAX
            if is_record and isinstance(was, dict) and its.base not in self.missed:
                fields[name] = self.applied(its, was, new[name], (*path, name))
            elif self.missed and not self.missed.isdisjoint(its.every()):
                fields[name] = 0  # the writer's value is probably just the one that it has read
                if name not in new:
                    del fields[name]
            elif name in new and _is_same(was, part):
                fields[name] = max(its.latest, 0)
            elif is_record:
                defaults = self.defaults
                for step in (*path, name):
                    defaults = defaults.inner.get(step) or Defaults({})
                fields[name] = self.created(its.latest, defaults)
            else:
                fields[name] = self.stamp
        return Stamps(before.base, fields, before.cleared)

    def created(self, absent_since: int, defaults: Defaults) -> Stamps:
        """Return the stamps of a new record. The fields that have their defaults were not set."""
        fields: dict[str, int | Stamps] = {
            name: max(absent_since, 0) if its.is_whole else self.created(absent_since, its)
            for name, its in defaults.inner.items()
        }
        return Stamps(self.stamp, fields, absent_since)


def _is_same(old: Any, new: Any) -> bool:
    """Whether a field has only got another form, as a table gives it: 1.0 for 1, null for none."""
    if isinstance(old, bytes) and isinstance(new, bytes):
        return Decimal(old.decode()) == Decimal(new.decode())
    return old is None and new is None


def _joined(records: list[tuple[_Document, Stamps]], depth: int = 0) -> tuple[_Document, Stamps]:
    """Take each field, at every level, from its highest stamp."""
    base = min(each.base for _, each in records)
    cleared = max(each.cleared for _, each in records)
    merged: _Document = {}
    fields: dict[str, int | Stamps] = {}
    for name in dict.fromkeys(name for held, each in records for name in (*held, *each.fields)):
        parts = [(held, each.of(name, is_held=name in held)) for held, each in records]
        winner, its = max(parts, key=lambda part: (part[1].latest, name in part[0]))
        entry: int | Stamps = its.latest
        if isinstance(winner.get(name), dict) and depth < _DEPTH_MAX:
            nested = [
                (held[name], each) for held, each in parts if isinstance(held.get(name), dict)
            ]
            merged[name], its = _joined(nested, depth + 1)
            entry = its if its.fields or its.cleared != cleared else its.base
        elif name in winner:
            merged[name] = winner[name]
        if entry != (base if name in merged else cleared):
            fields[name] = entry
    return merged, Stamps(base, fields, cleared)


def _removals(whole: Stamps, held: _Document) -> Iterator[tuple[int, dict[str, int | Stamps], str]]:
    for name in whole.fields:
        its = whole.of(name, is_held=name in held)
        if name not in held:
            yield its.latest, whole.fields, name
        elif its.fields and isinstance(held[name], dict):
            yield from _removals(its, held[name])


class _Leaf:
    """A field of a value that is not JSON. It may be an array, which has no plain equality."""

    __hash__ = None  # type: ignore[assignment]

    def __init__(self, value: Any) -> None:
        self.value = value

    def __eq__(self, other: object) -> bool:
        return (
            isinstance(other, _Leaf)
            and type(self.value) is type(other.value)
            and first_difference(self.value, other.value) is None
        )


def _tree(value: Any) -> Any:
    fields = record_in(value)
    if fields is None:
        return _Leaf(value)
    return {name_of(key): _tree(part) for key, part in fields.items()}
