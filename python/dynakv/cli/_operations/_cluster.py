"""ring, where and doctor."""

from __future__ import annotations

import tempfile
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Annotated, Any

import typer

import dynakv
from dynakv._admin.ownership import Ownership, fair_shares, ownership
from dynakv._admin.sick_nodes import symptoms
from dynakv._common.reading import by_name
from dynakv.cli._machine._doctor import examine
from dynakv.cli._operations._status import node_health
from dynakv.cli._shared._connecting import certificate_in_use, connect
from dynakv.cli._shared._console import console
from dynakv.cli._shared._encodings import bytes_as_data, text_as_bytes
from dynakv.cli._shared._errors import FAILED, reports_errors
from dynakv.cli._shared._options import At, Json, Timeout
from dynakv.cli._shared._output import print_data, print_table, say

__all__ = ["doctor", "ring", "where"]

_BAR_COLUMNS = 30
# The keys are stable values of the JSON output.
_ROLE_LABELS = {"coming": "pending owner", "going": "previous owner"}


@reports_errors
def ring(at: At = "127.0.0.1:7400", timeout: Timeout = 5.0, *, as_json: Json = False) -> None:
    """Show how many slots each node owns, and how balanced the ring is.

    During a membership change, the table also shows the slot counts before and after the change.
    """
    with connect(at, timeout) as client:
        layout = client.layout
    owned = ownership(layout)
    data = ring_as_data(layout, owned)
    if as_json:
        print_data(data)
        return
    both = ["before", "after"] if owned.is_moving else []
    print_table(
        [
            "node",
            ">capacity",
            ">slots",
            *(f">{time}" for time in both),
            ">share",
            ">vs fair share",
            "",
        ],
        [
            [
                member["name"],
                f"{member['capacity']:.2f}",
                f"{member['slots']:,}",
                *(f"{member[time]:,}" for time in both),
                f"{member['share']:.2%}",
                f"{member['of_fair']:.3f}",
                "█" * round(member["share"] * _BAR_COLUMNS),
            ]
            for member in data["members"]
        ],
    )
    if owned.is_moving:
        say(owned.words)
    say(
        f"{data['slots']:,} slots, replication factor {data['n']}; the most loaded node holds "
        f"{data['heaviest_of_fair']:.3f} of its fair share"
    )
    say(
        "with strict quorums and R + W > N, a read sees the last acknowledged write; operations "
        "are not linearizable"
    )


@dataclass(frozen=True)
class _Share:
    name: str
    capacity: float
    slots: int
    before: int
    after: int
    share: float
    of_fair: float


def ring_as_data(layout: dynakv.Layout, owned: Ownership) -> dict[str, Any]:
    """Return ownership and balance: how many slots each member holds a copy of."""
    counts, total = owned.read, owned.read.total()
    fair = fair_shares({member.name: member.capacity for member in layout.members}, counts)
    members: list[_Share] = []
    for member in sorted(layout.members, key=lambda member: by_name(member.name)):
        members.append(
            _Share(
                name=member.name,
                capacity=member.capacity,
                slots=counts[member.name],
                before=owned.before[member.name],
                after=owned.after[member.name],
                share=counts[member.name] / total,
                of_fair=counts[member.name] / (fair[member.name] or 1),
            )
        )
    n = layout.properties()["n"]
    return {
        "layout_version": layout.version,
        "stage": layout.stage,
        "slots": total // n,
        "slots_changed": owned.slots_changed,
        "n": n,
        "members": [asdict(member) for member in members],
        "heaviest_of_fair": max(member.of_fair for member in members),
    }


@reports_errors
def where(
    key: Annotated[str, typer.Argument(metavar="KEY", help="The key to locate.")],
    *,
    bucket: Annotated[
        str, typer.Option("--bucket", metavar="NAME", help="Bucket that contains the key.")
    ] = "default",
    at: At = "127.0.0.1:7400",
    timeout: Timeout = 1.0,
    as_json: Json = False,
) -> None:
    """Show a key's preference list (owners and fallbacks) and the state of each node on it."""
    with connect(at, timeout) as client:
        place = client.admin.where(text_as_bytes(key), bucket=bucket, timeout=timeout)
        stage = client.layout.stage
    roles = [("owner", node) for node in place.owners]
    roles += [("coming" if stage == "moving" else "going", node) for node in place.others]
    roles += [("fallback", node) for node in place.fallbacks]
    if as_json:
        nodes = [
            {"role": role, "name": n.name, "address": n.address, "state": n.state, "ready": n.ready}
            for role, n in roles
        ]
        named = bytes_as_data("key", place.key)
        print_data({**named, "bucket": place.bucket, "slot": place.slot, "nodes": nodes})
        return
    say(f"slot {place.slot:,} of bucket {place.bucket}")
    print_table(
        ["role", "node", "address", "state"],
        [
            [_ROLE_LABELS.get(role, role), n.name, n.address, node_health(n, symptoms([n])[n.id])]
            for role, n in roles
        ],
    )


@reports_errors
def doctor(
    directory: Annotated[
        Path | None,
        typer.Option(
            "--dir",
            metavar="D",
            help="Data directory to check. Default: the system's temporary directory.",
        ),
    ] = None,
    listen: Annotated[
        str, typer.Option("--listen", metavar="HOST:PORT", help="Listen address to check.")
    ] = "127.0.0.1:7400",
    *,
    at: Annotated[
        str | None,
        typer.Option(
            "--at",
            metavar="HOST:PORT",
            envvar="DYNAKV_AT",
            help="A node of the cluster whose settings to check. Default: the node at --listen, "
            "if there is one.",
        ),
    ] = None,
    memory: Annotated[
        str | None,
        typer.Option(metavar="SIZE", help="Memory budget to check. Default: a node without one."),
    ] = None,
    as_json: Json = False,
) -> None:
    """Check whether this machine can run a node.

    Checks the installation, free disk space, fsync latency, the limits on memory and open files,
    the port and clock synchronisation. With dynakv --tls DIR doctor, it also checks the
    certificate. If a cluster is running, it compares the nodes' settings, and reports their full
    disks and corrupt files. The exit code is 1 if a check fails.
    """
    directory = directory or Path(tempfile.gettempdir())
    findings = examine(directory, listen, certificate_in_use(), at, memory)
    if as_json:
        fit = all(finding.state != "fail" for finding in findings)
        print_data({"fit": fit, "checks": [asdict(finding) for finding in findings]})
    else:
        colours = {"ok": "green", "warn": "yellow", "fail": "bold red"}
        out = console()
        for finding in findings:
            state = f"[{colours[finding.state]}]{finding.state:<4}[/]"
            out.print(f"{state}  {finding.name:<11} ", end="")
            out.print(finding.detail, markup=False)
            if finding.remedy:
                out.print(f"                  -> {finding.remedy}", markup=False)
    if any(finding.state == "fail" for finding in findings):
        raise typer.Exit(FAILED)
