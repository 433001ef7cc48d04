"""The kinds of the buckets into which an import writes."""

from __future__ import annotations

from itertools import chain

import dynakv
from dynakv._import.doubts import Doubts
from dynakv._import.records import SINGLE_PARTITION, Record, bucket_kind
from dynakv._import.typed_json import KINDS

__all__ = ["Targets", "has_keys"]


def has_keys(bucket: dynakv.Bucket[bytes]) -> bool:
    """Return whether a bucket has a key or an item."""
    return next(chain(bucket.scan(page_size=1), bucket._scan_items()), None) is not None


class Targets:
    """Knows the kind that each bucket has, or gets before the first key is written."""

    def __init__(self, client: dynakv.Client) -> None:
        self._client = client
        self._kinds: dict[str, str] = {}
        self._to_create: dict[str, str] = {}

    def kind_of(self, name: str) -> str:
        if name not in self._kinds:
            self._kinds[name] = bucket_kind(self._client.bucket(name).properties)
        return self._kinds[name]

    def is_container(self, record: Record) -> bool:
        """Return whether the record is written in parts, and so may have any size."""
        has_elements = record.is_typed and KINDS[record.content_type] != "counter"
        is_plain = not record.collection
        return has_elements and is_plain and self.kind_of(record.bucket) == SINGLE_PARTITION

    def expect(self, name: str, kind: str, doubts: Doubts) -> None:
        """Take the kind that the input names for a bucket."""
        if (present := self.kind_of(name)) == kind:
            return
        is_taken = name in self._to_create or name in self._client.layout.buckets
        if is_taken or has_keys(self._client.bucket(name)):
            what = f"bucket {name!r} is of the kind {present}, but its records name the kind {kind}"
            doubts.add(
                0, what, "drop that bucket, or import its records alone with another --bucket"
            )
        else:
            self._kinds[name] = self._to_create[name] = kind

    def create(self) -> dict[str, str]:
        """Create the buckets that need another kind than the default, and return their kinds."""
        for name, kind in self._to_create.items():
            if kind == SINGLE_PARTITION:
                self._client.admin.create_bucket(
                    name, exist_ok=True, conflict="strong", single_partition=True
                )
            else:
                self._client.admin.create_bucket(name, exist_ok=True, conflict=kind)
        return self._to_create
