"""The objects of a JSON file, one at a time: JSON Lines, an array, or objects in a row.

ijson is not used, because it changes numbers and hides repeated fields.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from typing import Any, NoReturn

from dynakv._common.arguments import VALUE_BYTES_MAX
from dynakv._import.text_input import PIECE_CHARS, LineError

__all__ = ["BLANK", "Number", "compact_json", "json_objects", "kind_of"]

# Besides white space: the byte order marks of concatenated files, the record separator of
# RFC 7464, and the end-of-file mark of DOS.
BLANK = " \t\r\n\ufeff\x1e\x1a"
_NOT_BLANK = re.compile(f"[^{BLANK}]")
# The largest value, with every byte as a six-character escape.
_RECORD_CHARS_MAX = 7 * VALUE_BYTES_MAX
# An error this close to the end of the buffer may be a token that was cut in two.
_TOKEN_CHARS_MAX = 16


class Number(str):
    """A JSON number as it was written; a float would round it."""

    __slots__ = ()


def kind_of(value: object) -> str:
    """Return what JSON calls a value."""
    kinds: dict[type, str] = {
        dict: "an object",
        list: "an array",
        Number: "a number",
        str: "a string",
    }
    return kinds.get(type(value)) or json.dumps(value)


def compact_json(value: Any) -> str:
    """Return a parsed value in the form that `json_codec` writes, with its numbers unchanged."""
    if isinstance(value, Number):
        return value
    if isinstance(value, dict) and not {str}.issuperset(map(type, value.values())):
        fields = (f"{compact_json(name)}:{compact_json(value[name])}" for name in value)
        return "{" + ",".join(fields) + "}"
    if isinstance(value, list):
        return "[" + ",".join(map(compact_json, value)) + "]"
    return _encode(value)


def _object(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
    fields: dict[str, Any] = {}
    for name, value in pairs:
        if name in fields:
            raise ValueError(f"the field {name!r} appears twice in one object")
        fields[name] = value
    return fields


def _constant(name: str) -> NoReturn:
    raise ValueError(f"{name} is not valid JSON; use null or a string")


_encode = json.JSONEncoder(ensure_ascii=False, check_circular=False, separators=(",", ":")).encode
_decode = json.JSONDecoder(
    object_pairs_hook=_object, parse_int=Number, parse_float=Number, parse_constant=_constant
).raw_decode


class _Scanner:
    """A window on the text that holds little more than the current object."""

    def __init__(self, pieces: Iterator[str]) -> None:
        self._pieces = pieces
        self._text = ""
        self._at = 0
        self.line = 1

    def _read_more(self) -> bool:
        """At least double the window, so that a large object is parsed only a few times."""
        parts = [self._text[self._at :]]
        wanted = max(len(parts[0]), PIECE_CHARS)
        while wanted > 0 and (piece := next(self._pieces, "")):
            parts.append(piece.rstrip("\r\n") + "\n" if piece.endswith(("\r", "\r\n")) else piece)
            wanted -= len(piece)
        if len(parts) > 1:
            self._text, self._at = "".join(parts), 0
        return len(parts) > 1

    def _move_to(self, at: int) -> None:
        self.line += self._text.count("\n", self._at, at)
        self._at = at

    def peek(self) -> str:
        """Skip blanks and return the next character; "" at the end."""
        while not (found := _NOT_BLANK.search(self._text, self._at)):
            self._move_to(len(self._text))
            if not self._read_more():
                return ""
        self._move_to(found.start())
        return found[0]

    def skip(self, character: str) -> bool:
        """Consume the next character if it is this one."""
        is_next = self.peek() == character
        self._at += is_next
        return is_next

    def unexpected(self, wanted: str) -> LineError:
        """Return the error for text that is not what the format needs here."""
        if not self.peek():
            return LineError(self.line, f"expected {wanted}, but the file ends; is it truncated?")
        found = self._text[self._at : self._at + 40].partition("\n")[0]
        return LineError(self.line, f"expected {wanted}, found {found!r}")

    def take_object(self) -> tuple[int, dict[str, Any]]:
        """Parse the next object; return it with its first line."""
        if self.peek() != "{":
            raise self.unexpected('a JSON object such as {"key": …, "value": …}')
        line = self.line
        while True:
            try:
                fields, end = _decode(self._text, self._at)
            except json.JSONDecodeError as error:
                self._read_on_after(error)
            except ValueError as error:
                raise LineError(line, str(error)) from None
            except RecursionError:
                raise LineError(line, "the JSON is nested too deeply") from None
            else:
                self._move_to(end)
                return line, fields

    def _read_on_after(self, error: json.JSONDecodeError) -> None:
        """Widen the window if the object may only be incomplete; otherwise report the error."""
        is_open = error.msg.startswith("Unterminated")
        if is_open or len(self._text) - error.pos <= _TOKEN_CHARS_MAX:
            if len(self._text) - self._at > _RECORD_CHARS_MAX:
                raise LineError(self.line, "the object is too large; a value has at most 16 MiB")
            if self._read_more():
                return
        rest = self._text[error.pos : error.pos + 20]
        if is_open or not rest.strip(BLANK):
            raise LineError(self.line, "the file ends inside this JSON object; is it truncated?")
        line = self.line + self._text.count("\n", self._at, error.pos)
        cause = error.msg.removesuffix(" at")
        where = "" if line == self.line else f" in line {line}"
        found = rest.partition("\n")[0]
        near = repr(found) if found else "the end of the line"
        raise LineError(self.line, f"invalid JSON: {cause}, at {near}{where}")


def json_objects(pieces: Iterator[str]) -> Iterator[tuple[int, dict[str, Any]]]:
    """Yield each object with the number of its first line.

    Raises
    ------
    LineError
        The text is not JSON, or has other values than objects.
    """
    scanner = _Scanner(pieces)
    while scanner.peek():
        if not scanner.skip("["):
            yield scanner.take_object()
            scanner.skip(",")
            continue
        while not scanner.skip("]"):
            yield scanner.take_object()
            if not scanner.skip(",") and scanner.peek() != "]":
                raise scanner.unexpected("',' or ']' in the JSON array")
