"""status, ring, where, doctor."""

from __future__ import annotations

import tempfile
from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Annotated, Any

import typer

import dynakv
from dynakv._admin.clock_health import wrong_clocks
from dynakv._admin.datacenter_lag import datacenter_lags
from dynakv._admin.disk_health import corruption, space_warning
from dynakv._admin.member_changes import missing_moves
from dynakv._admin.mismatches import mismatches
from dynakv._admin.obstacles import unchecked_warning
from dynakv._admin.ownership import Ownership, fair_shares, ownership
from dynakv._admin.sick_nodes import sick_nodes, symptoms
from dynakv._common.reading import by_name, counted, readable_size
from dynakv.cli._connecting import certificate_in_use, connect
from dynakv.cli._doctor import examine
from dynakv.cli._encodings import bytes_as_data, text_as_bytes
from dynakv.cli._errors import FAILED, reports_errors
from dynakv.cli._options import At, Json, Timeout
from dynakv.cli._output import console, print_data, print_table, say

__all__ = ["doctor", "ring", "status", "where"]

_BAR_COLUMNS = 30
# The keys are stable values of the JSON output.
_ROLE_LABELS = {"coming": "pending owner", "going": "previous owner"}

# The other nodes' views of one node, each with the observer's name.
_Views = Sequence[tuple[str, dynakv.PeerStatus]]


def _views_by_id(nodes: Sequence[dynakv.NodeStatus]) -> Mapping[str, _Views]:
    views = defaultdict(list)
    for node in nodes:
        for peer in node.peers:
            views[peer.id].append((node.name, peer))
    return views


def _health(node: dynakv.NodeStatus, symptom: str, views: _Views = ()) -> str:
    """Say how a node is; the others know for how long it is silent."""
    if symptom and (node.state == "up" or symptom != "unresponsive"):
        return f"sick ({symptom})"
    if node.seen_by_peers:
        return "up, seen by peers"
    if node.state == "down":
        seconds = max((peer.silent_for for _, peer in views), default=0.0)
        return f"down{f' for {_span(seconds)}' if seconds else ''} ({node.error})"
    if node.corrupt_files:
        return "corrupt data"
    if node.counters.get("node.disk_full"):
        return "disk full"
    if node.recovering:
        return "recovering"
    if node.counters.get("strong_partitions_behind"):
        return "up, catching up"
    return "ready" if node.ready else "up, not ready"


def _span(seconds: float) -> str:
    """Round to what a person needs.

    Examples
    --------
    >>> _span(7.2), _span(200), _span(8000), _span(400_000)
    ('7 s', '3 min', '2 h', '5 days')
    """
    for size, unit in ((86_400, "days"), (3600, "h"), (60, "min")):
        if seconds >= 2 * size:
            return f"{seconds / size:.0f} {unit}"
    return f"{seconds:.0f} s"


def _seen(views: _Views) -> str:
    """Say what the nodes that answer think of one of them."""
    states: dict[str, list[str]] = {}
    for observer, peer in views:
        states.setdefault(peer.state, []).append(observer)
    if len(states) == 1:
        return next(iter(states))
    return "; ".join(f"{state} by {', '.join(names)}" for state, names in sorted(states.items()))


def _others(nodes: list[dynakv.NodeStatus]) -> list[dynakv.PeerStatus]:
    """Return the nodes that are known but own nothing."""
    peers = [peer for node in nodes for peer in node.peers if not peer.in_layout]
    # Older releases forget the name of a removed node, and report its id instead.
    peers.sort(key=lambda peer: peer.name != peer.id)
    return sorted({peer.id: peer for peer in peers}.values(), key=lambda peer: by_name(peer.name))


def _shown_others(nodes: list[dynakv.NodeStatus]) -> list[dynakv.PeerStatus]:
    """Return one non-member for each name that no member has, a running one if there is one."""
    shown: dict[str, dynakv.PeerStatus] = {}
    members = {node.name for node in nodes}
    for peer in _others(nodes):
        is_named = peer.name != peer.id and peer.name not in members
        if is_named and (peer.name not in shown or peer.state != "left"):
            shown[peer.name] = peer
    return list(shown.values())


def _print_disks(nodes: list[dynakv.NodeStatus]) -> None:
    names = ("store_live", "store_reclaimable", "disk_free", "disk_reserve")
    counters = [f"node.{name}_bytes" for name in names]
    rows = [
        [node.name, *(readable_size(node.counters[counter]) for counter in counters)]
        for node in nodes
        if all(counter in node.counters for counter in counters)
    ]
    if rows:
        print_table(["disk of", ">live", ">reclaimable", ">free", ">reserve"], rows)


def _print_databases(databases: Sequence[dynakv.DatabaseStatus], unasked: set[str]) -> None:
    rows = [
        [
            it.name,
            "unknown" if unasked.intersection(it.owners) else it.proposer or "no majority",
            "-" if it.keys is None else f"{it.keys:,}",
            ", ".join(it.owners),
            ", ".join(it.lagging),
        ]
        for it in databases
    ]
    if rows:
        print_table(["strong database", "proposer", ">keys", "owners", "lagging"], rows)


