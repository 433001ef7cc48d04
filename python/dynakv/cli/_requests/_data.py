"""get and put."""

from __future__ import annotations

import sys
from datetime import datetime
from typing import Annotated, Any

import typer

import dynakv
from dynakv._common.escapes import printable, quoted
from dynakv._import.typed_json import printed_value
from dynakv.cli._requests._bucket_hints import hint_at_empty_bucket
from dynakv.cli._shared._connecting import connect
from dynakv.cli._shared._durations import parse_duration
from dynakv.cli._shared._encodings import (
    bytes_as_data,
    context_from_token,
    context_token,
    keys_in,
    text_as_bytes,
)
from dynakv.cli._shared._errors import CONFLICT, FAILED, reports_errors, sibling_advice
from dynakv.cli._shared._options import At, Json, Timeout
from dynakv.cli._shared._output import print_data, print_table, say
from dynakv.cli._shared._quorums import Mode, PriorQuorum, ReadQuorum, WriteQuorum, as_quorum

__all__ = [
    "BucketOption",
    "CollectionOption",
    "ContextOption",
    "KeyArgument",
    "get",
    "put",
    "show_siblings",
    "show_write",
]

KeyArgument = Annotated[str, typer.Argument(metavar="KEY", help="The key.")]
BucketOption = Annotated[
    str, typer.Option("--bucket", metavar="NAME", help="Bucket that contains the key.")
]
CollectionOption = Annotated[
    str | None,
    typer.Option(
        "--collection",
        metavar="PARTITION_KEY",
        help="Address an item of this collection; KEY is then its sort key.",
    ),
]
ContextOption = Annotated[
    str | None,
    typer.Option(
        "--context",
        metavar="TOKEN",
        help="Causal context printed by an earlier get or put. Only the values that it covers are "
        "replaced or deleted; in a crdt or strong bucket, a put fails if the key has others.",
    ),
]


def _iso(moment: datetime | None) -> str | None:
    return None if moment is None else moment.isoformat()


def _shown_time(moment: datetime | None, otherwise: str = "") -> str:
    return otherwise if moment is None else moment.isoformat(" ", "milliseconds")


def _sibling_data(
    result: dynakv.GetResult[bytes], sibling: dynakv.Sibling[bytes]
) -> dict[str, Any]:
    return {
        **bytes_as_data("value", printed_value(result, sibling)),
        "dot": str(sibling.dot),
        "written_at": _iso(sibling.written_at),
        "content_type": sibling.content_type,
        "expires_at": _iso(sibling.expires_at),
    }


def _result_data(result: dynakv.GetResult[bytes]) -> dict[str, Any]:
    data: dict[str, Any] = {
        **bytes_as_data("key", result.key),
        "exists": result.exists,
        "in_conflict": result.in_conflict,
        "answered": list(result.answered),
        "fallbacks": list(result.fallbacks),
        "strict": result.strict,
        "expires_at": _iso(result.expires_at),
        "ttl": result.ttl,
    }
    if len(result.siblings) == 1:
        data |= bytes_as_data("value", printed_value(result, result.siblings[0]))
    if result.type not in ("value", None):
        data["type"] = result.type
    siblings = [_sibling_data(result, sibling) for sibling in result.siblings]
    return data | {"siblings": siblings, "context": context_token(result.context)}


def show_siblings(result: dynakv.GetResult[bytes]) -> None:
    """Print them, a line each; with their expiry times if any has one."""
    expiring = any(sibling.expires_at for sibling in result.siblings)
    print_table(
        ["written at", *(["expires at"] if expiring else []), "dot", "value"],
        [
            [
                _shown_time(sibling.written_at),
                *([_shown_time(sibling.expires_at, "never")] if expiring else []),
                str(sibling.dot),
                quoted(printed_value(result, sibling)),
            ]
            for sibling in result.siblings
        ],
    )
    say(f"context {context_token(result.context)}")


def _show_value(found: dynakv.GetResult[bytes]) -> None:
    """Print a value: unchanged into a pipe, with control characters escaped on a terminal."""
    raw = printed_value(found, found.siblings[0])
    if sys.stdout.isatty():
        text = raw.decode(errors="surrogateescape").replace("\r\n", "\n").removesuffix("\n")
        print(printable(text, keep="\n\t"))
    else:
        sys.stdout.buffer.write(raw)
    sys.stdout.flush()
    if found.ttl is not None:
        say(f"expires at {_shown_time(found.expires_at)}, in {found.ttl:,.1f} s", stderr=True)


