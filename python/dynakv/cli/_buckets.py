"""bucket list, create, set and defaults: the properties of buckets in a running cluster."""

from __future__ import annotations

import time
from typing import Annotated

import typer

import dynakv
from dynakv._admin.obstacles import obstacles
from dynakv._common.reading import by_name
from dynakv.cli._output import (
    At,
    Json,
    Timeout,
    connect,
    print_data,
    print_table,
    reports_errors,
    say,
)

__all__ = ["app"]

app = typer.Typer(help="Look at buckets, and change their properties.", no_args_is_help=True)

_LOOK_EVERY_S = 0.05

_Name = Annotated[str, typer.Argument(metavar="BUCKET")]
_N = Annotated[int | None, typer.Option("--n", help="Copies of each key.")]
_R = Annotated[str | None, typer.Option("--r", help='Owners that a read needs, "quorum" or "all".')]
_W = Annotated[str | None, typer.Option("--w", help="Owners that a write needs.")]
_Conflict = Annotated[str | None, typer.Option("--conflict", help='"siblings" or "lww".')]
_Sloppy = Annotated[
    bool | None, typer.Option("--sloppy/--strict", help="Whether nodes that stand in count.")
]
_Repair = Annotated[
    str | None, typer.Option("--read-repair", help='"off", "background" or "blocking".')
]


def _given(**options: str | int | None) -> dict[str, str | int]:
    return {name: value for name, value in options.items() if value is not None}


@app.command("list")
@reports_errors
def show(at: At = "127.0.0.1:7400", timeout: Timeout = 5.0, *, as_json: Json = False) -> None:
    """Show the buckets that have properties of their own, and what all others have."""
    with connect(at, timeout) as client:
        _print(client.layout, as_json=as_json)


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
    at: At = "127.0.0.1:7400",
    timeout: Timeout = 10.0,
    as_json: Json = False,
) -> None:
    """Give a bucket properties of its own. Its conflict can be chosen only now."""
    changes = _given(n=n, r=r, w=w, conflict=conflict, sloppy=sloppy, read_repair=read_repair)
    with connect(at, timeout) as client:
        layout = client.admin.create_bucket(bucket, timeout=timeout, **changes)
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
    at: At = "127.0.0.1:7400",
    timeout: Timeout = 10.0,
    as_json: Json = False,
) -> None:
    """Change properties of a bucket. Requests that are under way go on.

    Another n takes a while: "dynakv cluster wait" shows how far it is.
    """
    changes = _given(n=n, r=r, w=w, sloppy=sloppy, read_repair=read_repair)
    with connect(at, timeout) as client:
        layout = client.admin.set_bucket(bucket, timeout=timeout, **changes)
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
    at: At = "127.0.0.1:7400",
    timeout: Timeout = 10.0,
    as_json: Json = False,
) -> None:
    """Change the properties of all buckets that have none of their own; see "bucket set"."""
    changes = _given(n=n, r=r, w=w, sloppy=sloppy, read_repair=read_repair)
    with connect(at, timeout) as client:
        layout = client.admin.set_defaults(timeout=timeout, **changes)
        _report(client, layout, timeout, as_json=as_json)


def _now_and_then(now: int, then: int) -> str:
    return str(now) if now == then else f"{now}, soon {then}"


def _print(layout: dynakv.Layout, *, as_json: bool, without: list[str] | None = None) -> None:
    buckets = {name: layout.properties(name.encode()) for name in sorted(layout.buckets)}
    others = layout.properties(b"")
    if as_json:
        data = {"layout_version": layout.version, "buckets": buckets, "others": others}
        print_data(data if without is None else data | {"not_told": without})
        return
    rows = [(name, name.encode(), has) for name, has in buckets.items()]
    rows.append(("(all others)", b"", others))
    print_table(
        ["bucket", ">n", ">r", ">w", "conflict", "quorum", "read repair"],
        [
            [
                name,
                _now_and_then(has["n"], layout.coming_properties(key)["n"]),
                has["r"],
                has["w"],
                has["conflict"],
                "sloppy" if has["sloppy"] else "strict",
                has["read_repair"],
            ]
            for name, key, has in rows
        ],
    )


def _report(client: dynakv.Client, layout: dynakv.Layout, timeout: float, *, as_json: bool) -> None:
    """Wait until every node that answers has the layout, and name those that do not."""
    until = time.monotonic() + timeout
    while True:
        nodes = client.admin.status()
        behind = [node for node in nodes if node.layout_version < layout.version]
        if all(node.state == "down" for node in behind) or time.monotonic() > until:
            break
        time.sleep(_LOOK_EVERY_S)
    without = sorted((node.name for node in behind), key=by_name)
    _print(client.layout, as_json=as_json, without=without)
    if without and not as_json:
        say(f"{', '.join(without)} will hear of it when they are back", stderr=True)
    if without and not as_json and layout.stage == "moving":
        say("; ".join(["n cannot change until then", *obstacles(layout, nodes)]), stderr=True)
