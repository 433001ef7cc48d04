"""repair: when nodes were last found to hold the same, and how the rest goes on."""

from __future__ import annotations

import time
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Annotated, Any

import typer

import dynakv
from dynakv._admin.disk_health import corruption
from dynakv._common.clock import monotonic
from dynakv._common.reading import by_name
from dynakv._server.status import equal_ago_of_pairs
from dynakv.cli._operations._repair_progress import Progress
from dynakv.cli._shared._connecting import connect
from dynakv.cli._shared._errors import reports_errors
from dynakv.cli._shared._options import At, Json
from dynakv.cli._shared._output import print_data, print_table, say

__all__ = ["repair"]

_LOOK_EVERY_S = 0.2
_NAMED_KEYS_MAX = 100


@dataclass(frozen=True)
class _Finding:
    """What one look at the cluster has found."""

    summary: str
    left: str  # what is not equal yet; "" = nothing
    data: dict[str, Any] = field(default_factory=dict)
    rows: list[list[str]] = field(default_factory=list)
    corruption: list[str] = field(default_factory=list)  # no waiting ends it


@reports_errors
def repair(
    hosts: Annotated[
        list[str] | None,
        typer.Argument(
            metavar="[HOST:PORT]...", help="Addresses of cluster nodes; an alternative to --at."
        ),
    ] = None,
    *,
    at: At = "127.0.0.1:7400",
    slot: Annotated[
        int | None,
        typer.Option("--slot", metavar="SLOT", help="Compare the owners of this slot now."),
    ] = None,
    wait: Annotated[
        bool,
        typer.Option(
            "--wait",
            help="Wait until all replicas have been verified to be in sync since the command "
            "started.",
        ),
    ] = False,
    timeout: Annotated[
        float,
        typer.Option(
            "--timeout", metavar="SECONDS", min=0.001, help="Time limit for --wait, in seconds."
        ),
    ] = 60.0,
    as_json: Json = False,
) -> None:
    """Show when anti-entropy last found each pair of nodes in sync.

    Nodes repair divergent replicas automatically in the background; this command only reports the
    progress. --wait fails at once if a node has a corrupt file.
    """
    with connect(hosts or at) as client:
        look = _pairs_of(client, Progress(client) if wait else None)
        if slot is not None:
            look = _owners_of(client, slot)
        found = _wait(look, timeout, tells=not as_json) if wait else look()
    if as_json:
        print_data(found.data)
    elif found.rows:
        print_table(["nodes", "last in sync"], found.rows)
    else:
        say(found.summary)
    for warning in found.corruption:
        say(f"warning: {warning}", stderr=True)


def _wait(look: Callable[[], _Finding], timeout: float, *, tells: bool) -> _Finding:
    """Return when nothing is left."""
    began = monotonic()
    told = None
    while True:
        try:
            found = look()
        except (dynakv.NoNodesAvailable, dynakv.RequestTimeout) as error:  # it may come back
            found = _Finding(error.message, error.message)
        if tells and found.summary != told:
            say(found.summary, stderr=True)
            told = found.summary
        if found.corruption:
            raise dynakv.CorruptionError("; ".join(found.corruption))
        if not found.left:
            return found
        if monotonic() - began > timeout:
            raise dynakv.RequestTimeout(f"not in sync within {timeout:g} s: {found.left}")
        time.sleep(_LOOK_EVERY_S)


def _owners_of(client: dynakv.Client, slot: int) -> Callable[[], _Finding]:
    def look() -> _Finding:
        found = client.admin.merkle(slot, limit=_NAMED_KEYS_MAX)
        summary = f"slot {slot:,} on {', '.join(found.nodes)}: "
        count = f"{len(found.keys):,}{'' if found.complete else ' or more'}"
        summary += "in sync" if found.equal else f"divergent keys: {count}"
        data = {
            "slot": slot,
            "nodes": found.nodes,
            "equal": found.equal,
            "differing": len(found.keys),
            "complete": found.complete,
        }
        return _Finding(summary, "" if found.equal else summary, data)

    return look


def _pairs_of(client: dynakv.Client, progress: Progress | None) -> Callable[[], _Finding]:
    """Look at all pairs of nodes: what was found equal after this call is not left."""
    began = monotonic()

    def look() -> _Finding:
        since = monotonic() - began
        statuses = sorted(client.admin.status(), key=lambda node: by_name(node.name))
        pairs = equal_ago_of_pairs(statuses)
        left = [pair for pair, ago in pairs.items() if ago is None or ago > since]
        summary = f"{len(pairs) - len(left)} of {len(pairs)} pairs are in sync"
        if progress is not None:
            summary = "; ".join([summary, *progress.details(statuses, left)])
        return _Finding(
            summary,
            ", ".join(" and ".join(pair) for pair in left),
            {"pairs": [{"nodes": pair, "equal_ago": ago} for pair, ago in pairs.items()]},
            [
                [" and ".join(pair), "not yet" if ago is None else f"{ago:.0f} s ago"]
                for pair, ago in pairs.items()
            ],
            [str(each) for each in corruption(statuses)],
        )

    return look
