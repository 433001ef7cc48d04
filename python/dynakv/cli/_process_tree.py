"""Signals a process together with its descendants, which may share the caller's process group."""

from __future__ import annotations

import os
import select
import signal
import time
from contextlib import suppress
from pathlib import Path


class ProcessTree:
    """A process and the descendants that it had at any `send`, even if they are orphaned since."""

    def __init__(self, root: int) -> None:
        self._descriptors = {root: os.pidfd_open(root)}

    def __enter__(self) -> ProcessTree:
        return self

    def __exit__(self, *_: object) -> None:
        for descriptor in self._descriptors.values():
            os.close(descriptor)

    def send(self, number: int) -> None:
        """Send the signal to each process, parents first."""
        children = _children()
        pending = [pid for pid in self._descriptors if not self._has_exited(pid, 0)]
        while pending:
            for pid in children.pop(pending.pop(), []):
                with suppress(ProcessLookupError):
                    if pid not in self._descriptors:
                        self._descriptors[pid] = os.pidfd_open(pid)
                    pending.append(pid)
        for descriptor in self._descriptors.values():
            with suppress(ProcessLookupError, PermissionError):
                signal.pidfd_send_signal(descriptor, number)

    def exits_by(self, end: float) -> bool:
        """Wait until all processes have exited, or the monotonic clock reaches `end`."""
        return all(self._has_exited(pid, end - time.monotonic()) for pid in self._descriptors)

    def _has_exited(self, pid: int, seconds: float) -> bool:
        poll = select.poll()
        poll.register(self._descriptors[pid], select.POLLIN)
        return bool(poll.poll(max(seconds, 0) * 1000))


def _children() -> dict[int, list[int]]:
    found: dict[int, list[int]] = {}
    for path in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):
            # The fields after the command's name are its state and its parent.
            parent = (path / "stat").read_bytes().rpartition(b")")[2].split()[1]
            found.setdefault(int(parent), []).append(int(path.name))
    return found
