"""merkle: where nodes differ."""

from __future__ import annotations

from itertools import combinations
from typing import Annotated

import typer

import dynakv
from dynakv._common.reading import by_name
from dynakv.cli._machine._verify import print_uneven, uneven_as_data
from dynakv.cli._shared._connecting import connect
from dynakv.cli._shared._encodings import text_as_bytes
from dynakv.cli._shared._errors import FAILED, reports_errors
from dynakv.cli._shared._options import At, Json, Timeout
from dynakv.cli._shared._output import print_data, print_table, say

__all__ = ["merkle"]

_SHOWN = 8


@reports_errors
def merkle(
    slot: Annotated[
        int | None,
        typer.Argument(
            metavar="SLOT",
            help="Slot to compare. Without SLOT or --key, list the slots that differ.",
            min=0,
        ),
    ] = None,
    *,
    key: Annotated[
        str | None,
        typer.Option("--key", metavar="KEY", help="Compare the slot that contains this key."),
    ] = None,
    bucket: Annotated[
        str,
        typer.Option(
            "--bucket",
            metavar="NAME",
            help="Bucket whose replication factor determines the slot's owners.",
        ),
    ] = "default",
    diff: Annotated[
        list[str] | None,
        typer.Option(
            "--diff",
            metavar="NODE",
            help="Compare only this node with the slot's first other owner. Use the option twice "
            "to choose both nodes. Default: all owners.",
        ),
    ] = None,
    at: At = "127.0.0.1:7400",
    timeout: Timeout = 1.0,
    as_json: Json = False,
) -> None:
    """Compare the Merkle trees of a slot's owners and list the divergent keys.

    The exit code is 1 if the replicas differ.
    """
    if slot is not None and key is not None:
        raise typer.BadParameter("SLOT and --key are mutually exclusive")
    chosen = list(diff or [])
    with connect(at, max(timeout, 5.0)) as client:
        if key is not None:
            slot = client.admin.where(text_as_bytes(key), bucket=bucket, timeout=timeout).slot
        if slot is None:
            _show_slots(client, chosen, timeout, as_json=as_json)
            return
        if len(chosen) == 1:
            others = client.admin.merkle(slot, bucket=bucket, limit=0, timeout=timeout).nodes
            chosen += [name for name in others if name != chosen[0]][:1]
        found = client.admin.merkle(slot, nodes=chosen, bucket=bucket, timeout=timeout)
    _show_keys(found, as_json=as_json)


def _show_keys(found: dynakv.SlotComparison, *, as_json: bool) -> None:
    if as_json:
        print_data(
            {
                "slot": found.slot,
                "equal": found.equal,
                "complete": found.complete,
                "trees": {
                    tree.node: [f"{leaf:016x}" for leaf in tree.leaves] for tree in found.trees
                },
                "uneven": [
                    {"leaf": leaf.number, **uneven_as_data(each)}
                    for leaf in found.uneven
                    for each in leaf.keys
                ],
            }
        )
    else:
        print_uneven(found.keys)
        leaves = f"divergent leaves: {len(found.uneven):,} of {len(found.trees[0].leaves):,}"
        count = f"{len(found.keys):,}{'' if found.complete else ' or more'}"
        said = "in sync" if found.equal else f"{leaves}, divergent keys: {count}"
        say(f"slot {found.slot:,} on {', '.join(found.nodes)}: {said}")
    if not found.equal:
        raise typer.Exit(FAILED)


def _show_slots(client: dynakv.Client, chosen: list[str], timeout: float, *, as_json: bool) -> None:
    names = sorted((member.name for member in client.layout.members), key=by_name)
    pairs = [pair for pair in combinations(names, 2) if set(chosen) <= set(pair)]
    if not pairs:
        raise dynakv.ConfigError(f"choose one or two of the nodes {', '.join(names)}")
    uneven = {pair: client.admin.uneven_slots(*pair, timeout=timeout) for pair in pairs}
    if as_json:
        print_data({"pairs": [{"nodes": pair, "slots": slots} for pair, slots in uneven.items()]})
    else:
        rows = [
            [
                " and ".join(pair),
                f"{len(slots):,}",
                ", ".join(map(str, slots[:_SHOWN])) + (", …" if len(slots) > _SHOWN else ""),
            ]
            for pair, slots in uneven.items()
        ]
        print_table(["nodes", ">divergent slots", "slot numbers"], rows)
    if any(uneven.values()):
        raise typer.Exit(FAILED)
