"""Blocking operations on single keys."""

from __future__ import annotations

from collections.abc import Callable, Generator, Mapping
from datetime import datetime
from typing import Any, Never, Self, TypeVar, Unpack, cast, overload

from dynakv._common.arguments import Key, Seconds, encode_key
from dynakv._common.exceptions import DynakvError
from dynakv._common.expiry import expiry_of
from dynakv._common.options import OptionArguments
from dynakv._core import Batch, Context
from dynakv._data.bucket_many import BucketMany
from dynakv._data.changes import DELETE, Change, Deletion, UpdateTtl
from dynakv._data.conditions import context_and_condition
from dynakv._data.connection import no_tag
from dynakv._data.continuing import completed_item
from dynakv._data.guesses import refuse_default, refuse_value
from dynakv._data.patch import Patch
from dynakv._data.requests import ATTEMPTS
from dynakv._data.strong_requests import waited
from dynakv._data.typed import Counter, Map, Set
from dynakv._data.typed_base import touch
from dynakv._data.update import Update
from dynakv._data.watch import Changes, Watch
from dynakv._values.codecs import Codec
from dynakv._values.results import GetResult, PutResult, Resolver

V = TypeVar("V")
D = TypeVar("D")


def _finished(batch: Batch) -> Batch:
    batch.wait()
    return batch


