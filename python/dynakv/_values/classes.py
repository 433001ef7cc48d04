"""The application's own classes as values: dataclasses, pydantic models and msgspec structs.

A program that has such a class has imported its library, so this module never needs to.
"""

from __future__ import annotations

import dataclasses
import functools
import json
import sys
from collections.abc import Callable
from typing import Any, TypeVar, get_origin

from dynakv._common.exceptions import ArgumentTypeError
from dynakv._values.codecs import Codec, json_codec
from dynakv._values.dataclass_json import Readers, to_data
from dynakv._values.read_back import first_difference
from dynakv._values.records import is_model, is_struct

V = TypeVar("V")
_Converters = tuple[Callable[[Any], bytes], Callable[[bytes], Any]]


def _of_pydantic(cls: type) -> _Converters:
    pydantic = sys.modules["pydantic"]
    if tuple(map(int, pydantic.VERSION.split(".")[:2])) < (2, 11):
        raise ArgumentTypeError("a pydantic class as a codec needs pydantic 2.11 or later")
    adapter = pydantic.TypeAdapter(cls)

    def decode(raw: bytes) -> object:
        try:
            return adapter.validate_json(raw, by_name=True)
        except pydantic.ValidationError as error:
            first = error.errors()[0]
            field = f"field {'.'.join(map(str, first['loc']))}: " if first["loc"] else ""
            raise ValueError(field + first["msg"]) from error

    return functools.partial(adapter.dump_json, round_trip=True, warnings=False), decode


def _of_msgspec(cls: type) -> _Converters:
    msgspec = sys.modules["msgspec"]
    decoder = msgspec.json.Decoder(cls)

    def decode(raw: bytes) -> object:
        try:
            return decoder.decode(raw)
        except msgspec.DecodeError as error:
            raise ValueError(str(error)) from error

    return functools.partial(msgspec.json.encode, order="deterministic"), decode


def _of_dataclass(cls: type) -> _Converters:
    read = Readers().of(cls)
    return lambda value: json_codec.encode(to_data(value)), lambda raw: read(json.loads(raw), "")


@functools.lru_cache(maxsize=1024)
def _converters(cls: type) -> _Converters | None:
    if is_model(cls) or hasattr(cls, "__pydantic_validator__"):
        return _of_pydantic(cls)
    if is_struct(cls):
        return _of_msgspec(cls)
    return _of_dataclass(cls) if dataclasses.is_dataclass(cls) else None


@dataclasses.dataclass(frozen=True)
class _ClassJson:
    """The functions of a class's codec. Unlike the converters, they can be pickled."""

    cls: type

    def encode(self, value: object) -> bytes:
        if type(value) is not self.cls:  # a subclass would lose its own fields
            raise ArgumentTypeError(
                f"values in this bucket must be {self.cls.__name__}, not {type(value).__name__}"
            )
        raw: bytes = self._convert(0, value)
        if (path := first_difference(value, self.decode(raw))) is not None:
            raise ValueError(
                f"field {path.removeprefix('.')} would be read back differently; check its type, "
                "aliases, serializers and validators"
            )
        return raw

    def decode(self, raw: bytes) -> Any:
        return self._convert(1, raw)

    def _convert(self, direction: int, given: Any) -> Any:
        converters = _converters(self.cls)
        assert converters is not None
        try:
            return converters[direction](given)
        except (TypeError, AssertionError, RecursionError) as error:
            raise ValueError(str(error)) from error


def as_codec(given: Codec[V] | type[V]) -> Codec[V]:
    """Return the codec that a ``codec=`` argument stands for."""
    if get_origin(given) is not None:
        raise ArgumentTypeError(f"codec is {given}; use a class that has a field of this type")
    if not isinstance(given, type):
        return given
    cls: type = given
    if _converters(cls) is None:
        raise ArgumentTypeError(
            f"codec is the class {cls.__name__}; use a dataclass, a pydantic model, a msgspec "
            "struct, or a Codec such as dynakv.str_codec or dynakv.json_codec"
        )
    functions = _ClassJson(cls)
    return Codec(cls.__name__, json_codec.content_type, functions.encode, functions.decode)
