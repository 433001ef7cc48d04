"""Blocking handles on buckets and collections."""

from __future__ import annotations

import itertools
from collections.abc import Callable, Generator, Iterator
from typing import TypeVar, Unpack, cast

from dynakv._common.arguments import Key, Seconds
from dynakv._common.item_keys import KeyName, item_keyspace
from dynakv._common.options import OptionArguments
from dynakv._core import Got
from dynakv._data.connection import no_tag
from dynakv._data.feed import FEED_LIMIT, Feed, FeedTerms
from dynakv._data.key_operations import KeyOperations
from dynakv._data.locks import Lock
from dynakv._data.matches import Matches, Query, Wanted
from dynakv._data.ranges import CollectionBase, Range, may_have_items, partition_keys
from dynakv._data.requests import PART, STRONG_ATTEMPTS
from dynakv._data.scans import Scan, items_of, scan_steps
from dynakv._data.strong_requests import results_of
from dynakv._data.transactions import Transaction, transact
from dynakv._data.watch import Changes
from dynakv._values.change_batch import ChangeBatch
from dynakv._values.results import GetResult
from dynakv._values.terms import Term

V = TypeVar("V")
R = TypeVar("R")


class Bucket(KeyOperations[V]):
    """A thread-safe handle on a bucket, a namespace of keys; returned by `Client.bucket`.

    Every operation accepts the fields of `RequestOptions` as keyword arguments. Operations raise
    `ConfigError` or a subclass for invalid arguments; `NoNodesAvailable`, `RequestTimeout`,
    `QuorumError`, `Overloaded` or `StorageError` if the cluster cannot serve the request; and
    `ClosedError` if the client is closed.
    """

    def collection(self, partition_key: Key) -> Collection[V]:
        """Return a handle on a collection: items that are stored together, sorted by key.

        A collection exists while it has items. It shares the bucket's properties and this handle's
        codec, resolver and options. Its items are separate from the bucket's plain keys.

        Raises
        ------
        ConfigError
            If the partition key is empty, or longer than 1024 bytes (`KeyTooLarge`).

        Examples
        --------
        >>> inbox = kv.bucket("inbox").collection("ann")
        >>> _ = inbox.put_many({"2030-01-01": b"hello", "2030-01-02": b"again"})
        >>> [item.value for item in inbox.range(reverse=True, limit=1)]
        [b'again']
        """
        return Collection._of(self, partition_key)

    def collections(self, **options: Unpack[OptionArguments]) -> Iterator[bytes]:
        """Iterate over the partition keys of the bucket's collections, in hash order.

        Like `scan`, this is not a snapshot and visits the whole cluster.
        """
        return results_of(partition_keys(self, self._merged(options), no_tag))

    def find(
        self,
        index: str,
        /,
        *equal: Term,
        start: Term = None,
        stop: Term = None,
        prefix: str | None = None,
        after: str | None = None,
        reverse: bool = False,
        limit: int | None = None,
        page_size: int = PART,
        **options: Unpack[OptionArguments],
    ) -> Matches[V]:
        """Iterate over the records that match, in the order of an index and then of their keys.

        Each result is a read like that of `get`, with all siblings. With a resolver, the resolved
        value must match. A query is not a snapshot: a key whose field changes during the iteration
        can appear twice or not at all. Every page asks every node.

        Parameters
        ----------
        index : str
            As given to `Admin.create_index`.
        *equal : str, number, bool, None, datetime, date, Decimal, UUID or Enum
            The values of the index's leading fields.
        start, stop : optional
            The range of the next field. `start` is included, and `stop` is not. If only one is
            given, the range stays within its type.
        prefix : str, optional
            What the next field's text begins with.
        after : str, optional
            The `Matches.cursor` of an earlier query with the same index, values and direction.
        reverse : bool
            Begin with the greatest.
        limit : int, optional
            The most results. `Matches.cursor` then leads to the rest.
        page_size : int
            The number of candidates fetched at once, from 1 to 256.

        Raises
        ------
        ConfigError
            If the index does not exist, or an argument can never match: the handle's class does not
            store it, or it is a time or a `Decimal` and the field lacks ``:time`` or ``:decimal``.
        QuorumUnavailable
            While the index is being built, or too few owners of some keys answer.

        Examples
        --------
        >>> kv.admin.create_index("pets", "kind,age")
        >>> pets = kv.bucket("pets", codec=dynakv.json_codec)
        >>> _ = pets.put("rex", {"kind": "dog", "age": 7})
        >>> _ = pets.put("bo", {"kind": "dog", "age": 1})
        >>> [found.key for found in pets.find("kind,age", "dog", start=2)]
        [b'rex']
        """
        wanted = Wanted(index, equal, start, stop, prefix, after, reverse, limit, page_size)
        return Matches(Query(self, wanted, self._merged(options)))

    def changes(
        self,
        cursor: str | None = None,
        *,
        existing: bool = True,
        follow: bool = True,
        restart: bool = False,
        limit: int = FEED_LIMIT,
        timeout: Seconds | None = None,
    ) -> Generator[ChangeBatch[V], None, None]:
        """Yield the changes of the bucket's keys and items in batches. The bucket needs a ``feed``.

        After every change of a key, a batch has that state or a later one, with all siblings.
        Intermediate states may be skipped, and a state may be repeated. Apply each batch, and then
        save its cursor. The iterator's ``close`` ends it, also in another thread that is waiting.

        Parameters
        ----------
        cursor : str, optional
            Continue after the batch with this cursor. Without one, the first batch is a reset.
        existing : bool
            Without a cursor, also deliver the keys that the bucket has.
        follow : bool
            Wait for further changes, also through an outage. Otherwise end once caught up.
        restart : bool
            Begin again with a reset instead of raising `CursorExpired`.
        limit : int
            The most changes in a batch, up to 10,000.
        timeout : float, seconds, or timedelta, optional
            The timeout of each read. Without `follow`, also the longest outage that is waited out.

        Raises
        ------
        CursorExpired
            If the feed cannot continue from the cursor without a gap.
        ConfigError
            If the bucket has no feed, or the cursor is malformed or belongs to another bucket.
        QuorumUnavailable
            Without `follow`, if too few members answer. The last cursor stays valid.

        Examples
        --------
        >>> _ = kv.admin.create_bucket("parcels", feed="64MiB")
        >>> parcels = kv.bucket("parcels")
        >>> _ = parcels.put("p1", b"packed")
        >>> batches = list(parcels.changes(follow=False))
        >>> [(change.key, change.value) for batch in batches for change in batch]
        [(b'p1', b'packed')]
        """
        return Changes(Feed(self, cursor, FeedTerms(existing, follow, restart, limit, timeout)))

    def lock(
        self,
        name: Key,
        *,
        ttl: Seconds = 30.0,
        wait: Seconds | None = None,
        **options: Unpack[OptionArguments],
    ) -> Lock:
        """Return a handle on a lock of a ``strong`` bucket; a ``with`` statement acquires it.

        A lock expires without notice to its holder. Pass `Lock.token` to whatever the lock
        protects, and have that refuse tokens lower than one it has seen.

        Parameters
        ----------
        name : str or bytes
            1 to 1024 bytes. Locks are separate from the bucket's keys and collections.
        ttl : float, seconds, or timedelta
            The time after which the lock expires unless it is extended.
        wait : float, seconds, or timedelta, optional
            How long an acquisition waits before it raises `LockTimeout`. Default: no limit.

        Examples
        --------
        >>> _ = kv.admin.create_bucket("jobs", conflict="strong")
        >>> with kv.bucket("jobs").lock("report", ttl=30, wait=10) as lock:
        ...     lock.extend(60)
        ...     lock.token > 0
        True
        """
        return Lock(self, name, (ttl, wait), self._merged(options))

    def transact(
        self,
        fn: Callable[[Transaction[V]], R],
        *,
        attempts: int = STRONG_ATTEMPTS,
        **options: Unpack[OptionArguments],
    ) -> R:
        """Run a transaction on the keys of a single-partition bucket; see `Collection.transact`."""
        return transact(self, fn, attempts, self._merged(options))

    def _scan_items(self, after: bytes | None = None) -> Iterator[GetResult[V]]:
        """Scan the items of all collections; `after` and the results have stored keys."""
        if not may_have_items(self._connection, self._name, self._time(self._options)):
            return
        if self.properties.conflict != "strong":
            items, scan = items_of(self), Scan(b"", PART, self._options)
            yield from results_of(scan_steps(items, scan, items._place_behind(after), no_tag))
            return
        # Only the proposer of a strong collection is sure to have all its items.
        _, first, sort_key = KeyName.from_stored(item_keyspace(self._name), after or b"")
        others = results_of(partition_keys(self, self._options, no_tag, first or None))
        for name in itertools.chain([first] if first else [], others):
            collection = self.collection(name)
            for found in collection.range(after=sort_key if name == first else None):
                yield self._got(collection._stored_key(found.key), cast(Got, found._got))


