"""export: values as JSON Lines, one line for each sibling."""

from __future__ import annotations

import base64
import json
import sys
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from difflib import get_close_matches
from typing import IO, Annotated, Any

import typer

import dynakv
from dynakv import ConfigError, DynakvError, StorageError
from dynakv._common.reading import counted
from dynakv.cli._escapes import json_text
from dynakv.cli._output import (
    At,
    Timeout,
    bytes_as_data,
    connect,
    context_token,
    expiry_as_data,
    reports_errors,
    say,
)
from dynakv.cli._progress import Progress
from dynakv.cli._replacement import is_stream, partial_path, replacing

__all__ = ["export"]

_Place = tuple[str, bytes]  # a bucket and a key
_LINE_START = b'{"bucket": '


def _lines_of(bucket: str, found: dynakv.GetResult[bytes]) -> Iterator[bytes]:
    for sibling in found.siblings:
        data: dict[str, Any] = {
            "bucket": bucket,
            **bytes_as_data("key", found.key),
            **bytes_as_data("value", sibling.raw),
        }
        if sibling.content_type:
            data["content_type"] = sibling.content_type
        if sibling.written_at:
            data["written_at"] = sibling.written_at.isoformat()
        data |= expiry_as_data(sibling)
        data["context"] = context_token(found.context)
        yield json_text(data).encode() + b"\n"


def _place_in(number: int, text: bytes) -> _Place | None:
    """Return the bucket and key of a line; None for a last line that was cut short."""
    if not text.endswith(b"\n") and _LINE_START.startswith(text[: len(_LINE_START)]):
        return None
    try:
        data = json.loads(text)
        key = data["key"].encode() if "key" in data else base64.b64decode(data["key_base64"])
        return str(data["bucket"]), key
    except (KeyError, TypeError, AttributeError, ValueError, RecursionError):
        raise ConfigError(f"cannot continue: line {number} is not an export record") from None


def _cut_last_key(stream: IO[bytes]) -> _Place | None:
    """Drop an interrupted export's last key, which may lack siblings; return the one before."""
    last = kept = None
    offset = end = 0
    for number, text in enumerate(stream, 1):
        place = _place_in(number, text)
        if place is not None and place != last:
            kept, last, end = last, place, offset
        offset += len(text)
    stream.seek(end)
    stream.truncate()
    return kept


def _chosen_buckets(client: dynakv.Client, names: Sequence[str] | None) -> list[str]:
    """Return the buckets to export; one that nothing indicates is probably misspelt."""
    if not names:
        return client.buckets()
    for name in sorted(set(names) - {"default", *client.layout.buckets}):
        if next(client.bucket(name).scan(), None) is None:
            near: list[str] = []
            with suppress(DynakvError):  # this user may not be allowed to list them
                near = get_close_matches(name, client.buckets(), 1)
            raise ConfigError(
                f"there is no bucket {name!r}: it has no keys and no properties"
                + "".join(f"; did you mean {each!r}?" for each in near)
            )
    return sorted(set(names))


@contextmanager
def _output(file: str, *, resume: bool) -> Iterator[IO[bytes]]:
    if file == "-":
        yield sys.stdout.buffer
        sys.stdout.buffer.flush()
        return
    is_open = False
    try:
        with open(file, "wb") if is_stream(file) else replacing(file, resume=resume) as stream:
            is_open = True
            yield stream
    except BaseException as error:
        if is_open and not is_stream(file) and partial_path(file).exists():
            say(
                f"{file} is unchanged; --continue resumes the export in {partial_path(file)}",
                stderr=True,
            )
        if isinstance(error, DynakvError) or not isinstance(error, OSError):
            raise
        kind = StorageError if is_open else ConfigError
        raise kind(f"cannot write {error.filename or file}: {error.strerror}") from None


@reports_errors
def export(
    file: Annotated[
        str, typer.Argument(metavar="FILE", help="Output file, or - for standard output.")
    ] = "-",
    *,
    buckets: Annotated[
        list[str] | None,
        typer.Option(
            "--bucket",
            metavar="NAME",
            help="Export only this bucket. Repeatable. Default: all buckets.",
        ),
    ] = None,
    resume: Annotated[
        bool, typer.Option("--continue", help="Resume an export that was interrupted.")
    ] = False,
    at: At = "127.0.0.1:7400",
    timeout: Timeout = 5.0,
) -> None:
    """Export all values as JSON Lines, one line for each sibling.

    The output is written to FILE.partial, which replaces FILE when the export is complete.
    """
    if not file or "\0" in file:
        raise typer.BadParameter(f"{file!r} is not a file name")
    if resume and (file == "-" or is_stream(file)):
        raise typer.BadParameter("--continue needs the file of the interrupted export")
    count = 0
    with connect(at, timeout, sessions=False) as connected:
        client = connected.with_options(timeout=timeout)
        names = _chosen_buckets(client, buckets)
        total = None if buckets or resume else client.admin._estimate_keys()
        # A bar would overwrite the lines of an export to the same terminal.
        progress = Progress("exporting", total, hidden=file == "-" and sys.stdout.isatty())
        with _output(file, resume=resume) as stream, progress:
            last_bucket, last_key = (_cut_last_key(stream) if resume else None) or ("", None)
            for name in (name for name in names if name >= last_bucket):
                after = last_key if name == last_bucket else None
                for found in client.bucket(name).scan(after=after):
                    stream.writelines(_lines_of(name, found))
                    count += 1
                    progress(count)
    say(f"exported {counted(count, 'key')}", stderr=True)
