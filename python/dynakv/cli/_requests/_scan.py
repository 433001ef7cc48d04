"""scan, and what del does with --prefix."""

from __future__ import annotations

import base64
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from itertools import islice
from typing import Annotated, Any

import typer

import dynakv
from dynakv._admin.pending_writes import pending_writes
from dynakv._common.arguments import bucket_name
from dynakv._common.escapes import is_plain, quoted
from dynakv._common.reading import counted
from dynakv._import.typed_json import printed_value
from dynakv.cli._requests._bucket_hints import hint_at_collections, hint_at_empty_bucket
from dynakv.cli._shared._connecting import connect
from dynakv.cli._shared._encodings import bytes_as_data, expiry_as_data, text_as_bytes
from dynakv.cli._shared._errors import reports_errors
from dynakv.cli._shared._options import At, Json, Null, Timeout
from dynakv.cli._shared._output import print_data, print_fields, print_table, say, writes_utf8
from dynakv.cli._shared._progress import Progress
from dynakv.cli._shared._quorums import ReadQuorum, as_quorum

__all__ = [
    "Limit",
    "after_option",
    "delete_all",
    "limit_of",
    "listing_all",
    "print_key",
    "scan",
    "start_key",
    "values_as_data",
]

_TERMINAL_LIMIT = 1000

Limit = Annotated[
    int | None,
    typer.Option(
        "--limit",
        min=1,
        max=1 << 62,
        help=f"Maximum number to list. Default: {_TERMINAL_LIMIT:,} on a terminal, otherwise all.",
    ),
]


def limit_of(given: int | None) -> int | None:
    """Return how many results to list. A program that reads them would not notice a cut."""
    return given or (_TERMINAL_LIMIT if sys.stdout.isatty() else None)


def values_as_data(found: dynakv.GetResult[bytes]) -> dict[str, Any]:
    """Return a key and its values as plain data."""
    values = [
        bytes_as_data("value", printed_value(found, each)) | expiry_as_data(each)
        for each in found.siblings
    ]
    typed = {} if found.type == "value" else {"type": found.type}
    within = {} if found.collection is None else bytes_as_data("collection", found.collection)
    return {**within, **bytes_as_data("key", found.key), **typed, "values": values}


def start_key(after: str | None, after_base64: str | None) -> bytes | None:
    """Return the key that --after or --after-base64 gives."""
    if after_base64 is None:
        return None if after is None else text_as_bytes(after)
    if after is not None:
        raise typer.BadParameter("--after and --after-base64 are mutually exclusive")
    try:
        return base64.b64decode(after_base64, validate=True)
    except ValueError:
        raise typer.BadParameter(f"--after-base64 {after_base64!r} is not valid Base64") from None


def after_option(key: bytes) -> str:
    """Return the option that continues after a key, in a form that any shell passes on intact."""
    if is_plain(key) and (key.isascii() or writes_utf8()):
        return "--after '" + key.decode().replace("'", "'\\''") + "'"
    return f"--after-base64 {base64.b64encode(key).decode()}"


def print_key(found: dynakv.GetResult[bytes], *, values: bool, null: bool) -> None:
    """Print a key, and its values if they are wanted."""
    if found.collection is not None and null:
        raise dynakv.ConfigError(
            f"-0 cannot print the item {quoted(found.key)} of the collection "
            f"{quoted(found.collection)}, which would be taken for a key; use --json"
        )
    raws = [printed_value(found, sibling) for sibling in found.siblings] if values else []
    if null and raws:  # pairs, since the reader cannot know how many siblings follow
        for raw in raws:
            print_fields(found.key, raw, null=True)
    else:
        within = () if found.collection is None else (found.collection,)
        print_fields(*within, found.key, *raws, null=null)


@contextmanager
def listing_all(client: dynakv.Client, bucket: str, timeout: float) -> Iterator[None]:
    """Wait for hints before a block that scans, and fail after it if some were not delivered."""
    properties = dict(client.layout.properties(bucket_name(bucket)))
    missing = pending_writes(client._connection, [properties], timeout)
    yield
    if missing:
        raise dynakv.RequestTimeout(
            f"{missing}, so keys may have been omitted; run the command again when dynakv status "
            "shows no hints"
        )


