"""The `update` that sets some fields of a record."""

from __future__ import annotations

import dataclasses
import json
from collections.abc import Callable, Mapping
from typing import Any, TypeVar, cast

from dynakv._common.arguments import Key
from dynakv._common.exceptions import (
    ArgumentTypeError,
    ConfigError,
    NotFound,
    QuorumUnavailable,
    WrongType,
)
from dynakv._common.options import OptionArguments
from dynakv._data.changes import DELETE, UpdateTtl
from dynakv._data.requests import BucketBase
from dynakv._data.update import Update
from dynakv._values import documents
from dynakv._values.by_field import ByField
from dynakv._values.codecs import json_codec, lenient_json
from dynakv._values.records import fields_of, with_fields
from dynakv._values.results import GetResult, Resolver
from dynakv._values.stamping import Stamper
from dynakv.resolvers import by_field

V = TypeVar("V")


class Patch(Update[V]):
    """The attempts of one patch. `change` is their function."""

    def __init__(
        self,
        bucket: BucketBase[V],
        key: Key,
        fields: Mapping[str, Any],
        options: OptionArguments,
        *,
        resolver: Resolver[V] | None,
        attempts: int,
        ttl: UpdateTtl,
        allow_stale: bool,
    ) -> None:
        if not isinstance(fields, Mapping) or not all(isinstance(name, str) for name in fields):
            raise ArgumentTypeError(
                "fields must be a dict from the names of fields to their values"
            )
        if any(value is DELETE for value in fields.values()):
            raise ArgumentTypeError(
                "patch() cannot remove a field; return the record without it from the function of "
                "update()"
            )
        super().__init__(
            bucket,
            key,
            options,
            resolver=resolver,
            attempts=attempts,
            ttl=ttl,
            allow_stale=allow_stale,
        )
        self._fields = dict(fields)
        self._reads_one_owner = allow_stale

    def take(self, read: Callable[[], GetResult[V]]) -> bool:
        """Only R owners can report that the key is missing, so a failed read is not an absence."""
        self.found = read()
        if self._allows_stale and not self.found.exists and not self.found.strict:
            raise QuorumUnavailable(
                f"the nodes that answered have no value for key {self._key[:100]!r}, and too few "
                "of its owners are among them; nothing was patched"
            )
        return super().take(lambda: self.found)

    def _stamper(self) -> Stamper | None:
        resolver = self._resolver
        return self._bucket._stamper(resolver if isinstance(resolver, ByField) else by_field({}))

    def change(self, old: V | None) -> V:
        """Return the record with the new fields."""
        if not self.found.exists:
            raise NotFound(f"key {self._key[:100]!r} has no value, so nothing was patched")
        if isinstance(old, Mapping):
            if self._codec.encode is json_codec.encode:
                self._codec = dataclasses.replace(self._codec, encode=self._json_with_old_numbers)
            return cast(V, {**old, **self._fields})
        fields = fields_of(old)
        if fields is None:
            raise WrongType(
                f"patch() changes records, but key {self._key[:100]!r} was read as "
                f"{type(old).__name__}; use dynakv.json_codec or a class as the codec of objects"
            )
        unknown = self._fields.keys() - fields.keys()
        if unknown and getattr(old, "model_extra", None) is None:
            raise ConfigError(f"{min(unknown)!r} is not a field of {type(old).__name__}")
        return cast(V, with_fields(old, fields | self._fields))

    def _json_with_old_numbers(self, record: Any) -> bytes:
        """Encode it with the stored text of the other fields, whose numbers a float may round."""
        stored = [documents.parse(each.raw) for each in self.found.siblings]
        kept = {
            name: part
            for document in stored
            if isinstance(document, dict)
            for name, part in document.items()
            if name in record and name not in self._fields
            if len(stored) == 1 or _reads_as(part, record[name])
        }
        changed = documents.parse(
            json_codec.encode({name: it for name, it in record.items() if name not in kept})
        )
        return documents.write(dict.fromkeys(record) | kept | changed)


def _reads_as(stored: Any, value: Any) -> bool:
    """Unlike ``==``, this tells 1 from 1.0 and from True."""
    return lenient_json(json.loads(documents.write(stored))) == lenient_json(value)
