"""The verbs for many keys at once, sync: one border crossing and one wake-up for each part."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from datetime import datetime
from typing import TypeVar, Unpack

from dynakv import _core
from dynakv._common.arguments import Key, Seconds, encode_key
from dynakv._common.exceptions import DynakvError
from dynakv._common.expiry import expiry_of
from dynakv._common.options import OptionArguments
from dynakv._data.many import Items, Keys
from dynakv._data.requests import PART, BucketBase, Item, Scan, precondition
from dynakv._values.results import GetResult, PutResult

V = TypeVar("V")


class BucketMany(BucketBase[V]):
    """The part of `Bucket` that takes many keys."""

    def get_many(
        self, keys: Iterable[Key], **options: Unpack[OptionArguments]
    ) -> dict[bytes, GetResult[V] | DynakvError]:
        """Read many keys at once.

        Returns
        -------
        dict
            For each key, as bytes, its result or its error.

        Examples
        --------
        >>> sorted(kv.get_many(["a", "b"]))
        [b'a', b'b']
        """
        merged = self._merged(options)
        asked: Keys[GetResult[V]] = Keys(keys)
        timeout = self._time(merged)
        results: dict[bytes, GetResult[V] | DynakvError] = {}
        for part, batch in self._in_parts(
            asked.good, lambda part: self._start_peek(part, merged, 0, timeout)
        ):
            results.update(self._got_many(part, batch))
        self._hand_over(results.values())
        return asked.outcomes(results)

    def put_many(
        self,
        items: Mapping[str, V] | Mapping[bytes, V] | Iterable[tuple[Key, V]],
        *,
        overwrite: bool = False,
        if_absent: bool = False,
        ttl: Seconds | None = None,
        expires_at: datetime | None = None,
        **options: Unpack[OptionArguments],
    ) -> list[PutResult | DynakvError]:
        """Write many values at once; not atomic: each succeeds or fails by itself.

        As with `Bucket.put`, a value that this session has not seen stays as a sibling. The
        sessions of a client remember what they saw of the last million keys, or fewer if several
        nodes took the writes of a key. So to load a data set again, by a new client or beyond that
        number, use ``overwrite=True``.

        Parameters
        ----------
        items : mapping, or iterable of pairs
            A key that comes several times is written once, and leaves what the same puts one by one
            would leave. Items of one key share the outcome of its write.
        overwrite, if_absent, ttl, expires_at
            For each item; see `Bucket.put`.

        Returns
        -------
        list
            A result or an error for each item, in their order.

        Warns
        -----
        SiblingsWarning
            Without `overwrite`: keys had values that this session did not know.

        Examples
        --------
        >>> kv.put_many({"a": b"1", "b": b"2"})
        [PutResult(...), PutResult(...)]
        """
        condition = precondition(None, overwrite=overwrite, if_absent=if_absent, if_context=False)
        merged = self._merged(options)
        expiry = expiry_of(ttl, expires_at)
        given = Items(items, self._codec, if_absent=if_absent)
        timeout = self._time(merged)
        results: list[PutResult | DynakvError] = []
        for part, batch in self._in_parts(
            given.good,
            lambda part: self._start_put(part, merged, 0, None, condition, expiry, timeout),
        ):
            results.extend(self._wrote_many(part, batch))
        self._warn_of_siblings(condition, results)
        return given.outcomes(results)

    def scan(
        self,
        prefix: Key = b"",
        *,
        after: Key | None = None,
        page_size: int = PART,
        **options: Unpack[OptionArguments],
    ) -> Iterator[GetResult[V]]:
        """Go through the keys of the bucket, in an order of their own: that of their hashes.

        The keys are read as by `get`, a page at a time, while you take the results. What is
        written or deleted meanwhile may be among them or not; everything else comes once. A prefix
        saves reads of values, but the nodes look at all keys of the bucket to find it.

        Parameters
        ----------
        prefix : str or bytes
            Only keys that begin with it.
        after : str or bytes, optional
            Go on behind this key, the last one of an earlier scan. It need not exist any more, and
            the cluster may have changed since.
        page_size : int
            Keys that are looked at for one page, 1 to 256. Lower it when you want only a few
            results, or when values are large.

        Raises
        ------
        QuorumError
            Too few owners of some keys can be reached. Nothing is left out without a word.

        Examples
        --------
        >>> kv.put_many({"basket:1": b"milk", "basket:2": b"eggs"})
        [PutResult(...), PutResult(...)]
        >>> sorted(found.key for found in kv.scan("basket:"))
        [b'basket:1', b'basket:2']
        """
        merged = self._merged(options)
        return self._scan(Scan(encode_key(prefix), page_size, merged), self._place_behind(after))

    def _scan(self, scan: Scan, place: bytes) -> Iterator[GetResult[V]]:
        while True:
            page = self._start_scan(scan, place, 0)
            page.wait()
            keys, place = page.take_scan()
            if keys:
                values = self._start_peek(keys, scan.options, 0)
                values.wait()
                yield from self._existing(keys, values)
            if not place:
                return

    def _in_parts(
        self, items: Sequence[Item], start: Callable[[Sequence[Item]], _core.Batch]
    ) -> Iterator[tuple[Sequence[Item], _core.Batch]]:
        """Start parts ahead, as many as the window allows, and yield each when it has ended."""
        waiting: deque[tuple[Sequence[Item], _core.Batch]] = deque()
        try:
            for part in self._parts(items):
                waiting.append((part, start(part)))
                if len(waiting) * PART >= self._connection.window:
                    waiting[0][1].wait()
                    yield waiting.popleft()
            while waiting:
                waiting[0][1].wait()
                yield waiting.popleft()
        finally:
            for _, batch in waiting:  # only after an interruption
                batch.cancel()
