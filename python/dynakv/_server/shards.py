"""Checks that a data directory is started with the shards that it holds.

Each shard is a member of the cluster, NAME/0, NAME/1 and so on, with a numbered subdirectory. A
different number of shards would leave the data of some members unused.
"""

from __future__ import annotations

import os
import shlex
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path

from dynakv._common.build import open_stored_copies
from dynakv._common.exceptions import ConfigError, DynakvError
from dynakv._common.reading import counted
from dynakv._system.files import other_owner_for_root

_SHARDS_MAX = 64


@dataclass(frozen=True)
class _StoredNode:
    name: str
    members: frozenset[str]
    cluster: str
    layout_version: int


def machine_of(name: str) -> str:
    """Return the name of a shard's machine, or that of a node without shards.

    Examples
    --------
    >>> machine_of("a/0"), machine_of("a"), machine_of("eu/a")
    ('a', 'a', 'eu/a')
    """
    machine, _, number = name.rpartition("/")
    return machine if machine and number.isascii() and number.isdecimal() else name


def shard_zone(zone: str, machine: str) -> str:
    """Return a machine's zone with a host, which keeps the replicas of a key off its other shards.

    Examples
    --------
    >>> shard_zone("dc2", "a"), shard_zone("dc2/r3/big", "a")
    ('dc2/r1/a', 'dc2/r3/big')
    """
    parts = zone.split("/", 2)
    return "/".join(parts + ["r1", machine][len(parts) - 1 :])


def cluster_on_disk(directory: Path, name: str) -> str:
    """Return the ID of the cluster in which a directory holds this member's data, or ""."""
    try:
        node = _stored_node(directory)
    except DynakvError:  # a directory that cannot be read is as good as lost
        return ""
    return node.cluster if node and node.name == name and name in node.members else ""


def check_owner(directory: Path) -> None:
    """Refuse to run as root on another user's data, which that user could not open afterwards.

    Raises
    ------
    ConfigError
    """
    nearest = next((it for it in (directory, *directory.parents) if os.path.isdir(it)), directory)
    for path in (nearest, directory / "db"):
        if owner := other_owner_for_root(path):
            raise ConfigError(
                f"{path} belongs to the user with ID {owner}, who could not read the files that "
                f"root creates there; start the node as that user, or give {directory} to root"
            )


def check_node_directory(directory: Path, name: str) -> None:
    """Refuse to start an empty node on a sharded directory, or an empty shard in an unsharded one.

    Raises
    ------
    ConfigError
    """
    check_owner(directory.absolute())
    if directory.name.isdecimal() and name.endswith(f"/{directory.name}"):
        _check_not_unsharded(directory.parent)
    if not _shard_numbers(directory) or _stored_node(directory):
        return
    shards = _member_shards(directory, _shard_numbers(directory))
    if shards:
        count = max(shards) + 1
        raise ConfigError(
            f"data directory {directory} holds {counted(count, 'shard')}, but shards is not set; "
            f"start it with --shards {count}. To run without shards, start a new node with an "
            "empty directory and --contact HOST:PORT, then run: dynakv cluster change --join NEW "
            + _options("--leave", shards.values())
        )


def check_shard_count(directory: Path, name: str, count: int, *, is_joining: bool) -> None:
    """Refuse a number of shards that does not fit the data directory of a machine.

    Raises
    ------
    ConfigError
    """
    _check_not_unsharded(directory)
    numbers = _shard_numbers(directory)
    dropped = _member_shards(directory, [number for number in numbers if number >= count])
    if dropped:
        held = max(dropped) + 1
        raise ConfigError(
            f"data directory {directory} holds {held} shards, but shards is {count}; start it with "
            f"--shards {held}. To reduce the number, first run: dynakv cluster change "
            f"{_options('--leave', dropped.values())}. If those shards were declared dead, move "
            "their subdirectories away"
        )
    empty = [f"{name}/{number}" for number in range(count) if number not in numbers]
    if not empty or not numbers or is_joining:
        return
    first = _stored_node(directory / str(numbers[0]))
    added = [name for name in empty if first and name not in first.members]
    if added:
        held = count - len(added)
        raise ConfigError(
            f"data directory {directory} holds {counted(held, 'shard')}, but shards is {count}; "
            f"start it with --shards {held}. To add shards, start it with --shards {count} and "
            "--contact HOST:PORT (any member, in place of --member), then run: dynakv cluster "
            f"change {_options('--join', added)}"
        )


def _check_not_unsharded(directory: Path) -> None:
    node = _stored_node(directory)
    if node is None or node.name not in node.members:
        return
    # Earlier releases started shards beside an unsharded node; such a directory still opens.
    if any(_stored_node(directory / str(number)) for number in _shard_numbers(directory)):
        return
    raise ConfigError(
        f"data directory {directory} holds the node {node.name!r}, which has no shards; start it "
        "without --shards. To use shards, start a new node with an empty directory, --shards and "
        "--contact HOST:PORT, then run: dynakv cluster change --join NEW/0 --join NEW/1 ... "
        + _options("--leave", [node.name])
    )


def _has_store(directory: Path) -> bool:
    return os.path.isdir(directory / "db")


def _shard_numbers(directory: Path) -> list[int]:
    return [number for number in range(_SHARDS_MAX) if _has_store(directory / str(number))]


def _stored_node(directory: Path) -> _StoredNode | None:
    """Read the node of a directory; None if there is none, or it was never in a cluster."""
    if not _has_store(directory):
        return None
    try:
        stored = open_stored_copies(directory)
    except ConfigError:
        return None
    layout = stored.layout
    members = frozenset(member.name for member in layout.members)
    return _StoredNode(stored.node, members, str(layout.cluster), layout.version)


def _member_shards(directory: Path, numbers: Iterable[int]) -> dict[int, str]:
    """Return the names of those shards that have joined their cluster and not left it."""
    asked = list(numbers)
    if not asked:
        return {}
    nodes = {number: _stored_node(directory / str(number)) for number in _shard_numbers(directory)}

    def is_member(node: _StoredNode) -> bool:
        # A shard that leaves may stop before it stores the layout that removes it.
        peers = [other for other in nodes.values() if other and other.cluster == node.cluster]
        return node.name in max(peers, key=lambda other: other.layout_version).members

    return {
        number: node.name
        for number in asked
        if (node := nodes.get(number)) and node.name.endswith(f"/{number}") and is_member(node)
    }


def _options(option: str, names: Iterable[str]) -> str:
    return shlex.join(word for name in names for word in (option, name))
