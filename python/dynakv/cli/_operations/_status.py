"""status."""

from __future__ import annotations

import re
import textwrap
from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import asdict

from rich.text import Text

import dynakv
from dynakv._admin.datacenter_lag import datacenter_lags
from dynakv._admin.disk_health import corruption, space_warning
from dynakv._admin.member_changes import missing_moves
from dynakv._admin.mismatches import mismatches
from dynakv._admin.obstacles import unchecked_warning
from dynakv._admin.sick_nodes import sick_nodes, symptoms
from dynakv._admin.verdict import other_findings, verdict
from dynakv._common.escapes import printable
from dynakv._common.reading import by_name, counted, readable_size
from dynakv._server.status import state_in_words
from dynakv.cli._shared._connecting import connect
from dynakv.cli._shared._console import console, make_table
from dynakv.cli._shared._errors import reports_errors
from dynakv.cli._shared._options import At, Json, Timeout
from dynakv.cli._shared._output import print_data, say

__all__ = ["node_health", "status"]

_COLUMNS = 100
_NAMED_MAX = 5
_COMMAND = re.compile(r"\S+: dynakv [^;]*")

# The other nodes' views of one node, each with the observer's name.
_Views = Sequence[tuple[str, dynakv.PeerStatus]]


def _views_by_id(nodes: Sequence[dynakv.NodeStatus]) -> Mapping[str, _Views]:
    views = defaultdict(list)
    for node in nodes:
        for peer in node.peers:
            views[peer.id].append((node.name, peer))
    return views


def node_health(node: dynakv.NodeStatus, symptom: str, views: _Views = ()) -> str:
    """Say how a node is; the others know for how long it is silent."""
    if (words := state_in_words(node, symptom)) != "down":
        return words
    seconds = max((peer.silent_for for _, peer in views), default=0.0)
    return f"down{f' for {_span(seconds)}' if seconds else ''} ({node.error})"


def _say(text: str) -> None:
    """Print a sentence in lines that fit, but never break a command that is to be copied."""
    glued = _COMMAND.sub(lambda command: command[0].replace(" ", "\0"), printable(text))
    lines = textwrap.wrap(
        glued, _COLUMNS, subsequent_indent="    ", break_long_words=False, break_on_hyphens=False
    )
    say("\n".join(lines).replace("\0", " "))


def _print_fitted(columns: Sequence[str], rows: Sequence[Sequence[str]]) -> None:
    """Print a table; a wide one in several parts, which all begin with the first column."""

    def part(indexes: Sequence[int]) -> Text:
        return make_table(
            [columns[i] for i in indexes], [[row[i] for i in indexes] for row in rows]
        )

    chosen = [0]
    for index in range(1, len(columns)):
        if len(chosen) > 1 and max(map(len, part([*chosen, index]).split())) > _COLUMNS:
            console().print(part(chosen))
            chosen = [0]
        chosen.append(index)
    console().print(part(chosen))


def _some(names: Sequence[str]) -> str:
    more = f" and {len(names) - _NAMED_MAX} more" if len(names) > _NAMED_MAX else ""
    return ", ".join(names[:_NAMED_MAX]) + more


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


def _observers(views: _Views) -> dict[str, list[str]]:
    """Return the nodes that answer, by what they think of one node."""
    states: dict[str, list[str]] = {}
    for observer, peer in views:
        states.setdefault(peer.state, []).append(observer)
    return dict(sorted(states.items()))


def _print_nodes(nodes: list[dynakv.NodeStatus]) -> None:
    views, symptom = _views_by_id(nodes), symptoms(nodes)
    rows = [
        [
            node.name,
            node.address,
            node.zone,
            node_health(node, symptom[node.id], views[node.id]),
            "/".join(_observers(views[node.id])),
            f"{node.hints_pending:,}" if node.state == "up" else "",
            str(node.layout_version or ""),
            str(node.incarnation or ""),
        ]
        for node in nodes
    ]
    rows += [
        [it.name, it.address, "", "non-member", "/".join(_observers(views[it.id])), "", "", ""]
        for it in _shown_others(nodes)
    ]
    _print_fitted(
        ["node", "address", "zone", "state", "seen as", ">hints", ">layout", ">starts"], rows
    )
    up = [node.name for node in nodes if node.state == "up"]
    for node in nodes:
        if len(states := _observers(views[node.id])) > 1:
            opinions = (f"{state} by {_some(names)}" for state, names in states.items())
            _say(f"{node.name} is seen as {'; '.join(opinions)}")
        reached = {node.name, *node.connected}
        if node.state == "up" and (cut_off := [name for name in up if name not in reached]):
            _say(f"{node.name} is not connected to {_some(cut_off)}")


def _others(nodes: list[dynakv.NodeStatus]) -> list[dynakv.PeerStatus]:
    """Return the nodes that are known but own nothing."""
    peers = [peer for node in nodes for peer in node.peers if not peer.in_layout]
    # A node that has heard only of a removal reports the ID as the name.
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
        _print_fitted(["disk of", ">live", ">reclaimable", ">free", ">reserve"], rows)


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
        _print_fitted(["strong database", "proposer", ">keys", "owners", "lagging"], rows)


