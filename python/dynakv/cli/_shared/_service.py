"""Stop signals and systemd notifications for commands that run until they are stopped."""

from __future__ import annotations

import os
import queue
import signal
import socket
from collections.abc import Iterator
from contextlib import contextmanager, suppress

__all__ = ["LOOK_EVERY_S", "StopSignals", "tell_service_manager", "told_to_stop"]


LOOK_EVERY_S = 0.2


class StopSignals:
    """Unlike a `threading.Event`, it can be set by a handler that has interrupted its own wait."""

    def __init__(self) -> None:
        self._received: queue.SimpleQueue[None] = queue.SimpleQueue()

    def set(self, *_: object) -> None:
        """Handle a signal."""
        self._received.put(None)

    def wait(self, seconds: float) -> bool:
        """Return whether a signal has come, or comes within this time."""
        try:
            self._received.put(self._received.get(timeout=seconds))
        except queue.Empty:
            return False
        return True


@contextmanager
def told_to_stop() -> Iterator[StopSignals]:
    """Receive Ctrl-C and SIGTERM; the old handlers come back afterwards."""
    stop = StopSignals()
    signals = (signal.SIGINT, signal.SIGTERM)
    before = [signal.signal(number, stop.set) for number in signals]
    try:
        yield stop
    finally:
        for number, handler in zip(signals, before, strict=True):
            signal.signal(number, handler)


def tell_service_manager(state: str) -> None:
    """Tell systemd how it goes (sd_notify); does nothing where no such manager has started it."""
    address = os.environ.get("NOTIFY_SOCKET", "")
    if not address:
        return
    if address.startswith("@"):  # an address without a file
        address = "\0" + address[1:]
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager, suppress(OSError):
        manager.sendto(state.encode(), address)
