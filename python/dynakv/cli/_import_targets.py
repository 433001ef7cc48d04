"""import: what --bucket and --ttl mean for records that have a bucket or an expiry of their own."""

from __future__ import annotations

import sys
from collections.abc import Collection, Iterable, Iterator
from typing import TYPE_CHECKING

import typer

from dynakv._common.escapes import printable
from dynakv._common.expiry import PERMANENT
from dynakv._import.records import Record, Schema
from dynakv.cli._output import say

if TYPE_CHECKING:
    from dynakv._import.staging import Staging

__all__ = ["Defaults"]

_SHOWN_BUCKETS_MAX = 10


def _listed(buckets: Collection[str]) -> str:
    shown = ", ".join(f"'{printable(name)}'" for name in sorted(buckets)[:_SHOWN_BUCKETS_MAX])
    more = len(buckets) - _SHOWN_BUCKETS_MAX
    return f"{shown} and {more:,} more" if more > 0 else shown


class Defaults:
    """Observes whether any record takes its bucket or its expiry from the options."""

    def __init__(self, schema: Schema) -> None:
        self._schema = schema
        self._named: set[str] = set()
        self._is_bucket_used = self._is_ttl_used = self._has_records = False

    def observed(self, records: Iterable[Record]) -> Iterator[Record]:
        """Yield the same records."""
        for record in records:
            self._has_records = True
            self._is_ttl_used |= record.expiry is self._schema.expiry
            self._is_bucket_used |= not record.names_bucket
            if record.names_bucket:
                self._named.add(record.bucket)
            yield record

    def settle(self, staging: Staging) -> None:
        """Apply or report the options that no record has used. Call it before the first write."""
        if self._has_records and not self._is_ttl_used and self._schema.expiry != PERMANENT:
            say("dynakv: warning: --ttl has no effect; every record has an expiry", stderr=True)
        bucket = self._schema.bucket
        if bucket is None or self._is_bucket_used or self._named <= {bucket}:
            return
        if len(self._named) == 1:
            staging.redirect(bucket)
            return
        say(
            f"dynakv: warning: --bucket has no effect; the records go to {_listed(self._named)}",
            stderr=True,
        )
        if sys.stdin.isatty() and sys.stderr.isatty():
            typer.confirm("Import into these buckets?", err=True, abort=True)
