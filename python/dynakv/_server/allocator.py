"""The memory allocator of a process that exists to run nodes."""

from __future__ import annotations

import ctypes
import os
import platform

from dynakv import _core

__all__ = ["release_large_blocks"]

# Parameters of mallopt(3).
_M_TRIM_THRESHOLD = -1
_M_MMAP_THRESHOLD = -3

_LARGE_BLOCK_BYTES = 4 << 20
_KEPT_FREE_BYTES = 16 << 20


def release_large_blocks() -> None:
    """Make glibc return large blocks to the system as soon as they are freed.

    By default it learns to keep blocks of up to 32 MiB, in a heap for each thread. After a few
    large values, a node would hold some 300 MiB that it does not use. Blocks that come fresh from
    the system can also be huge pages. A threshold from the environment turns both changes off.
    """
    tunables = os.environ.get("GLIBC_TUNABLES", "")
    is_set = "MALLOC_MMAP_THRESHOLD_" in os.environ or "malloc.mmap_threshold" in tunables
    if is_set or platform.libc_ver()[0] != "glibc":
        return
    mallopt = ctypes.CDLL(None).mallopt
    mallopt(_M_MMAP_THRESHOLD, _LARGE_BLOCK_BYTES)
    # It no longer follows the other threshold, and its default of 128 KiB is slow.
    mallopt(_M_TRIM_THRESHOLD, _KEPT_FREE_BYTES)
    _core.use_huge_pages()