def _print_journals(layout: dynakv.Layout, journals: Sequence[dynakv.JournalStatus]) -> None:
    rows = [
        [
            it.bucket,
            it.node,
            readable_size(it.size),
            layout.properties(it.bucket.encode()).get("feed", "off"),
            f"{it.oldest_at:%Y-%m-%d %H:%M:%S} UTC" if it.oldest_at else "-",
        ]
        for it in journals
    ]
    if rows:
        _print_fitted(["feed", "node", ">journal", ">limit", "reaches back to"], rows)


def _index_warnings(indexes: Sequence[dynakv.IndexStatus]) -> list[str]:
    return [
        f"on {it.node}, the index {it.index!r} of bucket {it.bucket} is corrupt; drop it and "
        "create it again"
        for it in indexes
        if it.corrupt
    ]


def _print_builds(indexes: Sequence[dynakv.IndexStatus]) -> None:
    building = [it for it in indexes if it.slots_unbuilt]
    if rows := [[it.index, it.bucket, it.node, f"{it.slots_unbuilt:,}"] for it in building]:
        _print_fitted(["index being built", "bucket", "node", ">slots left"], rows)


def _print_verdict(
    layout: dynakv.Layout, nodes: list[dynakv.NodeStatus], *, has_warnings: bool
) -> None:
    full = sum(bool(node.counters.get("node.disk_full")) for node in nodes)
    hints = sum(node.hints_pending for node in nodes)
    disks = f", {full} with a full disk" if full else ""
    away = f"; {counted(hints, 'hint')} pending" if hints else ""
    _say(f"{verdict(nodes, has_warnings=has_warnings)}{disks}; layout {layout.version}{away}")


def _print_summary(
    layout: dynakv.Layout, nodes: list[dynakv.NodeStatus], pending: Sequence[str]
) -> None:
    for name, lag in datacenter_lags(nodes).items():
        doubt = " or more, since members elsewhere did not answer" if lag.is_lower_bound else ""
        _say(f"datacenter {name} is {lag.seconds:,.0f} s behind{doubt}")
    for warning in filter(None, map(space_warning, nodes)):
        _say(warning)
    if pending:
        is_settled = layout.stage == "settled"
        _say("pending:" if is_settled else f"a change is in progress (stage {layout.stage}):")
        for line in pending:
            _say(f"  {line}")


def _copies_left(
    layout: dynakv.Layout, nodes: list[dynakv.NodeStatus]
) -> dict[int, dict[int, int]]:
    """Count the copies that are left for each N that some bucket has."""
    buckets = {layout.properties(name.encode())["n"]: name for name in ("default", *layout.buckets)}
    return {n: dynakv.copies_left(layout, nodes, buckets[n]) for n in sorted(buckets)}


@reports_errors
def status(at: At = "127.0.0.1:7400", timeout: Timeout = 1.0, *, as_json: Json = False) -> None:
    """Say whether the cluster is healthy, and show the state of each node.

    The output also reports sick nodes, strong databases, feeds, indexes, pending hints, the lag of
    datacenters, disk use, corrupt files, wrong clocks, membership changes in progress,
    under-replicated slots, and settings that differ between members or from the cluster's.
    """
    with connect(at, timeout) as client:
        nodes = sorted(client.admin.status(timeout=timeout), key=lambda node: by_name(node.name))
        layout = client.layout
        properties = [layout.properties(name.encode()) for name in layout.buckets]
        activity = dynakv.Activity((), ())
        has_indexes = any(layout.indexes(name.encode()) for name in layout.buckets)
        if has_indexes or any("single_partition" in it or "feed" in it for it in properties):
            activity = client.admin.activity(timeout=timeout)
    version = layout.version
    copies = _copies_left(layout, nodes)
    up = sum(node.state == "up" or node.seen_by_peers for node in nodes)
    pending = missing_moves(layout, nodes)
    findings = [
        *sick_nodes(nodes),
        *corruption(nodes),
        *other_findings(nodes),
        *mismatches(layout, nodes),
    ]
    differing = [str(each) for each in findings] + _index_warnings(activity.indexes)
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
        data["databases"] = [asdict(database) for database in activity.databases]
        data["journals"] = [
            asdict(it) | {"oldest_at": it.oldest_at and it.oldest_at.isoformat()}
            for it in activity.journals
        ]
        data["indexes"] = [asdict(it) for it in activity.indexes]
        data["datacenter_lag"] = {name: it._asdict() for name, it in datacenter_lags(nodes).items()}
        warnings = [warning for warning in map(space_warning, nodes) if warning] + differing
        print_data(data | {"copies_left": copies, **change, "warnings": warnings})
        return
    _print_verdict(layout, nodes, has_warnings=bool(differing))
    _print_nodes(nodes)
    _print_disks(nodes)
    _print_databases(activity.databases, {node.name for node in nodes if node.seen_by_peers})
    _print_journals(layout, activity.journals)
    _print_builds(activity.indexes)
    _print_summary(layout, nodes, pending)
    _print_front_ends(nodes)
    for warning in differing:
        _say(f"warning: {warning}")
    for n, slots in copies.items():
        for left, count in slots.items():
            if left < n:
                replicas = counted(left, "complete replica")
                _say(f"at risk (n={n}): {count:,} slots have {replicas} left")


def _print_front_ends(nodes: list[dynakv.NodeStatus]) -> None:
    for title, counter in (
        ("Redis protocol", "node.resp_port"),
        ("HTTP API", "node.http_api_port"),
    ):
        ports = [
            f"{it.name} on port {it.counters[counter]}" for it in nodes if counter in it.counters
        ]
        if ports:
            _say(f"{title}: {', '.join(ports)}")
