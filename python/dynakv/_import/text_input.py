"""A file or pipe as a stream of text, whatever its compression, encoding and line ends."""

from __future__ import annotations

import codecs
import importlib
import io
import re
import sys
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from typing import IO, Any

from dynakv import ConfigError
from dynakv._common.encodings import detect_encoding

__all__ = ["PIECE_CHARS", "LineError", "line_title", "open_text", "position"]

PIECE_CHARS = 1 << 16
_START_BYTES = 16
_LINE_BITS = 40

_COMPRESSIONS = {
    re.compile(rb"\x1f\x8b"): "gzip",
    re.compile(rb"BZh[1-9](1AY&SY|\x17rE8P)"): "bz2",
    re.compile(rb"\xfd7zXZ\0"): "lzma",
}
_NOT_TEXT = {
    b"PK\x03\x04": "a ZIP archive or an Excel workbook; unpack it, or save it as CSV",
    b"\xd0\xcf\x11\xe0": "an Excel workbook; save it as CSV",
    b"\x28\xb5\x2f\xfd": "compressed with Zstandard; pipe it through zstd -dc",
    b"\x04\x22\x4d\x18": "compressed with LZ4; pipe it through lz4 -dc",
    b"SQLite format 3\0": "an SQLite database; export a table as CSV or JSON",
    b"REDIS00": (
        "a Redis snapshot (RDB); load it into a Redis with redis-server --dir FOLDER --dbfilename "
        "FILE, and copy that with dynakv import redis://HOST:PORT/DB"
    ),
    b"PAR1\x15": "a Parquet file; convert it to CSV or JSON",
}

# Decoders work ahead in blocks. To name the line of a bad byte, it is replaced by a surrogate,
# which no valid input decodes to, and reported when the reader gets there.
_MARK_BAD_BYTE = "dynakv_mark_bad_byte"
_BAD_BYTE = re.compile("[\udc00-\udcff]")


def _mark_bad_byte(error: UnicodeError) -> tuple[str, int]:
    assert isinstance(error, UnicodeDecodeError)
    return chr(0xDC00 + error.object[error.start]), error.end


codecs.register_error(_MARK_BAD_BYTE, _mark_bad_byte)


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


class _Peeked(io.RawIOBase):
    """A stream whose first bytes are known in advance, even if it is a pipe."""

    def __init__(self, stream: IO[bytes], what: str) -> None:
        self._stream, self._what = stream, what
        self.start = self._unread = self._read(_START_BYTES)

    def _read(self, size: int) -> bytes:
        try:
            return self._stream.read(size)
        except Exception as error:  # each decompressor has errors of its own
            cause = getattr(error, "strerror", None) or error
            raise ConfigError(f"cannot read {self._what}: {cause}") from None

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        size = len(buffer)
        data, self._unread = self._unread[:size] or self._read(size), self._unread[size:]
        buffer[: len(data)] = data
        return len(data)


def _decompressed(stream: IO[bytes], stack: ExitStack) -> _Peeked:
    raw = _Peeked(stream, "the file")
    for signature, module in _COMPRESSIONS.items():
        if signature.match(raw.start):
            try:  # Python can be built without any of them
                opened = importlib.import_module(module).open(io.BufferedReader(raw))
            except ImportError:
                raise ConfigError(f"this Python lacks {module}; decompress the file") from None
            return _Peeked(stack.enter_context(opened), f"the {module} data")
    return raw


def _pieces(text: io.TextIOWrapper) -> Iterator[str]:
    line = 1
    while piece := text.readline(PIECE_CHARS):
        if not piece.isascii() and (bad := _BAD_BYTE.search(piece)):
            raise LineError(
                line,
                f"byte 0x{ord(bad[0]) & 0xFF:02x} is not valid {text.encoding.removesuffix('-sig')}"
                "; specify the file's encoding, for example --encoding cp1252",
            )
        line += piece.endswith(("\n", "\r"))
        yield piece


def _is_same_encoding(given: str, detected: str) -> bool:
    try:
        return codecs.lookup(given).name.split("-")[:2] == detected.split("-")[:2]
    except (LookupError, ValueError):
        return False


@contextmanager
def open_text(
    file: str, encoding: str | None, notify: Callable[[str], None] = lambda _: None
) -> Iterator[Iterator[str]]:
    """Give the lines of a file, or of standard input for "-"; long ones in several pieces.

    Line ends are kept as they are. A byte order mark takes precedence over `encoding`, and `notify`
    is told so.

    Raises
    ------
    ConfigError
        The file cannot be read, is not text, or is not in that encoding.
    """
    with ExitStack() as stack:
        try:
            stream = sys.stdin.buffer if file == "-" else stack.enter_context(open(file, "rb"))
        except (OSError, ValueError) as error:
            raise ConfigError(f"cannot open it: {getattr(error, 'strerror', error)}") from None
        data = _decompressed(stream, stack)
        for signature, what in _NOT_TEXT.items():
            if data.start.startswith(signature):
                raise ConfigError(f"the file is {what}")
        detected = detect_encoding(data.start)
        name = encoding if encoding and detected == "utf-8" else detected
        if encoding and name != encoding and not _is_same_encoding(encoding, name):
            notify(f"warning: --encoding has no effect; the file is {name.removesuffix('-sig')}")
        try:
            text = io.TextIOWrapper(io.BufferedReader(data), name, _MARK_BAD_BYTE, newline="")
        except (LookupError, ValueError):
            raise ConfigError(f"--encoding {name!r} is not a known text encoding") from None
        try:
            yield _pieces(text)
        except UnicodeError as error:  # from codecs that bypass error handlers
            raise ConfigError(f"the file is not in the encoding {name}: {error}") from None
