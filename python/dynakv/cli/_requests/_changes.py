"""changes."""

from __future__ import annotations

import sys
from pathlib import Path
from typing import Annotated

import typer

import dynakv
from dynakv._common.escapes import json_text, printable
from dynakv._import.typed_json import printed_value
from dynakv.cli._requests._scan import values_as_data
from dynakv.cli._shared._connecting import connect
from dynakv.cli._shared._errors import reports_errors
from dynakv.cli._shared._options import At, Timeout
from dynakv.cli._shared._output import print_fields, writes_utf8
from dynakv.cli._shared._replacement import is_stream, replacing

__all__ = ["changes"]

_CURSOR_BYTES_MAX = 1 << 20
# Each batch costs a sync of the cursor file.
_LIMIT = 1024


def _file_error(file: str, error: OSError) -> dynakv.ConfigError:
    return dynakv.ConfigError(f"cannot use the cursor file {printable(file)}: {error.strerror}")


def _load_cursor(file: str) -> str | None:
    if is_stream(file):
        raise dynakv.ConfigError(f"the cursor file {printable(file)} is not a regular file")
    try:
        with Path(file).open(encoding="utf-8-sig", errors="replace") as stream:
            return stream.read(_CURSOR_BYTES_MAX).strip() or None
    except FileNotFoundError:
        return None
    except OSError as error:
        raise _file_error(file, error) from None


def _save_cursor(file: str, cursor: str) -> None:
    try:
        with replacing(file, resume=False) as stream:
            stream.write(f"{cursor}\n".encode())
    except OSError as error:
        raise _file_error(file, error) from None


def _print_lines(batch: dynakv.ChangeBatch[bytes]) -> None:
    if batch.reset:
        print("reset")
    for change in batch:
        name = (change.key,) if change.collection is None else (change.collection, change.key)
        verb = ("put" if change.exists else "del") + ("" if change.collection is None else "-item")
        values = [printed_value(change, each) for each in change.siblings]
        print_fields(verb.encode(), *name, *values)


def _print_json(batch: dynakv.ChangeBatch[bytes]) -> None:
    data = {
        "reset": batch.reset,
        "changes": [values_as_data(change) for change in batch],
        "caught_up": batch.caught_up,
        "missing": batch.missing,
        "gaps": batch.gaps,
        "cursor": batch.cursor,
    }
    print(json_text(data, ascii_only=not writes_utf8()))


@reports_errors
def changes(
    *,
    bucket: Annotated[
        str, typer.Option("--bucket", metavar="NAME", help="Bucket to follow. It needs a feed.")
    ] = "default",
    cursor_file: Annotated[
        str | None,
        typer.Option(
            "--cursor-file",
            metavar="FILE",
            help="Continue from the cursor in this file, and replace it after each batch.",
        ),
    ] = None,
    follow: Annotated[bool, typer.Option("--follow", help="Wait for further changes.")] = False,
    existing: Annotated[
        bool,
        typer.Option(
            "--existing/--no-existing", help="Without a cursor, also print the present keys."
        ),
    ] = True,
    restart: Annotated[
        bool, typer.Option("--restart", help="Begin again with a reset if the cursor has expired.")
    ] = False,
    at: At = "127.0.0.1:7400",
    timeout: Timeout = 5.0,
    as_json: Annotated[
        bool, typer.Option("--json", help="Print one line of JSON for each batch.")
    ] = False,
) -> None:
    """Print the changes of a bucket's keys and items, until it has caught up.

    Each line is "reset", "put KEY VALUE..." or "del KEY", with tabs between the fields. For an
    item, "put-item" and "del-item" have the partition key before the sort key.
    """
    cursor = None if cursor_file is None else _load_cursor(cursor_file)
    with connect(at, timeout, sessions=False) as client:
        read = client.bucket(bucket).changes
        try:
            batches = read(
                cursor,
                existing=existing,
                follow=follow,
                restart=restart,
                limit=_LIMIT,
                timeout=timeout,
            )
        except dynakv.ConfigError as error:
            if cursor_file is None:
                raise
            raise dynakv.ConfigError(f"{printable(cursor_file)}: {error.message}") from None
        for batch in batches:
            (_print_json if as_json else _print_lines)(batch)
            sys.stdout.flush()
            if cursor_file is not None and batch.cursor != cursor:
                _save_cursor(cursor_file, cursor := batch.cursor)
