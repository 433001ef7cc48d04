"""export: values as JSON Lines, one line for each sibling."""

from __future__ import annotations

import base64
import json
import sys
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager, suppress
from difflib import get_close_matches
from itertools import product
from typing import IO, Annotated, Any

import typer

import dynakv
from dynakv import ConfigError, DynakvError, StorageError, _core
from dynakv._admin.pending_writes import await_pending_writes
from dynakv._backup.containers import Containers
from dynakv._backup.elements import Part
from dynakv._backup.quorums import raised_r
from dynakv._backup.requests import Requests
from dynakv._common.escapes import json_text
from dynakv._common.expiry import as_datetime
from dynakv._common.item_keys import KeyName, item_key, item_keyspace
from dynakv._common.names import name_bytes
from dynakv._common.reading import counted
from dynakv._import.records import bucket_kind
from dynakv._import.targets import has_keys
from dynakv._import.typed_json import CONTENT_TYPES, elements_json, is_typed, typed_json
from dynakv._values import stamps
from dynakv.cli._shared._connecting import connect
from dynakv.cli._shared._encodings import bytes_as_data, context_token, expiry_as_data
from dynakv.cli._shared._errors import reports_errors
from dynakv.cli._shared._options import At, Timeout
from dynakv.cli._shared._output import say, writes_utf8
from dynakv.cli._shared._progress import Progress
from dynakv.cli._shared._replacement import is_stream, partial_path, replacing

__all__ = ["export"]

_Place = tuple[bytes, bool, bytes]  # a bucket, whether it is an item, and the stored key
_Line = dict[str, Any]
_LINE_START = b'{"bucket'


def _key_fields(key: bytes, *, is_item: bool) -> dict[str, Any]:
    if not is_item:
        return bytes_as_data("key", key)
    # Without a field "key", an older release refuses the line instead of importing a plain key.
    name = KeyName.from_stored(item_keyspace(b""), key)
    partition_key = bytes_as_data("partition_key", name.collection or b"")
    return partition_key | bytes_as_data("sort_key", name.key)


def _content_type_field(content_type: str) -> dict[str, str]:
    raw = name_bytes(content_type)
    if is_typed(content_type):  # as text, it would turn a plain value into a data type
        return {"content_type_base64": base64.b64encode(raw).decode()}
    return bytes_as_data("content_type", raw)


def _lines_of(bucket: _Line, found: dynakv.GetResult[bytes], *, is_item: bool) -> Iterator[_Line]:
    has_stamps = any(sibling._has_stamps for sibling in found.siblings)
    for sibling in found.siblings:
        data = bucket | _key_fields(found.key, is_item=is_item)
        if content_type := CONTENT_TYPES.get(found.type or ""):
            data |= {"value": typed_json(found), "content_type": content_type}
        else:
            data |= bytes_as_data("value", sibling.raw)
            if sibling.content_type:
                data |= _content_type_field(sibling.content_type)
        if sibling.written_at:
            data["written_at"] = sibling.written_at.isoformat()
        data |= expiry_as_data(sibling)
        data["context"] = context_token(found.context)
        if not has_stamps:
            yield data
            continue
        # An import gives a value a new write time, which must not stand in for its stamps.
        for _, encoded, written_at, *_ in sibling._versions:
            kept = encoded or stamps.encode(stamps.Stamps(written_at, {}), {})
            yield data | {"field_stamps_base64": base64.b64encode(kept).decode()}


def _line_of_part(bucket: _Line, key: bytes, part: Part) -> _Line:
    data = bucket | bytes_as_data("key", key)
    elements, is_whole = elements_json(part.type, part.elements), len(part.elements) == part.total
    # Without a field "value", an older release refuses a line that it would misread.
    data["value" if is_whole and part.type in ("set", "map") else "elements"] = elements
    data["content_type"] = CONTENT_TYPES[part.type]
    if not is_whole:
        data |= {"offset": part.offset, "total": part.total}
    if expires_at := as_datetime(part.expires_at_ms):
        data["expires_at"] = expires_at.isoformat()
    return data


def _lines_of_parts(bucket: _Line, key: bytes, parts: Iterable[_core.Got]) -> Iterator[_Line]:
    for got in parts:
        if part := Part.of(got):
            yield _line_of_part(bucket, key, part)
        else:
            found = dynakv.GetResult(key, got, dynakv.bytes_codec)
            yield from _lines_of(bucket, found, is_item=False)


def _bytes_in(data: Any, name: str) -> bytes:
    return str.encode(data[name]) if name in data else base64.b64decode(data[f"{name}_base64"])


