"""Compares the memory that nodes may use with what their machine and their cgroup allow."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator
from pathlib import Path

from dynakv._common.exceptions import ConfigError
from dynakv._server.memory import (
    IN_FLIGHT_BYTES,
    MIB,
    VALUE_BYTES,
    in_mib,
    least_memory,
    parse_memory,
)
from dynakv._system.machine import machine_memory

# What a node without a budget uses under overload, beside the data in flight.
_DEFAULT_BYTES = 512 * MIB
_LIMIT_FILES = {"cgroup2": ("memory.max", "memory.high"), "cgroup": ("memory.limit_in_bytes",)}


def check_machine_has(memory: int | str | None) -> None:
    """Refuse a budget beyond the machine: the block cache allocates its table at the start."""
    if memory is not None and parse_memory(memory) > machine_memory():
        raise ConfigError(
            f"memory is {memory!r}, but this machine has only {machine_memory() // MIB}MiB"
        )


def cgroup_limit(process: Path = Path("/proc/self")) -> int | None:
    """Return the lowest limit of the process's cgroup and of those above it, if there is one."""
    texts = (_text_of(path).strip() for path in _limit_files(process))
    limits = (int(text) for text in texts if text.isdecimal())
    # Version 1 writes a huge number for "no limit".
    return min((limit for limit in limits if limit < 1 << 62), default=None)


def _budget(memory: int | str | None, shards: int = 1, in_flight: int = IN_FLIGHT_BYTES) -> int:
    return shards * (_DEFAULT_BYTES + in_flight) if memory is None else parse_memory(memory)


def memory_allowed(memory: int | str | None) -> int:
    """Return the bytes that a process with this budget, or without one, must stay within."""
    budget = _budget(memory)
    return min(budget, cgroup_limit() or budget)


def memory_warning(
    memory: int | str | None,
    shards: int = 1,
    in_flight: int = IN_FLIGHT_BYTES,
    value_bytes: int = VALUE_BYTES,
) -> tuple[str, str] | None:
    """Return the problem and its remedy if the nodes may exceed their cgroup's limit."""
    needed = _budget(memory, shards, in_flight)
    limit = cgroup_limit()
    if limit is None or needed <= limit:
        return None
    user = f"{shards} shards" if shards > 1 else "a node"
    advised = max(limit // 2, shards * least_memory(value_bytes))
    setting = f'set memory to "{in_mib(advised)}"'
    return (
        f"{user} may use {in_mib(needed)} of memory, but the cgroup's limit is {limit // MIB}MiB",
        f"{setting}, {'or' if advised <= limit else 'and'} raise the limit",
    )


def _limit_files(process: Path) -> Iterator[Path]:
    groups = {}
    for line in _text_of(process / "cgroup").splitlines():
        controllers, _, path = line.partition(":")[2].partition(":")
        if not controllers or "memory" in controllers.split(","):
            groups["cgroup" if controllers else "cgroup2"] = Path(path)
    for line in _text_of(process / "mountinfo").splitlines():
        mount, _, system = line.partition(" - ")
        kind = system.partition(" ")[0]
        if kind not in groups:
            continue
        # A container mounts only its own part of the hierarchy.
        root, mounted_at = map(_unescaped, mount.split(" ")[3:5])
        if groups[kind].is_relative_to(root):
            own = groups[kind].relative_to(root)
            for group in (own, *own.parents):
                yield from (mounted_at / group / name for name in _LIMIT_FILES[kind])


def _unescaped(path: str) -> str:
    """The kernel writes spaces and backslashes in mountinfo as octal escapes."""
    return re.sub(r"\\([0-7]{3})", lambda escape: chr(int(escape[1], 8)), path)


def _text_of(path: Path) -> str:
    try:
        return os.fsdecode(path.read_bytes())
    except OSError:
        return ""
