"""Blocking multi-key operations, with one native call and one wake-up per batch."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from datetime import datetime
from itertools import islice
from typing import TypeVar, Unpack

from dynakv._common.arguments import Key, Seconds, encode_key
from dynakv._common.exceptions import ConditionFailed
from dynakv._common.expiry import expiry_of
from dynakv._common.options import OptionArguments
from dynakv._data import many
from dynakv._data.conditions import precondition
from dynakv._data.connection import no_tag
from dynakv._data.requests import PART, BucketBase
from dynakv._data.scans import Scan, scan_steps
from dynakv._data.strong_requests import results_of, waited
from dynakv._values.key_dict import KeyDict
from dynakv._values.results import GetResult, PutResult

V = TypeVar("V")


class BucketMany(BucketBase[V]):
    """The multi-key operations of `Bucket`."""

    def get_many(
        self, keys: Iterable[Key], **options: Unpack[OptionArguments]
    ) -> KeyDict[GetResult[V]]:
        """Read multiple keys.

        Returns
        -------
        KeyDict
            Maps each key to its result. Its keys are bytes, and a str finds them too.

        Raises
        ------
        BatchError
            If any read failed. It has the other results.

        Examples
        --------
        >>> sorted(kv.get_many(["a", "b"]))
        [b'a', b'b']
        >>> kv.get_many(["missing"])["missing"].exists
        False
        """
        return waited(many.get_many(self, keys, self._merged(options), no_tag))

    def put_many(
        self,
        items: Mapping[str, V] | Mapping[bytes, V] | Iterable[tuple[Key, V]],
        *,
        overwrite: bool = False,
        if_absent: bool = False,
        ttl: Seconds | None = None,
        expires_at: datetime | None = None,
        **options: Unpack[OptionArguments],
    ) -> list[PutResult | ConditionFailed]:
        """Write multiple values. The batch is not atomic: each item succeeds or fails separately.

        As with `Bucket.put`, an existing value that this session has not read or written is kept as
        a sibling. A client caches the contexts of about one million recently used keys across all
        its sessions, or fewer if several nodes coordinated the writes of a key. To reload a data
        set from a new client, or one with more keys than that, use ``overwrite=True``.

        Parameters
        ----------
        items : mapping, or iterable of pairs
            The keys and values. A repeated key is written once, with the same result as sequential
            puts, and its items share the outcome of that write.
        overwrite, if_absent, ttl, expires_at
            Applied to each item; see `Bucket.put`.

        Returns
        -------
        list
            The result of each item, in input order; a `ConditionFailed` where `if_absent` was not
            met.

        Raises
        ------
        BatchError
            If any other item failed, after all have been tried. It has the outcome of each.

        Warns
        -----
        SiblingsWarning
            If, without `overwrite`, items became siblings of values that this session had not read.

        Examples
        --------
        >>> kv.put_many({"a": b"1", "b": b"2"})
        [PutResult(...), PutResult(...)]
        """
        condition = precondition(None, overwrite=overwrite, if_absent=if_absent, if_context=False)
        terms = many.PutTerms(condition, expiry_of(ttl, expires_at), self._merged(options))
        return waited(many.put_many(self, items, terms, no_tag))

    def delete_many(
        self, keys: Iterable[Key], *, overwrite: bool = False, **options: Unpack[OptionArguments]
    ) -> KeyDict[PutResult]:
        """Delete multiple keys, each as `Bucket.delete` does without a context.

        The batch is not atomic: each key succeeds or fails separately. No value is fetched.

        Returns
        -------
        KeyDict
            Maps each key to its result.

        Raises
        ------
        BatchError
            If any delete failed, after all have been tried. It has the outcome of each.

        Examples
        --------
        >>> kv.delete_many(["a", "b"])
        {b'a': PutResult(...), b'b': PutResult(...)}
        """
        merged = self._merged(options)
        return waited(many.delete_many(self, keys, merged, no_tag, overwrite=overwrite))

    def scan(
        self,
        prefix: Key = b"",
        *,
        after: Key | None = None,
        page_size: int = PART,
        siblings: bool = False,
        **options: Unpack[OptionArguments],
    ) -> Iterator[GetResult[V]]:
        """Iterate over the bucket's keys and values, in the order of the keys' hashes.

        Keys are fetched lazily, one page at a time, and read as by `get`. A scan is not a snapshot:
        keys written or deleted during the scan may or may not appear. Every other key appears
        exactly once. A prefix avoids reading the values of other keys, but the nodes still examine
        every key in the bucket.

        Parameters
        ----------
        prefix : str or bytes
            Return only keys with this prefix.
        after : str or bytes, optional
            Resume after this key, typically the last key of an earlier scan. The key need not exist
            any more, and the cluster's membership may have changed since. An empty key is the
            beginning.
        page_size : int
            The number of keys examined per page, from 1 to 256. Lower it if you need only a few
            results or the values are large.
        siblings : bool
            Return only keys with several concurrent values, and then such items of collections;
            see `GetResult.collection`. For items, `prefix` selects partition keys, and `after` has
            no effect. Every key is still read, because siblings may become visible only when
            replicas are compared.

        Raises
        ------
        QuorumError
            If too few replicas of some keys are reachable. Keys are never skipped silently.

        Examples
        --------
        >>> kv.put_many({"basket:1": b"milk", "basket:2": b"eggs"})
        [PutResult(...), PutResult(...)]
        >>> sorted(found.key for found in kv.scan("basket:"))
        [b'basket:1', b'basket:2']
        """
        merged = self._merged(options)
        scan = Scan(encode_key(prefix), page_size, merged, only_siblings=siblings)
        return results_of(scan_steps(self, scan, self._place_behind(after), no_tag))

    def _delete_scanned(self, results: Iterator[GetResult[V]]) -> Iterator[bytes]:
        """Delete the values that a scan returned, in batches, and yield each deleted key."""
        while part := list(islice(results, min(PART, self._connection.window))):
            deleted, error = waited(self._delete_unchanged(part, self._options, 0))
            yield from deleted
            if error is not None:
                raise error
