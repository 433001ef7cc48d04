"""Converts msgspec structs. A program that has one has imported msgspec."""

from __future__ import annotations

import sys
from contextlib import suppress
from typing import Any

from dynakv._common.exceptions import ArgumentTypeError
from dynakv._values import documents
from dynakv._values.converter import Converter


class MsgspecJson(Converter):
    def __init__(self, hint: Any) -> None:
        self._msgspec = sys.modules["msgspec"]
        try:
            self._decoder = self._msgspec.json.Decoder(hint)
        except TypeError as error:
            raise ArgumentTypeError(f"msgspec cannot read {hint}: {error}") from None

    def dump(self, value: Any) -> bytes:
        raw: bytes = self._msgspec.json.encode(value)
        return raw if raw == self._sorted(value) else self._with_sorted_sets(value, raw)

    def dump_member(self, value: Any) -> bytes:
        raw = self._sorted(value)
        return raw or documents.write(documents.parse(self.dump(value)), sort_keys=True)

    def load(self, raw: bytes) -> Any:
        try:
            return self._decoder.decode(raw)
        except self._msgspec.DecodeError as error:
            raise ValueError(str(error)) from error

    def _sorted(self, value: Any) -> bytes | None:
        """Have msgspec sort sets and dicts; it cannot if they hold enums or mixed types."""
        with suppress(TypeError):
            raw: bytes = self._msgspec.json.encode(value, order="deterministic")
            return raw
        return None
