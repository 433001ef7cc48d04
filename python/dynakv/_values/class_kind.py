"""What all codecs of one class share: its converter, and whether it has warned of aliases."""

from __future__ import annotations

import dataclasses
import functools
from collections.abc import Iterator
from typing import Annotated, Any, Literal, get_args, get_origin

from dynakv._common.exceptions import ArgumentTypeError, UsageWarning
from dynakv._common.log import warn
from dynakv._values.converter import Converter
from dynakv._values.dataclass_json import DataclassJson
from dynakv._values.msgspec_json import MsgspecJson
from dynakv._values.pydantic_json import PydanticJson, is_adapter
from dynakv._values.records import is_model, is_struct, is_typed_dict


def is_type(given: object) -> bool:
    is_alias = type(given).__name__ == "TypeAliasType"
    return isinstance(given, type) or is_alias or is_adapter(given) or get_origin(given) is not None


def _classes_in(hint: Any) -> Iterator[type]:
    origin, arguments = get_origin(hint), get_args(hint)
    if isinstance(origin or hint, type):
        yield origin or hint
    if origin is not Literal:
        for each in arguments[:1] if origin is Annotated else arguments:
            yield from _classes_in(each)


class ClassKind:
    def __init__(self, hint: Any) -> None:
        self.name: str = hint.__name__ if isinstance(hint, type) else repr(hint)
        while type(hint).__name__ == "TypeAliasType":
            hint = hint.__value__
        self.hint = hint
        self.converter = self._converter_of(hint)
        # A subclass would lose its own fields.
        self.exact_class = hint if isinstance(hint, type) and not is_typed_dict(hint) else None
        self._has_warned_of_aliases = False

    def warn_of_aliases(self) -> None:
        if self._has_warned_of_aliases or not self.converter.unaliased:
            return
        warn(
            f"{self.name} stores the field {self.converter.unaliased[0].name!r} under its name, "
            "where a reader that expects its alias does not find it; to store aliases, set "
            "serialize_by_alias=True, and give each field one alias for reading and writing",
            UsageWarning,
        )
        self._has_warned_of_aliases = True

    @staticmethod
    def _converter_of(hint: Any) -> Converter:
        classes = list(_classes_in(hint))
        is_pydantic = (is_model(it) or hasattr(it, "__pydantic_validator__") for it in classes)
        if is_adapter(hint) or any(is_pydantic):
            return PydanticJson(hint)
        if any(map(is_struct, classes)):
            return MsgspecJson(hint)
        if isinstance(hint, type) and not (dataclasses.is_dataclass(hint) or is_typed_dict(hint)):
            raise ArgumentTypeError(
                f"codec is the class {hint.__name__}; use a dataclass, a TypedDict, a pydantic "
                "model, a msgspec struct, or a Codec such as dynakv.str_codec or dynakv.json_codec"
            )
        return DataclassJson(hint)


@functools.lru_cache(maxsize=1024)
def _shared_kind(hint: Any, _order: str) -> ClassKind:
    return ClassKind(hint)


def kind_of(hint: Any) -> ClassKind:
    try:
        hash(hint)
    except TypeError:
        return ClassKind(hint)
    return _shared_kind(hint, repr(hint))  # `A | B` equals `B | A`
