"""Why a membership or replica change cannot finish, and the commands that resolve it."""

from __future__ import annotations

import shlex
from collections.abc import Sequence

from dynakv._common.reading import by_name
from dynakv._core import Layout
from dynakv._server.status import NodeStatus, PeerStatus

STALL_TIMEOUT_S = 30.0


def obstacles(layout: Layout, statuses: Sequence[NodeStatus]) -> list[str]:
    """Return what can keep a change from finishing, each with its remedy."""
    up = [status for status in statuses if status.state == "up"]
    down = down_members(layout, statuses)
    full = {status.name for status in up if status.counters.get("node.disk_full")}
    # Simulated nodes lack that counter.
    uncounted = {status.id for status in up if "node.disk_full" not in status.counters}
    full.update(p.name for s in up for p in s.peers if p.disk_full and p.id in uncounted)
    # A node whose disk is full to the last byte runs, but cannot answer.
    stalled = {
        p.name for s in up for p in s.peers if p.name in down and p.disk_full and p.connected
    }
    lost = [name for name in down if name not in stalled]
    found = [_down_advice(layout, statuses, lost)] if lost else []
    found += [
        f"the disk of {name} is full; free some space on it"
        for name in sorted(full | stalled, key=by_name)
    ]
    answering = {status.id for status in up}
    for status in up:
        cut = [p.name for p in status.peers if p.id in answering and p.state in ("suspect", "dead")]
        if cut:
            found.append(
                f"{status.name} cannot reach {listed(cut)}; check the network between them"
            )
    # Giving up takes a majority.
    if found and layout.stage == "moving" and len(down) * 2 < len(layout.members):
        found.append("to cancel the change, run: dynakv cluster give-up")
    return found


def down_members(layout: Layout, statuses: Sequence[NodeStatus]) -> list[str]:
    """Return the members that answer neither this client nor any member that it reaches."""
    present = {status.id for status in statuses if status.state == "up"}
    if not present:
        return []  # the fault may well be the client's
    present.update(
        peer.id
        for status in statuses
        for peer in status.peers
        if peer.state == "left" or (peer.connected and peer.state == "alive")
    )
    return sorted((m.name for m in layout.members if m.id not in present), key=by_name)


def unchecked_warning(statuses: Sequence[NodeStatus], consequence: str) -> list[str]:
    """Return a warning if some running members could not be asked."""
    names = [status.name for status in statuses if status.seen_by_peers]
    if not names:
        return []
    return [f"this client cannot reach {listed(names)}, although the cluster can; {consequence}"]


def spare_nodes(statuses: Sequence[NodeStatus]) -> dict[str, PeerStatus]:
    """Return the running nodes that know the cluster and are not members, by name."""
    return {
        peer.name: peer
        for status in statuses
        for peer in status.peers
        if not peer.in_layout and peer.state == "alive"
    }


def replicas_max(layout: Layout) -> int:
    """Return the largest ``n`` of any bucket: the number of members that the cluster needs."""
    return max(layout.properties(name.encode())["n"] for name in ("", *layout.buckets))


def removal_advice(layout: Layout, statuses: Sequence[NodeStatus], dead: Sequence[str]) -> str:
    """Return the steps that remove these members as dead."""
    lacking = max(0, replicas_max(layout) - (len(layout.members) - len(dead)))
    members = {member.name for member in layout.members}
    spares = sorted(spare_nodes(statuses).keys() - members, key=by_name)[:lacking]
    new = [f"NEW{number + 1}" for number in range(lacking - len(spares))]
    words = [
        *(word for name in dead for word in ("--dead", name)),
        *(word for name in (*spares, *new) for word in ("--join", name)),
        *(["--force"] if len(dead) * 2 >= len(members) else []),
    ]
    nodes = "a new node" if len(new) == 1 else f"{len(new)} new nodes"
    start = f"start {nodes} (dynakv serve --contact HOST:PORT) and " if new else ""
    return f"{start}run: dynakv cluster change {shlex.join(words)}"


def _down_advice(layout: Layout, statuses: Sequence[NodeStatus], down: Sequence[str]) -> str:
    verb, subject, pronoun = ("is", "it", "it") if len(down) == 1 else ("are", "they", "them")
    if any(peer.connected for status in statuses for peer in status.peers if peer.name in down):
        return (
            f"{listed(down)} {verb} not responding, but may be running, because a connection is "
            "still open; check the disk, the log and the network, and then dynakv status again"
        )
    return (
        f"{listed(down)} {verb} down; restart {pronoun} or, if {subject} {verb} permanently lost, "
        + removal_advice(layout, statuses, down)
    )


def listed(names: Sequence[str]) -> str:
    """Join names for a sentence.

    Examples
    --------
    >>> listed(["n10", "n2", "n1"])
    'n1, n2 and n10'
    """
    *first, last = sorted(names, key=by_name)
    return f"{', '.join(first)} and {last}" if first else last
