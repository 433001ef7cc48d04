"""Batches of requests that run in the background, and are repeated while the cluster recovers."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from typing import Any, Generic, TypeVar

from dynakv import _core
from dynakv._backup.format import Record
from dynakv._common.exceptions import ConditionFailed, DynakvError, StaleError
from dynakv._common.options import Quorum, RequestOptions, quorum_number
from dynakv._data.connection import Connection
from dynakv._data.requests import PART
from dynakv._data.strong_requests import Request, Target

Item = TypeVar("Item")
Outcome = TypeVar("Outcome")

_BACKOFF_S = 0.05
_BACKOFF_MAX_S = 1.0


class Pending(Generic[Item, Outcome]):
    """One request for each item. They must be idempotent."""

    def __init__(
        self,
        requests: Requests,
        items: Sequence[Item],
        start: Callable[[Sequence[Item]], _core.Batch],
        take: Callable[[_core.Batch], list[Any]],
    ) -> None:
        self._requests, self.items, self._start, self._take = requests, items, start, take
        self._batch = start(items)
        self._outcomes: list[Any] | None = None

    def _so_far(self) -> list[Any]:
        if self._outcomes is None:
            self._batch.wait()
            self._outcomes = self._take(self._batch)
        return self._outcomes

    def succeeded(self) -> list[Item]:
        """Return the items whose requests have succeeded, and repeat none of the others."""
        pairs = zip(self.items, self._so_far(), strict=True)
        return [item for item, outcome in pairs if not isinstance(outcome, DynakvError)]

    def wait(self) -> list[Outcome]:
        """Return the outcomes, or raise an error that is permanent or outlasts the timeout.

        A failed condition is an outcome.
        """
        outcomes = self._so_far()
        if not any(issubclass(kind, DynakvError) for kind in set(map(type, outcomes))):
            return outcomes
        deadline, backoff = self._requests.connection.now() + self._requests.timeout, _BACKOFF_S
        while failed := [at for at, each in enumerate(outcomes) if _is_failure(each)]:
            for at in failed:
                if not _may_pass(outcomes[at]) or self._requests.connection.now() >= deadline:
                    raise outcomes[at]
            self._requests.connection.pause(backoff)
            backoff = min(2 * backoff, _BACKOFF_MAX_S)
            batch = self._start([self.items[at] for at in failed])
            batch.wait()
            for at, outcome in zip(failed, self._take(batch), strict=True):
                outcomes[at] = outcome
        return outcomes


def _is_failure(outcome: object) -> bool:
    return isinstance(outcome, DynakvError) and not isinstance(outcome, ConditionFailed)


def _may_pass(error: DynakvError) -> bool:
    """Outside a session, only a snapshot that has ended is stale."""
    return error.retryable and not isinstance(error, StaleError)


def _take_page(batch: _core.Batch) -> list[Any]:
    try:
        return [batch.take_scan()]
    except DynakvError as error:
        return [error]


class Requests:
    """The requests of a backup or restore. They belong to no session."""

    def __init__(self, connection: Connection, timeout: float) -> None:
        self.connection, self.timeout = connection, timeout
        self._native = connection.native
        # A restore has up to 12 batches in flight, which must fit the client's limit.
        self.batch_size = max(1, min(PART, connection.window // 16))

    def read(
        self, bucket: bytes, keys: Sequence[bytes], r: Quorum | None = None
    ) -> Pending[bytes, _core.Got]:
        """Read from owners alone: a fallback cannot tell that a key has no value."""
        choices = RequestOptions(r=r, sloppy=False, read_repair="off").read_choices
        return Pending(
            self,
            keys,
            lambda part: self._native.get(bucket, part, choices, self.timeout, 0, 0),
            _core.Batch.take_gets,
        )

    def merge(self, records: Sequence[Record]) -> Pending[Record, _core.Wrote | DynakvError]:
        return Pending(
            self,
            records,
            lambda part: self._native.merge(part, self.timeout),
            _core.Batch.take_writes,
        )

    def transact(
        self, requests: Sequence[tuple[Target, Request]]
    ) -> Pending[tuple[Target, Request], Any]:
        return Pending(
            self,
            requests,
            lambda part: _core.transact(self._native, part, (self.timeout, 0)),
            _core.Batch.take_writes,
        )

    def scan(
        self, bucket: bytes, place: bytes, r: Quorum | None = None, *, precedes_gets: bool = False
    ) -> Pending[bytes, tuple[list[bytes], bytes]]:
        """Ask for one page of keys, and the place of the next."""

        def start(places: Sequence[bytes]) -> _core.Batch:
            question = bucket, b"", places[0], self.batch_size, quorum_number("r", r)
            return self._native.scan(question, self.timeout, 0, precedes_gets=precedes_gets)

        return Pending(self, [place], start, _take_page)

    def pages(
        self,
        bucket: bytes,
        place: bytes = b"",
        r: Quorum | None = None,
        *,
        precedes_gets: bool = False,
    ) -> Iterator[list[bytes]]:
        """Yield the keys of a bucket; the next page is fetched while the caller has one."""
        page = self.scan(bucket, place, r, precedes_gets=precedes_gets)
        while True:
            ((names, place),) = page.wait()
            if place:
                page = self.scan(bucket, place, r, precedes_gets=precedes_gets)
            yield names
            if not place:
                return

    def buckets_with_keys(self) -> set[bytes]:
        return {name for page in self.pages(b"") for name in page}
