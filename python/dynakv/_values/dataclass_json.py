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
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from datetime import date, datetime, time
from decimal import Decimal
from enum import Enum
from functools import partial
from itertools import chain, repeat
from operator import itemgetter
from types import NoneType, UnionType
from typing import Annotated, Any, Final, Literal, Union, get_args, get_origin, get_type_hints
from uuid import UUID

from dynakv._common.exceptions import ArgumentTypeError
from dynakv._values.codecs import json_member
from dynakv._values.converter import Converter
from dynakv._values.records import COLUMN_LENGTH_MIN, attribute_names, columns_of, is_typed_dict

# Takes JSON data. Raises ValueError.
Reader = Callable[[Any], Any]

_FROM_TEXT: dict[type, Callable[[str], object]] = {
    datetime: datetime.fromisoformat,
    date: date.fromisoformat,
    time: time.fromisoformat,
    Decimal: Decimal,
    UUID: UUID,
}
_ARRAYS = {list: list, tuple: tuple, set: set, frozenset: frozenset, abc.Sequence: list}
_encode = json.JSONEncoder(ensure_ascii=False, check_circular=False, separators=(",", ":")).encode
_PLAIN = frozenset({str, int, bool, NoneType})


class DataclassJson(Converter):
    def __init__(self, hint: Any) -> None:
        self._read = Readers().of(hint)

    def dump(self, value: Any) -> bytes:
        return _encode(to_data(value)).encode()

    def dump_member(self, value: Any) -> bytes:
        return json_member(to_data(value))

    def load(self, raw: bytes) -> Any:
        return self._read(json.loads(raw))


class _MismatchError(ValueError):
    """Gathers its path, such as ".lines[2].price", on its way out of the value."""

    path = ""

    def at(self, step: str) -> _MismatchError:
        self.path = step + self.path
        return self

    def __str__(self) -> str:
        where = f"field {self.path.removeprefix('.')}: " if self.path else ""
        return where + super().__str__()


def _converted(convert: Reader, items: Iterable[Any], step: str = "[{}]") -> list[Any]:
    made: list[Any] = []
    try:
        made.extend(map(convert, items))
    except _MismatchError as error:
        raise error.at(step.format(len(made))) from None
    return made


def to_data(value: Any, order: Callable[[Any], Any] = sorted) -> Any:
    """Return a value as the types that `json` writes, with a dataclass's fields in that order."""
    kind = type(value)
    if kind in _PLAIN or (kind is float and math.isfinite(value)):
        return value
    if kind is list and _PLAIN.issuperset(map(type, value)):
        return value
    if (names := attribute_names(kind)) is not None and not isinstance(value, Enum):
        data = {}
        try:
            for name in order(names):
                part = getattr(value, name)
                data[name] = part if type(part) in _PLAIN else to_data(part, order)
        except _MismatchError as error:
            raise error.at(f".{name}") from None
        return data
    if isinstance(value, Enum):
        return to_data(value.value, order)
    if isinstance(value, float) and not math.isfinite(value):
        raise _MismatchError(f"{value} has no JSON form")
    if isinstance(value, (str, int, float)):
        return value
    if isinstance(value, (set, frozenset)):
        texts = _converted(lambda member: json.dumps(to_data(member, list)), value, "[]")
        value = [member for _, member in sorted(zip(texts, value, strict=True), key=itemgetter(0))]
    if isinstance(value, (list, tuple)):
        return _flat_records(value, order) or _converted(partial(to_data, order=order), value)
    if isinstance(value, abc.Mapping):
        return _converted_items(lambda key: str(to_data(key)), partial(to_data, order=order), value)
    if isinstance(value, (date, time)):
        return value.isoformat()
    if isinstance(value, (Decimal, UUID)):
        return str(value)
    raise _MismatchError(f"{kind.__name__} has no JSON form")


def _flat_records(values: Sequence[Any], order: Callable[[Any], Any]) -> list[Any] | None:
    """Convert many records of one class by columns, unless a field needs conversion itself."""
    if len(values) < COLUMN_LENGTH_MIN or len(set(map(type, values))) > 1:
        return None
    if attribute_names(type(values[0])) is None or isinstance(values[0], Enum):
        return None
    columns = columns_of(values) or {}
    if not all(map(_is_data, columns.values())):
        return None
    names = order(columns)
    rows = zip(*map(columns.get, names), strict=True)
    return list(map(dict, map(zip, repeat(names), rows)))


def _is_data(column: Iterable[Any]) -> bool:
    """Whether `json` can write these scalars, or lists of scalars, as they are."""
    if (kinds := set(map(type, column))) == {list}:
        kinds = set(map(type, column := list(chain.from_iterable(column))))
    return kinds <= _PLAIN or (kinds == {float} and all(map(math.isfinite, column)))


def _converted_items(of_key: Reader, of_value: Reader, items: abc.Mapping[Any, Any]) -> Any:
    made = {}
    for key, each in items.items():
        name = of_key(key)
        try:
            made[name] = of_value(each)
        except _MismatchError as error:
            raise error.at(f"[{key!r}]") from None
    return made


def _checked(kinds: tuple[type, ...], data: Any) -> Any:
    if type(data) not in kinds:
        raise _MismatchError(f"expected {kinds[0].__name__}, found {type(data).__name__}")
    return data


class _Scalar:
    """The reader of a type that JSON has. Records and lists check `kinds` without a call."""

    def __init__(self, *kinds: type) -> None:
        self.kinds = kinds

    def __call__(self, data: Any) -> Any:
        return _checked(self.kinds, data)


