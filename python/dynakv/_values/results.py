"""The immutable results of reads and writes."""

from __future__ import annotations

import copy
from collections.abc import Callable, Sequence
from datetime import datetime
from typing import Any, Generic, Literal, NamedTuple, NoReturn, TypeVar, cast

from dynakv import _core
from dynakv._common.exceptions import (
    NotFound,
    SiblingsError,
    ValueTooLarge,
    WrongType,
)
from dynakv._common.expiry import NEVER, as_datetime, latest
from dynakv._common.explain import Explain
from dynakv._common.portable import PortableGot, PortableWrote, no_resolver, portable
from dynakv._core import Context
from dynakv._values.by_field import ByField
from dynakv._values.classes import for_merged, is_json, keeps_unknown_fields
from dynakv._values.codecs import Codec
from dynakv._values.read_memory import Versions, read_memory
from dynakv._values.siblings import (
    NOT_DECODED,
    Dot,
    Sibling,
    distinct,
    expiry_field,
    versions_of,
)

V = TypeVar("V")


class StandIn(NamedTuple):
    """A fallback node that stores a hint, and the unavailable owner that it will deliver it to."""

    node: str
    owner: str

    def __str__(self) -> str:
        return f"{self.node} for {self.owner}"


Resolver = Callable[[Sequence[Sibling[V]]], V]


DataType = Literal["value", "counter", "set", "map", "list", "sorted_set", "stream"]
CONTAINER_TYPES = ("set", "map", "list", "sorted_set", "stream")


def _has_no_single_value(_: object) -> NoReturn:
    raise WrongType(
        "the key holds a set, map, list, sorted set or stream; use .data, or the bucket's set() "
        "or map()"
    )


_CONTAINER_CODEC: Codec[Any] = Codec("set or map", "", _has_no_single_value, _has_no_single_value)


