"""Divides a node's memory budget among its caches, memtables and buffers."""

from __future__ import annotations

import re
from bisect import bisect_left
from fractions import Fraction
from typing import NamedTuple

from dynakv._common.exceptions import ArgumentTypeError, ConfigError

MIB = 1 << 20
IN_FLIGHT_BYTES = 512 * MIB
VALUE_BYTES = 8 * MIB

_SIZE = re.compile(r"([0-9]{1,20}(?:\.[0-9]{1,20})?)\s*(?:([kmgt])(i?))?b?", re.I | re.ASCII)
# The interpreter, the libraries, the threads and the tables of all slots.
_FIXED_BYTES = 64 * MIB
# Copies of a large value that no limit counts: in batches, flushes, compactions and fetches.
_VALUE_COPIES = 12
# Four for objects, and four of a quarter of the size for hints.
_MEMTABLES = 5
_INDEXES = 4
# The event loop sometimes passes over these two caches, so they must not grow without limit.
_OBJECT_CACHE_BYTES_MAX = 1024 * MIB
_VERSION_BYTES_MAX = 256 * MIB


class MemorySizes(NamedTuple):
    """The sizes for one node, under the names that the core's NodeOptions gives them."""

    in_flight_bytes_max: int
    queue_bytes: int  # of the replies that wait for a sync or a vote; they count as in flight
    frontend_bytes_min: int  # of the Redis port, and of the HTTP port; they count as in flight
    memtable_bytes: int
    index_bytes: int  # of each index of tombstones or strong partitions
    object_cache_bytes: int
    version_bytes: int
    block_cache_bytes: int


def parse_memory(memory: object) -> int:
    """Return the bytes of the setting ``memory``.

    Examples
    --------
    >>> parse_memory("1.5 KiB"), parse_memory("2kB"), parse_memory("1Mi"), parse_memory(7)
    (1536, 2000, 1048576, 7)
    """
    advice = 'use a size such as "4GiB" or "512MB", or a whole number of bytes'
    if isinstance(memory, bool) or not isinstance(memory, (int, str)):
        raise ArgumentTypeError(f"memory is {memory!r}; {advice}")
    if isinstance(memory, int):
        size = memory
    elif found := _SIZE.fullmatch(" ".join(memory.split())):
        number, prefix, binary = found.groups()
        power = "kmgt".index(prefix.lower()) + 1 if prefix else 0
        size = int(Fraction(number) * (1024 if binary else 1000) ** power)
    else:
        raise ConfigError(f"memory is {memory[:100]!r}; {advice}")
    if not 0 < size < 1 << 63:
        raise ConfigError(f"memory is out of range; {advice}")
    return size


def in_mib(size: int) -> str:
    """Return a size as the setting takes it, rounded up."""
    return f"{-(-size // MIB)}MiB"


def divide_memory(
    memory: int | str, *, shards: int, value_bytes: int, in_flight: int | None
) -> MemorySizes:
    """Return the sizes for each shard. `in_flight` is None unless the user has set it.

    Raises
    ------
    ConfigError
        If the budget is too small.
    """
    if sizes := _fit(parse_memory(memory) // shards, value_bytes, in_flight):
        return sizes
    causes = [f"value_bytes_max = {value_bytes}"]
    causes += [f"in_flight_bytes_max = {in_flight}"] if in_flight else []
    causes += [f"shards = {shards}"] if shards > 1 else []
    given = f"{memory} bytes" if str(memory).isdecimal() else repr(memory)
    could_fit = parse_memory(memory) >= least_memory(1)
    other_remedy = f", or lower {'one of these' if causes[1:] else 'that setting'}"
    raise ConfigError(
        f"memory is {given}, which is too small for {' and '.join(causes)}; use at least "
        f'"{in_mib(least_memory(value_bytes, in_flight) * shards)}"'
        + (other_remedy if could_fit else "")
    )


def least_memory(value_bytes: int, in_flight: int | None = None) -> int:
    """Return the smallest budget of one shard."""
    return MIB * bisect_left(
        range(1 << 45), 1, key=lambda mib: bool(_fit(mib * MIB, value_bytes, in_flight))
    )


def _fit(budget: int, value_bytes: int, in_flight: int | None) -> MemorySizes | None:
    if in_flight is None:
        in_flight = min(max(32 * MIB + budget // 16, 8 * value_bytes), IN_FLIGHT_BYTES)
    memtable = min(budget // 32, 64 * MIB)
    index = min(budget // 128, 32 * MIB)
    # Socket buffers grow by doubling, and hold data that has already been sent.
    buffers = in_flight * 5 // 2
    buffers += _VALUE_COPIES * value_bytes + _MEMTABLES * memtable + _INDEXES * index
    # For filters, connections, and blocks that the allocator has not returned.
    headroom = budget // 16
    caches = budget - _FIXED_BYTES - buffers - headroom
    # An object that does not fit into the block cache would be read twice.
    blocks = max(caches // 5, 3 * value_bytes)
    if caches - blocks < 16 * MIB:
        return None
    objects = min((caches - blocks) * 8 // 9, _OBJECT_CACHE_BYTES_MAX)
    versions = min(caches - blocks - objects, _VERSION_BYTES_MAX)
    queue = min(in_flight // 4, 64 * MIB)
    # The usual quarter would not hold one command of the maximum size.
    frontend = min(in_flight * 3 // 4, IN_FLIGHT_BYTES // 4)
    blocks = caches - objects - versions
    return MemorySizes(in_flight, queue, frontend, memtable, index, objects, versions, blocks)
