"""import: what --bucket and --ttl mean for records that have a bucket or an expiry of their own."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING

from dynakv import ConfigError
from dynakv._backup.stored import some_of
from dynakv._common.expiry import PERMANENT
from dynakv._import.records import Record, Schema
from dynakv.cli._shared._output import say

if TYPE_CHECKING:
    from dynakv._import.staging import Staging

__all__ = ["Defaults"]


class Defaults:
    """Observes whether any record takes its bucket or its expiry from the options."""

    def __init__(self, schema: Schema) -> None:
        self._schema = schema
        self._named: set[str] = set()
        self._is_bucket_used = self._is_ttl_used = self._has_records = False
        self.kinds: set[tuple[str, str]] = set()
        """Each bucket with each kind that its records name."""

    def observed(self, records: Iterable[Record]) -> Iterator[Record]:
        """Yield the same records."""
        for record in records:
            self._has_records = True
            self._is_ttl_used |= record.expiry is self._schema.expiry
            self._is_bucket_used |= not record.names_bucket
            if record.names_bucket:
                self._named.add(record.bucket)
            if record.bucket_kind:
                self.kinds.add((record.bucket, record.bucket_kind))
            yield record

    def settle(self, staging: Staging) -> None:
        """Apply, report or refuse the options that no record has used."""
        if self._has_records and not self._is_ttl_used and self._schema.expiry != PERMANENT:
            say("dynakv: warning: --ttl has no effect; every record has an expiry", stderr=True)
        bucket = self._schema.bucket
        if bucket is None or self._is_bucket_used or self._named <= {bucket}:
            return
        if len(self._named) > 1:
            names = some_of([repr(name) for name in sorted(self._named)], ", ")
            raise ConfigError(
                f"--bucket applies to no record, because they name several buckets: {names}; omit "
                "--bucket to write to those, or export one bucket at a time"
            )
        staging.redirect(bucket)
        self.kinds = {(bucket, kind) for _, kind in self.kinds}
