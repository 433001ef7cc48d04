"""The memory allocator of a process that exists to run nodes.

By default, glibc learns to keep blocks of up to 32 MiB, in a heap for each thread. After a few
large values, a node would hold some 300 MiB that it does not use. Blocks that come fresh from the
system cost page faults instead. So blocks are kept only while large values flow and there is room.
"""

from __future__ import annotations

import ctypes
import mmap
import os
import platform
import threading

from dynakv import _core
from dynakv._server.memory import MIB
from dynakv._server.memory_limits import memory_allowed
from dynakv._system.descriptors import is_readable

__all__ = ["manage_large_blocks"]

# Parameters of mallopt(3).
_M_TRIM_THRESHOLD = -1
_M_MMAP_THRESHOLD = -3

# The size from which a block gets its own mapping, and the free bytes that a heap keeps. The
# second no longer follows the first once that is set, and its default of 128 KiB is slow.
_RELEASING = 4 * MIB, 16 * MIB
_KEEPING = 32 * MIB, 128 * MIB
_ROOM_BYTES = 256 * MIB
_PAUSE_S = 1.0


def manage_large_blocks(memory: int | str | None) -> None:
    """Begin, for nodes with this budget together. A threshold from the environment prevents it."""
    tunables = os.environ.get("GLIBC_TUNABLES", "")
    is_set = "MALLOC_MMAP_THRESHOLD_" in os.environ or "malloc.mmap_threshold" in tunables
    if is_set or platform.libc_ver()[0] != "glibc":
        return
    allocator = _Allocator(memory_allowed(memory) - _ROOM_BYTES)
    threading.Thread(target=allocator.run, name="dynakv-allocator", daemon=True).start()


class _Allocator:
    def __init__(self, resident_max: int) -> None:
        self._resident_max = resident_max
        self._libc = ctypes.CDLL(None)
        # It stays open, because a busy node may have no descriptor to spare.
        self._sizes = os.open("/proc/self/statm", os.O_RDONLY)
        self._blocks = os.eventfd(0)
        self._set_thresholds(*_RELEASING)
        _core.watch_huge_blocks(self._blocks)

    def run(self) -> None:
        while True:
            if not self._has_room_after_block():
                continue
            self._set_thresholds(*_KEEPING)
            while is_readable(self._blocks, _PAUSE_S) and self._has_room_after_block():
                pass
            self._set_thresholds(*_RELEASING)
            self._libc.malloc_trim(0)

    def _has_room_after_block(self) -> bool:
        """Wait until the nodes have allocated another large block."""
        os.eventfd_read(self._blocks)
        resident_pages = int(os.pread(self._sizes, 100, 0).split()[1])
        return resident_pages * mmap.PAGESIZE < self._resident_max

    def _set_thresholds(self, mapped: int, kept: int) -> None:
        self._libc.mallopt(_M_MMAP_THRESHOLD, mapped)
        self._libc.mallopt(_M_TRIM_THRESHOLD, kept)
