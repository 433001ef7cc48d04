"""The threads of a load: each runs one loop until it is told to halt."""

from __future__ import annotations

import threading
from collections.abc import Callable, Iterable


class ThreadedLoad:
    def __init__(self, loops: Iterable[Callable[[threading.Event], None]]) -> None:
        self._halt = threading.Event()
        self._threads = [
            threading.Thread(target=loop, args=[self._halt], daemon=True) for loop in loops
        ]

    def start(self) -> None:
        for thread in self._threads:
            thread.start()

    def halt(self) -> None:
        self._halt.set()

    def join(self, timeout: float) -> None:
        for thread in self._threads:
            thread.join(timeout)
