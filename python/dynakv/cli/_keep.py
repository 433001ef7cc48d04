"""backup and restore."""

from __future__ import annotations

import sys
from pathlib import Path
from typing import Annotated

import typer

from dynakv import DynakvError
from dynakv._common.reading import by_name, counted
from dynakv.cli._output import (
    FAILED,
    At,
    Json,
    Timeout,
    connect,
    error_as_data,
    print_data,
    print_table,
    reports_errors,
    say,
)

__all__ = ["Progress", "backup", "restore"]


class Progress:
    """A line on standard error that counts, where somebody watches."""

    def __init__(self, what: str) -> None:
        self._what = what
        self._is_shown = sys.stderr.isatty()

    def __call__(self, count: int) -> None:
        if self._is_shown:
            print(f"\r{self._what} {counted(count, 'key')}", end="", file=sys.stderr, flush=True)

    def end(self) -> None:
        if self._is_shown:
            print(file=sys.stderr)


@reports_errors
def backup(
    name: Annotated[
        str | None, typer.Argument(metavar="NAME", help="Default: date and time.")
    ] = None,
    *,
    at: At = "127.0.0.1:7400",
    timeout: Timeout = 600.0,
    as_json: Json = False,
) -> None:
    """Have every node back up what it holds, in a folder on its own machine."""
    with connect(at) as client:
        made = client.admin.backup(name, timeout=timeout)
    failed = {node: each for node, each in made.items() if isinstance(each, DynakvError)}
    if as_json:
        print_data(
            {
                "backups": {node: each for node, each in made.items() if node not in failed},
                "failed": {node: error_as_data(error) for node, error in failed.items()},
            }
        )
    else:
        print_table(
            ["node", "backup"], [[node, str(made[node])] for node in sorted(made, key=by_name)]
        )
        if not failed:
            say("Copy them to other machines; dynakv restore takes them all.", stderr=True)
    if failed:
        raise typer.Exit(FAILED)


@reports_errors
def restore(
    backups: Annotated[
        list[Path],
        typer.Argument(metavar="DIR...", help="The backups of all nodes, on this machine."),
    ],
    *,
    at: At = "127.0.0.1:7400",
    timeout: Timeout = 10.0,
    as_json: Json = False,
) -> None:
    """Join backups into a cluster, however many nodes it has; what is newer there stays."""
    progress = Progress("restored")
    with connect(at, timeout) as client:
        count = client.admin.restore(backups, timeout=timeout, progress=progress)
    progress.end()
    if as_json:
        print_data({"keys": count})
    else:
        say(f"restored {counted(count, 'key')}")
