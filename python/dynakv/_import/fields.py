"""Finds a field of a JSON object or a table row by its name, or by a path such as Item.id.S."""

from __future__ import annotations

import base64
import re
from collections import defaultdict
from collections.abc import Mapping, Sequence
from functools import lru_cache
from typing import Any

from dynakv import ConfigError
from dynakv._import.json_input import kind_of

__all__ = ["Fields", "folded"]

_MISSING = object()


@lru_cache(maxsize=1024)
def folded(name: str) -> str:
    """Return what "Expires At", "expiresAt" and "expires_at" have in common."""
    return re.sub(r"(?<=[^\W_])[\s_-]+(?=[^\W_])", "", name.strip()).casefold()


@lru_cache(maxsize=64)
def _by_folded(names: tuple[str, ...]) -> Mapping[str, Sequence[str]]:
    found = defaultdict(list)
    for name in names:
        found[folded(name)].append(name)
    return dict(found)


class Fields:
    """The fields of an object or row; a name may be spelt differently if none matches exactly."""

    def __init__(self, fields: Mapping[str, Any]) -> None:
        self._fields = fields
        self._folded = _by_folded(tuple(fields))
        self._used: set[str] = set()

    def _own(self, name: str) -> Any:
        if name not in self._fields:
            if not (names := self._folded.get(folded(name))):
                return _MISSING
            if len(names) > 1:
                raise ConfigError(
                    f"both {names[0]!r} and {names[1]!r} can mean {name!r}; rename one"
                )
            name = names[0]
        self._used.add(name)
        return self._fields[name]

    def unused(self) -> list[str]:
        """Return the fields that have content, but were never looked up."""
        others = self._fields.keys() - self._used
        return [it for it in self._fields if it in others and self._fields[it] not in (None, "")]

    def _find(self, path: str) -> Any:
        """Follow a path. Names can contain dots themselves, so the longest name is tried first."""
        value, parent = self._own(path), path
        while value is _MISSING and "." in parent:
            parent = parent.rpartition(".")[0]
            used = set(self._used)
            if isinstance(nested := self._own(parent), dict):
                value = (inner := Fields(nested))._find(path[len(parent) + 1 :])
            if value is _MISSING or inner.unused():
                self._used = used
        return value

    def has(self, name: str) -> bool:
        return self._find(name) is not _MISSING

    def get(self, name: str) -> Any:
        value = self._find(name)
        return None if value is _MISSING else value

    def has_any_form(self, name: str) -> bool:
        return self.has(name) or self.has(f"{name}_base64")

    def text(self, name: str) -> str:
        """Return a string or number as text; "" if it is missing or null."""
        value = self.get(name)
        if value is not None and not isinstance(value, str):
            raise ConfigError(f"{name!r} is {kind_of(value)}; use a string")
        return str(value or "")

    def binary(self, name: str) -> bytes | None:
        """Return the bytes in the field NAME_base64, if that stands in for the field NAME."""
        encoded = f"{name}_base64"
        if self.get(encoded) is None or (self.has(name) and not self.text(encoded)):
            return None
        if self.get(name) not in (None, ""):
            raise ConfigError(f"the record has both {name!r} and {encoded!r}; remove one")
        text = self.text(encoded)
        try:
            return base64.b64decode(text, validate=True)
        except ValueError as error:
            raise ConfigError(f"{encoded!r} is not valid Base64: {error}") from None

    def require(self, name: str, option: str) -> None:
        if not self.has(name):
            present = ", ".join(
                repr(each[:40]) + ("" if isinstance(value, str) else f" ({kind_of(value)})")
                for each, value in list(self._fields.items())[:20]
            )
            raise ConfigError(
                f"there is no field {name!r} (the fields are: {present or 'none'}); choose another "
                f"one with {option}"
            )
