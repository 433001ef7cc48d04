"""The bucket commands: list, create, set, defaults, clear and drop."""

from __future__ import annotations

import sys
import time
from dataclasses import asdict
from typing import Annotated

import typer
from rich.filesize import decimal

import dynakv
from dynakv._admin.local_quorums import local_quorum_warning
from dynakv._admin.obstacles import obstacles
from dynakv._common.escapes import printable
from dynakv._common.names import name_bytes
from dynakv._common.reading import by_name, counted
from dynakv.cli._operations._recount import recount
from dynakv.cli._requests._bucket_hints import stats_if_available
from dynakv.cli._shared._connecting import connect
from dynakv.cli._shared._errors import FAILED, reports_errors
from dynakv.cli._shared._options import At, Json, Timeout
from dynakv.cli._shared._output import print_data, print_table, say
from dynakv.cli._shared._progress import Progress
from dynakv.cli._transfer._keep import copy

__all__ = ["app"]

app = typer.Typer(help="List, configure, copy, clear and drop buckets.", no_args_is_help=True)

_LOOK_EVERY_S = 0.05

_Name = Annotated[str, typer.Argument(metavar="BUCKET", help="Bucket name.")]
_N = Annotated[
    int | None, typer.Option("--n", help="Replication factor: the number of replicas of each key.")
]
_R = Annotated[
    str | None, typer.Option("--r", help="Read quorum: a number of replicas, quorum or all.")
]
_W = Annotated[
    str | None, typer.Option("--w", help="Write quorum: a number of replicas, quorum or all.")
]
_Conflict = Annotated[
    str | None,
    typer.Option(
        "--conflict",
        help="Conflict handling: siblings keeps all concurrent values; lww (last write wins) keeps "
        "the one with the latest timestamp; crdt holds counters, sets and maps, which the nodes "
        "merge; strong is linearizable, and adds locks and transactions.",
    ),
]
_Sloppy = Annotated[
    bool | None,
    typer.Option(
        "--sloppy/--strict",
        help="Count fallback nodes towards quorums (sloppy), or only owners (strict).",
    ),
]
_Repair = Annotated[
    str | None,
    typer.Option(
        "--read-repair",
        help="Read repair mode: off, background (after the reply) or blocking (before the reply).",
    ),
]
_Feed = Annotated[
    str | None,
    typer.Option(
        "--feed",
        metavar="SIZE",
        help="Size of the change feed's journal on each node, from 1MiB to 64GiB, or off.",
    ),
]
_Yes = Annotated[bool, typer.Option("--yes", help="Do not ask for confirmation.")]
_Force = Annotated[
    bool,
    typer.Option(
        "--force",
        help="Proceed although the unreachable members could form a write quorum. Use it only if "
        "they are really down.",
    ),
]
_Overfill = Annotated[
    bool, typer.Option("--force", help="Raise --n although the replicas do not fit on the disks.")
]


def _given(**options: str | int | None) -> dict[str, str | int]:
    return {name: value for name, value in options.items() if value is not None}


@app.command("list")
@reports_errors
def show(at: At = "127.0.0.1:7400", timeout: Timeout = 5.0, *, as_json: Json = False) -> None:
    """List the buckets that have data or their own properties, with estimates of their size.

    Each key counts once, however many replicas it has. The last row shows the default properties.
    """
    with connect(at, timeout) as client:
        try:
            stats = client.admin.bucket_stats(timeout=timeout)
        except dynakv.AuthError as error:
            say(f"Only buckets with their own properties are listed: {error}", stderr=True)
            stats = None
        _print(client.layout, as_json=as_json, stats=stats)
    partial = [name for name, each in (stats or {}).items() if each.coverage < 1]
    if partial and not as_json:
        say("~ extrapolated: some owners are unreachable, recovering or counting", stderr=True)


@app.command()
@reports_errors
def create(
    bucket: _Name,
    n: _N = None,
    r: _R = None,
    w: _W = None,
    conflict: _Conflict = None,
    sloppy: _Sloppy = None,
    read_repair: _Repair = None,
    *,
    single_partition: Annotated[
        bool,
        typer.Option(
            "--single-partition",
            help="Keep a strong bucket in one partition, so that transactions can span its keys.",
        ),
    ] = False,
    feed: _Feed = None,
    at: At = "127.0.0.1:7400",
    timeout: Timeout = 10.0,
    as_json: Json = False,
) -> None:
    """Create a bucket with its own properties.

    Omitted properties take the cluster's defaults. The conflict mode can be chosen only now, while
    the bucket has no keys.
    """
    changes = _given(n=n, r=r, w=w, conflict=conflict, sloppy=sloppy, read_repair=read_repair)
    changes |= _given(single_partition=single_partition or None, feed=feed)
    with connect(at, timeout) as client:
        layout = client.admin.create_bucket(bucket, exist_ok=False, timeout=timeout, **changes)
        _warn_about_n(layout, n)
        _report(client, layout, timeout, as_json=as_json)


