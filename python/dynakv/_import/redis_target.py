"""The bucket into which a Redis database is copied: what it can hold, and its reads and writes."""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterator, Sequence

import dynakv
from dynakv import ConfigError, ValueTooLarge
from dynakv._backup.containers import Containers, Content, Held
from dynakv._backup.elements import Element, in_parts, largest_element
from dynakv._backup.requests import Requests
from dynakv._common.arguments import KEY_BYTES_MAX, VALUE_BYTES_MAX, bucket_name
from dynakv._common.expiry import Expiry
from dynakv._import.check import node_limits
from dynakv._import.importer import Importer
from dynakv._import.records import Record
from dynakv._import.redis_source import SourceKey
from dynakv._import.typed_json import CONTENT_TYPES, ENTRIES_MAX, elements_json, steps_for

__all__ = ["RedisTarget"]

_DATABASES = [f"db{number}" for number in range(16)]  # kDatabaseCount in node/resp/arguments.h
_CHECKED_TOGETHER = 8  # keys whose values are read only to see that they exist


class RedisTarget:
    """A bucket of any kind. One with the name of a Redis database is created if it is missing."""

    def __init__(self, client: dynakv.Client, name: str, timeout: float) -> None:
        self._client, self.name, self._stored_name = client, name, bucket_name(name)
        self._requests = Requests(client._connection, timeout)
        self._containers = Containers(self._requests, self._stored_name)
        self._value_bytes_max = node_limits(client).get("value_bytes_max", VALUE_BYTES_MAX)
        self._is_database = bool(re.fullmatch(r"db[0-9]+", name))
        self._is_new = self._is_database and name not in client.layout.buckets
        properties = client.bucket(name).properties
        self._conflict = properties.conflict
        self.has_containers = self._is_new or properties.single_partition

    def warnings(self) -> Iterator[str]:
        """Yield why Redis clients cannot use a bucket that is named like a database."""
        if self._is_database and self.name not in _DATABASES:
            yield (
                f"Redis clients cannot select {self.name}, because there are only the databases 0 "
                f"to {len(_DATABASES) - 1}; name a free one with --bucket, such as {_DATABASES[-1]}"
            )
        elif self._is_database and not self.has_containers and self._conflict != "crdt":
            yield (
                f"Redis clients cannot write to {self.name}, which is neither a strong nor an "
                "eventual database; drop the bucket, and import again"
            )

    def check_type(self, kind: str) -> None:
        """Raise unless the bucket can hold this type."""
        has_maps = self._conflict in ("crdt", "strong")
        if not (self.has_containers or kind == "value" or (has_maps and kind in ("set", "map"))):
            raise ConfigError(
                f"the source has a {kind.replace('_', ' ').replace('map', 'hash')}, which bucket "
                f"{self.name!r} cannot hold; use one that was created with --conflict strong "
                "--single-partition"
            )

    def obstacle(self, source: SourceKey, elements: Sequence[Element] = ()) -> str | None:
        """Return why the key, or these elements of it, cannot be copied."""
        if not source.is_supported:
            return f"its type {source.type} is not supported"
        if not 1 <= len(source.key) <= KEY_BYTES_MAX:
            return f"a key must have 1 to {KEY_BYTES_MAX} bytes"
        size = source.size if source.type == "value" else 0
        if max(size, largest_element(source.type, elements)) > self._value_bytes_max:
            return f"it has a value above value_bytes_max, which is {self._value_bytes_max}"
        if self.has_containers or source.type == "value":
            return None
        too_large = "it is too large for a set or map of this bucket; use a strong database"
        if source.memory > 2 * VALUE_BYTES_MAX:  # so it is not read
            return too_large
        try:
            if elements:
                record = self._record(Content(source.key, source.type, 0, elements))
                steps_for(record.content_type, record.value, record.expiry)
        except ValueTooLarge:
            return too_large
        return too_large if source.size > ENTRIES_MAX else None

    def create(self) -> bool:
        """Create the bucket if it is to be created, and return whether it was."""
        if self._is_new:
            self._client.admin.create_bucket(
                self.name, exist_ok=True, conflict="strong", single_partition=True
            )
        return self._is_new

    def held(self, keys: Sequence[bytes]) -> list[Held | None]:
        if self.has_containers:
            return self._containers.held(keys)
        size = self._requests.batch_size
        parts = (keys[first : first + size] for first in range(0, len(keys), size))
        all_held = (
            Held(got)
            for part in parts
            for got in self._requests.read(self._stored_name, part).wait()
        )
        return [each if each.found.exists else None for each in all_held]

    def pages(self) -> Iterator[list[bytes]]:
        """Yield the bucket's keys, and perhaps some that have no value."""
        return self._requests.pages(self._stored_name)

    def existing(self, listed: Sequence[bytes]) -> Iterator[bytes]:
        """Yield those keys of a page that have a value."""
        if self.has_containers:
            yield from listed
            return
        for first in range(0, len(listed), _CHECKED_TOGETHER):
            keys = listed[first : first + _CHECKED_TOGETHER]
            yield from (key for key, held in zip(keys, self.held(keys), strict=True) if held)

    def write_small(self, contents: Sequence[tuple[Content, Held | None]]) -> None:
        """Write keys whose elements are lists. One that was absent is kept if it exists now."""
        adder, replacer = (
            Importer(self._client, overwrite=each, repeated="last") for each in (False, True)
        )
        batch = []
        for content, held in contents:
            if content.type == "value" or not self.has_containers:
                (replacer if held else adder).add([self._record(content)])
            elif len(list(in_parts(content.elements))) == 1:
                batch.append((content, held.version if held else 0))
            else:
                self.write_large(content, held, lambda: True)
        self._containers.write_small(batch)
        adder.flush()
        replacer.flush()

    def write_large(
        self, content: Content, held: Held | None, is_wanted: Callable[[], bool]
    ) -> bool:
        return self._containers.write(content, held.version if held else 0, is_wanted)

    def delete(self, key: bytes, held: Held) -> None:
        self._client.bucket(self.name).delete(key, context=held.found.context)

    def _record(self, content: Content) -> Record:
        elements, content_type = list(content.elements), CONTENT_TYPES.get(content.type, "")
        value = elements[0][0]
        if content_type:
            value = json.dumps(elements_json(content.type, elements)).encode()
        expiry = Expiry(at_ms=content.expires_at_ms)
        return Record(
            0, self.name, b"", content.key, value, content_type, bool(content_type), expiry
        )
