"""Converts dataclasses and `TypedDict` classes to JSON and back, by their type annotations.

The base install has no library that could do this, and what is stored must not depend on which
packages a program happens to have. msgspec reads no union of dataclasses. It and pydantic write
other bytes for times and floats, and bytes identify the members of stored sets.
"""

from __future__ import annotations

import dataclasses
import json
import math
from collections import abc
from collections.abc import Callable
from contextlib import suppress
from datetime import date, datetime, time
from decimal import Decimal
from enum import Enum
from types import NoneType, UnionType
from typing import Annotated, Any, Final, Literal, Union, get_args, get_origin, get_type_hints
from uuid import UUID

from dynakv._common.exceptions import ArgumentTypeError
from dynakv._values.codecs import json_member
from dynakv._values.converter import Converter
from dynakv._values.records import is_typed_dict

# Takes JSON data and its path, such as ".lines[2].price". Raises ValueError.
Reader = Callable[[Any, str], Any]

_FROM_TEXT: dict[type, Callable[[str], object]] = {
    datetime: datetime.fromisoformat,
    date: date.fromisoformat,
    time: time.fromisoformat,
    Decimal: Decimal,
    UUID: UUID,
}
_ARRAYS = {list: list, tuple: tuple, set: set, frozenset: frozenset, abc.Sequence: list}


class DataclassJson(Converter):
    def __init__(self, hint: Any) -> None:
        self._read = Readers().of(hint)

    def dump(self, value: Any) -> bytes:
        return json.dumps(to_data(value), ensure_ascii=False, separators=(",", ":")).encode()

    def dump_member(self, value: Any) -> bytes:
        return json_member(to_data(value))

    def load(self, raw: bytes) -> Any:
        return self._read(json.loads(raw), "")


def to_data(value: Any, path: str = "", order: Callable[[Any], Any] = sorted) -> Any:
    """Return a value as the types that `json` writes, with a dataclass's fields in that order."""
    if isinstance(value, Enum):
        return to_data(value.value, path, order)
    if isinstance(value, float) and not math.isfinite(value):
        raise _mismatch(path, f"{value} has no JSON form")
    if value is None or isinstance(value, (str, int, float)):
        return value
    if dataclasses.is_dataclass(value):
        names = order(field.name for field in dataclasses.fields(value))
        return {name: to_data(getattr(value, name), f"{path}.{name}", order) for name in names}
    if isinstance(value, abc.Mapping):
        pairs = value.items()
        return {str(to_data(key)): to_data(it, f"{path}[{key!r}]", order) for key, it in pairs}
    if isinstance(value, (set, frozenset)):
        value = sorted(value, key=lambda member: json.dumps(to_data(member, f"{path}[]", list)))
    if isinstance(value, (list, tuple)):
        return [to_data(each, f"{path}[{index}]", order) for index, each in enumerate(value)]
    if isinstance(value, (date, time)):
        return value.isoformat()
    if isinstance(value, (Decimal, UUID)):
        return str(value)
    raise _mismatch(path, f"{type(value).__name__} has no JSON form")


def _mismatch(path: str, problem: str) -> ValueError:
    return ValueError(f"field {path.removeprefix('.')}: {problem}" if path else problem)


def _checked(data: Any, path: str, *kinds: type) -> Any:
    if type(data) not in kinds:
        raise _mismatch(path, f"expected {kinds[0].__name__}, found {type(data).__name__}")
    return data


def _parser(parse: Callable[[Any], object], name: str, *kinds: type) -> Reader:
    def read(data: Any, path: str) -> object:
        with suppress(ValueError, ArithmeticError):
            if not kinds or type(data) in kinds:
                return parse(data)
        raise _mismatch(path, f"expected a valid {name}")

    return read


@dataclasses.dataclass
class _Record:
    """The reader of a dataclass or a `TypedDict`."""

    cls: type
    fields: dict[str, Reader] = dataclasses.field(default_factory=dict)
    required: set[str] = dataclasses.field(default_factory=set)
    # The fields whose type is a `Literal`, which tell the classes of a union apart.
    tags: dict[str, list[Any]] = dataclasses.field(default_factory=dict)
    # The fields that the constructor does not take.
    attributes: set[str] = dataclasses.field(default_factory=set)

    def __call__(self, data: Any, path: str) -> object:
        _checked(data, path, dict)
        values = {}
        for name, each in data.items():
            if name in self.fields:
                values[name] = self.fields[name](each, f"{path}.{name}")
        if not self.required <= values.keys():
            raise _mismatch(f"{path}.{min(self.required - values.keys())}", "it is missing")
        later = {name: values.pop(name) for name in self.attributes if name in values}
        made = self.cls(**values)
        for name, value in later.items():
            object.__setattr__(made, name, value)
        return made

    def fit(self, data: dict[str, Any]) -> tuple[bool, bool, int]:
        """Return a rank that is highest for the class of a union that has written the object."""
        has_tags = all(data[name] in its for name, its in self.tags.items() if name in data)
        return has_tags, self.required <= data.keys(), len(self.fields.keys() & data.keys())


