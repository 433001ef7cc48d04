"""The fields of a *record*: an instance of a dataclass, a pydantic model or a msgspec struct.

A program that has such a class has imported its library, so this module never needs to.
"""

from __future__ import annotations

import dataclasses
import sys
from typing import Any


def is_model(cls: type) -> bool:
    return issubclass(cls, getattr(sys.modules.get("pydantic.main"), "BaseModel", ()))


def is_struct(cls: type) -> bool:
    return issubclass(cls, getattr(sys.modules.get("msgspec"), "Struct", ()))


def fields_of(value: Any) -> dict[str, Any] | None:
    """Return the fields of an instance of such a class; None for any other value."""
    if is_model(type(value)):
        # Iterating over a model would also yield its cached properties.
        names = type(value).model_fields
        return {name: it for name, it in vars(value).items() if name in names} | (
            value.model_extra or {}
        )
    if is_struct(type(value)):
        return {name: getattr(value, name) for name in value.__struct_fields__}
    if dataclasses.is_dataclass(type(value)):
        return {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}
    return None


def with_fields(value: Any, fields: dict[str, Any]) -> Any:
    """Return a copy of such an instance that has these fields."""
    if is_model(type(value)):
        return value.model_copy(update=fields)
    if is_struct(type(value)):
        return sys.modules["msgspec"].structs.replace(value, **fields)
    arguments = {each.name: fields[each.name] for each in dataclasses.fields(value) if each.init}
    made = type(value)(**arguments)
    for name in fields.keys() - arguments.keys():
        object.__setattr__(made, name, fields[name])
    return made


def excluded_fields(value: Any) -> set[str]:
    """Return the fields that the class asks pydantic not to store."""
    fields = getattr(type(value), "__pydantic_fields__", {})
    return {name for name, field in fields.items() if field.exclude}
