"""The part of a class's codec that depends on the library which defines the class."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections import deque
from collections.abc import Mapping, Sequence, Set
from typing import Any

from dynakv._values import documents
from dynakv._values.records import Field, declared_fields, is_struct, positions_of, unwrapped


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
        cls: type = type(value)
        return declared_fields(cls)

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
            return {key: getattr(value, names.get(key, key), None) for key in written}
        if names:
            return {key: value.get(names.get(key, key)) for key in written}
        return dict(zip(written, value.values(), strict=True)) if len(value) == len(written) else {}

    def _with_sorted_sets(self, value: Any, raw: bytes) -> bytes:
        """Sort the arrays that a library has written in the order of their sets."""

        def sort(value: Any, written: Any) -> None:
            for key, part in self.parts(value, written).items():
                is_written = isinstance(written, dict) or key < len(written)
                if is_written and isinstance(written[key], (dict, list)):
                    sort(part, written[key])
            if isinstance(written, list) and isinstance(value, Set):
                written.sort(key=documents.rank)

        document = documents.parse(raw)
        if isinstance(document, (dict, list)):
            sort(unwrapped(value), document)
        return documents.write(document)