@app.command("set")
@reports_errors
def change(
    bucket: _Name,
    n: _N = None,
    r: _R = None,
    w: _W = None,
    sloppy: _Sloppy = None,
    read_repair: _Repair = None,
    *,
    feed: _Feed = None,
    force: _Overfill = False,
    at: At = "127.0.0.1:7400",
    timeout: Timeout = 10.0,
    as_json: Json = False,
) -> None:
    """Change a bucket's properties while the cluster serves requests.

    A change of --n moves data in the background; follow its progress with dynakv cluster wait.
    """
    changes = _given(n=n, r=r, w=w, sloppy=sloppy, read_repair=read_repair, feed=feed)
    with connect(at, timeout) as client:
        layout = client.admin.set_bucket(bucket, force=force, timeout=timeout, **changes)
        _warn_about_n(layout, n)
        _report(client, layout, timeout, as_json=as_json)


@app.command()
@reports_errors
def defaults(
    n: _N = None,
    r: _R = None,
    w: _W = None,
    sloppy: _Sloppy = None,
    read_repair: _Repair = None,
    *,
    force: _Overfill = False,
    at: At = "127.0.0.1:7400",
    timeout: Timeout = 10.0,
    as_json: Json = False,
) -> None:
    """Change the default properties, used by all buckets that have none of their own.

    The change is applied online, as with dynakv bucket set.
    """
    changes = _given(n=n, r=r, w=w, sloppy=sloppy, read_repair=read_repair)
    with connect(at, timeout) as client:
        layout = client.admin.set_defaults(force=force, timeout=timeout, **changes)
        _warn_about_n(layout, n)
        _report(client, layout, timeout, as_json=as_json)


@app.command()
@reports_errors
def clear(
    bucket: _Name,
    *,
    yes: _Yes = False,
    force: _Force = False,
    at: At = "127.0.0.1:7400",
    timeout: Timeout = 10.0,
    as_json: Json = False,
) -> None:
    """Permanently remove all keys of a bucket, and keep its properties.

    A node that is down erases its data when it reconnects.
    """
    _require_terminal(yes=yes)
    with connect(at, timeout) as client:
        _announce(client, "clear", bucket, timeout, yes=yes)
        with Progress("erasing", unit="slots") as progress:
            result = client.admin.clear_bucket(
                bucket, force=force, timeout=timeout, progress=progress
            )
    _report_removal("cleared", bucket, result, as_json=as_json)


@app.command()
@reports_errors
def drop(
    bucket: _Name,
    *,
    yes: _Yes = False,
    force: _Force = False,
    at: At = "127.0.0.1:7400",
    timeout: Timeout = 10.0,
    as_json: Json = False,
) -> None:
    """Permanently remove all keys of a bucket, and its properties.

    The name can be used again at once. A node that is down erases its data when it reconnects.
    """
    _require_terminal(yes=yes)
    with connect(at, timeout) as client:
        _announce(client, "drop", bucket, timeout, yes=yes)
        with Progress("erasing", unit="slots") as progress:
            result = client.admin.drop_bucket(
                bucket, force=force, timeout=timeout, progress=progress
            )
    _report_removal("dropped", bucket, result, as_json=as_json)


@app.command("accept-loss")
@reports_errors
def accept_loss(
    bucket: _Name,
    *,
    yes: _Yes = False,
    at: At = "127.0.0.1:7400",
    timeout: Timeout = 10.0,
    as_json: Json = False,
) -> None:
    """Let a strong bucket resume after a majority of some partitions' owners lost their data.

    Those partitions continue with what their owners have left. First start every member that
    is down, or declare it dead.
    """
    _require_terminal(yes=yes)
    with connect(at, timeout) as client:
        if not yes:
            say(f"Acknowledged writes to bucket '{printable(bucket)}' may be lost.", stderr=True)
            if not typer.confirm("Accept the loss?", err=True):
                say("Nothing was changed.", stderr=True)
                raise typer.Exit(FAILED)
        _report(client, client.admin.accept_loss(bucket, timeout=timeout), timeout, as_json=as_json)


app.command("copy")(copy)
app.command("recount")(recount)


def _require_terminal(*, yes: bool) -> None:
    if not yes and not sys.stdin.isatty():
        raise typer.BadParameter("cannot ask for confirmation without a terminal; add --yes")