def _print_summary(
    layout: dynakv.Layout, nodes: list[dynakv.NodeStatus], pending: Sequence[str]
) -> None:
    up = sum(node.state == "up" or node.seen_by_peers for node in nodes)
    full = sum(bool(node.counters.get("node.disk_full")) for node in nodes)
    hints = sum(node.hints_pending for node in nodes)
    disks = f", {full} with a full disk" if full else ""
    away = f"; {counted(hints, 'hint')} pending" if hints else ""
    say(f"{up} of {len(nodes)} nodes are up{disks}; layout {layout.version}{away}")
    for name, lag in datacenter_lags(nodes).items():
        doubt = " or more, since members elsewhere did not answer" if lag.is_lower_bound else ""
        say(f"datacenter {name} is {lag.seconds:,.0f} s behind{doubt}")
    for warning in filter(None, map(space_warning, nodes)):
        say(warning)
    if pending:
        is_settled = layout.stage == "settled"
        say("pending:" if is_settled else f"a change is in progress (stage {layout.stage}):")
        for line in pending:
            say(f"  {line}")


def _copies_left(
    layout: dynakv.Layout, nodes: list[dynakv.NodeStatus]
) -> dict[int, dict[int, int]]:
    """Count the copies that are left for each N that some bucket has."""
    buckets = {layout.properties(name.encode())["n"]: name for name in ("default", *layout.buckets)}
    return {n: dynakv.copies_left(layout, nodes, buckets[n]) for n in sorted(buckets)}


@reports_errors
def status(at: At = "127.0.0.1:7400", timeout: Timeout = 1.0, *, as_json: Json = False) -> None:
    """Show the state of each node.

    The output also reports sick nodes, strong databases, pending hints, the lag of datacenters,
    disk use, corrupt files, wrong clocks, membership changes in progress, under-replicated slots,
    and settings that differ between members or from the cluster's.
    """
    with connect(at, timeout) as client:
        nodes = sorted(client.admin.status(timeout=timeout), key=lambda node: by_name(node.name))
        layout = client.layout
        has_databases = any(
            layout.properties(name.encode()).get("single_partition") for name in layout.buckets
        )
        databases = client.admin.activity(timeout=timeout).databases if has_databases else ()
    version = layout.version
    copies = _copies_left(layout, nodes)
    up = sum(node.state == "up" or node.seen_by_peers for node in nodes)
    pending = missing_moves(layout, nodes)
    findings = [
        *sick_nodes(nodes),
        *corruption(nodes),
        *wrong_clocks(nodes),
        *mismatches(layout, nodes),
    ]
    differing = [str(each) for each in findings]
    differing += unchecked_warning(nodes, "replicas, disks and hints there were not checked")
    if as_json:
        members = [
            vars(node)
            | {"peers": [vars(peer) for peer in node.peers]}
            | {"hints_pending": node.hints_pending, "incomplete_slots": len(node.incomplete_slots)}
            | {name: bool(node.counters.get(f"node.{name}")) for name in ("disk_full", "disk_low")}
            | {"corrupt_files": node.corrupt_files}
            for node in nodes
        ]
        others = [asdict(peer) for peer in _others(nodes)]
        data = {"layout_version": version, "up": up, "members": members, "non_members": others}
        change = {"stage": layout.stage, "moves_left": pending}
        data["databases"] = [asdict(database) for database in databases]
        data["datacenter_lag"] = {name: it._asdict() for name, it in datacenter_lags(nodes).items()}
        warnings = [warning for warning in map(space_warning, nodes) if warning] + differing
        print_data(data | {"copies_left": copies, **change, "warnings": warnings})
        return
    views, symptom = _views_by_id(nodes), symptoms(nodes)
    print_table(
        [
            "node",
            "address",
            "zone",
            "state",
            "seen as",
            ">hints",
            ">layout",
            ">starts",
            "connected to",
        ],
        [
            [
                node.name,
                node.address,
                node.zone,
                _health(node, symptom[node.id], views[node.id]),
                _seen(views[node.id]),
                f"{node.hints_pending:,}" if node.state == "up" else "",
                str(node.layout_version or ""),
                str(node.incarnation or ""),
                ", ".join(node.connected),
            ]
            for node in nodes
        ]
        + [
            [peer.name, peer.address, "", "non-member", _seen(views[peer.id]), "", "", "", ""]
            for peer in _shown_others(nodes)
        ],
    )
    _print_disks(nodes)
    _print_databases(databases, {node.name for node in nodes if node.seen_by_peers})
    _print_summary(layout, nodes, pending)
    _print_front_ends(nodes)
    for warning in differing:
        say(f"warning: {warning}")
    for n, slots in copies.items():
        for left, count in slots.items():
            if left < n:
                replicas = counted(left, "complete replica")
                say(f"at risk (n={n}): {count:,} slots have {replicas} left")


def _print_front_ends(nodes: list[dynakv.NodeStatus]) -> None:
    for title, counter in (
        ("Redis protocol", "node.resp_port"),
        ("HTTP API", "node.http_api_port"),
    ):
        ports = [
            f"{it.name} on port {it.counters[counter]}" for it in nodes if counter in it.counters
        ]
        if ports:
            say(f"{title}: {', '.join(ports)}")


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
            [_ROLE_LABELS.get(role, role), n.name, n.address, _health(n, symptoms([n])[n.id])]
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
                out.print(f"                  → {finding.remedy}", markup=False)
    if any(finding.state == "fail" for finding in findings):
        raise typer.Exit(FAILED)