def _standard_input() -> bytes:
    try:
        return sys.stdin.buffer.read()
    except OSError as error:
        say(f"dynakv: cannot read standard input: {error.strerror}", stderr=True)
        raise typer.Exit(FAILED) from None


@reports_errors
def get(
    key: KeyArgument,
    *,
    siblings: Annotated[
        bool,
        typer.Option(
            "--siblings",
            help="Print the siblings as a table with the context, even if there is only one value.",
        ),
    ] = False,
    bucket: BucketOption = "default",
    collection: CollectionOption = None,
    r: ReadQuorum = None,
    sloppy: Mode = None,
    at: At = "127.0.0.1:7400",
    timeout: Timeout = 5.0,
    as_json: Json = False,
) -> None:
    """Read a key and print its value.

    If the key has several siblings, all of them are printed and the exit code is 4. If the key has
    no value, the exit code is 1. A set, map, list, sorted set or stream is printed as JSON.
    """
    with connect(at, timeout) as client:
        values = keys_in(client.bucket(bucket), collection)
        found = values._confirmed_get(
            text_as_bytes(key), r=as_quorum(r), sloppy=sloppy, timeout=timeout
        )
        if as_json:
            print_data(_result_data(found))
        elif not found.exists:
            say(f"dynakv: {quoted(found.key)} has no value", stderr=True)
            hint_at_empty_bucket(client, bucket)
        elif siblings or found.in_conflict:
            show_siblings(found)
        else:
            _show_value(found)
        if found.in_conflict:
            if not as_json:
                say(
                    f"{quoted(found.key)} has {len(found.siblings)} siblings; replace them with "
                    "dynakv resolve KEY, or dynakv put KEY VALUE --context TOKEN",
                    stderr=True,
                )
            raise typer.Exit(CONFLICT)
        if not found.exists:
            raise typer.Exit(FAILED)


@reports_errors
def put(
    key: KeyArgument,
    value: Annotated[
        str, typer.Argument(metavar="VALUE", help="The value, or - to read it from standard input.")
    ],
    *,
    context: ContextOption = None,
    overwrite: Annotated[
        bool, typer.Option("--overwrite", help="Replace all values that a quorum read returns.")
    ] = False,
    if_absent: Annotated[
        bool,
        typer.Option(
            "--if-absent",
            help="Write only if a quorum read finds no value; otherwise exit with code 4.",
        ),
    ] = False,
    ttl: Annotated[
        float | None,
        typer.Option(
            "--ttl",
            metavar="DURATION",
            parser=parse_duration,
            help="Expire the value after this time, in seconds or as in 5m. Default: no expiry.",
        ),
    ] = None,
    bucket: BucketOption = "default",
    collection: CollectionOption = None,
    r: PriorQuorum = None,
    w: WriteQuorum = None,
    sloppy: Mode = None,
    at: At = "127.0.0.1:7400",
    timeout: Timeout = 5.0,
    as_json: Json = False,
) -> None:
    """Write a value to a key.

    Each run of dynakv is a new session with no causal context. Without --context or --overwrite,
    the new value therefore becomes a sibling of any existing values.
    """
    raw = _standard_input() if value == "-" else text_as_bytes(value)
    with connect(at, timeout) as client, sibling_advice():
        values = keys_in(client.bucket(bucket), collection)
        wrote = values.put(
            text_as_bytes(key),
            raw,
            context=context_from_token(context),
            overwrite=overwrite,
            if_absent=if_absent,
            ttl=ttl,
            r=as_quorum(r),
            w=as_quorum(w),
            sloppy=sloppy,
            timeout=timeout,
        )
        show_write("written", key, wrote, as_json=as_json)


def show_write(what: str, key: str, wrote: dynakv.PutResult, *, as_json: bool) -> None:
    token = context_token(wrote.context)
    if as_json:
        print_data(
            {
                **bytes_as_data("key", text_as_bytes(key)),
                "acked": list(wrote.acked),
                "hinted": [each._asdict() for each in wrote.hinted],
                "strict": wrote.strict,
                "survivors": wrote.survivors,
                "dot": str(wrote.dot) if wrote.dot else None,
                "context": token,
            }
        )
    else:
        hints = "".join(f"; {each.node} stores a hint for {each.owner}" for each in wrote.hinted)
        say(f"{what}; acknowledged by {', '.join(wrote.acked) or 'no owner'}{hints}")
        say(f"context {token}")