class KeyOperations(BucketMany[V]):
    """The operations that buckets and collections have in common."""

    __iter__ = None  # or the old iteration protocol would read keys 0, 1, …

    def with_options(self, **options: Unpack[OptionArguments]) -> Self:
        """Return a handle with different default options that shares the same connections."""
        derived = type(self).__new__(type(self))
        derived.__dict__.update(self.__dict__)
        derived._options = self._merged(options)
        return derived

    def get(self, key: Key, *_default: Never, **options: Unpack[OptionArguments]) -> GetResult[V]:
        """Read a key.

        Returns
        -------
        GetResult
            The key's values and context. If the key has no value, ``result.exists`` is False, and
            so is the result itself. Unless ``result.strict``, that absence may be stale.

        Raises
        ------
        StaleError
            If the reachable replicas are older than what this session has already read or written.

        Examples
        --------
        >>> kv.put("cart:42", b"milk")
        PutResult(...)
        >>> kv.get("cart:42").value
        b'milk'
        """
        if _default or "default" in options:
            refuse_default()
        merged = self._merged(options)
        encoded = encode_key(key)
        batch = self._start_get((encoded,), merged, 0)
        batch.wait()
        return self._seen(encoded, batch)

    def _confirmed_get(self, key: Key, **options: Unpack[OptionArguments]) -> GetResult[V]:
        """As `get`, but only R owners can report that the key has no value."""
        merged = self._merged(options)._confirming
        encoded = encode_key(key)
        return self._seen(encoded, _finished(self._start_get((encoded,), merged, 0)))

    @overload
    def get_value(
        self,
        key: Key,
        default: None = None,
        *,
        resolver: Resolver[V] | None = None,
        **options: Unpack[OptionArguments],
    ) -> V | None: ...
    @overload
    def get_value(
        self,
        key: Key,
        default: D,
        *,
        resolver: Resolver[V] | None = None,
        **options: Unpack[OptionArguments],
    ) -> V | D: ...
    def get_value(
        self,
        key: Key,
        default: D | None = None,
        *,
        resolver: Resolver[V] | None = None,
        **options: Unpack[OptionArguments],
    ) -> V | D | None:
        """Return a key's value, or `default` if it has none.

        `resolver` merges siblings for this call, overriding the bucket's or client's resolver.

        Raises
        ------
        SiblingsError
            If the key has siblings and there is no resolver.
        QuorumError
            If no value was found and fewer than R owners answered. ``key in bucket`` and
            ``bucket[key]`` raise it too.

        Examples
        --------
        >>> kv.get_value("missing", b"nothing")
        b'nothing'
        """
        found = self._confirmed_get(key, **options)
        return found.resolve(resolver).value if found.exists else default

    def put(
        self,
        key: Key,
        value: V,
        *,
        context: Context | None = None,
        overwrite: bool = False,
        if_absent: bool = False,
        if_context: bool | Context = False,
        ttl: Seconds | None = None,
        expires_at: datetime | None = None,
        **options: Unpack[OptionArguments],
    ) -> PutResult:
        """Write a value.

        The write replaces only the versions that `context` covers. Without a context, it replaces
        the versions that the current session (by default, this thread) has read or written. Any
        other version is kept as a sibling. A ``crdt`` or ``strong`` bucket has no siblings. There,
        `context` has the effect of `if_context`, and a write without it replaces any value.

        Parameters
        ----------
        context : Context, optional
            The causal context of the result that the new value is based on.
        overwrite : bool
            Replace all versions that a quorum read finds.
        if_absent : bool
            Write only if the key has no value.
        if_context : Context or bool
            Write only if no value was written or deleted since this context was read; True stands
            for `context`. Of concurrent conditional writes on one state, at most one succeeds in a
            healthy cluster. During a fault, that holds only in a ``strong`` bucket.
        ttl : float, seconds, or timedelta, optional
            The time until the value expires, at most 100 years. Without `ttl` or `expires_at` the
            value is permanent, even if it replaces one that had a TTL; `update` keeps the expiry.
        expires_at : datetime, optional
            The expiry time as a timezone-aware datetime, such as `GetResult.expires_at`.

        Raises
        ------
        ConditionFailed
            If the condition was not met. Nothing was written.
        ContextError
            If the context belongs to a different key.
        TooManySiblings
            If the write would exceed the key's limit on siblings.
        KeyTooLarge, ValueTooLarge
            If the key or value exceeds its size limit.

        Warns
        -----
        SiblingsWarning
            If the key has reached a quarter of its limit on siblings: 25 by default.

        Examples
        --------
        >>> got = kv.get("list")
        >>> kv.put("list", b"milk,eggs", context=got.context)
        PutResult(...)
        """
        context, condition = context_and_condition(
            context, if_context, overwrite=overwrite, if_absent=if_absent
        )
        encoded = encode_key(key)
        item, expiry = self._item(encoded, value), expiry_of(ttl, expires_at)
        merged, completed = self._merged(options), None
        if self._continues:
            completed = waited(completed_item(self, item, (context, condition), merged, no_tag))
        batch = self._start_put((completed or item,), merged, 0, context, condition, expiry)
        batch.wait()
        return self._wrote(completed or item, batch, is_completed=completed is not None)

    def delete(
        self,
        key: Key,
        *,
        context: Context | None = None,
        overwrite: bool = False,
        if_context: bool | Context = False,
        **options: Unpack[OptionArguments],
    ) -> PutResult:
        """Delete a key.

        If the implicit session's last access to the key was a read that returned a value, the
        delete removes what that read saw. Otherwise, or with `overwrite`, it removes all that a
        quorum read finds, and repeats both steps up to 16 times if a value is written in between.
        If that read fails or takes half of the timeout, and the session knows a live value, the
        delete removes that value, and the result is not ``strict``.

        With `context`, or in an explicit session that has accessed the key, it removes exactly the
        versions that were seen. `PutResult.survivors` counts the others.

        In a ``crdt`` or ``strong`` bucket, a delete without `context` removes any value. In a
        ``strong`` bucket, `context` has the effect of `if_context`, which is as in `put`. Of a
        ``crdt`` counter, a delete with `context` removes the increments that were read with it.

        Raises
        ------
        ConditionFailed
            With ``in_doubt``, if a value survived a delete that had neither a context nor an
            explicit session, or that had `overwrite`. Another call removes that value.
            Without ``in_doubt``, if `if_context` was not met, or if `context` is that of a write in
            a ``crdt`` bucket and the counter has been incremented since.
        """
        context, condition = context_and_condition(context, if_context, overwrite=overwrite)
        condition = self._delete_condition(context, condition)
        encoded = encode_key(key)
        batch = self._start_delete(encoded, self._merged(options), 0, context, condition)
        batch.wait()
        return self._deleted(encoded, batch)

    def update(
        self,
        key: Key,
        fn: Callable[[V | None], V | Deletion],
        *,
        resolver: Resolver[V] | None = None,
        attempts: int = ATTEMPTS,
        ttl: UpdateTtl = "keep",
        allow_stale: bool = False,
        **options: Unpack[OptionArguments],
    ) -> GetResult[V]:
        """Read a key, resolve its siblings, apply `fn`, and write the result with the read context.

        If a concurrent write or delete is detected, the whole cycle is retried, so `fn` may be
        called several times. In a healthy cluster, concurrent updates therefore lose no edit. In a
        ``strong`` bucket the update is atomic during faults too.

        In a bucket that keeps siblings, the last attempt stores its value beside a concurrent write
        if there is a resolver. Unless `attempts` is given, it does not with a built-in resolver
        that could then drop the edit, such as `lww`, or `by_field` if both changed one field.

        If fewer than R owners answer, the value may be stale. The update then continues
        only if the resolver loses nothing: `union` of lists or sets, or `merge_items`. A write
        whose outcome is unknown is sent again without another call of `fn`.

        Parameters
        ----------
        fn : callable
            Takes the current value, or None if there is none, and returns the new value. If it
            returns None for a key without a value, nothing is written. If it returns
            ``dynakv.DELETE``, the key is deleted, provided that it has not changed since the read.
        attempts : int
            The maximum number of attempts. By default, they continue until the timeout has passed.
            With `allow_stale`, or a resolver that loses nothing, the fifth is the last.
        ttl : float, seconds, timedelta, None or "keep"
            A new TTL, counted from this write; None makes the value permanent. By default the value
            keeps its expiry time. If there are siblings, it gets their latest expiry time. It is
            permanent if any sibling is, or if the key had no value.
        allow_stale : bool
            State that `fn` is safe on a stale or absent value, as adding an item to a cart is. The
            update then continues with any resolver. If the read has no result within half of
            the timeout, `fn` receives None. Values that it has not seen stay as siblings, so the
            bucket must keep siblings.

        Returns
        -------
        GetResult
            The new value and its context.

        Raises
        ------
        ConditionFailed
            If every attempt conflicted, and the last one could not become a sibling, or found
            no concurrent value but a delete. Nothing was written.
        SiblingsError
            If the key has siblings and there is no resolver.
        ArgumentTypeError
            If `fn` returned None in place of another value. Nothing was written.

        Examples
        --------
        >>> kv.update("visits", lambda old: b"%d" % (int(old or 0) + 1)).value
        b'1'
        """
        update = Update(
            self,
            key,
            options,
            resolver=resolver,
            attempts=attempts,
            ttl=ttl,
            allow_stale=allow_stale,
        )
        return self._run(key, update, fn)

    def patch(
        self,
        key: Key,
        fields: Mapping[str, Any],
        *,
        resolver: Resolver[V] | None = None,
        attempts: int = ATTEMPTS,
        ttl: UpdateTtl = "keep",
        allow_stale: bool = False,
        **options: Unpack[OptionArguments],
    ) -> GetResult[V]:
        """Set some fields of a record, and keep its other fields and its expiry.

        It is an `update`, and has that method's parameters, result and errors. On any handle, it
        stamps the fields that it changes, so that `by_field` keeps them beside a concurrent write.

        Parameters
        ----------
        fields : mapping
            The new value of each field, by its key in a dict or its attribute in a class. A nested
            record is replaced as a whole, and None is stored like any other value.
        allow_stale : bool
            Continue if fewer than R owners answer, provided that one of them has the record. A
            newer value then stays as a sibling, and a delete that they have missed is undone.

        Raises
        ------
        NotFound
            If the key has no value.
        WrongType
            If the handle's codec does not decode the value to a dict or an instance of a class.
        ConfigError
            If the class lacks one of the fields, or refuses its value.

        Examples
        --------
        >>> users = kv.bucket("users", codec=dynakv.json_codec)
        >>> _ = users.put("eve", {"city": "Oslo", "phone": "1"})
        >>> users.patch("eve", {"city": "Rome"}).value
        {'city': 'Rome', 'phone': '1'}
        """
        patch = Patch(
            self,
            key,
            fields,
            options,
            resolver=resolver,
            attempts=attempts,
            ttl=ttl,
            allow_stale=allow_stale,
        )
        return self._run(key, patch, patch.change)

    def touch(
        self, key: Key, ttl: Seconds | datetime | None, **options: Unpack[OptionArguments]
    ) -> bool:
        """Set the expiry of a key of any type, and return whether the key exists.

        The value is not sent again, and a deleted or expired key stays absent.

        Parameters
        ----------
        ttl : float, seconds, timedelta, datetime or None
            The time until the key expires, or the timezone-aware time at which it does. None makes
            the key permanent.

        Raises
        ------
        ConfigError
            Unless the bucket is ``crdt`` or ``strong``. Elsewhere, use ``update(ttl=)``.

        Examples
        --------
        >>> _ = kv.admin.create_bucket("logins", conflict="crdt")
        >>> _ = kv.bucket("logins").put("ann", b"token", ttl=60)
        >>> kv.bucket("logins").touch("ann", ttl=3600)
        True
        """
        return waited(touch(self, key, ttl, self._merged(options), 0))

    def _run(self, key: Key, update: Update[V], fn: Change[V]) -> GetResult[V]:
        while True:
            if not update.take(lambda: self._update_get(key, update=update)):
                continue
            if not update.apply(fn):
                return update.found
            try:
                if update.value is DELETE:
                    return update.result(self._update_delete(key, update=update))
                return update.result(self._update_put(key, update.value, update))
            except DynakvError as error:
                if (pause := update.pause_after(error)) is not None:
                    self._connection.pause(pause)
                elif update.may_add_sibling(error):
                    return update.result(
                        self._update_put(key, update.value, update, as_sibling=True)
                    )
                else:
                    raise

    # `viz.Recorder` wraps these three, and takes the key and the value from their arguments.
    def _update_get(self, _key: Key, update: Update[V]) -> GetResult[V]:
        return update.got(_finished(update.start_read(0)))

    def _update_put(
        self, _key: Key, _value: object, update: Update[V], *, as_sibling: bool = False
    ) -> PutResult:
        return update.wrote(_finished(update.start_write(0, as_sibling=as_sibling)))

    def _update_delete(self, _key: Key, update: Update[V]) -> PutResult:
        return update.wrote(_finished(update.start_write(0)))

    def watch(
        self, key: Key, *, every: Seconds = 0.5, **options: Unpack[OptionArguments]
    ) -> Generator[GetResult[V], None, None]:
        """Yield a key's current state, and then each state that differs from the last.

        The key's owners notify the client of changes, so an idle watcher sends no requests. A
        delete or an expiry yields a result without a value. A value that is overwritten before it
        is read is missed. While the key cannot be read because of an outage, the iterator waits.
        Its ``close`` ends the iteration, also in another thread that is waiting.

        Parameters
        ----------
        every : float, seconds, or timedelta
            The polling interval while owners cannot notify the client, because they are
            unreachable or have reached their limit on watches.

        Examples
        --------
        >>> for found in kv.watch("carrier"):
        ...     if found.exists:
        ...         break
        ...     _ = kv.put("carrier", b"on its way")
        >>> found.value
        b'on its way'
        """
        return Changes(Watch(self, key, every, self._merged(options)))

    def counter(self, key: Key) -> Counter:
        """Return a handle on the counter under a key. The bucket must be ``crdt`` or ``strong``."""
        return Counter(self, key)

    @overload
    def set(self, key: Key, *, codec: None = None) -> Set[bytes]: ...
    @overload
    def set(self, key: Key, *, codec: Codec[D]) -> Set[D]: ...
    def set(
        self, key: Key, *_value: object, codec: Codec[Any] | None = None, **_named: object
    ) -> Set[Any]:
        """Return a handle on the set under a key. The bucket must be ``crdt`` or ``strong``.

        `codec` converts the members; the bucket's codec does not apply to them. Two members are the
        same if their encodings are.
        """
        if _value or _named:
            refuse_value()
        return Set(self, key, codec)

    @overload
    def map(self, key: Key, *, codec: None = None) -> Map[bytes, bytes]: ...
    @overload
    def map(self, key: Key, *, codec: Codec[D]) -> Map[str, D]: ...
    def map(self, key: Key, *, codec: Codec[Any] | None = None) -> Map[Any, Any]:
        """Return a handle on the map under a key. The bucket must be ``crdt`` or ``strong``.

        `codec` converts the fields' values, except counters; the bucket's codec does not apply to
        them. With a codec, the fields' names are returned as str.
        """
        return Map(self, key, codec)

    def __getitem__(self, key: Key) -> V:
        return self._confirmed_get(key).value

    def __setitem__(self, key: Key, value: V) -> None:
        self.put(key, value)

    def __delitem__(self, key: Key) -> None:
        self.delete(key)

    def __contains__(self, key: object) -> bool:
        return self._confirmed_get(cast(Key, key)).exists

    def __repr__(self) -> str:
        return f"<{type(self).__name__} {self.name!r}>"
