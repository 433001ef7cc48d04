"""Finds the fields of a new record that its writer has left at their defaults."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, NamedTuple

from dynakv._values.converter import Converter
from dynakv._values.read_back import first_difference
from dynakv._values.records import is_struct, positions_of, record_in, unwrapped
from dynakv._values.stamps import name_of


class Defaults(NamedTuple):
    """Of a value."""

    # Its fields that have defaults, or that contain some, by their keys in JSON.
    inner: dict[str, Defaults]
    # It is a default, or a record of nothing else.
    is_whole: bool = False


def find(converter: Converter, value: Any) -> Defaults:
    value = unwrapped(value)
    fields = {each.name: each for each in converter.fields(value)}
    keys = {name: each.written for name, each in fields.items()}
    if is_struct(type(value)) and value.__struct_config__.array_like:
        keys = {name: str(index) for index, name in positions_of(value).items()}
    inner = {}
    own: Mapping[Any, Any] = record_in(value) or {}
    for name, part in own.items():
        default = fields[name].default if name in fields else ...
        is_default = type(part) is type(default) and first_difference(part, default) is None
        found = Defaults({}, is_whole=True) if is_default else find(converter, part)
        if found.is_whole or found.inner:
            inner[keys.get(name) or name_of(name)] = found
    is_whole = bool(fields) and sum(each.is_whole for each in inner.values()) == len(own)
    return Defaults(inner, is_whole)
