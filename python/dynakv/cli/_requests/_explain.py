"""explain get, explain put, explain tombstone: how something came about."""

from __future__ import annotations

from typing import Annotated

import typer

import dynakv
from dynakv.cli._requests._data import BucketOption, CollectionOption, KeyArgument
from dynakv.cli._shared._connecting import connect
from dynakv.cli._shared._encodings import keys_in, text_as_bytes
from dynakv.cli._shared._errors import reports_errors
from dynakv.cli._shared._options import At, Json, Timeout
from dynakv.cli._shared._output import print_data, print_table, say
from dynakv.cli._shared._quorums import Mode, PriorQuorum, ReadQuorum, WriteQuorum, as_quorum

__all__ = ["app", "show_failure", "show_trace"]

app = typer.Typer(
    help="Trace a request, or show why a tombstone has not been removed.",
    no_args_is_help=True,
)


def show_trace(record: dynakv.Explain | None, outcome: str, *, as_json: bool) -> None:
    """Print a request's trace, if it has one, and its outcome."""
    if as_json:
        print_data({"outcome": outcome, "explain": record.data() if record else None})
        return
    if record is not None:
        mode = "strict" if record.strict else "sloppy"
        say(f"{record.operation} coordinated by {record.coordinator}, layout {record.layout}")
        say(f"owners {', '.join(record.owners)}; fallbacks {', '.join(record.fallbacks) or 'none'}")
        say(f"{mode} quorum of {record.required}")
        print_table(
            [">µs", "node", "event", "hint for", "detail"],
            [
                [f"{event.at_us:,}", event.node, event.event, event.target or "", event.detail]
                for event in record.events
            ],
        )
    say(outcome)


def show_failure(error: dynakv.QuorumError, *, as_json: bool) -> None:
    """Print the record of a request that failed; the caller prints the error."""
    if error.explain is not None and not as_json:
        show_trace(error.explain, "quorum not reached", as_json=False)


def _guarantee(*, strict: bool) -> str:
    if strict:
        return "strict: quorum reached with owners only"
    return "sloppy: quorum reached with fallback nodes"


@app.command()
@reports_errors
def get(
    key: KeyArgument,
    *,
    bucket: BucketOption = "default",
    collection: CollectionOption = None,
    r: ReadQuorum = None,
    sloppy: Mode = None,
    at: At = "127.0.0.1:7400",
    timeout: Timeout = 5.0,
    as_json: Json = False,
) -> None:
    """Read a key and show a timeline of the replicas' responses."""
    with connect(at, timeout) as client:
        values = keys_in(client.bucket(bucket), collection)
        try:
            found = values.get(
                text_as_bytes(key), r=as_quorum(r), sloppy=sloppy, timeout=timeout, explain=True
            )
        except dynakv.QuorumError as error:
            show_failure(error, as_json=as_json)
            raise
    count, kind = len(found.siblings), str(found.type).replace("_", " ")
    what = "no value" if count == 0 else f"a {kind}" if count == 1 else f"{count} siblings"
    show_trace(found.explain, f"{what}; {_guarantee(strict=found.strict)}", as_json=as_json)


@app.command()
@reports_errors
def put(
    key: KeyArgument,
    value: Annotated[str, typer.Argument(metavar="VALUE", help="The value to write.")],
    *,
    bucket: BucketOption = "default",
    collection: CollectionOption = None,
    r: PriorQuorum = None,
    w: WriteQuorum = None,
    sloppy: Mode = None,
    at: At = "127.0.0.1:7400",
    timeout: Timeout = 5.0,
    as_json: Json = False,
) -> None:
    """Write a value and show a timeline of the replicas' acknowledgements.

    This is a real write. Like dynakv put --overwrite, it replaces all values that a quorum read
    returns.
    """
    with connect(at, timeout) as client:
        values = keys_in(client.bucket(bucket), collection)
        try:
            wrote = values.put(
                text_as_bytes(key),
                text_as_bytes(value),
                overwrite=True,
                r=as_quorum(r),
                w=as_quorum(w),
                sloppy=sloppy,
                timeout=timeout,
                explain=True,
            )
        except dynakv.QuorumError as error:
            show_failure(error, as_json=as_json)
            raise
    hints = "".join(f", {each}" for each in wrote.hinted)
    held = f"acknowledged by {', '.join(wrote.acked) or 'no owner'}{hints}"
    show_trace(wrote.explain, f"{held}; {_guarantee(strict=wrote.strict)}", as_json=as_json)


@app.command()
@reports_errors
def tombstone(
    key: KeyArgument,
    *,
    bucket: BucketOption = "default",
    collection: CollectionOption = None,
    at: At = "127.0.0.1:7400",
    timeout: Timeout = 1.0,
    as_json: Json = False,
) -> None:
    """Show what blocks removal of a deleted key's tombstone."""
    with connect(at, max(timeout, 5.0)) as client:
        report = client.admin.explain_tombstone(
            text_as_bytes(key),
            bucket=bucket,
            timeout=timeout,
            collection=None if collection is None else text_as_bytes(collection),
        )
    if as_json:
        print_data({"holders": report.holders, "reasons": [list(each) for each in report.reasons]})
        return
    if not report.holders:
        say("no node has a tombstone for this key")
        return
    say(f"tombstone stored on {', '.join(report.holders)}")
    print_table(["node", "reason"], [list(each) for each in report.reasons])
    if not report.reasons:
        say("nothing blocks its removal; it will be reaped within a minute")
