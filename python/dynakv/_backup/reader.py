"""Reads the keys of a running cluster as the records of a backup."""

from __future__ import annotations

from collections import deque
from collections.abc import Iterator

from dynakv import _core
from dynakv._backup.format import Record, Settings
from dynakv._backup.quorums import raised_r
from dynakv._backup.requests import Pending, Requests
from dynakv._backup.strong_reader import SavedPage, StrongReader, is_read_by_partition
from dynakv._common.exceptions import DynakvError
from dynakv._common.item_keys import bucket_of, item_keyspace
from dynakv._common.names import name_from
from dynakv._data.ranges import may_have_items
from dynakv._data.requests import reworded

# A node ends a page of a scan at 512 KiB of objects, so only a large object makes it larger.
_LARGE_PAGE_BYTES = 2 << 20
_PAGES_AHEAD = 3


def _read_bucket(
    requests: Requests, bucket: bytes, after: bytes | None, r: int | None
) -> Iterator[tuple[bytes, int, bytes]]:
    """Yield pages of records, each with its number of keys and the last key that was read."""
    reads: deque[tuple[list[bytes], Pending[bytes, _core.Got]]] = deque()
    ahead = 0

    def finish_oldest() -> tuple[bytes, int, bytes]:
        nonlocal ahead
        keys, read = reads.popleft()
        page, count = _core.pack_records(bucket, keys, read.wait())
        ahead = 0 if len(page) > _LARGE_PAGE_BYTES else min(ahead + 1, _PAGES_AHEAD)
        return page, count, keys[-1]

    place = _core.place_behind(bucket, after) if after else b""
    for keys in requests.pages(bucket, place, r, precedes_gets=True):
        if keys:
            reads.append((keys, requests.read(bucket, keys, r)))
        while len(reads) > ahead:
            yield finish_oldest()
    while reads:
        yield finish_oldest()


def read_keyspace(
    requests: Requests, strong: StrongReader, settings: Settings, name: bytes, after: bytes | None
) -> Iterator[SavedPage]:
    """Yield the pages of a bucket's plain keys or of its items, beginning behind `after`."""
    properties = settings.properties(name)
    try:
        if not is_read_by_partition(settings, name):
            yield from _read_bucket(requests, name, after, raised_r(properties))
        elif not properties.get("single_partition"):
            yield from strong.collections(name, after)
        elif after is None:
            yield from strong.single_partition(name)
    except DynakvError as error:
        bucket = name_from(bucket_of(name))
        raise reworded(error, f"cannot read bucket {bucket!r}: {error.message}") from None


def read_records(requests: Requests, settings: Settings, bucket: bytes) -> Iterator[Record]:
    """Yield a bucket's plain keys, and then its items collection by collection."""
    keyspaces, strong = [bucket], StrongReader(requests)
    if settings.properties(bucket)["conflict"] == "strong" or may_have_items(
        requests.connection, bucket, requests.timeout
    ):
        keyspaces.append(item_keyspace(bucket))
    for keyspace in keyspaces:
        for page, _, _ in read_keyspace(requests, strong, settings, keyspace, None):
            yield from _core.unpack_records(page, 0, len(page))[0]
