"""del."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Annotated

import typer

from dynakv._common.reading import counted
from dynakv.cli._requests._bucket_hints import stats_if_available
from dynakv.cli._requests._data import BucketOption, CollectionOption, ContextOption, show_write
from dynakv.cli._requests._scan import delete_all, listing_all
from dynakv.cli._shared._connecting import connect
from dynakv.cli._shared._encodings import (
    bytes_as_data,
    context_from_token,
    keys_in,
    text_as_bytes,
)
from dynakv.cli._shared._errors import reports_errors
from dynakv.cli._shared._options import At, Json, Null, Timeout
from dynakv.cli._shared._output import print_data, print_fields, say
from dynakv.cli._shared._quorums import Mode, PriorQuorum, WriteQuorum, as_quorum

__all__ = ["delete"]


@reports_errors
def delete(
    key: Annotated[
        str | None,
        typer.Argument(
            metavar="KEY", show_default=False, help="The key to delete. Omit it with --prefix."
        ),
    ] = None,
    *,
    prefix: Annotated[
        str | None,
        typer.Option(
            "--prefix",
            metavar="PREFIX",
            help="Delete all keys with this prefix. Without --yes, the keys are only listed.",
        ),
    ] = None,
    yes: Annotated[
        bool, typer.Option("--yes", help="Confirm the deletion of the keys that match --prefix.")
    ] = False,
    null: Null = False,
    context: ContextOption = None,
    bucket: BucketOption = "default",
    collection: CollectionOption = None,
    r: PriorQuorum = None,
    w: WriteQuorum = None,
    sloppy: Mode = None,
    at: At = "127.0.0.1:7400",
    timeout: Timeout = 5.0,
    as_json: Json = False,
) -> None:
    """Delete a key, or all keys with a prefix.

    With --context, only the values that the context covers are deleted. Otherwise the values that a
    quorum read returns are deleted.
    """
    if (key is None) == (prefix is None):
        raise typer.BadParameter("specify either a KEY or --prefix")
    if null and (as_json or prefix is None):
        raise typer.BadParameter("-0 requires --prefix and cannot be combined with --json")
    with connect(at, timeout) as client:
        values = keys_in(
            client.bucket(bucket, r=as_quorum(r), w=as_quorum(w), sloppy=sloppy, timeout=timeout),
            collection,
        )
        if key is None:
            stats = {} if prefix or collection else stats_if_available(client, bucket, timeout)
            total = stats[bucket].keys if stats else None
            with listing_all(client, bucket, timeout):
                keys = delete_all(values, text_as_bytes(prefix or ""), really=yes, total=total)
            _show_deleted(keys, really=yes, null=null, as_json=as_json)
            return
        wrote = values.delete(text_as_bytes(key), context=context_from_token(context))
        left = f", except {counted(wrote.survivors, 'newer value')}" if wrote.survivors else ""
        show_write(f"deleted{left}", key, wrote, as_json=as_json)


def _show_deleted(keys: Sequence[bytes], *, really: bool, null: bool, as_json: bool) -> None:
    if as_json:
        print_data({"deleted": really, "keys": [bytes_as_data("key", key) for key in keys]})
        return
    if really:
        say(f"deleted {counted(len(keys), 'key')}", stderr=null)
        return
    for key in keys:
        print_fields(key, null=null)
    say(f"{counted(len(keys), 'key')}; nothing was deleted: add --yes to delete", stderr=True)
