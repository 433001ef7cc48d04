"""Lets a membership change name a machine in place of each of its shards."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from typing import TypedDict

from dynakv._common.exceptions import ArgumentTypeError
from dynakv._common.reading import by_name
from dynakv._core import Member
from dynakv._server.shards import machine_of, shard_zone

Newcomer = str | Member


class Change(TypedDict):
    """The arguments of `dynakv.plan`."""

    join: list[Newcomer]
    leave: list[str]
    replace: dict[str, Newcomer]
    capacity: dict[str, float]
    zone: dict[str, str]
    dead: list[str]


def by_shards(
    members: Collection[str],
    spares: Collection[str] = (),
    *,
    join: Iterable[Newcomer] = (),
    leave: Iterable[str] = (),
    replace: Mapping[str, Newcomer] | None = None,
    capacity: Mapping[str, float] | None = None,
    zone: Mapping[str, str] | None = None,
    dead: Iterable[str] = (),
) -> Change:
    """Replace each name of a machine by the names of its shards; a node's own name comes first.

    `spares` are the running nodes that are not members. If a machine is replaced by one with
    another number of shards, the surplus ones leave or join.

    Examples
    --------
    >>> change = by_shards(["a/0", "a/1"], ["b"], replace={"a": "b"})
    >>> change["replace"], change["leave"]
    ({'a/0': 'b'}, ['a/1'])
    """
    for what, given in (("dead", dead), ("leave", leave), ("join", join)):
        if isinstance(given, (str, Member)):
            raise ArgumentTypeError(
                f"{what} must be a list of names, even for a single node: [{given!r}]"
            )

    def new_nodes(newcomer: Newcomer) -> list[Newcomer]:
        if not isinstance(newcomer, str):
            return [newcomer]
        return [*(_shards(newcomer, spares) or _shards(newcomer, members) or [newcomer])]

    def old_nodes(name: str) -> list[str]:
        return _shards(name, members) or [name]

    change = Change(
        join=[node for each in join for node in new_nodes(each)],
        leave=[node for each in leave for node in old_nodes(each)],
        replace={},
        capacity={},
        zone={},
        dead=[node for each in dead for node in old_nodes(each)],
    )
    for name, newcomer in (replace or {}).items():
        old, new = old_nodes(name), new_nodes(newcomer)
        is_unknown = isinstance(newcomer, str) and new == [newcomer] and newcomer not in spares
        if old != [name] and is_unknown:
            new = [f"{newcomer}/{number}" for number in range(len(old))]
        change["replace"].update(zip(old, new, strict=False))
        change["leave"] += [node for node in old[len(new) :] if node not in change["dead"]]
        change["join"] += new[len(old) :]
    added = [
        each for each in (*change["join"], *change["replace"].values()) if isinstance(each, str)
    ]
    everyone = [*members, *added]
    # A shard's own entry takes precedence over that of its machine.
    for name, share in (capacity or {}).items():
        for node in _shards(name, everyone) or [name]:
            change["capacity"][node] = (capacity or {}).get(node, share)
    for name, place in (zone or {}).items():
        for node in _shards(name, everyone) or [name]:
            of_machine = place if node == name else shard_zone(place, name)
            change["zone"][node] = (zone or {}).get(node, of_machine)
    return change


def _shards(name: str, nodes: Collection[str]) -> list[str]:
    """Return the node with this name, or else the shards of the machine with this name."""
    if name in nodes:
        return [name]
    return sorted({node for node in nodes if machine_of(node) == name}, key=by_name)
