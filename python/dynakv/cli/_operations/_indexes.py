"""index create, drop and list."""

from __future__ import annotations

import warnings
from typing import Annotated

import typer

import dynakv
from dynakv.cli._shared._connecting import connect
from dynakv.cli._shared._errors import reports_errors
from dynakv.cli._shared._options import At, Json, Timeout
from dynakv.cli._shared._output import print_data, print_table, say
from dynakv.cli._shared._progress import Progress

__all__ = ["app"]

app = typer.Typer(help="Manage the indexes that dynakv find uses.", no_args_is_help=True)

_Bucket = Annotated[str, typer.Argument(metavar="BUCKET", help="Bucket with JSON values.")]
_Index = Annotated[
    str,
    typer.Argument(
        metavar="FIELDS",
        help="Up to four fields, such as customer,placed:time or address.city,total:decimal.",
    ),
]


@app.command()
@reports_errors
def create(
    bucket: _Bucket,
    index: _Index,
    *,
    wait: Annotated[bool, typer.Option(help="Return only when queries succeed.")] = True,
    at: At = "127.0.0.1:7400",
    timeout: Timeout = 10.0,
    as_json: Json = False,
) -> None:
    """Index fields of a bucket's records, unless that index exists.

    The nodes go on building it if this command is interrupted.
    """
    with (
        connect(at, timeout) as client,
        Progress("building", unit="slots") as progress,
        warnings.catch_warnings(record=True) as caught,
    ):
        warnings.simplefilter("always", dynakv.UsageWarning)
        client.admin.create_index(bucket, index, wait=wait, timeout=timeout, progress=progress)
    for each in caught:
        say(f"warning: {each.message}", stderr=True)
    if as_json:
        print_data({"bucket": bucket, "index": index, "ready": wait})
    else:
        say(f"The index {index!r} of bucket {bucket!r} {'is ready' if wait else 'exists'}")


@app.command()
@reports_errors
def drop(
    bucket: _Bucket,
    index: _Index,
    *,
    at: At = "127.0.0.1:7400",
    timeout: Timeout = 10.0,
    as_json: Json = False,
) -> None:
    """Remove an index. The records stay."""
    with connect(at, timeout) as client:
        if not client.admin.drop_index(bucket, index, timeout=timeout):
            raise dynakv.ConfigError(
                f"bucket {bucket!r} has no index {index!r}; see dynakv index list"
            )
    if as_json:
        print_data({"bucket": bucket, "index": index, "dropped": True})
    else:
        say(f"Dropped the index {index!r} of bucket {bucket!r}")


@app.command("list")
@reports_errors
def show(
    bucket: Annotated[
        str | None, typer.Argument(metavar="BUCKET", help="Default: all buckets.")
    ] = None,
    *,
    at: At = "127.0.0.1:7400",
    timeout: Timeout = 1.0,
    as_json: Json = False,
) -> None:
    """List the indexes, and the nodes that are still building each."""
    with connect(at, timeout) as client:
        names = [name for name in client.admin.buckets(timeout=timeout) if bucket in (None, name)]
        listed = [(name, index) for name in names for index in client.layout.indexes(name.encode())]
        unbuilt = [it for it in client.admin.activity(timeout=timeout).indexes if it.slots_unbuilt]
    rows = [
        (*each, [it.node for it in unbuilt if (it.bucket, it.index) == each]) for each in listed
    ]
    if as_json:
        print_data({"indexes": [{"bucket": b, "index": i, "building": on} for b, i, on in rows]})
    elif rows:
        print_table(
            ["bucket", "index", "building on"], [[b, i, ", ".join(on)] for b, i, on in rows]
        )
    else:
        say("There are no indexes; dynakv index create BUCKET FIELDS makes one")
