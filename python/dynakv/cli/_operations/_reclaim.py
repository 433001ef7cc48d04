"""reclaim: frees the disk space of deleted and replaced data."""

from __future__ import annotations

from typing import Annotated

import typer

from dynakv._common.reading import readable_size
from dynakv.cli._shared._connecting import connect
from dynakv.cli._shared._errors import FAILED, reports_errors
from dynakv.cli._shared._options import At, Json
from dynakv.cli._shared._output import print_data, say
from dynakv.cli._shared._progress import Progress

__all__ = ["reclaim"]


@reports_errors
def reclaim(
    nodes: Annotated[
        list[str] | None,
        typer.Argument(metavar="[NODE]...", help="Names of members. Default: all."),
    ] = None,
    *,
    at: At = "127.0.0.1:7400",
    as_json: Json = False,
) -> None:
    """Free the disk space of deleted and replaced data now.

    Nodes do this by themselves once such data exceeds 15 % of the live data. It rewrites all of a
    node's files, in small steps, while the node serves requests. Ctrl-C stops the waiting, but the
    nodes continue. The exit code is 1 if a node fails.
    """
    with connect(at) as client, Progress("reclaiming", unit="parts", hidden=as_json) as progress:
        outcomes = client.admin.reclaim_space(nodes or None, on_progress=progress.step)
    freed = {name: each for name, each in outcomes.items() if isinstance(each, int)}
    errors = {name: each.message for name, each in outcomes.items() if not isinstance(each, int)}
    if as_json:
        print_data({"freed_bytes": freed, "errors": errors})
    else:
        for name, size in freed.items():
            say(f"{name}: freed {readable_size(size)}")
        for name, message in errors.items():
            say(f"{name}: {message}", stderr=True)
    if errors:
        raise typer.Exit(FAILED)