class GetResult(Generic[V]):
    """The result of a read: no value, one value, or several siblings. It is true if it `exists`.

    Attributes
    ----------
    key : bytes
    exists : bool
        Whether the key has a value.
    collection : bytes or None
        If ``Bucket.scan(siblings=True)`` or a feed has found an item of a collection, its
        partition key. `key` is then the sort key. None for every other result.
    in_conflict : bool
        Whether the key has more than one value.
    siblings : tuple of Sibling
        The key's concurrent versions. Duplicates of one write, and equal values, appear once.
    values : list of V
        The siblings' values.
    value : V
        The single or resolved value. For a counter, its decimal digits as decoded by the codec.
    type : "value", "counter", "set", "map", "list", "sorted_set", "stream" or None
        The key's data type; None if it has no value. Only ``crdt`` and ``strong`` buckets have
        the other types, and only strong Redis databases the last three.
    data : V, int, frozenset, dict, list or None
        The content of a key of any type: `value`, or what the ``get`` of a `Counter`, `Set` or
        `Map` returns. A list is a list of bytes, a sorted set a dict from members to scores in
        ascending order, and a stream a dict from IDs to tuples of (field, value) pairs. None if
        the key has no value. Raises `ValueTooLarge` if a key of a strong Redis database is too
        large to be read at once.
    context : Context
        The causal context of this read. Pass it to a put or delete that is based on this result.
    answered : tuple of str
        The names of the owners whose responses are included.
    fallbacks : tuple of str
        The names of the fallback nodes that counted towards R. Their hints are included.
    strict : bool
        Whether owners alone met R. If so, and R + W > N, the result includes every strict write
        acknowledged before the read began, or a newer version. Otherwise it may miss such a write.
    all_answered : bool
        Whether every owner responded. If so, only writes in undelivered hints can be missing.
    explain : Explain or None
        The request's trace, if it was made with ``explain=True``.
    expires_at : datetime or None
        The value's expiry time in UTC, or the latest one if there are siblings. None if there is no
        value or it is permanent.
    ttl : float or None
        Seconds from this read until `expires_at`, by the cluster's time.
    """

    __slots__ = (
        "_codec",
        "_collection",
        "_content",
        "_context",
        "_got",
        "_key",
        "_raw",
        "_resolver",
        "_siblings",
        "_value",
    )
    _collection: bytes | None

    def __init__(
        self,
        key: bytes,
        got: _core.Got | PortableGot | None,
        codec: Codec[V],
        resolver: Resolver[V] | None = None,
    ) -> None:
        self._key = key
        self._got = got
        self._codec = codec
        self._resolver = resolver
        self._siblings: tuple[Sibling[V], ...] | None = None
        self._context: Context | None = None
        self._content: tuple[str | None, object, int] | None = None
        # The only value, until a Sibling is made for it.
        self._raw: bytes | None = None
        self._value: V = NOT_DECODED

    @staticmethod
    def _made(
        result: GetResult[V],
        value: V,
        raw: bytes,
        context: Context,
        got: _core.Got | PortableGot | None,
        expires_at_ms: int,
    ) -> GetResult[V]:
        made = GetResult(result._key, got, result._codec, result._resolver)
        kind = result._codec.content_type
        made._siblings = (Sibling(value, raw=raw, content_type=kind, expires_at_ms=expires_at_ms),)
        made._context = context
        return made

    def __reduce__(self) -> tuple[Any, ...]:
        got = self._got
        if isinstance(got, _core.Got):
            got = PortableGot.of(got)
        resolver = self._resolver and portable(self._resolver, no_resolver)
        arguments = self._key, got, self._codec, resolver
        state: dict[str, Any] = {"_siblings": self.siblings, "_context": self.context}
        if self._typed is not None:
            state["_content"] = self._typed
        if self.collection is not None:
            state["_collection"] = self.collection
        return GetResult, arguments, (None, state)

    def __copy__(self) -> GetResult[V]:
        return self

    def __deepcopy__(self, memo: dict[int, Any]) -> GetResult[V]:
        twin = GetResult(self._key, self._got, self._codec, self._resolver)
        twin._siblings = copy.deepcopy(self._siblings if self._raw is None else self.siblings, memo)
        twin._context, twin._collection = self._context, self.collection
        twin._content = copy.deepcopy(self._content, memo)
        return twin

    @property
    def key(self) -> bytes:
        return self._key

    @property
    def collection(self) -> bytes | None:
        return getattr(self, "_collection", None)

    def _is_single(self) -> bool:
        """Whether there is one value that can be used without `siblings`, which is costly."""
        if self._siblings is not None or not isinstance(self._got, _core.Got):
            return False
        if self._raw is None:
            self._raw = self._got.only_value()
        return self._raw is not None

    @property
    def exists(self) -> bool:
        return self._is_single() or bool(self.siblings)

    def __bool__(self) -> bool:
        return self.exists

    @property
    def in_conflict(self) -> bool:
        return not self._is_single() and len(self.siblings) > 1

    @property
    def siblings(self) -> tuple[Sibling[V], ...]:
        if self._siblings is None:
            key, codec = self._key, self._codec
            fields = self._got.siblings() if isinstance(self._got, _core.Got) else []
            if fields and not fields[0][0] and self._typed and self._typed[0] in CONTAINER_TYPES:
                codec = _CONTAINER_CODEC
            siblings = tuple(Sibling._from_core(field, key, codec) for field in fields)
            if len(siblings) > 1 and (is_json(codec) or any(it._stamps for it in siblings)):
                siblings = distinct(siblings, is_json=is_json(codec))
            if self._raw is not None:
                siblings[0]._raw, siblings[0]._value = self._raw, self._value
            self._siblings = siblings
        return self._siblings

    @property
    def _typed(self) -> tuple[str | None, object, int] | None:
        """The type, content and expiry; None unless a ``crdt`` or ``strong`` bucket has the key."""
        if self._content is None and isinstance(self._got, _core.Got):
            self._content = self._got.typed()
        return self._content

    @property
    def type(self) -> DataType | None:
        if self._typed is not None:
            return cast("DataType | None", self._typed[0])
        return "value" if self.exists else None

    @property
    def _is_too_large(self) -> bool:
        return self._typed is not None and self._typed[0] is not None and self._typed[1] is None

    def _check_size(self) -> None:
        if self._is_too_large:
            raise ValueTooLarge(
                f"key {self._key!r} has too many elements to be read at once; read it in parts "
                "with Redis commands, or export it"
            )

    @property
    def data(
        self,
    ) -> (
        V
        | int
        | frozenset[bytes]
        | dict[bytes, bytes | int]
        | list[bytes]
        | dict[bytes, float]
        | dict[str, tuple[tuple[bytes, bytes], ...]]
        | None
    ):
        if self.type == "value":
            return self.value
        self._check_size()
        return copy.copy(cast(Any, self._typed[1])) if self._typed is not None else None

    @property
    def context(self) -> Context:
        if self._context is None:
            assert isinstance(self._got, _core.Got)
            self._context = self._got.context
            if isinstance(self._resolver, ByField) or keeps_unknown_fields(self._codec):
                read_memory().note(bytes(self._context), self._versions)
        return self._context

    @property
    def _versions(self) -> Versions:
        got = self._got
        if not isinstance(got, _core.Got):
            return versions_of(self.siblings)
        if only := got.only_version():
            return ((*only, got.context if only[1] else None),)
        return tuple((*each[:4], got.context) for each in versions_of(self.siblings))

    @property
    def _has_sessions(self) -> bool:
        return isinstance(self._got, _core.Got) and self._got.has_sessions

    @property
    def explain(self) -> Explain | None:
        fields = self._got.explain if self._got is not None else None
        return Explain._from_core(fields) if fields is not None else None

    @property
    def answered(self) -> tuple[str, ...]:
        return tuple(self._got.answered) if self._got is not None else ()

    @property
    def fallbacks(self) -> tuple[str, ...]:
        return tuple(self._got.fallbacks) if self._got is not None else ()

    @property
    def strict(self) -> bool:
        return self._got is not None and self._got.strict

    @property
    def all_answered(self) -> bool:
        return self._got is not None and self._got.all_answered

    @property
    def expires_at(self) -> datetime | None:
        return as_datetime(self._expires_at_ms)

    @property
    def ttl(self) -> float | None:
        at_ms = self._expires_at_ms
        return None if at_ms == NEVER else max(at_ms - self._read_at_ms, 0) / 1000

    @property
    def _expires_at_ms(self) -> int:
        return latest(sibling._expires_at_ms for sibling in self.siblings)

    @property
    def _read_at_ms(self) -> int:
        return self._got.read_at_ms if self._got is not None else 0

    @property
    def values(self) -> list[V]:
        return [self.value] if self._is_single() else [each.value for each in self.siblings]

    @property
    def value(self) -> V:
        """The key's value. Siblings are merged with the bucket's or client's resolver.

        Raises
        ------
        NotFound
            If the key has no value.
        SiblingsError
            If the key has siblings and there is no resolver. The error carries this result.
        WrongType
            If the key holds a set, map, list, sorted set or stream.
        """
        if self._siblings is None and isinstance(self._got, _core.Got):  # most reads want only this
            if self._raw is not None:
                if self._value is NOT_DECODED:
                    self._value = self._codec.load(self._raw, self._key)
                return self._value
            raw = self._got.only_value()
            if raw is not None:
                return self._codec.load(raw, self._key)
        siblings = self.siblings
        if len(siblings) == 1:
            return siblings[0].value
        return self._reconciled(self._resolver)

    def resolve(self, resolver: Resolver[V] | None = None) -> GetResult[V]:
        """Merge the siblings locally, without writing the merged value back.

        Parameters
        ----------
        resolver : callable, optional
            Default: the bucket's or client's resolver.

        Returns
        -------
        GetResult
            A result with one value, the same context, and the latest expiry of the siblings. To
            replace the siblings with it, call ``put(key, result.value, context=result.context,
            expires_at=result.expires_at)``. ``update(key, lambda value: value)`` reads, merges and
            writes in one call.

        Raises
        ------
        NotFound
            If the key has no value.
        SiblingsError
            If there is no resolver, or the resolver cannot merge the siblings.
        """
        if self._is_single() or len(self.siblings) == 1:
            return self
        value = self._reconciled(resolver or self._resolver)
        raw = for_merged(self._codec).dump(value, self._key)
        return GetResult._made(self, value, raw, self.context, self._got, self._expires_at_ms)

    def _reconciled(self, resolver: Resolver[V] | None) -> V:
        siblings = self.siblings
        if not siblings:
            raise NotFound(f"key {self._key!r} has no value")
        if resolver is None:
            raise SiblingsError(
                f"key {self._key!r} has {len(siblings)} siblings; use .values, or merge them with "
                ".resolve(resolver) and put the result back with its .context and .expires_at",
                result=self,
            )
        try:
            return resolver(siblings)
        except SiblingsError as error:
            if error.result is None:
                error.result = self
            raise

    def __repr__(self) -> str:
        siblings = self.siblings
        if not siblings:
            return f"GetResult(key={self._key!r}, exists=False)"
        if len(siblings) > 1:
            where = "" if self.collection is None else f"collection={self.collection!r}, "
            return f"GetResult({where}key={self._key!r}, siblings={list(siblings)!r})"
        expiry = expiry_field(self.expires_at)
        if self.type != "value":
            data = "..." if self._is_too_large else repr(self.data)
            return f"GetResult(key={self._key!r}, {self.type}={data}{expiry})"
        return f"GetResult(key={self._key!r}, value={siblings[0]._shown()!r}{expiry})"


