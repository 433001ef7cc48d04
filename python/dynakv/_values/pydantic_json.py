"""Converts whatever pydantic validates. A program that has such a class has imported pydantic.

Aliases are read from the core schema, because only that has those which a model's configuration
gives to the `TypedDict` classes and dataclasses in its fields.
"""

from __future__ import annotations

import sys
from collections.abc import Sequence, Set
from typing import Any

from dynakv._common.exceptions import ArgumentTypeError
from dynakv._values.converter import Converter
from dynakv._values.records import NO_DEFAULT, Field, constant_default

_Schema = dict[str, Any]
# These entries of a schema hold the application's data, or describe only the output.
_NOT_SCHEMAS = ("default", "metadata", "config", "expected", "members", "serialization")


def is_adapter(given: object) -> bool:
    return isinstance(given, getattr(sys.modules.get("pydantic.type_adapter"), "TypeAdapter", ()))


class PydanticJson(Converter):
    def __init__(self, hint: Any) -> None:
        self._pydantic = pydantic = sys.modules["pydantic"]
        if tuple(map(int, pydantic.VERSION.split(".")[:2])) < (2, 11):
            raise ArgumentTypeError("a pydantic class as a codec needs pydantic 2.11 or later")
        try:
            self._adapter = hint if is_adapter(hint) else pydantic.TypeAdapter(hint)
        except pydantic.PydanticUserError as error:
            raise ArgumentTypeError(f"pydantic cannot read {hint}: {error.message}") from None
        self._fields: dict[type, list[Field]] = {}
        self._computed: dict[type, Set[str]] = {}
        self._typed_dicts: list[list[Field]] = []
        self._has_sets = False
        self._has_read_schema = False

    def dump(self, value: Any) -> bytes:
        raw = self.dump_member(value)
        self._read_schema()
        return self._with_sorted_sets(value, raw) if self._has_sets else raw

    def dump_member(self, value: Any) -> bytes:
        raw: bytes = self._adapter.dump_json(value, round_trip=True, warnings=False)
        return raw

    def load(self, raw: bytes) -> Any:
        try:
            return self._adapter.validate_json(raw, by_name=True)
        except self._pydantic.ValidationError as error:
            first = error.errors()[0]
            field = f"field {'.'.join(map(str, first['loc']))}: " if first["loc"] else ""
            raise ValueError(field + first["msg"]) from error

    def fields(self, value: Any) -> Sequence[Field]:
        if type(value) is not dict:
            return self._fields.get(type(value), ())
        fitting = (it for it in self._typed_dicts if value.keys() <= {each.name for each in it})
        return next(fitting, ()) if value else ()

    def fields_of_class(self, cls: type) -> Sequence[Field]:
        self._read_schema()
        return self._fields.get(cls, ())

    def computed(self, value: Any) -> Set[str]:
        return self._computed.get(type(value), frozenset())

    def _read_schema(self) -> None:
        """Wait for the first value, because a model may refer to a class that is defined later."""
        if self._has_read_schema:
            return
        self._visit(dict(self._adapter.core_schema), {})
        every = [field for its in [*self._fields.values(), *self._typed_dicts] for field in its]
        self.unaliased = [field for field in every if field.is_unaliased]
        self._has_read_schema = True

    def _visit(self, schema: object, record: _Schema) -> None:
        if isinstance(schema, (list, tuple)):
            for each in schema:
                self._visit(each, record)
        if not isinstance(schema, dict):
            return
        kind = schema.get("type")
        self._has_sets = self._has_sets or kind in ("set", "frozenset")
        if kind in ("model", "dataclass", "typed-dict"):
            record = schema
        if kind in ("model-fields", "dataclass-args", "typed-dict"):
            self._add_record(record, schema["fields"])
            computed = schema.get("computed_fields", ())
            keys = {it.get(key) for it in computed for key in ("property_name", "alias")}
            self._computed[record.get("cls", object)] = keys
        for key, part in schema.items():
            if key not in _NOT_SCHEMAS or not isinstance(kind, str):
                self._visit(part, record)

    def _add_record(self, record: _Schema, schemas: _Schema | list[_Schema]) -> None:
        if isinstance(schemas, list):
            schemas = {each["name"]: each for each in schemas}
        fields = [_field(name, it, record.get("config", {})) for name, it in schemas.items()]
        if record.get("type") != "typed-dict":
            self._fields[record.get("cls", object)] = fields
        elif any(field.paths != ((field.written,),) for field in fields):
            self._typed_dicts.append(fields)  # without aliases, it is like any dict


def _field(name: str, schema: _Schema, config: _Schema) -> Field:
    alias = schema.get("serialization_alias", name)
    written = alias if config.get("serialize_by_alias") else name
    accepted = schema.get("validation_alias") if config.get("validate_by_alias", True) else None
    if not isinstance(accepted, list):
        accepted = [accepted or name]
    paths = [tuple(each) for each in (accepted if isinstance(accepted[0], list) else [accepted])]
    inner = schema["schema"]
    return Field(
        name,
        written,
        tuple(dict.fromkeys([*paths, (name,)])),
        constant_default(inner.get("default", NO_DEFAULT), inner.get("default_factory")),
        is_unaliased=written != alias or (written,) not in paths,
    )
