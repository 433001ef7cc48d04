"""Queries of an index, shared by the sync and async clients. The native query decides."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import suppress
from typing import Generic, NamedTuple, TypeVar, cast

from dynakv import _core
from dynakv._common.arguments import check_number
from dynakv._common.cursors import cursor_bytes, cursor_text
from dynakv._common.exceptions import ArgumentTypeError, DynakvError
from dynakv._common.options import RequestOptions
from dynakv._data.async_results import AsyncResults, Steps
from dynakv._data.connection import NextTag, no_tag
from dynakv._data.loop import Wakeup
from dynakv._data.requests import PART, BucketBase
from dynakv._values.classes import class_kind_of, for_merged, for_update, is_class_codec
from dynakv._values.field_types import field_types
from dynakv._values.results import GetResult
from dynakv._values.terms import Term, as_json, index_named, plain_term

V = TypeVar("V")


class Wanted(NamedTuple):
    """The arguments of `Bucket.find`."""

    index_name: str
    equal: Sequence[Term]
    start: Term
    stop: Term
    prefix: str | None
    after: str | None
    reverse: bool
    limit: int | None
    page_size: int


def _as_written_back(result: GetResult[V]) -> bytes:
    """Return what a put of the resolved value would store, with the fields that a class lacks."""
    value, codec = result.value, result._codec
    writer = (
        for_update(codec, result.siblings, value) if is_class_codec(codec) else for_merged(codec)
    )
    return writer.dump(value, result.key)


class Query(Generic[V]):
    """The state of one iteration over the matches."""

    def __init__(self, bucket: BucketBase[V], wanted: Wanted, options: RequestOptions) -> None:
        if not isinstance(wanted.reverse, bool):
            raise ArgumentTypeError(f"reverse is {wanted.reverse!r}; use True or False")
        if wanted.limit is not None:
            check_number("limit", wanted.limit, 0, 1 << 63)
        check_number("page_size", wanted.page_size, 1, PART)
        self._bucket, self._wanted, self._options = bucket, wanted, options
        name, fields = index_named(wanted.index_name)
        # The native query refuses arguments beyond the last field.
        fields += fields[-1:] * len(wanted.equal)
        equal = list(map(plain_term, wanted.equal, fields))
        given = wanted.start, wanted.stop, wanted.prefix
        bounds = [plain_term(each, fields[len(equal)]) for each in given]
        texts = [as_json(equal), *(b"" if each is None else as_json(each) for each in bounds)]
        self._native = _core.IndexQuery(name, texts, wanted.reverse)

        kind = class_kind_of(bucket._codec)
        types = field_types(kind, name) if kind else ()
        for field, term in zip(types, equal, strict=False):
            field.check(term, is_bound=False)
        for term in bounds:
            if types and term is not None:
                types[len(equal)].check(term, is_bound=True)
        self._left = 1 << 63 if wanted.limit is None else wanted.limit
        after = cursor_bytes("after", wanted.after, "a query")
        # The last entry that was dealt with; None at the end.
        self._place: bytes | None = b"" if after is None else self._native.entry_in(after)

    @property
    def cursor(self) -> str | None:
        return None if self._place is None else cursor_text(self._native.cursor_of(self._place))

    def steps(self, next_tag: NextTag) -> Iterator[_core.Batch | GetResult[V]]:
        """Yield the results, and between them the batches that the caller must wait for."""
        bucket, options, wanted = self._bucket, self._options, self._wanted
        rejected = 0  # these let the pages of a small limit grow
        while self._place is not None and self._left > 0:
            count = min(wanted.page_size, self._left + rejected)
            terms = bucket._name, self._place, count, options._r_number
            page = self._native.ask(
                bucket._connection.native, terms, bucket._time(options), next_tag()
            )
            yield page
            entries, end = page.take_scan()
            keys = [entry.partition(b"\0")[2] for entry in entries]
            distinct = list(dict.fromkeys(keys))
            outcomes = yield from bucket._peek_many(distinct, options._of_owners, next_tag)
            found = dict(zip(distinct, outcomes, strict=True))
            for entry, key in zip(entries, keys, strict=True):
                if isinstance(result := found[key], DynakvError):
                    raise result
                is_match = self._admits(entry, result)
                self._place = (end or None) if entry is entries[-1] else entry
                if not is_match:
                    rejected += 1
                    continue
                self._left -= 1
                bucket._hand_over((result,))
                yield result
                if self._left == 0:
                    return
            self._place = end or None

    def _admits(self, entry: bytes, result: GetResult[V]) -> bool:
        resolved = None
        if self._bucket._resolver is not None and result.in_conflict:
            with suppress(DynakvError):  # the caller meets it with the value, if a sibling matches
                resolved = _as_written_back(result)
        return self._native.admits(entry, cast("_core.Got", result._got), resolved)


class Matches(Iterator[GetResult[V]]):
    """The results of `Bucket.find`, which are fetched as the iteration goes on.

    After an error, the iteration can be continued: it repeats the request that has failed.
    """

    def __init__(self, query: Query[V]) -> None:
        self._query, self._steps = query, query.steps(no_tag)

    def __next__(self) -> GetResult[V]:
        try:
            while isinstance(step := next(self._steps), _core.Batch):
                step.wait()
        except BaseException:  # a generator that has raised would seem to be complete
            self._steps = self._query.steps(no_tag)
            raise
        return step

    @property
    def cursor(self) -> str | None:
        """The ``after`` that continues behind the results so far; None if no more can follow."""
        return self._query.cursor


class AsyncMatches(AsyncResults[GetResult[V]]):
    """The results of `AsyncBucket.find`, for ``async for``."""

    def __init__(self, query: Query[V], wakeup: Wakeup) -> None:
        super().__init__(wakeup, query.steps(wakeup.next_tag))
        self._query = query

    def _steps_after_error(self) -> Steps[GetResult[V]]:
        return self._query.steps(self._wakeup.next_tag)

    @property
    def cursor(self) -> str | None:
        """See `Matches.cursor`."""
        return self._query.cursor
