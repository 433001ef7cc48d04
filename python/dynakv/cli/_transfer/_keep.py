"""backup, restore and bucket copy."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Annotated

import typer

from dynakv import BackupStore, BatchError, DynakvError
from dynakv._admin.snapshot_source import is_snapshot
from dynakv._common.reading import by_name
from dynakv.cli._shared._connecting import connect
from dynakv.cli._shared._encodings import text_as_bytes
from dynakv.cli._shared._errors import FAILED, error_as_data, reports_errors
from dynakv.cli._shared._options import At, Json, Timeout
from dynakv.cli._shared._output import print_data, print_table, say
from dynakv.cli._shared._progress import Progress
from dynakv.cli._transfer._backups import Endpoint, info_as_data, summary_of
from dynakv.cli._transfer._restore_report import print_report

__all__ = ["backup", "copy", "restore"]

_SNAPSHOT_TIMEOUT_S = 600.0
_REQUEST_TIMEOUT_S = 10.0

_DryRun = Annotated[
    bool,
    typer.Option(
        "--dry-run", help="Change nothing, and name the first 100 keys that would change."
    ),
]


def _print_snapshots(made: Mapping[str, str | DynakvError], *, as_json: bool) -> None:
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
        say(
            "Each snapshot is on its node's own machine, and is lost with it. Copy them elsewhere, "
            "or make a cluster backup with --to.",
            stderr=True,
        )
    if failed:
        raise typer.Exit(FAILED)


@reports_errors
def backup(
    context: typer.Context,
    name: Annotated[
        str | None, typer.Argument(metavar="NAME", help="Default: date and time.")
    ] = None,
    *,
    to: Annotated[
        str | None,
        typer.Option("--to", metavar="PLACE", help="A directory, or s3://BUCKET/PREFIX."),
    ] = None,
    no_resume: Annotated[
        bool, typer.Option("--no-resume", help="Refuse NAME if that backup was interrupted.")
    ] = False,
    partial: Annotated[
        bool, typer.Option("--partial", help="Go on although some writes are still in hints.")
    ] = False,
    endpoint_url: Endpoint = None,
    at: At = "127.0.0.1:7400",
    timeout: Annotated[
        float,
        typer.Option(
            "--timeout",
            metavar="SECONDS",
            min=0.001,
            help="Seconds to wait for a snapshot, 600 by default. With --to, seconds to wait for "
            "each request, 10 by default.",
            show_default=False,
        ),
    ] = _SNAPSHOT_TIMEOUT_S,
    as_json: Json = False,
) -> None:
    """Back up the whole cluster to one place, or make a snapshot on each node.

    With --to, one compressed and checksummed backup is written to PLACE/NAME while requests
    continue. To resume an interrupted backup, give its NAME. See also dynakv backups.

    Without --to, each node makes a quick snapshot on its own disk.
    """
    if to is None:
        if no_resume or partial or endpoint_url is not None:
            raise typer.BadParameter("--no-resume, --partial and --endpoint-url need --to")
        with connect(at) as client:
            try:
                made = client.admin.backup(name, timeout=timeout)
            except BatchError as error:
                made = error.results
        _print_snapshots(made, as_json=as_json)
        return
    if name in ("list", "verify", "prune"):
        raise typer.BadParameter(f"did you mean dynakv backups {name} PLACE?")
    is_default = getattr(context.get_parameter_source("timeout"), "name", "") == "DEFAULT"
    limit = _REQUEST_TIMEOUT_S if is_default else timeout
    store = BackupStore(to, endpoint_url=endpoint_url)
    with connect(at, sessions=False) as client, Progress("backing up") as progress:
        info = client.admin.backup_to(
            store,
            name,
            resume=not no_resume,
            partial=partial,
            timeout=limit,
            on_progress=progress.step,
        )
    if as_json:
        print_data(info_as_data(info))
        return
    if info.resumed:
        say(f"resumed the backup that began at {info.started_at:%Y-%m-%d %H:%M:%S} UTC")
    say(summary_of(info))
    for warning in info.warnings:
        say(f"dynakv: warning: {warning}", stderr=True)


@reports_errors
def restore(
    backups: Annotated[
        list[str],
        typer.Argument(
            metavar="PLACE...",
            help="A backup, a place whose newest backup is used, or the snapshots of all nodes.",
        ),
    ],
    *,
    overwrite: Annotated[
        bool, typer.Option("--overwrite", help="Also roll back keys that have other values now.")
    ] = False,
    buckets: Annotated[
        list[str] | None,
        typer.Option("--bucket", metavar="NAME", help="Only this bucket; can be repeated."),
    ] = None,
    prefix: Annotated[
        str,
        typer.Option(
            "--prefix",
            metavar="TEXT",
            help="Only keys and partition keys that begin with it: ann also selects anna.",
        ),
    ] = "",
    keys: Annotated[
        list[str] | None,
        typer.Option(
            "--key",
            metavar="KEY",
            help="Only exactly this key or collection; can be repeated. Needs one --bucket.",
        ),
    ] = None,
    into: Annotated[
        str | None,
        typer.Option(
            "--into",
            metavar="BUCKET",
            help="Write to this bucket instead, without users or defaults. Needs one --bucket.",
        ),
    ] = None,
    dry_run: _DryRun = False,
    partial: Annotated[
        bool,
        typer.Option(
            "--partial", help="Accept an incomplete or damaged backup, or the losses of --into."
        ),
    ] = False,
    no_users: Annotated[
        bool, typer.Option("--no-users", help="Leave a cluster without users as it is.")
    ] = False,
    endpoint_url: Endpoint = None,
    at: At = "127.0.0.1:7400",
    timeout: Timeout = _REQUEST_TIMEOUT_S,
    as_json: Json = False,
) -> None:
    """Restore every key of a backup that has no value now, including deleted keys.

    A key that has a value keeps it, unless --overwrite is given. The backup is verified before the
    first write. It is safe to restore while clients write, and to run a restore again.
    """
    source: BackupStore | list[str] = backups
    if len(backups) == 1 and not is_snapshot(backups[0]):
        source = BackupStore(backups[0], endpoint_url=endpoint_url)
    with (
        connect(at, timeout, sessions=False) as client,
        Progress("verifying") as progress,
    ):
        report = client.admin.restore(
            source,
            timeout=timeout,
            overwrite=overwrite,
            buckets=buckets or None,
            prefix=text_as_bytes(prefix),
            keys=[text_as_bytes(key) for key in keys] if keys else None,
            into=into,
            dry_run=dry_run,
            partial=partial,
            users=not no_users,
            on_progress=progress.step,
        )
    print_report(report, "restore", as_json=as_json)


@reports_errors
def copy(
    bucket: Annotated[str, typer.Argument(metavar="FROM", help="The bucket to read.")],
    into: Annotated[str, typer.Argument(metavar="TO", help="The bucket to write.")],
    *,
    overwrite: Annotated[
        bool, typer.Option("--overwrite", help="Also replace keys that have other values in TO.")
    ] = False,
    dry_run: _DryRun = False,
    partial: Annotated[
        bool,
        typer.Option(
            "--partial",
            help="Copy although TO cannot hold some keys or siblings, or writes are in hints.",
        ),
    ] = False,
    at: At = "127.0.0.1:7400",
    timeout: Timeout = _REQUEST_TIMEOUT_S,
    as_json: Json = False,
) -> None:
    """Copy the keys and collections of a bucket into another, with siblings and expiries.

    The copy is not a snapshot. A new bucket TO gets the properties of FROM. To change the conflict
    mode, create TO first; the command writes nothing if that would lose data.
    """
    with (
        connect(at, timeout, sessions=False) as client,
        Progress("copying") as progress,
    ):
        report = client.admin.copy_bucket(
            bucket,
            into,
            overwrite=overwrite,
            dry_run=dry_run,
            partial=partial,
            timeout=timeout,
            on_progress=progress.step,
        )
    print_report(report, "copy", as_json=as_json)
