"""What a codec's class can store in a field of an index. A query for anything else is a mistake."""

from __future__ import annotations

import dataclasses
import functools
from collections import abc
from collections.abc import Iterator, Sequence
from contextlib import suppress
from datetime import date, datetime
from decimal import Decimal
from enum import Enum, Flag
from types import NoneType, UnionType
from typing import Annotated, Any, Literal, NamedTuple, Union, get_args, get_origin, get_type_hints
from uuid import UUID

from dynakv._common.exceptions import ConfigError
from dynakv._values.class_kind import ClassKind
from dynakv._values.records import Field, is_model, is_struct, is_typed_dict
from dynakv._values.terms import IndexField, index_named

_ARRAYS = (list, tuple, set, frozenset, abc.Sequence, abc.Set)
_TEXTS = (Decimal, UUID, date, datetime)
# pydantic settings under which a field's type says nothing about its JSON.
_OWN_FORMS = ("json_encoders", "ser_json_temporal")


class _Constant(NamedTuple):
    value: object


def _alternatives(hint: Any, depth: int = 0) -> Iterator[Any]:
    """Yield the classes and constants that a type, or the elements of its arrays, can have."""
    origin, arguments = get_origin(hint), get_args(hint)
    if depth > 8 or (origin is Annotated and _has_serializer(arguments[1:])):
        yield Any
    elif origin is Annotated:
        yield from _alternatives(arguments[0], depth + 1)
    elif origin is Literal:
        yield from (_Constant(it.value if isinstance(it, Enum) else it) for it in arguments)
    elif origin in (Union, UnionType, *_ARRAYS) and arguments:
        for each in arguments:
            yield from () if each is Ellipsis else _alternatives(each, depth + 1)
    elif isinstance(hint, type) and issubclass(hint, Enum) and not issubclass(hint, Flag):
        yield from (_Constant(each.value) for each in hint)
    elif inner := getattr(hint, "__supertype__", None) or getattr(hint, "__value__", None):
        yield from _alternatives(inner, depth + 1)
    else:
        yield hint if origin is None else Any


def _has_serializer(metadata: Sequence[object]) -> bool:
    return any("Serializer" in type(each).__name__ for each in metadata)


def _is_scalar(leaf: object) -> bool:
    return isinstance(leaf, _Constant) or leaf in (NoneType, bool, int, float, str, *_TEXTS)


def _is_record(cls: object) -> bool:
    return isinstance(cls, type) and (
        dataclasses.is_dataclass(cls)
        or is_struct(cls)
        or is_typed_dict(cls)
        or (is_model(cls) and not getattr(cls, "__pydantic_root_model__", False))
    )


def _hints_of(cls: Any) -> dict[str, Any]:
    """Return the types of a record's fields, where they tell the JSON."""
    decorators = getattr(cls, "__pydantic_decorators__", None)
    if decorators and (decorators.field_serializers or decorators.model_serializers):
        return {}
    if not is_model(cls):
        with suppress(NameError):
            return get_type_hints(cls, include_extras=True)
        return {}
    if any(map(cls.model_config.get, _OWN_FORMS)):
        return {}
    fields = cls.model_fields.items()
    return {name: it.annotation for name, it in fields if not _has_serializer(it.metadata)}


class FieldTypes:
    """The classes and constants at the end of a field's path."""

    def __init__(self, kind: ClassKind, field: IndexField) -> None:
        self._kind, self._field = kind, field
        if get_origin(kind.hint) in _ARRAYS:
            raise self._unseen(f"{kind.name} is stored as an array")
        self._leaves = list(_alternatives(kind.hint))
        for names in field.path:
            steps = [self._step(each, names) for each in self._leaves if not _is_scalar(each)]
            if not steps:
                raise self._unseen(f"{kind.name} stores no object with a field {names[0]!r} there")
            self._leaves = [each for hint in steps for each in _alternatives(hint)]

    def _unseen(self, reason: str) -> ConfigError:
        return ConfigError(f"{reason}, so the index on {self._field.text} does not see its records")

    def _step(self, cls: Any, names: list[str]) -> Any:
        if not _is_record(cls):
            return Any
        if is_struct(cls) and cls.__struct_config__.array_like:
            raise self._unseen(f"{cls.__name__} is stored as an array")
        if getattr(cls, "model_computed_fields", {}).keys() >= set(names):
            raise self._unseen(f"{cls.__name__} does not store its computed fields")
        hints = _hints_of(cls)
        fields = self._kind.converter.fields_of_class(cls) or [
            Field(name, name, (), None) for name in hints
        ]
        if found := next((each for each in fields if each.written in names), None):
            return hints.get(found.name, Any)
        for each in fields:
            if each.name in names or any((name,) in each.paths for name in names):
                raise ConfigError(
                    f"{cls.__name__} stores the field {each.name!r} as {each.written!r}, so the "
                    f"index on {self._field.text} does not see its records; index "
                    f"{'|'.join(names)}|{each.written} instead"
                )
        return Any

    def check(self, term: object, *, is_bound: bool) -> None:
        """Raise unless the field can have this JSON scalar, or for a bound, one of its type."""
        if any(self._can_store(each, term, is_bound=is_bound) for each in self._leaves):
            return
        names = (
            repr(it.value) if isinstance(it, _Constant) else it.__name__ for it in self._leaves
        )
        raise ConfigError(
            f"{self._kind.name} never stores {term!r:.80} in the field {self._field.text}, which "
            f"has {' or '.join(dict.fromkeys(names))}"
            + ("; compare it as a number with :decimal" * (Decimal in self._leaves))
            + ("; compare it as an instant with :time" * (datetime in self._leaves))
        )

    def _can_store(self, leaf: Any, term: Any, *, is_bound: bool) -> bool:
        cast = self._field.cast
        if isinstance(leaf, _Constant):
            is_exact = not is_bound and not cast and isinstance(leaf.value, (str, int, float))
            is_alike = self._can_store(type(leaf.value), term, is_bound=is_bound)
            return is_alike and (not is_exact or leaf.value == term)
        if not isinstance(leaf, type) or leaf is Any:
            return True
        is_text = isinstance(term, str) and cast != "decimal"
        is_number = not is_text and term is not None and not isinstance(term, bool)
        if leaf in (NoneType, bool):
            return isinstance(term, leaf)
        if issubclass(leaf, (int, float)):
            is_fraction = isinstance(term, float) and not term.is_integer()
            return is_number and (is_bound or issubclass(leaf, float) or not is_fraction)
        if issubclass(leaf, (str, Decimal)):
            return is_text or (is_number and cast == "decimal")
        if issubclass(leaf, UUID):
            with suppress(ValueError):
                return is_text and (is_bound or str(UUID(term)) == term)
            return False
        if issubclass(leaf, datetime):  # one instant has several spellings
            return is_text and (is_bound or cast == "time")
        return is_text if issubclass(leaf, date) else not _is_record(leaf)


@functools.lru_cache(maxsize=1024)
def field_types(kind: ClassKind, index: str) -> tuple[FieldTypes, ...]:
    """Raise `ConfigError` if the class stores a field of the index under another name."""
    return tuple(FieldTypes(kind, field) for field in index_named(index).fields)
