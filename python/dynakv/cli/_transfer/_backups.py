"""backups list, verify and prune."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import asdict
from datetime import datetime
from typing import Annotated, Any

import typer
from rich import filesize

from dynakv import BackupInfo, BackupStore
from dynakv._common.reading import counted
from dynakv.cli._shared._errors import FAILED, reports_errors
from dynakv.cli._shared._options import Json
from dynakv.cli._shared._output import print_data, print_table, say
from dynakv.cli._shared._progress import Progress

__all__ = ["Endpoint", "app", "info_as_data", "summary_of"]

app = typer.Typer(help="List, verify and prune cluster backups.", no_args_is_help=True)

_DAY_S = 86400

Endpoint = Annotated[
    str | None,
    typer.Option(
        "--endpoint-url",
        metavar="URL",
        help="Address of an S3-compatible store. Default: AWS_ENDPOINT_URL, or Amazon S3.",
    ),
]
_Place = Annotated[str, typer.Argument(metavar="PLACE", help="A directory, or s3://BUCKET/PREFIX.")]


def info_as_data(info: BackupInfo) -> dict[str, Any]:
    """Return a backup as plain data."""
    return {
        name: value.isoformat() if isinstance(value, datetime) else value
        for name, value in asdict(info).items()
    }


def summary_of(info: BackupInfo) -> str:
    """Return one line about a backup."""
    keys = "" if info.keys is None else f"{counted(info.keys, 'key')}, "
    return f"{info.location} is {info.state}: {keys}{filesize.decimal(info.bytes)}"


def _print_backups(backups: Sequence[BackupInfo]) -> None:
    print_table(
        ["name", "state", "started (UTC)", ">keys", ">size", "cluster"],
        [
            [
                each.name,
                each.state,
                f"{each.started_at:%Y-%m-%d %H:%M:%S}" if each.started_at else "-",
                "-" if each.keys is None else f"{each.keys:,}",
                filesize.decimal(each.bytes),
                (each.cluster or "-")[:8],
            ]
            for each in backups
        ],
    )


@app.command("list")
@reports_errors
def list_backups(place: _Place, *, endpoint_url: Endpoint = None, as_json: Json = False) -> None:
    """List the backups in a place, oldest first. Checksums are not compared."""
    store = BackupStore(place, endpoint_url=endpoint_url)
    backups = store.list()
    if as_json:
        print_data({"backups": [info_as_data(each) for each in backups]})
    elif backups:
        _print_backups(backups)
    else:
        say(f"there is no backup in {store.location}", stderr=True)


@app.command()
@reports_errors
def verify(place: _Place, *, endpoint_url: Endpoint = None, as_json: Json = False) -> None:
    """Read a whole backup and check it; exit with 1 unless it is complete and intact.

    Give PLACE/NAME, or PLACE for the backup that dynakv restore would choose.
    """
    with Progress("verifying") as progress:
        info = BackupStore(place, endpoint_url=endpoint_url).verify(on_progress=progress.step)
    if as_json:
        print_data(info_as_data(info))
    else:
        for line in (summary_of(info), *info.problems, *(f"note: {w}" for w in info.warnings)):
            say(line)
    if info.state != "complete":
        raise typer.Exit(FAILED)


@app.command()
@reports_errors
def prune(
    place: _Place,
    *,
    keep: Annotated[
        int | None,
        typer.Option("--keep", metavar="COUNT", min=1, help="Keep this many complete backups."),
    ] = None,
    days: Annotated[
        float | None,
        typer.Option("--keep-days", metavar="DAYS", help="Keep backups younger than this."),
    ] = None,
    dry_run: Annotated[
        bool, typer.Option("--dry-run", help="Only show what would be deleted.")
    ] = False,
    endpoint_url: Endpoint = None,
    as_json: Json = False,
) -> None:
    """Delete old backups, after verifying the newest complete one of each cluster.

    That backup always stays, as do running backups and files of other programs.
    """
    if keep is None and days is None:
        raise typer.BadParameter("give --keep, --keep-days, or both")
    store = BackupStore(place, endpoint_url=endpoint_url)
    age = None if days is None else days * _DAY_S
    with Progress("verifying") as progress:
        deleted = store.prune(keep=keep, older_than=age, dry_run=dry_run, on_progress=progress.step)
    if as_json:
        print_data({"deleted": [info_as_data(each) for each in deleted], "dry_run": dry_run})
        return
    if deleted:
        _print_backups(deleted)
    say(f"{'would delete' if dry_run else 'deleted'} {counted(len(deleted), 'backup')}")