def _place_in(number: int, text: bytes) -> _Place | None:
    """Return the bucket and key of a line; None for a last line that was cut short."""
    if not text.endswith(b"\n") and _LINE_START.startswith(text[: len(_LINE_START)]):
        return None
    try:
        data = json.loads(text)
        if "key" in data or "key_base64" in data:
            return _bytes_in(data, "bucket"), False, _bytes_in(data, "key")
        key = item_key(_bytes_in(data, "partition_key"), _bytes_in(data, "sort_key"))
        return _bytes_in(data, "bucket"), True, key
    except (KeyError, TypeError, OverflowError, ValueError, RecursionError):
        raise ConfigError(f"cannot continue: line {number} is not an export record") from None


def _cut_last_key(stream: IO[bytes]) -> tuple[_Place | None, set[bytes]]:
    """Drop an interrupted export's last key, which may be incomplete.

    Return the key before it, and the buckets that remain in the file.
    """
    last = kept = None
    offset = end = 0
    buckets: set[bytes] = set()
    for number, text in enumerate(stream, 1):
        place = _place_in(number, text)
        if place is not None and place != last:
            kept, last, end = last, place, offset
            buckets.update(kept[:1] if kept else ())
        offset += len(text)
    stream.seek(end)
    stream.truncate()
    return kept, buckets


def _resumed(stream: IO[bytes], client: dynakv.Client, names: Sequence[str]) -> _Place | None:
    """Return the last complete key of an interrupted export of these buckets."""
    last, present = _cut_last_key(stream)
    wanted = {name_bytes(name): name for name in names}
    passed = (it for it in wanted.keys() - present if last and it < last[0])
    if present - wanted.keys() or any(has_keys(client.bucket(wanted[it])) for it in passed):
        raise ConfigError(
            "cannot continue: the interrupted export has other buckets; repeat its --bucket "
            "options, or omit --continue"
        )
    return last


def _chosen_buckets(client: dynakv.Client, names: Sequence[str] | None) -> list[str]:
    """Return the buckets to export; one that nothing indicates is probably misspelt."""
    if not names:
        return client.buckets()
    for name in sorted(set(names) - {"default", *client.layout.buckets}):
        if not has_keys(client.bucket(name)):
            near: list[str] = []
            with suppress(DynakvError):  # this user may not be allowed to list them
                near = get_close_matches(name, client.buckets(), 1)
            raise ConfigError(
                f"there is no bucket {name!r}: it has no keys and no properties"
                + "".join(f"; did you mean {each!r}?" for each in near)
            )
    return sorted(set(names))


def _keys_after(
    client: dynakv.Client, names: Sequence[str], last: _Place | None, timeout: float
) -> Iterator[Iterator[_Line]]:
    """Yield the lines of each key: bucket by bucket, first the plain keys and then the items."""
    for name, is_item in product(sorted(names, key=name_bytes), (False, True)):
        keyspace = name_bytes(name), is_item
        if last and keyspace < last[:2]:
            continue
        after = last[2] if last and keyspace == last[:2] else None
        bucket = client.bucket(name, r=raised_r(dict(client.layout.properties(keyspace[0]))))
        fields = bytes_as_data("bucket", keyspace[0]) | {
            "bucket_kind": bucket_kind(bucket.properties)
        }
        if bucket.properties.single_partition and not is_item:
            keys = Containers(Requests(client._connection, timeout), name_bytes(name))
            yield from (_lines_of_parts(fields, *each) for each in keys.scan(after))
            continue
        for found in bucket._scan_items(after) if is_item else bucket.scan(after=after):
            yield _lines_of(fields, found, is_item=is_item)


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
    partial: Annotated[
        bool, typer.Option("--partial", help="Go on although some writes are still in hints.")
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
        layout = client.layout
        read = [dict(layout.properties(name_bytes(it))) for it in buckets or ("", *layout.buckets)]
        for missing in await_pending_writes(client._connection, read, timeout, partial=partial):
            say(f"dynakv: warning: the export is partial: {missing}", stderr=True)
        names = _chosen_buckets(client, buckets)
        # A shell that recodes the output would change every other character.
        is_ascii = (file == "-" or is_stream(file)) and not writes_utf8()
        total = None if buckets or resume else client.admin._estimate_keys()
        # A bar would overwrite the lines of an export to the same terminal.
        progress = Progress("exporting", total, hidden=file == "-" and sys.stdout.isatty())
        with _output(file, resume=resume) as stream, progress:
            last = _resumed(stream, client, names) if resume else None
            for lines in _keys_after(client, names, last, timeout):
                stream.writelines(
                    json_text(it, ascii_only=is_ascii).encode() + b"\n" for it in lines
                )
                count += 1
                progress(count)
    say(f"exported {counted(count, 'key')}", stderr=True)
