"""The concurrent versions of a key."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from contextlib import suppress
from datetime import UTC, datetime
from typing import Any, Generic, NamedTuple, TypeVar, cast

from dynakv import _core
from dynakv._common.expiry import NEVER, as_datetime, latest
from dynakv._common.names import name_from
from dynakv._core import Context
from dynakv._values import documents
from dynakv._values.codecs import Codec
from dynakv._values.stamps import Version

V = TypeVar("V")
V_co = TypeVar("V_co", covariant=True)


class Dot(NamedTuple):
    """The unique identifier of a write: an actor ID and that actor's counter."""

    actor: int
    counter: int

    def __str__(self) -> str:
        return f"{self.actor >> 32:08x}:{self.counter}"


class _NotDecoded:
    """Stands for a value that nobody has asked for; a class, because pickle keeps its identity."""


NOT_DECODED: Any = _NotDecoded


class Sibling(Generic[V_co]):
    """One of a key's concurrent versions.

    Attributes
    ----------
    value : V
        The value, decoded on first access.
    raw : bytes
        The stored bytes.
    dot : Dot or None
        The identifier of the write that created it; None for a value constructed locally.
    context : Context or None
        A context that covers only this sibling, so a put with it replaces no other.
    written_at : datetime or None
        When the coordinator received the write, by its clock. It is informational and does not
        determine causality.
    content_type : str
    expires_at : datetime or None
        The expiry time in UTC, or None if the value is permanent. Siblings with equal values appear
        once, with the latest of their expiry times.
    """

    __slots__ = (
        "_codec",
        "_content_type",
        "_context",
        "_copies",
        "_dot",
        "_expires_at_ms",
        "_key",
        "_raw",
        "_stamps",
        "_value",
        "_write_id",
        "_written_at",
    )

    def __init__(
        self,
        value: V_co,
        *,
        raw: bytes = b"",
        dot: Dot | None = None,
        context: Context | None = None,
        written_at_packed: int = 0,
        content_type: str = "",
        expires_at_ms: int = NEVER,
    ) -> None:
        self._value: Any = value
        self._raw = raw
        self._dot = dot
        self._context = context
        self._written_at = written_at_packed
        self._content_type = content_type
        self._expires_at_ms = expires_at_ms
        self._write_id = 0
        self._codec: Codec[Any] | None = None
        self._key = b""
        self._stamps = b""
        # The equal values that it stands for, if their stamps may differ.
        self._copies: tuple[Version, ...] = ()

    @staticmethod
    def _from_core(fields: _core.SiblingFields, key: bytes, codec: Codec[V]) -> Sibling[V]:
        raw, dot, context, written_at, content_type, write_id, expires_at_ms, stamps = fields
        sibling: Sibling[V] = Sibling(
            NOT_DECODED,
            raw=raw,
            dot=Dot(*dot),
            context=context,
            written_at_packed=written_at,
            content_type=name_from(content_type) if content_type else "",
            expires_at_ms=expires_at_ms,
        )
        sibling._write_id = write_id
        sibling._codec = codec
        sibling._key = key
        sibling._stamps = stamps
        return sibling

    @staticmethod
    def _from_version(version: Version, key: bytes, codec: Codec[V]) -> Sibling[V]:
        raw, stamps, written_at, dot, _ = version
        sibling: Sibling[V] = Sibling(
            NOT_DECODED, raw=raw, dot=dot and Dot(*dot), written_at_packed=written_at
        )
        sibling._codec, sibling._key, sibling._stamps = codec, key, stamps
        return sibling

    @property
    def _versions(self) -> tuple[Version, ...]:
        return (self._raw, self._stamps, self._written_at, self._dot, None), *self._copies

    @property
    def _has_stamps(self) -> bool:
        return bool(self._stamps or self._copies)

    def __getstate__(self) -> tuple[None, dict[str, Any]]:
        with suppress(Exception):  # it stays as it is, and raises when it is asked for
            _ = self.value  # the codec's functions may not go where this goes
        return None, {name: getattr(self, name) for name in Sibling.__slots__}

    @property
    def value(self) -> V_co:
        if self._value is NOT_DECODED and self._codec is not None:
            self._value = self._codec.load(self._raw, self._key)
        return cast(V_co, self._value)

    @property
    def raw(self) -> bytes:
        return self._raw

    @property
    def dot(self) -> Dot | None:
        return self._dot

    @property
    def context(self) -> Context | None:
        return self._context

    @property
    def written_at(self) -> datetime | None:
        if self._written_at == 0:
            return None
        return datetime.fromtimestamp((self._written_at >> 16) / 1000, UTC)

    @property
    def written_at_packed(self) -> int:
        """The hybrid timestamp: Unix milliseconds shifted left 16 bits, plus a logical counter."""
        return self._written_at

    @property
    def expires_at(self) -> datetime | None:
        return as_datetime(self._expires_at_ms)

    @property
    def content_type(self) -> str:
        return self._content_type

    @property
    def write_id(self) -> int:
        """The ID of the put; 0 if unknown. Its retries differ only in the lowest eight bits."""
        return self._write_id

    def _shown(self) -> object:
        """For people: the value, or its bytes if it has not been decoded yet."""
        return self._raw if self._value is NOT_DECODED else self._value

    def __repr__(self) -> str:
        return f"Sibling({self._shown()!r}, dot={self._dot}{expiry_field(self.expires_at)})"


def write_order(sibling: Sibling[Any]) -> tuple[int, tuple[int, int]]:
    return sibling.written_at_packed, sibling.dot or (0, 0)


def versions_of(siblings: Sequence[Sibling[Any]]) -> tuple[Version, ...]:
    """Return what they store, from the newest to the oldest."""
    newest_first = sorted(siblings, key=write_order, reverse=True)
    return tuple(version for each in newest_first for version in each._versions)


def distinct(siblings: Sequence[Sibling[V]], *, is_json: bool) -> tuple[Sibling[V], ...]:
    """Treat values that differ only in stamps, or in the order of JSON keys, as equal ones.

    The sibling that expires last, or else the newest, stands for all (domain/object/reader_view.h).
    """
    sizes = Counter(len(sibling.raw) for sibling in siblings)
    groups: dict[object, list[Sibling[V]]] = {}
    for sibling in siblings:
        form = sibling.raw
        if is_json and sizes[len(form)] > 1:
            with suppress(ValueError, RecursionError):
                form = documents.write(documents.parse(form), sort_keys=True)
        groups.setdefault((form, sibling.content_type), []).append(sibling)
    shown = []
    for group in groups.values():
        last = latest(each._expires_at_ms for each in group)
        one = max((each for each in group if each._expires_at_ms == last), key=write_order)
        for each in group:
            if each is not one and one.context is not None and each.context is not None:
                one._context = one.context | each.context
        if any(each._stamps for each in group):
            one._copies = versions_of([each for each in group if each is not one])
        shown.append(one)
    return tuple(shown)


def expiry_field(expires_at: datetime | None) -> str:
    """Return the part of a repr that shows an expiry; nothing for a permanent value."""
    if expires_at is None:
        return ""
    return f", expires_at={expires_at.isoformat(timespec='milliseconds')}"
