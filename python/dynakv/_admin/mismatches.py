"""Where the nodes' configurations differ from the layout or from each other, with the remedies."""

from __future__ import annotations

import shlex
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass

from dynakv._admin.obstacles import listed
from dynakv._admin.plan import USUAL_N
from dynakv._backup.format import Properties
from dynakv._backup.quorums import replicas_of
from dynakv._common.reading import by_name
from dynakv._core import Layout
from dynakv._server.shards import machine_of
from dynakv._server.status import NodeStatus

_PLACEMENT = ("zone", "capacity")
_QUORUMS = ("r", "w")
_OF_NEW_CLUSTERS = ("n", *_QUORUMS)


@dataclass(frozen=True)
class Mismatch:
    """One finding, and what resolves it."""

    problem: str
    remedy: str

    def __str__(self) -> str:
        return f"{self.problem}; {self.remedy}"


def mismatches(layout: Layout, statuses: Sequence[NodeStatus]) -> list[Mismatch]:
    """Compare the members that have reported their settings."""
    reported = sorted((s for s in statuses if s.settings), key=lambda s: by_name(s.name))
    return [
        *_placement(layout, reported),
        *_single_replica(layout, reported),
        *_disjoint_quorums(layout, reported),
        *_differing_settings(reported),
    ]


def _placement(layout: Layout, statuses: Sequence[NodeStatus]) -> list[Mismatch]:
    members = {member.id: member for member in layout.members}
    differences, options = [], []
    for status in statuses:
        if (member := members.get(status.id)) is None:
            continue
        for name, actual in zip(_PLACEMENT, (member.zone, f"{member.capacity:g}"), strict=True):
            configured = (status.settings or {}).get(name, actual)
            if configured != actual:
                differences.append(f"{name} of {member.name} is {actual}, not {configured}")
                options += [f"--{name}", f"{member.name}={configured}"]
    if not differences:
        return []
    more = f"; and {len(differences) - 3} more" if len(differences) > 3 else ""
    problem = f"the cluster differs from the configuration: {'; '.join(differences[:3])}{more}"
    if shared := _slots_sharing_a_machine(layout):
        problem += f". {shared:,} slots have several replicas on one machine"
    command = f"dynakv cluster change {shlex.join(options)}"
    return [Mismatch(problem, f"correct the configuration, or apply it with: {command}")]


def _slots_sharing_a_machine(layout: Layout) -> int:
    """Count the slots whose replicas could be on more machines than they are."""
    machines = {member.name: machine_of(member.name) for member in layout.members}
    count = len(set(machines.values()))
    return sum(
        slots
        for owners, slots in Counter(map(tuple, layout.slot_owners(b"default"))).items()
        if len({machines[owner] for owner in owners}) < min(len(owners), count)
    )


def _single_replica(layout: Layout, statuses: Sequence[NodeStatus]) -> list[Mismatch]:
    """Report N=1 on several machines, unless all members' configurations state it."""
    machines = len({machine_of(member.name) for member in layout.members})
    is_stated = all((status.settings or {}).get("n", "1") == "1" for status in statuses)
    if layout.coming_properties(b"")["n"] > 1 or machines == 1 or is_stated:
        return []
    n = min(USUAL_N, machines)
    names = [name for name in layout.buckets if layout.properties(name.encode())["n"] == 1]
    others = f", and dynakv bucket set NAME --n {n} for {listed(names)}" if names else ""
    return [
        Mismatch(
            f"the cluster has {machines} machines, but n=1, so the loss of any disk loses keys",
            f"run dynakv bucket defaults --n {n}{others}; to keep it, state n = 1 in all nodes' "
            "configuration files",
        )
    ]


def _disjoint_quorums(layout: Layout, statuses: Sequence[NodeStatus]) -> list[Mismatch]:
    """Report default quorums that do not overlap, unless a member's configuration states them."""
    defaults: Properties = dict(layout.properties(b""))
    n = defaults["n"]
    r, w = (replicas_of(defaults, name) for name in _QUORUMS)
    configured = [
        tuple(replicas_of({**status.settings, "n": n}, name) for name in _QUORUMS)
        for status in statuses
        if status.settings and "r" in status.settings  # 0.5.0 does not report it
    ]
    if r + w > n or not configured or (r, w) in configured:
        return []
    return [
        Mismatch(
            f"the default quorums do not overlap (n={n}, r={r}, w={w}), so a read can miss an "
            "acknowledged write",
            "run dynakv bucket defaults --r quorum --w quorum, or state r and w in the nodes' "
            "configuration files to keep them",
        )
    ]


def _differing_settings(statuses: Sequence[NodeStatus]) -> list[Mismatch]:
    nodes_by_value: dict[str, dict[str, list[str]]] = {}
    for status in statuses:
        for name, value in (status.settings or {}).items():
            if name not in (*_PLACEMENT, *_OF_NEW_CLUSTERS):
                nodes_by_value.setdefault(name, {}).setdefault(value, []).append(status.name)
    return [
        Mismatch(
            f"the setting {name} is "
            + ", but ".join(f"{value} on {listed(nodes)}" for value, nodes in values.items()),
            "give all nodes the same value, and restart those that change",
        )
        for name, values in nodes_by_value.items()
        if len(values) > 1
    ]