class PutResult:
    """The result of a successful put or delete.

    Attributes
    ----------
    key : bytes
    context : Context
        The request's context plus this write. A put with this context replaces the written value.
    dot : Dot or None
        The identifier of the write; None for a delete, which has none.
    acked : tuple of str
        The names of the owners that stored the write durably. The coordinator is first if it is an
        owner.
    hinted : tuple of StandIn
        The hints that were stored durably. Each names the ``node`` that holds it and the ``owner``
        that it is for.
    strict : bool
        Whether owners alone met W. If False, the write is stored on W nodes and will reach its
        owners through hinted handoff, but reads may miss it until then. Also False if owners alone
        did not meet R in the read before an overwrite or a delete, so an older value may remain.
    survivors : int
        In a bucket with siblings, the number of values that the request had not seen, and that
        its coordinator therefore kept. Other owners may have more. After a delete with a context
        in a ``crdt`` bucket, 1 if the key still has a value.
    explain : Explain or None
        The request's trace, if it was made with ``explain=True``.
    """

    __slots__ = ("_key", "_wrote")

    def __init__(self, key: bytes, wrote: _core.Wrote | PortableWrote) -> None:
        self._key = key
        self._wrote = wrote

    def __reduce__(self) -> tuple[Any, ...]:
        return PutResult, (self._key, PortableWrote.of(self._wrote))

    def __copy__(self) -> PutResult:
        return self

    def __deepcopy__(self, memo: dict[int, Any]) -> PutResult:
        return self

    @property
    def key(self) -> bytes:
        return self._key

    @property
    def context(self) -> Context:
        return self._wrote.context

    @property
    def dot(self) -> Dot | None:
        actor, counter = self._wrote.dot
        return Dot(actor, counter) if counter else None

    @property
    def acked(self) -> tuple[str, ...]:
        return tuple(self._wrote.acked)

    @property
    def hinted(self) -> tuple[StandIn, ...]:
        return tuple(StandIn(*pair) for pair in self._wrote.hinted)

    @property
    def strict(self) -> bool:
        return self._wrote.strict

    @property
    def survivors(self) -> int:
        return max(self._wrote.sibling_count - (self.dot is not None), 0)

    @property
    def _has_siblings(self) -> bool:
        return isinstance(self._wrote, _core.Wrote) and self._wrote.has_siblings

    @property
    def explain(self) -> Explain | None:
        fields = self._wrote.explain
        return Explain._from_core(fields) if fields is not None else None

    def __repr__(self) -> str:
        text = f"PutResult(key={self._key!r}, dot={self.dot}, acked={list(self.acked)!r}"
        if self.dot is None and self.survivors:
            text += f", survivors={self.survivors}"
        hinted = self.hinted
        if hinted:
            text += f", hinted={[str(each) for each in hinted]!r}"
        if self.strict:
            return f"{text}, strict: on W owners)"
        if not hinted:
            return f"{text}, sloppy: its read may have missed a value)"
        owners = ", ".join(dict.fromkeys(each.owner for each in hinted))
        return f"{text}, sloppy: reads may miss it until it reaches {owners})"
