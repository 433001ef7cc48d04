"""verify."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import asdict
from pathlib import Path
from typing import Annotated, Any

import typer

import dynakv
from dynakv._common.reading import readable
from dynakv.cli._shared._encodings import bytes_as_data
from dynakv.cli._shared._errors import FAILED, reports_errors
from dynakv.cli._shared._options import Json
from dynakv.cli._shared._output import print_data, print_table, say
from dynakv.cli._shared._progress import Progress

__all__ = ["print_uneven", "uneven_as_data", "verify"]

_SHOWN = 20


def uneven_as_data(each: dynakv.UnevenKey) -> dict[str, Any]:
    """Return an uneven key as plain data."""
    return {
        **bytes_as_data("bucket", each.bucket),
        **({} if each.collection is None else bytes_as_data("collection", each.collection)),
        **bytes_as_data("key", each.key),
        "lacking": each.lacking,
        "differing": each.differing,
    }


def _key_text(each: dynakv.UnevenKey) -> str:
    key = readable(each.key)
    return key if each.collection is None else f"{key} in collection {readable(each.collection)}"


def print_uneven(uneven: Sequence[dynakv.UnevenKey]) -> None:
    """Print the first uneven keys, if there are any."""
    if not uneven:
        return
    print_table(
        ["bucket", "key", "missing on", "other replicas"],
        [
            [
                readable(each.bucket),
                _key_text(each),
                ", ".join(each.lacking),
                "differ" if each.differing else "equal",
            ]
            for each in uneven[:_SHOWN]
        ],
    )


@reports_errors
def verify(
    data_dirs: Annotated[
        list[Path],
        typer.Argument(
            metavar="DATA_DIR...",
            help="Data directories of stopped nodes, or the directory of a whole local cluster.",
        ),
    ],
    *,
    as_json: Json = False,
) -> None:
    """Compare the replicas in the data directories of stopped nodes, and check their indexes.

    Nothing is modified or repaired. The exit code is 1 if a key is divergent or an index is wrong.
    """
    with Progress("verifying") as progress:
        found = dynakv.verify(data_dirs, on_progress=progress.step)
    uneven, count = found.uneven, len(found.uneven) + found.uneven_omitted
    if as_json:
        print_data(
            {
                "nodes": found.nodes,
                "keys": found.keys,
                "copies": found.copies,
                "uneven": [uneven_as_data(each) for each in uneven],
                "uneven_omitted": found.uneven_omitted,
                "wrong_indexes": [
                    asdict(each) | {"bucket": readable(each.bucket)} for each in found.wrong_indexes
                ],
            }
        )
    else:
        print_uneven(uneven)
    more = f" (the first {_SHOWN} are shown)" if len(uneven) > _SHOWN and not as_json else ""
    say(
        f"nodes: {len(found.nodes)}, keys: {found.keys:,}, replicas: {found.copies:,}; "
        + (f"divergent keys: {count:,}{more}" if uneven else "all replicas are in sync")
    )
    for each in found.wrong_indexes:
        say(
            f"on {each.node}, the index {each.index!r} of bucket {readable(each.bucket)} differs "
            f"from the records ({each.stored:,} entries, {each.expected:,} expected); drop it and "
            "create it again"
        )
    if uneven or found.wrong_indexes:
        raise typer.Exit(FAILED)