def _announce(client: dynakv.Client, verb: str, bucket: str, timeout: float, *, yes: bool) -> None:
    """Warn if the name looks misspelt, and ask for confirmation unless `yes` is set."""
    stats = stats_if_available(client, bucket, timeout)
    is_empty = bool(stats) and stats[bucket].coverage == 1 and stats[bucket].bytes == 0
    if is_empty and bucket not in client.layout.buckets:
        say(f"warning: bucket '{printable(bucket)}' has no data and no properties", stderr=True)
    if yes:
        return
    keys = f"about {counted(stats[bucket].keys, 'key')}" if stats else "all keys"
    say(f"This permanently removes {keys} from bucket '{printable(bucket)}'.", stderr=True)
    if not typer.confirm(f"{verb.capitalize()} the bucket?", err=True):
        say("Nothing was removed.", stderr=True)
        raise typer.Exit(FAILED)


def _report_removal(done: str, bucket: str, result: dynakv.ClearResult, *, as_json: bool) -> None:
    if as_json:
        print_data({done: bucket, **asdict(result)})
        return
    say(f"{done} bucket '{printable(bucket)}'")
    if result.pending:
        names = ", ".join(result.pending)
        say(f"{names} did not confirm, and will erase the data in the background", stderr=True)


def _now_and_then(now: int, then: int) -> str:
    return str(now) if now == then else f"{now}, changing to {then}"


def _size_cells(stats: dynakv.BucketStats | None) -> list[str]:
    if stats is None:
        return [""] * 4
    counts = [f"{each:,}" for each in (stats.keys, stats.tombstones, stats.keys_with_siblings)]
    counts.insert(1, decimal(stats.bytes))
    return [f"~{each}" if stats.coverage < 1 else each for each in counts]


def _property_cells(layout: dynakv.Layout, bucket: bytes) -> list[str]:
    has = layout.properties(bucket)
    return [
        _now_and_then(has["n"], layout.coming_properties(bucket)["n"]),
        has["r"],
        has["w"],
        has["conflict"] + (", single partition" if has.get("single_partition") else ""),
        "sloppy" if has["sloppy"] else "strict",
        has["read_repair"],
    ]


def _print(
    layout: dynakv.Layout,
    *,
    as_json: bool,
    without: list[str] | None = None,
    stats: dict[str, dynakv.BucketStats] | None = None,
) -> None:
    buckets = {name: layout.properties(name.encode()) for name in sorted(layout.buckets)}
    if as_json:
        others = layout.properties(b"")
        data = {"layout_version": layout.version, "buckets": buckets, "others": others}
        if stats is not None:
            data["stats"] = {  # backslash escapes could give two buckets one key
                name_bytes(name).decode(errors="surrogateescape"): asdict(each)
                for name, each in stats.items()
            }
        print_data(data if without is None else data | {"not_told": without})
        return
    columns = ["bucket", ">n", ">r", ">w", "conflict", "quorum", "read repair"]
    rows = [
        [name, *_property_cells(layout, name.encode() if name in buckets else b"")]
        for name in sorted({*buckets, *(stats or ())})
    ]
    defaults = ["(all others)", *_property_cells(layout, b"")]
    if feeds := {name: has["feed"] for name, has in buckets.items() if "feed" in has}:
        columns.append(">feed")
        for row in (*rows, defaults):
            row.append(feeds.get(row[0], "off"))
    if stats:
        columns += [">keys", ">size", ">tombstones", ">siblings"]
        rows = [[*row, *_size_cells(stats.get(row[0]))] for row in rows]
    print_table(columns, [*rows, defaults + (_size_cells(None) if stats else [])])


def _warn_about_n(layout: dynakv.Layout, n: int | None) -> None:
    if n is not None and (warning := local_quorum_warning(layout)):
        say(f"warning: {warning}", stderr=True)


def _report(client: dynakv.Client, layout: dynakv.Layout, timeout: float, *, as_json: bool) -> None:
    """Wait until every node that answers has the layout, and name those that do not."""
    until = time.monotonic() + timeout
    while True:
        nodes = client.admin.status()
        behind = [node for node in nodes if node.layout_version < layout.version]
        if all(node.state == "down" for node in behind) or time.monotonic() > until:
            break
        time.sleep(_LOOK_EVERY_S)
    without = sorted((node.name for node in behind if not node.seen_by_peers), key=by_name)
    _print(client.layout, as_json=as_json, without=without)
    if without and not as_json:
        say(f"{', '.join(without)} will receive the change after reconnecting", stderr=True)
    if without and not as_json and layout.stage == "moving":
        say("; ".join(["n cannot change until then", *obstacles(layout, nodes)]), stderr=True)
