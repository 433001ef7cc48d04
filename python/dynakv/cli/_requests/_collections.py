"""range and collections."""

from __future__ import annotations

from itertools import islice
from typing import Annotated

import typer

from dynakv.cli._requests._scan import (
    Limit,
    after_option,
    limit_of,
    print_key,
    start_key,
    values_as_data,
)
from dynakv.cli._shared._connecting import connect
from dynakv.cli._shared._encodings import bytes_as_data, text_as_bytes
from dynakv.cli._shared._errors import reports_errors
from dynakv.cli._shared._options import At, Json, Null, Timeout
from dynakv.cli._shared._output import print_data, print_fields, say
from dynakv.cli._shared._quorums import ReadQuorum, as_quorum

__all__ = ["collections", "read_range"]

_Bucket = Annotated[
    str, typer.Option("--bucket", metavar="NAME", help="Bucket that contains the collections.")
]


def _bound(text: str | None) -> bytes | None:
    return None if text is None else text_as_bytes(text)


@reports_errors
def read_range(
    partition_key: Annotated[
        str, typer.Argument(metavar="PARTITION_KEY", help="The collection to read.")
    ],
    *,
    bucket: _Bucket = "default",
    start: Annotated[
        str | None, typer.Option(metavar="KEY", help="Least sort key to list (included).")
    ] = None,
    stop: Annotated[
        str | None, typer.Option(metavar="KEY", help="Sort key at which to stop (excluded).")
    ] = None,
    prefix: Annotated[
        str,
        typer.Option("--prefix", metavar="PREFIX", help="List only sort keys with this prefix."),
    ] = "",
    reverse: Annotated[
        bool, typer.Option("--reverse", help="Begin with the greatest sort key.")
    ] = False,
    after: Annotated[
        str | None, typer.Option(metavar="KEY", help="Continue after this sort key.")
    ] = None,
    after_base64: Annotated[
        str | None,
        typer.Option(metavar="BASE64", help="Continue after this Base64-encoded sort key."),
    ] = None,
    limit: Limit = None,
    values: Annotated[bool, typer.Option("--values", help="Also print the values.")] = False,
    r: ReadQuorum = None,
    null: Null = False,
    at: At = "127.0.0.1:7400",
    timeout: Timeout = 5.0,
    as_json: Json = False,
) -> None:
    """List the items of a collection in the order of their sort keys.

    If more than --limit items match, the option that continues the list is printed on standard
    error.
    """
    if null and as_json:
        raise typer.BadParameter("-0 and --json are mutually exclusive")
    behind, name = start_key(after, after_base64), text_as_bytes(partition_key)
    limit = limit_of(limit)
    with connect(at, timeout, sessions=False) as client:
        collection = client.bucket(bucket, r=as_quorum(r), timeout=timeout).collection(name)
        items = collection.range(
            _bound(start),
            _bound(stop),
            prefix=text_as_bytes(prefix),
            after=behind,
            reverse=reverse,
            limit=limit and limit + 1,
        )
        last = b""
        shown = []
        for item in islice(items, limit):
            last = item.key
            if as_json:
                shown.append(values_as_data(item))
            else:
                print_key(item, values=values, null=null)
        has_more = next(items, None) is not None
    if as_json:
        more = bytes_as_data("after", last) if has_more else {}
        print_data({"bucket": bucket, **bytes_as_data("collection", name), "items": shown, **more})
    elif has_more:
        say(f"More items remain; go on with {after_option(last)}", stderr=True)


@reports_errors
def collections(
    *,
    bucket: _Bucket = "default",
    r: ReadQuorum = None,
    null: Null = False,
    at: At = "127.0.0.1:7400",
    timeout: Timeout = 5.0,
    as_json: Json = False,
) -> None:
    """List the partition keys of a bucket's collections in hash order."""
    if null and as_json:
        raise typer.BadParameter("-0 and --json are mutually exclusive")
    with connect(at, timeout, sessions=False) as client:
        keys = client.bucket(bucket).collections(r=as_quorum(r), timeout=timeout)
        if as_json:
            found = [bytes_as_data("collection", key) for key in keys]
            print_data({"bucket": bucket, "collections": found})
        else:
            for key in keys:
                print_fields(key, null=null)
