"""resolve: end a conflict by hand."""

from __future__ import annotations

from typing import Annotated

import typer

from dynakv._common.reading import counted
from dynakv._import.importer import raw_bucket
from dynakv.cli._requests._data import BucketOption, CollectionOption, KeyArgument, show_siblings
from dynakv.cli._shared._connecting import connect
from dynakv.cli._shared._durations import parse_duration
from dynakv.cli._shared._encodings import bytes_as_data, keys_in, text_as_bytes
from dynakv.cli._shared._errors import CONFLICT, FAILED, reports_errors
from dynakv.cli._shared._options import At, Json, Timeout
from dynakv.cli._shared._output import print_data, say

__all__ = ["resolve"]


@reports_errors
def resolve(
    key: KeyArgument,
    *,
    pick: Annotated[
        int | None,
        typer.Option(
            "--pick", metavar="N", help="Keep the Nth sibling in the listing, counting from 1."
        ),
    ] = None,
    value: Annotated[
        str | None,
        typer.Option("--value", metavar="TEXT", help="Replace all siblings with this value."),
    ] = None,
    ttl: Annotated[
        float | None,
        typer.Option(
            "--ttl",
            metavar="DURATION",
            parser=parse_duration,
            help="Set a new TTL, in seconds or as in 5m. Default: keep the existing expiry.",
        ),
    ] = None,
    bucket: BucketOption = "default",
    collection: CollectionOption = None,
    at: At = "127.0.0.1:7400",
    timeout: Timeout = 5.0,
    as_json: Json = False,
) -> None:
    """Resolve a conflict by replacing a key's siblings with one value.

    Without --pick or --value, the siblings are listed and the exit code is 4. With --pick, the
    value keeps its own expiry. With --value, it expires when the last sibling would have, or never
    if any sibling is permanent.
    """
    if pick is not None and value is not None:
        raise typer.BadParameter("--pick and --value are mutually exclusive")
    with connect(at, timeout) as client:
        entries = keys_in(client.bucket(bucket, timeout=timeout), collection)
        entries._options = entries._options._of_owners  # one owner may lack a sibling
        found = entries.get(text_as_bytes(key))
        if value is not None:
            chosen, expires_at = text_as_bytes(value), found.expires_at
            types = {sibling.content_type for sibling in found.siblings}
            content_type = types.pop() if len(types) == 1 else ""
        elif pick is not None:
            if not 1 <= pick <= len(found.siblings):
                raise typer.BadParameter(
                    f"--pick {pick} is out of range: the key has "
                    f"{counted(len(found.siblings), 'value')}"
                )
            picked = found.siblings[pick - 1]
            chosen, expires_at, content_type = picked.raw, picked.expires_at, picked.content_type
        elif found.in_conflict:
            show_siblings(found)
            say(
                "Keep one with --pick N (counting from 1), or set a new value with --value.",
                stderr=True,
            )
            raise typer.Exit(CONFLICT)
        else:
            say("The key has no conflict.", stderr=True)
            raise typer.Exit(0 if found.exists else FAILED)
        # A value that came meanwhile is not in the context, and stays.
        keys_in(raw_bucket(client, bucket, content_type), collection).put(
            found.key,
            chosen,
            context=found.context,
            ttl=ttl,
            expires_at=expires_at if ttl is None else None,
            timeout=timeout,
        )
        left = len(entries.get(text_as_bytes(key)).siblings)
    if as_json:
        print_data({**bytes_as_data("value", chosen), "siblings": left})
    elif left > 1:
        say("A concurrent write added a sibling; run dynakv resolve again.", stderr=True)
        raise typer.Exit(CONFLICT)
