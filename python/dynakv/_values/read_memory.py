"""Remembers the values that were read, so that a later put can continue them.

The memory is a cache for the whole process. It knows what it may have evicted, and the put then
reads the key again (_data/continuing.py).
"""

from __future__ import annotations

import threading
import weakref
import zlib
from collections import OrderedDict
from typing import NamedTuple

from dynakv import _core
from dynakv._values.stamps import Version

BYTES_MAX = 32 << 20
# The objects of an entry, beyond the bytes of its values and its key.
_ENTRY_BYTES = 700
_EVICTED_BITS = 1 << 25

# The values of a key, from the newest to the oldest.
Versions = tuple[Version, ...]


class SessionKey(NamedTuple):
    """A key as one session knows it."""

    session: weakref.ref[object]
    number: int
    keyspace: bytes
    key: bytes

    def bit(self) -> tuple[int, int]:
        """Return a byte's index and a mask. Unlike `hash`, they are the same in every run."""
        at = zlib.crc32(b"%d %b %b" % self[1:]) % _EVICTED_BITS
        return at >> 3, 1 << (at & 7)


# The token of a context, or a session's key.
Name = bytes | SessionKey


def _size(name: Name, versions: Versions) -> int:
    stored = sum(len(each[0]) + len(each[1]) for each in versions)
    return _ENTRY_BYTES + len(name if isinstance(name, bytes) else name.key) + stored


class ReadMemory:
    """Values by name; the least recently noted are evicted first."""

    def __init__(self) -> None:
        self._generation = _core.fork_generation()
        self._lock = threading.RLock()
        self._entries: OrderedDict[Name, Versions] = OrderedDict()
        self._bytes = 0
        # A bit for each evicted key of a live session. A collision costs only a read.
        self._evicted = bytearray()

    def find(self, name: Name) -> Versions | None:
        """Return the values, or None if they are unknown. A session may have seen none."""
        with self._lock:
            versions = self._entries.get(name)
            return () if versions is None and self._is_known_without_entry(name) else versions

    def note(self, name: Name, versions: Versions | None) -> None:
        """Replace the values; None makes them unknown."""
        with self._lock:
            if (old := self._entries.pop(name, None)) is not None:
                self._bytes -= _size(name, old)
            if versions is None:
                self._mark_evicted(name)
            elif versions or not self._is_known_without_entry(name):
                self._entries[name] = versions
                self._bytes += _size(name, versions)
            while self._bytes > BYTES_MAX:
                oldest, its = self._entries.popitem(last=False)
                self._bytes -= _size(oldest, its)
                self._mark_evicted(oldest)

    def _is_known_without_entry(self, name: Name) -> bool:
        if isinstance(name, bytes):  # the context may come from another process
            return False
        if not self._evicted:
            return True
        at, mask = name.bit()
        return not self._evicted[at] & mask

    def _mark_evicted(self, name: Name) -> None:
        if isinstance(name, SessionKey) and name.session() is not None:
            self._evicted = self._evicted or bytearray(_EVICTED_BITS >> 3)
            at, mask = name.bit()
            self._evicted[at] |= mask


_memory = ReadMemory()


def read_memory() -> ReadMemory:
    """Return the memory of this process. A forked child cannot take its parent's lock."""
    global _memory
    if _memory._generation != _core.fork_generation():
        _memory = ReadMemory()
    return _memory
