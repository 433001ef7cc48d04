"""The fields of a *record*: an instance of a dataclass, a pydantic model or a msgspec struct.

A program that has such a class has imported its library, so this module never needs to.
"""

from __future__ import annotations

import copy
import dataclasses
import functools
import inspect
import sys
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from operator import attrgetter, itemgetter
from typing import Any, NamedTuple, TypeVar

_T = TypeVar("_T")

SCALARS = frozenset({str, int, float, bool, bytes, type(None)})
# Fewer values than this are handled faster one by one than by columns.
COLUMN_LENGTH_MIN = 4
NO_DEFAULT: Any = dataclasses.MISSING
# A merge ignores these errors of a class's own checks, which a write repeats.
_REFUSALS = (ValueError, TypeError, AssertionError)
# The keys and indexes that lead from a record's JSON object to one of its fields.
Path = tuple[str | int, ...]


class Field(NamedTuple):
    """How a field of a record appears in JSON."""

    name: str
    # Its key in what a put writes.
    written: str
    # Where a read looks for it, in that order.
    paths: tuple[Path, ...]
    # What every read gives it if it is not stored.
    default: Any
    # A put does not write it under its alias.
    is_unaliased: bool = False


def per_class(function: Callable[[type], _T]) -> Callable[[type], _T]:
    """Cache what a function finds out about a class."""
    return functools.lru_cache(maxsize=1024)(function)


def is_model(cls: type) -> bool:
    return issubclass(cls, getattr(sys.modules.get("pydantic.main"), "BaseModel", ()))


def is_struct(cls: type) -> bool:
    return issubclass(cls, getattr(sys.modules.get("msgspec"), "Struct", ()))


def unwrapped(value: Any) -> Any:
    """Return the content of a pydantic `RootModel`, which has no JSON of its own."""
    while getattr(type(value), "__pydantic_root_model__", False):
        value = value.root
    return value


def is_unset(value: object) -> bool:
    return value is None or value is getattr(sys.modules.get("msgspec"), "UNSET", None)


def is_raw(value: object) -> bool:
    """Whether it is JSON text that msgspec stores as it is."""
    return type(value) is getattr(sys.modules.get("msgspec"), "Raw", None)


def positions_of(struct: Any) -> dict[int, str]:
    """Return the fields of a struct that is stored as an array, by their indexes."""
    return dict(enumerate(struct.__struct_fields__, int(struct.__struct_config__.tag is not None)))


def is_typed_dict(hint: object) -> bool:
    """Unlike `typing.is_typeddict`, this also recognises those of `typing_extensions`."""
    return isinstance(hint, type) and issubclass(hint, dict) and hasattr(hint, "__required_keys__")


def constant_default(default: Any, factory: object) -> Any:
    """Return the default of a field; `NO_DEFAULT` if its factory may give each read another."""
    return next((it() for it in (list, dict, set, frozenset, tuple) if it is factory), default)


@per_class
def declared_fields(cls: type) -> tuple[Field, ...]:
    """Return the fields of a struct or a plain dataclass; nothing for any other class."""
    if is_struct(cls):
        declared = sys.modules["msgspec"].structs.fields(cls)
    else:
        declared = dataclasses.fields(cls) if dataclasses.is_dataclass(cls) else ()
    fields = []
    for each in declared:
        key = getattr(each, "encode_name", each.name)
        default = constant_default(each.default, each.default_factory)
        fields.append(Field(each.name, key, ((key,),), default))
    return tuple(fields)


@per_class
def attribute_names(cls: type) -> tuple[str, ...] | None:
    """Return the fields of a struct or a dataclass; None for any other class."""
    if is_struct(cls):
        return cls.__struct_fields__  # type: ignore[attr-defined, no-any-return]
    if dataclasses.is_dataclass(cls):
        return tuple(field.name for field in dataclasses.fields(cls))
    return None


@per_class
def _model_names(cls: type) -> tuple[str, ...] | None:
    return tuple(cls.model_fields) if is_model(cls) else None  # type: ignore[attr-defined]


def fields_of(value: Any) -> dict[str, Any] | None:
    """Return the fields of an instance of such a class; None for any other value."""
    if (names := _model_names(type(value))) is not None:
        # Iterating over a model would also yield its cached properties.
        own = {name: it for name, it in vars(value).items() if name in names}
        return own | (value.model_extra or {})
    names = attribute_names(type(value))
    return None if names is None else {name: getattr(value, name) for name in names}


def columns_of(values: Sequence[Any]) -> dict[str, list[Any]] | None:
    """Return each field of records or dicts of one class; None unless all have the same fields."""
    cls = type(values[0])
    if (names := attribute_names(cls)) is not None:
        return {name: list(map(attrgetter(name), values)) for name in names}
    if cls is dict and set(map(len, values)) == {len(values[0])}:
        names = tuple(values[0])
    elif _model_names(cls) is not None and not any(map(attrgetter("__pydantic_extra__"), values)):
        names, values = _model_names(cls), list(map(vars, values))
    if names is not None and {str}.issuperset(map(type, names)):
        with suppress(KeyError):
            return {name: list(map(itemgetter(name), values)) for name in names}
    return None


def record_in(value: Any) -> Mapping[Any, Any] | None:
    """The same, but a dict is a record too."""
    return value if isinstance(value, Mapping) else fields_of(value)


def with_fields(value: Any, fields: dict[str, Any]) -> Any:
    """Return a copy of such an instance that has these fields. It is not validated."""
    cls = type(value)
    if dataclasses.is_dataclass(cls) and not hasattr(cls, "__pydantic_validator__"):
        with suppress(*_REFUSALS):  # its constructor may derive attributes
            made = cls(**{it.name: fields[it.name] for it in dataclasses.fields(cls) if it.init})
            return _with_late_fields(made, fields)
    made = value.model_copy(update=fields) if is_model(cls) else copy.copy(value)
    for name in [it for it in getattr(made, "__dict__", ()) if it not in fields]:
        if hasattr(inspect.getattr_static(cls, name, None), "__get__"):  # a cached property
            del vars(made)[name]
    if is_model(cls):
        return made
    assign = sys.modules["msgspec"].structs.force_setattr if is_struct(cls) else object.__setattr__
    for name, field in fields.items():
        assign(made, name, field)
    if hasattr(made, "__post_init__"):
        with suppress(*_REFUSALS):
            made.__post_init__(*_init_only_defaults(cls))
    return _with_late_fields(made, fields)


def _with_late_fields(made: Any, fields: dict[str, Any]) -> Any:
    """Set the fields that a dataclass's constructor does not take, as a read does."""
    for each in dataclasses.fields(made) if dataclasses.is_dataclass(made) else ():
        if not each.init:
            object.__setattr__(made, each.name, fields[each.name])
    return made


def _init_only_defaults(cls: type) -> list[Any]:
    if not dataclasses.is_dataclass(cls):
        return []
    parameters = inspect.signature(cls).parameters
    others = cls.__dataclass_fields__.keys() - {each.name for each in dataclasses.fields(cls)}
    return [each.default for name, each in parameters.items() if name in others]


@per_class
def excluded_fields(cls: type) -> frozenset[str]:
    """Return the fields that pydantic may be told not to store, or not to read."""
    fields = getattr(cls, "__pydantic_fields__", {})
    excluded = {name for name, field in fields.items() if field.exclude}
    for each in dataclasses.fields(cls) if dataclasses.is_dataclass(cls) else ():
        options = each.default, *getattr(each.type, "__metadata__", ())
        if not each.compare and (not each.init or any(getattr(it, "exclude", 0) for it in options)):
            excluded.add(each.name)
    return frozenset(excluded)