class Collection(CollectionBase[V], KeyOperations[V]):
    """A thread-safe handle on the items of one partition key; returned by `Bucket.collection`.

    An item is read and written like a key of a bucket, by its sort key of 1 to 2048 bytes. All
    items have the same owners, which keep them in byte order. Every operation raises `ConfigError`
    in an ``lww`` bucket.
    """

    def range(
        self,
        start: Key | None = None,
        stop: Key | None = None,
        *,
        prefix: Key = b"",
        after: Key | None = None,
        reverse: bool = False,
        limit: int | None = None,
        page_size: int = PART,
        **options: Unpack[OptionArguments],
    ) -> Iterator[GetResult[V]]:
        """Iterate over items in the byte order of their sort keys.

        Items are fetched lazily, one page at a time, from R owners. If R + W > N, the result
        reflects every strict write and delete that was acknowledged before the read began. It is
        not a snapshot, and it does not see writes that only hints hold, even the session's own.

        Parameters
        ----------
        start, stop : str or bytes, optional
            The bounds, in either direction: `start` is included, and `stop` is excluded.
        prefix : str or bytes
            Return only sort keys with this prefix.
        after : str or bytes, optional
            Resume after this sort key, in the direction of the read. An empty key is the beginning.
        reverse : bool
            Begin with the greatest sort key.
        limit : int, optional
            The maximum number of items.
        page_size : int
            The maximum number of items per request, from 1 to 1024.

        Raises
        ------
        QuorumError
            If fewer than R owners answer. Fallback nodes never count.

        Examples
        --------
        >>> scores = kv.collection("scores")
        >>> _ = scores.put_many({"a": b"1", "b": b"2", "c": b"3"})
        >>> [item.key for item in scores.range(start="b")]
        [b'b', b'c']
        """
        wanted = Range(reverse=reverse, limit=limit, page_size=page_size)
        wanted = wanted.within(start, stop, prefix, after)
        return results_of(self._items(wanted, self._merged(options), no_tag))

    def transact(
        self,
        fn: Callable[[Transaction[V]], R],
        *,
        attempts: int = STRONG_ATTEMPTS,
        **options: Unpack[OptionArguments],
    ) -> R:
        """Call `fn` with a `Transaction`, apply its writes atomically, and return its result.

        The bucket must be ``strong``. Transactions are strictly serializable. If another writer
        changes what `fn` has read, `fn` is stopped and called again, so it should have no other
        effects. It never sees an inconsistent state. If it raises, nothing is written.

        Parameters
        ----------
        fn : callable
        attempts : int
            The maximum number of calls of `fn`.

        Raises
        ------
        ConditionFailed
            If every attempt conflicted. Nothing was written.
        ValueTooLarge
            If it reads or writes more than 10,000 items, writes more than 16 MiB, or touches more
            than 64 MiB of stored values. Nothing was written.

        Examples
        --------
        >>> _ = kv.admin.create_bucket("money", conflict="strong")
        >>> bank = kv.bucket("money", codec=dynakv.json_codec).collection("bank")
        >>> def transfer(tx):
        ...     tx.put("ann", tx.get_value("ann", 0) - 10)
        ...     tx.put("bob", tx.get_value("bob", 0) + 10)
        >>> bank.transact(transfer)
        >>> [item.value for item in bank.range()]
        [-10, 10]
        """
        return transact(self, fn, attempts, self._merged(options))

    def delete_range(
        self,
        start: Key | None = None,
        stop: Key | None = None,
        *,
        prefix: Key = b"",
        **options: Unpack[OptionArguments],
    ) -> int:
        """Delete the items that `range` finds, and return their number; without bounds, all.

        Only the values that were read are deleted, so an item that has changed stays, and is not
        counted. An ``lww`` bucket deletes it too. The deletion is not atomic. After an error, it is
        safe to repeat.

        Examples
        --------
        >>> log = kv.collection("log")
        >>> _ = log.put_many({"2029": b"old", "2030": b"new"})
        >>> log.delete_range(stop="2030")
        1
        """
        wanted = Range().within(start, stop, prefix)
        return max(results_of(self._deletions(wanted, self._merged(options), no_tag)), default=0)

    def scan(
        self,
        prefix: Key = b"",
        *,
        after: Key | None = None,
        page_size: int = PART,
        siblings: bool = False,
        **options: Unpack[OptionArguments],
    ) -> Iterator[GetResult[V]]:
        """Iterate over the items in ascending order, with the arguments of `Bucket.scan`."""
        wanted = Range(page_size=page_size).within(prefix=prefix, after=after)
        return results_of(self._items(wanted, self._merged(options), no_tag, siblings=siblings))