class Readers:
    """Builds readers. A record has only one, so it may refer to itself."""

    def __init__(self) -> None:
        self._known: dict[type, _Record] = {}

    def of(self, hint: Any) -> Reader:
        """Return the reader of a type, or raise `ArgumentTypeError`."""
        kind, arguments = get_origin(hint) or hint, get_args(hint)
        if kind in (Any, object):
            return lambda data, _: data
        if kind in (str, int, bool, NoneType):
            return lambda data, path: _checked(data, path, kind)
        if kind is float:
            return lambda data, path: _checked(data, path, float, int)
        if kind in _FROM_TEXT:
            return _parser(_FROM_TEXT[kind], kind.__name__, str)
        if kind in (Final, Annotated) or _qualifier(hint):
            return self.of(arguments[0] if arguments else Any)
        if kind is Literal:
            return _parser(lambda data: arguments[to_data(arguments).index(data)], str(hint))
        if kind in (Union, UnionType):
            return self._union(arguments)
        if kind in _ARRAYS:
            return self._array(_ARRAYS[kind], arguments or (Any, ...))
        if kind in (dict, abc.Mapping):
            return self._mapping(*arguments or (str, Any))
        if isinstance(hint, type) and issubclass(hint, Enum):
            return _parser(hint, hint.__name__)
        if _is_record(hint):
            return self._record(hint)
        if hasattr(hint, "__supertype__"):  # a NewType
            return self.of(hint.__supertype__)
        raise _unsupported(repr(hint))

    def _union(self, hints: tuple[Any, ...]) -> Reader:
        others = [each for each in hints if each is not NoneType]
        if len(others) == 1:
            read = self.of(others[0])
            return lambda data, path: None if data is None else read(data, path)
        records = [self._record(each) for each in others if _is_record(each)]
        kinds = [each for each in hints if not _is_record(each)]
        if not set(kinds) <= {str, int, float, bool, NoneType}:  # JSON might not tell them apart
            raise _unsupported(" | ".join(map(repr, hints)))
        kinds = [dict] * bool(records) + kinds + [int] * (float in kinds)

        def read_any(data: Any, path: str) -> object:
            if type(_checked(data, path, *kinds)) is not dict:
                return data
            best = max(record.fit(data) for record in records)
            tied = [record for record in records if record.fit(data) == best]
            *first, last = sorted(tied, key=lambda record: len(record.fields))
            for record in first:
                with suppress(ValueError):
                    return record(data, path)
            return last(data, path)

        return read_any

    def _array(self, kind: type, hints: tuple[Any, ...]) -> Reader:
        readers = [self.of(each) for each in hints if each is not ...]
        is_fixed = kind is tuple and hints[-1] is not ...

        def read(data: Any, path: str) -> object:
            _checked(data, path, list)
            if is_fixed and len(data) != len(readers):
                raise _mismatch(path, f"expected {len(readers)} items, found {len(data)}")
            return kind(
                readers[index if is_fixed else 0](each, f"{path}[{index}]")
                for index, each in enumerate(data)
            )

        return read

    def _mapping(self, key_hint: Any, value_hint: Any) -> Reader:
        read_key = _parser(int, "int as a key") if key_hint is int else self.of(key_hint)
        read = self.of(value_hint)
        return lambda data, path: {
            read_key(key, path): read(each, f"{path}[{key!r}]")
            for key, each in _checked(data, path, dict).items()
        }

    def _record(self, cls: type) -> _Record:
        if cls in self._known:
            return self._known[cls]
        record = self._known[cls] = _Record(cls)
        hints = _hints(cls)
        if dataclasses.is_dataclass(cls):
            fields = dataclasses.fields(cls)
            hints = {field.name: hints[field.name] for field in fields}
            record.attributes = {field.name for field in fields if not field.init}
            bare = (it for it in fields if it.default is it.default_factory is dataclasses.MISSING)
            record.required = {field.name for field in bare if field.init}
        else:
            # The class's own list ignores the qualifiers of annotations that are strings.
            marks = {name: _qualifier(it) for name, it in _hints(cls, include_extras=True).items()}
            listed = {
                name for name in vars(cls)["__required_keys__"] if marks[name] != "NotRequired"
            }
            record.required = listed | {name for name, it in marks.items() if it == "Required"}
        for name, hint in hints.items():
            record.fields[name] = self.of(hint)
            if get_origin(hint) is Literal:
                record.tags[name] = to_data(get_args(hint))
        return record


def _is_record(hint: Any) -> bool:
    return is_typed_dict(hint) or (isinstance(hint, type) and dataclasses.is_dataclass(hint))


def _qualifier(hint: Any) -> str | None:
    """Go by the name, because `typing_extensions` may have its own."""
    name = getattr(get_origin(hint), "_name", None)
    return name if name in ("Required", "NotRequired", "ReadOnly") else None


def _hints(cls: type, *, include_extras: bool = False) -> dict[str, Any]:
    inner = {name: each for name, each in vars(cls).items() if isinstance(each, type)}
    try:
        return get_type_hints(cls, None, {**inner, cls.__name__: cls}, include_extras)
    except NameError as error:
        raise ArgumentTypeError(
            f"an annotation of {cls.__name__} cannot be evaluated: {error}; define or import "
            "that type at the top level of its module"
        ) from None


def _unsupported(name: str) -> ArgumentTypeError:
    return ArgumentTypeError(
        f"a plain class cannot store the type {name}; use a pydantic model or TypeAdapter, a "
        "msgspec struct or a Codec"
    )
