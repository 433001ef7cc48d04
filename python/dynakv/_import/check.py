"""Finds, before an import writes anything, the records that the cluster would refuse."""

from __future__ import annotations

from collections.abc import Iterable

import dynakv
from dynakv import (
    AuthError,
    ConfigError,
    DynakvError,
    TooManySiblings,
    ValueTooLarge,
)
from dynakv._admin.snapshots import probe
from dynakv._backup.elements import largest_element
from dynakv._common.expiry import as_datetime, as_milliseconds
from dynakv._data import steps
from dynakv._import.records import Record
from dynakv._import.targets import Targets
from dynakv._import.typed_json import KINDS, elements_of, steps_for
from dynakv._import.values import ValueChoice, ValuesOf, about, joined, located

__all__ = ["ImportCheck"]


def node_limits(client: dynakv.Client) -> dict[str, int]:
    """Return the lowest of each limit among the nodes that answer."""
    statuses = probe(client._connection.native, client.layout.members)
    counters = [each["counters"] for each in statuses if not isinstance(each, DynakvError)]
    return {
        name: min(reported)
        for name in ("value_bytes_max", "sibling_count_max", "object_bytes_max")
        if (reported := [each[f"node.{name}"] for each in counters if f"node.{name}" in each])
    }


class ImportCheck:
    """Takes the records of one key after another, and raises what writing them would raise."""

    def __init__(
        self, client: dynakv.Client, targets: Targets, repeated: str, values_of: ValuesOf
    ) -> None:
        self._client, self._targets, self._values_of = client, targets, values_of
        self._choice = ValueChoice(targets, repeated, client._connection.wall_clock)
        self._limits = node_limits(client)
        self._has_users = bool(client.layout.users())
        self._keyspace: tuple[str, bool] | None = None

    def add(self, records: Iterable[Record]) -> None:
        values = self._choice.of(records)
        for count, record in enumerate(values, 1):
            try:
                if self._keyspace != (keyspace := (record.bucket, bool(record.collection))):
                    self._check_keyspace(record)
                    self._keyspace = keyspace
                self._check_value(record)
                if self._exceeds("sibling_count_max", count):
                    raise TooManySiblings
            except DynakvError as error:
                raise located(error, record) from None
        if len(values) > 1 and self._exceeds("object_bytes_max", sum(len(v.value) for v in values)):
            with about(values[-1]):
                raise TooManySiblings

    def _exceeds(self, limit: str, amount: int) -> bool:
        return amount > self._limits.get(limit, amount)

    def _check_keyspace(self, record: Record) -> None:
        if record.collection and self._targets.kind_of(record.bucket) == "lww":
            raise ConfigError(
                f"bucket {record.bucket!r} has conflict='lww', so it cannot hold collections"
            )
        if not self._has_users:
            return
        # Only a node knows this client's rights.
        # Clearing a key on the condition that it is absent changes nothing in any bucket.
        bucket = self._client.bucket(record.bucket)
        keys = bucket.collection(record.collection) if record.collection else bucket
        batch = keys._start_operate(
            record.key, steps.clear(), keys._options, 0, steps.ONLY_IF_ABSENT
        )
        batch.wait()
        (outcome,) = batch.take_writes()
        if isinstance(outcome, AuthError):
            raise outcome

    def _check_elements(self, record: Record) -> None:
        elements = elements_of(record.content_type, self._values_of(record))
        size = largest_element(KINDS[record.content_type], elements)
        if self._exceeds("value_bytes_max", size):
            raise ValueTooLarge(
                f"an element has {size} bytes, and value_bytes_max is "
                f"{self._limits['value_bytes_max']}; raise that on all nodes"
            )

    def _check_value(self, record: Record) -> None:
        has_types = self._targets.kind_of(record.bucket) not in ("siblings", "lww")
        if self._targets.is_container(record):
            self._check_elements(record)
        elif record.is_typed:
            if (kind := KINDS[record.content_type]) in ("list", "sorted_set", "stream"):
                raise ConfigError(
                    f"a {kind.replace('_', ' ')} can only be a plain key of a strong Redis "
                    f"database; create {record.bucket!r} with dynakv bucket create NAME --conflict "
                    "strong --single-partition"
                )
            steps_for(record.content_type, joined(record, self._values_of).value, record.expiry)
            if not has_types:
                raise ConfigError(
                    f"a counter, set or map needs a crdt bucket; create {record.bucket!r} with "
                    "dynakv bucket create NAME --conflict crdt"
                )
        elif self._exceeds("value_bytes_max", len(record.value)):
            raise ValueTooLarge(
                f"the value has {len(record.value)} bytes, and value_bytes_max is "
                f"{self._limits['value_bytes_max']}; split the value, or raise that on all nodes"
            )
        if record.expiry.at_ms and not has_types:  # Redis clients set later ones in crdt buckets
            as_milliseconds(as_datetime(record.expiry.at_ms))
