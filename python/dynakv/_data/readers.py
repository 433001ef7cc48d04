"""Has an event loop call a function whenever a descriptor is readable."""

from __future__ import annotations

import asyncio
import selectors
import threading
from collections.abc import Callable
from contextlib import suppress

# How often a watching thread checks that it is still needed.
_LOOK_S = 0.25


def add_reader(
    loop: asyncio.AbstractEventLoop, descriptor: int, read: Callable[[], None]
) -> Callable[[], object]:
    """Return the function that ends it. `read` must keep the descriptor open."""
    try:
        loop.add_reader(descriptor, read)
    except NotImplementedError:  # the default loop on Windows
        return _Watcher(loop, descriptor, read).stop
    return lambda: loop.remove_reader(descriptor)


class _Watcher:
    """A thread that waits in place of the loop. It ends with the loop, or soon after `stop`."""

    def __init__(
        self, loop: asyncio.AbstractEventLoop, descriptor: int, read: Callable[[], None]
    ) -> None:
        self._loop, self._descriptor, self._read = loop, descriptor, read
        self._has_read = threading.Event()
        self._has_read.set()
        self._is_stopped = False
        threading.Thread(target=self._watch, name="dynakv wake-ups", daemon=True).start()

    def stop(self) -> None:
        self._is_stopped = True

    def _watch(self) -> None:
        with selectors.DefaultSelector() as selector:
            selector.register(self._descriptor, selectors.EVENT_READ)
            while not self._is_stopped and not self._loop.is_closed():
                if self._has_read.wait(_LOOK_S) and selector.select(_LOOK_S):
                    self._has_read.clear()
                    with suppress(RuntimeError):  # the loop has just been closed
                        self._loop.call_soon_threadsafe(self._read_in_loop)

    def _read_in_loop(self) -> None:
        try:
            self._read()
        finally:
            self._has_read.set()
