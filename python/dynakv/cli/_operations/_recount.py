"""The command that makes the counts of strong Redis databases agree with their data."""

from __future__ import annotations

from dataclasses import asdict
from typing import Annotated, Any

import typer

import dynakv
from dynakv._common.escapes import printable, quoted
from dynakv._common.reading import counted
from dynakv.cli._shared._connecting import connect
from dynakv.cli._shared._errors import FAILED, reports_errors
from dynakv.cli._shared._options import At, Json, Timeout
from dynakv.cli._shared._output import print_data, say

__all__ = ["recount"]


@reports_errors
def recount(
    buckets: Annotated[
        list[str] | None,
        typer.Argument(metavar="[BUCKET]...", help="Default: every single-partition bucket."),
    ] = None,
    *,
    dry_run: Annotated[
        bool, typer.Option("--dry-run", help="Change nothing; exit with 1 if a count is wrong.")
    ] = False,
    at: At = "127.0.0.1:7400",
    timeout: Timeout = 10.0,
    as_json: Json = False,
) -> None:
    """Make the counts of strong Redis databases agree with their data, and list the affected keys.

    Clients can go on meanwhile. Elements that are missing must be restored from a backup.
    """
    reports = {}
    with connect(at, timeout) as client:
        known = client.admin.buckets(timeout=timeout)
        for name in buckets or [name for name, each in known.items() if each.single_partition]:
            reports[name] = client.admin.recount(name, dry_run=dry_run, timeout=timeout)
            if not as_json:
                _print_report(name, reports[name], dry_run=dry_run)
    if as_json:
        print_data({name: _as_data(report) for name, report in reports.items()})
    elif not reports:
        say("No bucket keeps counts.")
    if dry_run and not all(report.agreed for report in reports.values()):
        raise typer.Exit(FAILED)


def _as_data(report: dynakv.RecountReport) -> dict[str, Any]:
    keys = [asdict(each) | {"key": quoted(each.key)} for each in report.miscounted]
    return asdict(report) | {"miscounted": keys}


def _print_report(name: str, report: dynakv.RecountReport, *, dry_run: bool) -> None:
    state = "all counts agree" if report.agreed else "counts are wrong" if dry_run else "corrected"
    print(f"bucket '{printable(name)}': {counted(report.keys_found, 'key')}; {state}")
    if report.keys_counted != report.keys_found:
        print(f"  {report.keys_counted:,} keys were counted; the others may have survived a flush")
    for each in report.miscounted:
        hidden = f", {each.unindexed:,} of them not in ranges" if each.unindexed else ""
        elements = f"{each.found:,} of {each.counted:,} elements"
        print(f"  {quoted(each.key)}: {each.type}, {elements}{hidden}")
    if report.abandoned:
        verb = "take disk space" if dry_run else "are being erased"
        print(f"  the elements of {counted(report.abandoned, 'deleted key')} {verb}", flush=True)
