"""Prints what a restore or a copy did."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Literal

from dynakv import RestoreReport
from dynakv._common.escapes import quoted
from dynakv._common.reading import counted
from dynakv.cli._shared._encodings import bytes_as_data
from dynakv.cli._shared._output import print_data, say

__all__ = ["print_report"]

_SKIPPED_SHOWN = 5
_DONE = {"restore": "restored", "copy": "copied"}


def _name_as_data(parts: Sequence[bytes]) -> dict[str, Any]:
    bucket, *collection, key = parts
    within = bytes_as_data("collection", collection[0]) if collection else {}
    return bytes_as_data("bucket", bucket) | within | bytes_as_data("key", key)


def _name(parts: Sequence[bytes]) -> str:
    return "/".join(map(quoted, parts))


def print_report(report: RestoreReport, work: Literal["restore", "copy"], *, as_json: bool) -> None:
    """Print the report as text or as JSON."""
    if as_json:
        lists = ("skipped_keys", "skipped_items", "changed_keys", "changed_items")
        names = {name: list(map(_name_as_data, getattr(report, name))) for name in lists}
        print_data({"keys": int(report), **vars(report), **names})
        return
    verb = f"would {work}" if report.dry_run else _DONE[work]
    say(
        f"{verb} {counted(report.restored, 'key')}; {report.unchanged:,} unchanged, "
        f"{report.skipped:,} skipped, {report.expired:,} expired"
    )
    changed = sorted([*report.changed_keys, *report.changed_items])
    for parts in changed:
        say(f"  {_name(parts)}")
    if report.dry_run and report.restored > len(changed):
        say(f"  and {report.restored - len(changed):,} more")
    if report.skipped:
        shown = [*report.skipped_keys, *report.skipped_items][:_SKIPPED_SHOWN]
        more = ", ..." if report.skipped > len(shown) else ""
        kept = "newer" if work == "restore" else "own"
        say(
            f"skipped keys keep their {kept} values, which --overwrite replaces: "
            f"{', '.join(map(_name, shown))}{more}"
        )
    if report.users == "restored":
        say(f"{verb} the users")
    if len(report.sources) == 1:
        say(f"source: {report.sources[0]}")
    for note in report.notes:
        say(f"note: {note}")
    is_partial = "would be partial" if report.dry_run else "is partial"
    for missing in report.missing:
        say(f"dynakv: warning: the {work} {is_partial}: {missing}", stderr=True)
