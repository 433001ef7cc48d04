"""Follows the change feed of a bucket. The native reader decides; this waits for its requests."""

from __future__ import annotations

import math
from collections.abc import Generator
from typing import Generic, NamedTuple, TypeVar

from dynakv import _core
from dynakv._common.arguments import Seconds, as_seconds, check_number
from dynakv._common.cursors import cursor_bytes, cursor_text
from dynakv._common.exceptions import ArgumentTypeError
from dynakv._common.item_keys import KeyName, item_keyspace
from dynakv._common.log import log_warning
from dynakv._data.connection import NextTag
from dynakv._data.requests import BucketBase
from dynakv._data.strong_requests import Waits
from dynakv._data.watch import Following
from dynakv._values.change_batch import Change, ChangeBatch

V = TypeVar("V")

FEED_LIMIT = 256
# How often the journals are read while a member has not confirmed that it will send a notice.
_POLL_S = 0.5


class FeedTerms(NamedTuple):
    """The arguments of `Bucket.changes`."""

    existing: bool
    follow: bool
    restart: bool
    limit: int
    timeout: Seconds | None


class Feed(Following[ChangeBatch[V]], Generic[V]):
    """The state of one iteration over a bucket's changes."""

    def __init__(self, bucket: BucketBase[V], cursor: str | None, terms: FeedTerms) -> None:
        super().__init__(bucket._connection)
        for name in ("existing", "follow", "restart"):
            if not isinstance(given := getattr(terms, name), bool):
                raise ArgumentTypeError(f"{name} is {given!r}; use True or False")
        check_number("limit", terms.limit, 1, _core.FEED_LIMIT_MAX)
        self._bucket, self._is_failing = bucket, False
        self._timeout = bucket._options.timeout_s or self.connection.timeout
        if terms.timeout is not None:
            self._timeout = as_seconds("timeout", terms.timeout)
        native_terms = *terms[:4], self._timeout, self.connection.window
        position = cursor_bytes("cursor", cursor, "a batch")
        self._reader = _core.FeedReader(bucket._name, position, native_terms)

    def steps(self, next_tag: NextTag) -> Generator[_core.Batch | ChangeBatch[V], None, None]:
        """Yield each batch of changes, and between them those that the caller must wait for."""
        connection = self.connection
        try:
            if not connection.native.has_layout:
                yield from connection.first_contact(self._timeout, next_tag)
            while not self._is_closed:
                self._bucket._time(self._bucket._options)  # raises once a block's deadline is over
                step = self._reader.next(connection.native, connection.now(), tag := next_tag())
                if step is None:
                    return
                if isinstance(step, _core.Batch):
                    if (yield from self._finished(step)):
                        self._reader.take(connection.now(), step)
                elif isinstance(step, list):
                    yield from self._pausing(step[0], step[1], tag)
                else:
                    self._is_failing = False
                    yield self._batch_of(*step)
        finally:
            self.unregister()

    def _pausing(self, seconds: float, outage: str, tag: int) -> Waits[None]:
        if outage and not self._is_failing:
            log_warning(f"the feed of bucket {self._bucket.name!r} waits for the cluster: {outage}")
        self._is_failing = bool(outage)
        seconds = seconds or (_POLL_S if self.connection.loses_notices else math.inf)
        yield from self._notified((self._bucket._name, None), _POLL_S, seconds, tag)

    def _batch_of(
        self,
        reset: bool,  # noqa: FBT001
        found: list[tuple[bool, bytes, _core.Got]],
        cursor: bytes,
        caught_up: bool,  # noqa: FBT001
        *members: list[str],
    ) -> ChangeBatch[V]:
        bucket = self._bucket
        codec, resolver, changes = bucket._codec, bucket._resolver, []
        for is_item, key, got in found:
            change = Change(key, got, codec, resolver)
            if is_item:
                name = KeyName.from_stored(item_keyspace(bucket._name), key)
                change._collection, change._key = name.collection, name.key
            changes.append(change)
        text = cursor_text(cursor)
        missing, gaps = members
        return ChangeBatch(
            changes, text, reset=reset, caught_up=caught_up, missing=missing, gaps=gaps
        )