def _print_sizes(bucket: str, sizes: list[dynakv.KeySize], *, as_json: bool) -> None:
    if as_json:
        keys = [bytes_as_data("key", it.key) | {"size": it.size, "items": it.items} for it in sizes]
        print_data({"bucket": bucket, "keys": keys})
    elif sizes:
        rows = [
            [
                f"{it.size:,}",
                quoted(it.key),
                "" if it.items is None else f"collection of {counted(it.items, 'item')}",
            ]
            for it in sizes
        ]
        print_table([">bytes", "key", ""], rows)


@reports_errors
def scan(
    prefix: Annotated[
        str,
        typer.Argument(
            metavar="PREFIX", help="List only keys with this prefix. Default: all keys."
        ),
    ] = "",
    *,
    bucket: Annotated[
        str, typer.Option("--bucket", metavar="NAME", help="Bucket to scan.")
    ] = "default",
    after: Annotated[
        str | None, typer.Option("--after", metavar="KEY", help="Continue after this key.")
    ] = None,
    after_base64: Annotated[
        str | None,
        typer.Option(
            "--after-base64",
            metavar="BASE64",
            help="Continue after this Base64-encoded key; for binary keys.",
        ),
    ] = None,
    limit: Limit = None,
    values: Annotated[bool, typer.Option("--values", help="Also print the values.")] = False,
    siblings: Annotated[
        bool,
        typer.Option(
            "--siblings",
            help="List only keys with several concurrent values, and then such items, each "
            "after its partition key.",
        ),
    ] = False,
    largest: Annotated[
        int | None,
        typer.Option(
            "--largest",
            metavar="N",
            min=1,
            help="Read the whole bucket, and list its N largest keys and collections.",
        ),
    ] = None,
    r: ReadQuorum = None,
    null: Null = False,
    at: At = "127.0.0.1:7400",
    timeout: Timeout = 5.0,
    as_json: Json = False,
) -> None:
    """List the keys of a bucket in hash order, or of a single-partition bucket in byte order.

    If more than --limit keys match, the option that continues the scan is printed on standard
    error.
    """
    if null and as_json:
        raise typer.BadParameter("-0 and --json are mutually exclusive")
    behind = start_key(after, after_base64)
    if largest is not None:
        if behind is not None or values or siblings or null or r is not None:
            raise typer.BadParameter(
                "--largest cannot be combined with --after, --values, --siblings, -r or -0"
            )
        with connect(at, timeout, sessions=False) as client, Progress("reading") as progress:
            sizes = client.admin.largest_keys(
                largest,
                bucket=bucket,
                prefix=text_as_bytes(prefix),
                timeout=timeout,
                on_progress=progress.step,
            )
            if not sizes:
                hint_at_empty_bucket(client, bucket)
        _print_sizes(bucket, sizes, as_json=as_json)
        return
    with connect(at, timeout) as client, listing_all(client, bucket, timeout):
        found = client.bucket(bucket).scan(
            text_as_bytes(prefix), after=behind, siblings=siblings, r=as_quorum(r), timeout=timeout
        )
        last = None
        shown = []
        for each in islice(found, limit_of(limit)):
            last = each
            if as_json:
                shown.append(values_as_data(each))
            else:
                print_key(each, values=values, null=null)
        has_more = next(found, None) is not None
        is_empty = last is None and behind is None and not siblings
        if is_empty and not hint_at_collections(client, bucket):
            hint_at_empty_bucket(client, bucket)
    # Only a key can be a cursor.
    cursor = last.key if has_more and last is not None and last.collection is None else None
    if as_json:
        more = bytes_as_data("after", cursor) if cursor else {"more": True} if has_more else {}
        print_data({"bucket": bucket, "keys": shown, **more})
    elif cursor:
        say(f"More keys remain; go on with {after_option(cursor)}", stderr=True)
    elif has_more:
        say("More items remain; raise --limit", stderr=True)


def delete_all(
    bucket: dynakv.Bucket[bytes] | dynakv.Collection[bytes],
    prefix: bytes,
    *,
    really: bool,
    total: int | None = None,
) -> list[bytes]:
    """Delete what a scan finds, and nothing that was written since; return the keys."""
    found = bucket.scan(prefix)
    keys: list[bytes] = []
    with Progress("deleting" if really else "listing", total) as progress:
        for key in bucket._delete_scanned(found) if really else (each.key for each in found):
            keys.append(key)
            progress(len(keys))
    return keys
