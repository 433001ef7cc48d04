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
import time
from contextlib import suppress

from dynakv import _core
from dynakv._server.memory import MIB
from dynakv._server.memory_limits import memory_allowed
from dynakv._system.descriptors import is_readable

__all__ = ["manage_large_blocks"]

# Parameters of mallopt(3).
_M_TRIM_THRESHOLD = -1
_M_MMAP_THRESHOLD = -3

# The size from which a block gets its own mapping.
_RELEASING_BYTES = 4 * MIB
_KEEPING_BYTES = 32 * MIB
# At the top of each heap. The default of 128 KiB is slow, and more would stay with an idle node,
# because malloc_trim(3) does not shrink the heap of a thread.
_KEPT_FREE_BYTES = 16 * MIB
_ROOM_BYTES = 256 * MIB
_PAUSE_S = 1.0
_TRIM_INTERVAL_MAX_S = 600.0


def manage_large_blocks(memory: int | str | None) -> None:
    """Begin, for nodes with this budget together. A threshold from the environment prevents it."""
    tunables = os.environ.get("GLIBC_TUNABLES", "")
    is_set = "MALLOC_MMAP_THRESHOLD_" in os.environ or "malloc.mmap_threshold" in tunables
    if is_set or platform.libc_ver()[0] != "glibc":
        return
    libc = ctypes.CDLL(None)
    libc.mallopt(_M_MMAP_THRESHOLD, _RELEASING_BYTES)
    libc.mallopt(_M_TRIM_THRESHOLD, _KEPT_FREE_BYTES)
    with suppress(OSError, RuntimeError):  # without /proc or a thread, no block is kept
        allocator = _Allocator(libc, memory_allowed(memory) - _ROOM_BYTES)
        threading.Thread(target=allocator.run, name="dynakv-allocator", daemon=True).start()


class _Allocator:
    def __init__(self, libc: ctypes.CDLL, resident_max: int) -> None:
        self._resident_max = resident_max
        self._libc = libc
        # It stays open, because a busy node may have no descriptor to spare.
        self._sizes = os.open("/proc/self/statm", os.O_RDONLY)
        self._blocks = os.eventfd(0)
        _core.watch_huge_blocks(self._blocks)

    def run(self) -> None:
        while not self._has_room_after_block():
            pass
        while True:
            self._libc.mallopt(_M_MMAP_THRESHOLD, _KEEPING_BYTES)
            while is_readable(self._blocks, _PAUSE_S) and self._has_room_after_block():
                pass
            self._libc.mallopt(_M_MMAP_THRESHOLD, _RELEASING_BYTES)
            self._trim_until_next_flow()

    def _trim_until_next_flow(self) -> None:
        """Trim again and again, because a block such as that of a memtable is freed only later."""
        interval = _PAUSE_S
        while True:
            self._libc.malloc_trim(0)
            end = time.monotonic() + interval
            while (left := end - time.monotonic()) > 0:
                if is_readable(self._blocks, left) and self._has_room_after_block():
                    return
            interval = min(2 * interval, _TRIM_INTERVAL_MAX_S)

    def _has_room_after_block(self) -> bool:
        """Wait until the nodes have allocated another large block."""
        os.eventfd_read(self._blocks)
        resident_pages = int(os.pread(self._sizes, 100, 0).split()[1])
        return resident_pages * mmap.PAGESIZE < self._resident_max