def _kinds_of(read: Reader) -> frozenset[type]:
    """Return the types of data that a reader takes as it is."""
    return frozenset(read.kinds if isinstance(read, _Scalar) else ())


def _parser(parse: Callable[[Any], object], name: str, *kinds: type) -> Reader:
    def read(data: Any) -> object:
        with suppress(ValueError, ArithmeticError):
            if not kinds or type(data) in kinds:
                return parse(data)
        raise _MismatchError(f"expected a valid {name}")

    return read


@dataclasses.dataclass
class _Record:
    """The reader of a dataclass or a `TypedDict`."""

    cls: type
    fields: dict[str, Reader] = dataclasses.field(default_factory=dict)
    kinds: dict[str, frozenset[type]] = dataclasses.field(default_factory=dict)
    required: set[str] = dataclasses.field(default_factory=set)
    # The fields whose type is a `Literal`, which tell the classes of a union apart.
    tags: dict[str, list[Any]] = dataclasses.field(default_factory=dict)
    # The fields that the constructor does not take.
    attributes: set[str] = dataclasses.field(default_factory=set)

    def __call__(self, data: Any) -> object:
        values, kinds = {}, self.kinds
        items = _checked((dict,), data).items()
        try:
            for name, each in items:
                if name in kinds:
                    values[name] = each if type(each) in kinds[name] else self.fields[name](each)
        except _MismatchError as error:
            raise error.at(f".{name}") from None
        if len(values) < len(kinds) and not self.required <= values.keys():
            raise _MismatchError("it is missing").at(f".{min(self.required - values.keys())}")
        if not self.attributes:
            return self.cls(**values)
        later = {name: values.pop(name) for name in self.attributes if name in values}
        made = self.cls(**values)
        for name, value in later.items():
            object.__setattr__(made, name, value)
        return made

    def flat_records(self, items: list[Any]) -> list[Any] | None:
        """Check many objects by columns, unless they differ from the class or need conversion."""
        if len(items) < COLUMN_LENGTH_MIN or self.attributes or set(map(type, items)) != {dict}:
            return None
        columns = columns_of(items)
        if columns is None or columns.keys() != self.fields.keys():
            return None
        if not all(_takes(read, columns[name]) for name, read in self.fields.items()):
            return None
        cls = self.cls
        return [cls(**each) for each in items]

    def fit(self, data: dict[str, Any]) -> tuple[bool, bool, int]:
        """Return a rank that is highest for the class of a union that has written the object."""
        has_tags = all(data[name] in its for name, its in self.tags.items() if name in data)
        return has_tags, self.required <= data.keys(), len(self.fields.keys() & data.keys())


@dataclasses.dataclass
class _Array:
    """The reader of any number of items of one type."""

    kind: type
    item: Reader

    def __post_init__(self) -> None:
        self.kinds = _kinds_of(self.item)

    def __call__(self, data: Any) -> object:
        if self.kinds.issuperset(map(type, _checked((list,), data))):
            return self.kind(data)
        records = isinstance(self.item, _Record) and self.item.flat_records(data)
        return self.kind(records or _converted(self.item, data))


def _takes(read: Reader, column: list[Any]) -> bool:
    """Whether a reader takes each of these values as it is."""
    if isinstance(read, _Array) and read.kind is list and set(map(type, column)) == {list}:
        return read.kinds.issuperset(map(type, chain.from_iterable(column)))
    return _kinds_of(read).issuperset(map(type, column))


class Readers:
    """Builds readers. A record has only one, so it may refer to itself."""

    def __init__(self) -> None:
        self._known: dict[type, _Record] = {}

    def of(self, hint: Any) -> Reader:
        """Return the reader of a type, or raise `ArgumentTypeError`."""
        kind, arguments = get_origin(hint) or hint, get_args(hint)
        if kind in (Any, object):
            return lambda data: data
        if kind in (str, int, bool, NoneType):
            return _Scalar(kind)
        if kind is float:
            return _Scalar(float, int)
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
            return lambda data: None if data is None else read(data)
        records = [self._record(each) for each in others if _is_record(each)]
        kinds = [each for each in hints if not _is_record(each)]
        if not set(kinds) <= {str, int, float, bool, NoneType}:  # JSON might not tell them apart
            raise _unsupported(" | ".join(map(repr, hints)))
        kinds = [dict] * bool(records) + kinds + [int] * (float in kinds)

        def read_any(data: Any) -> object:
            if type(_checked(tuple(kinds), data)) is not dict:
                return data
            best = max(record.fit(data) for record in records)
            tied = [record for record in records if record.fit(data) == best]
            *first, last = sorted(tied, key=lambda record: len(record.fields))
            for record in first:
                with suppress(ValueError):
                    return record(data)
            return last(data)

        return read_any

    def _array(self, kind: type, hints: tuple[Any, ...]) -> Reader:
        readers = [self.of(each) for each in hints if each is not ...]
        if kind is not tuple or hints[-1] is ...:
            return _Array(kind, readers[0])

        def read(data: Any) -> object:
            _checked((list,), data)
            if len(data) != len(readers):
                raise _MismatchError(f"expected {len(readers)} items, found {len(data)}")
            return kind(_converted(lambda it: it[0](it[1]), zip(readers, data, strict=True)))

        return read

    def _mapping(self, key_hint: Any, value_hint: Any) -> Reader:
        read_key = _parser(int, "int as a key") if key_hint is int else self.of(key_hint)
        read = self.of(value_hint)
        return lambda data: _converted_items(read_key, read, _checked((dict,), data))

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
            record.kinds[name] = _kinds_of(record.fields[name])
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
