"""The part of a class's codec that depends on the library which defines the class."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections import deque
from collections.abc import Mapping, Sequence, Set
from datetime import date, time, timedelta
from decimal import Decimal
from itertools import chain
from typing import Any
from uuid import UUID

from dynakv._values import documents
from dynakv._values.records import (
    SCALARS,
    Field,
    columns_of,
    declared_fields,
    fields_of,
    is_raw,
    is_struct,
    positions_of,
    unwrapped,
)

_LEAVES = str, int, date, time, timedelta, Decimal, UUID


class Converter(ABC):
    """Converts the values of one type to JSON and back."""

    # The fields that `dump` does not write under their aliases.
    unaliased: Sequence[Field] = ()

    @abstractmethod
    def dump(self, value: Any) -> bytes:
        """Return JSON in which dicts keep their order and sets are sorted."""

    @abstractmethod
    def dump_member(self, value: Any) -> bytes:
        """Return the bytes that identify a member of a stored set. They must never change."""

    @abstractmethod
    def load(self, raw: bytes) -> Any:
        """Return the value, or raise `ValueError`."""

    def fields(self, value: Any) -> Sequence[Field]:
        """Return the fields of a record; nothing for any other value."""
        return self.fields_of_class(type(value))

    def fields_of_class(self, cls: type) -> Sequence[Field]:
        """Return the same for a class other than a `TypedDict`."""
        return declared_fields(cls)

    def computed(self, _value: Any) -> Set[str]:
        """Return the keys of what a record derives from its fields, and never reads."""
        return frozenset()

    def parts(self, value: Any, written: dict[Any, Any] | list[Any]) -> dict[Any, Any]:
        """Return the parts of a value by their keys or indexes in its JSON, where that is known."""
        return {key: unwrapped(part) for key, part in self._parts(value, written).items()}

    def _parts(self, value: Any, written: dict[Any, Any] | list[Any]) -> dict[Any, Any]:
        if is_struct(type(value)) and value.__struct_config__.array_like:
            return {index: getattr(value, name) for index, name in positions_of(value).items()}
        if isinstance(written, list):
            fits = isinstance(value, (list, tuple, deque, Set)) and len(value) == len(written)
            return dict(enumerate(value)) if fits else {}
        names = {field.written: field.name for field in self.fields(value)}
        if not isinstance(value, Mapping):
            own = fields_of(value) or {key: getattr(value, key, None) for key in written}
            return {key: own.get(names.get(key, key)) for key in written}
        if names:
            return {key: value.get(names.get(key, key)) for key in written}
        return dict(zip(written, value.values(), strict=True)) if len(value) == len(written) else {}

    def _with_sorted_sets(self, value: Any, raw: bytes) -> bytes:
        """Sort the arrays that a library has written in the order of their sets."""

        def sort(value: Any, written: Any) -> None:
            parts = self.parts(value, written)
            for key, part in parts.items():
                if isinstance(written, list) and key >= len(written):
                    break
                if is_raw(part):
                    written[key] = bytes(part)
                elif isinstance(written[key], (dict, list)) and _may_hold_sets([part]):
                    sort(part, written[key])
            # Without parts, a serializer has chosen another form.
            if parts and isinstance(written, list) and isinstance(value, Set):
                written.sort(key=documents.rank)

        try:
            if not _may_hold_sets([value]):
                return raw
            document = documents.parse(raw)
            if not isinstance(document, (dict, list)):
                return raw
            sort(unwrapped(value), document)
            return documents.write(document)
        except RecursionError:  # the libraries can nest deeper than Python
            return raw


def _may_hold_sets(values: Sequence[Any]) -> bool:
    """Look at values of one class together. Raw JSON and unknown classes count as sets."""
    kinds = set(map(type, values)) - SCALARS
    for kind in kinds:
        if issubclass(kind, _LEAVES):
            continue
        alike: list[Any] = [each for each in values if type(each) is kind]
        if kind in (list, tuple, dict):
            contents = [each.values() for each in alike] if kind is dict else alike
            parts = [list(chain.from_iterable(contents))]
        elif (columns := columns_of(alike)) is not None:
            parts = list(columns.values())
        else:
            return True
        if any(map(_may_hold_sets, parts)):
            return True
    return False
