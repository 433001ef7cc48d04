"""A file or pipe, which may be compressed, as a stream of text."""

from __future__ import annotations

import importlib
import io
import json
import re
import sys
from collections.abc import Generator
from contextlib import ExitStack
from typing import Any

from dynakv import ConfigError

__all__ = ["PIECE_CHARS", "LineError", "line_title", "position", "read_text"]

PIECE_CHARS = 1 << 16
_LINE_BITS = 40
_COMPRESSIONS = {
    re.compile(rb"\x1f\x8b"): "gzip",
    re.compile(rb"BZh[1-9](1AY&SY|\x17rE8P)"): "bz2",
    re.compile(rb"\xfd7zXZ\0"): "lzma",
}
_BAD_BYTE = re.compile("[\udc80-\udcff]")  # as the error handler surrogateescape marks it


def position(file_number: int, line: int) -> int:
    """Return a line number that is unique among several files, and ascends through them."""
    return file_number << _LINE_BITS | line


def line_title(number: int) -> str:
    """Return a line number or a `position` for messages."""
    file_number, line = divmod(number, 1 << _LINE_BITS)
    return f"line {line} of file {file_number}" if file_number else f"line {line}"


class LineError(ConfigError):
    """A line of the input cannot be used."""

    def __init__(self, line: int, cause: str) -> None:
        super().__init__(f"{line_title(line)}: {cause}")


def _open(file: str, encoding: str | None, stack: ExitStack) -> io.TextIOWrapper:
    raw: Any = sys.stdin.buffer if file == "-" else io.FileIO(file)
    data = stack.enter_context(io.BufferedReader(raw))  # its peek() outlasts a pipe's first write
    for signature, module in _COMPRESSIONS.items():
        if signature.match(data.peek()):
            data = stack.enter_context(
                io.BufferedReader(importlib.import_module(module).open(data))
            )
    name = encoding or json.detect_encoding(data.peek()[:4])
    return stack.enter_context(io.TextIOWrapper(data, name, "surrogateescape", newline=""))


def read_text(file: str, encoding: str | None) -> Generator[str, None, None]:
    """Yield the lines of a file, or of standard input for "-"; long ones in several pieces.

    Line ends are kept as they are.

    Raises
    ------
    ConfigError
        The file cannot be read, or is not text in that encoding.
    """
    try:
        with ExitStack() as stack:
            text, line = _open(file, encoding, stack), 1
            while piece := text.readline(PIECE_CHARS):
                if not piece.isascii() and (bad := _BAD_BYTE.search(piece)):
                    raise LineError(
                        line,
                        f"byte 0x{ord(bad[0]) & 0xFF:02x} is not valid {text.encoding}; if the "
                        "file is text, name its encoding, for example with --encoding cp1252",
                    )
                line += piece.endswith(("\n", "\r"))
                yield piece
    except ConfigError:
        raise
    except Exception as error:  # each decompressor and codec has errors of its own
        raise ConfigError(f"cannot read it: {getattr(error, 'strerror', None) or error}") from None
