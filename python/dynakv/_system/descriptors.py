"""Waits for file descriptors; not on Windows."""

from __future__ import annotations

import select


def is_readable(descriptor: int, timeout: float) -> bool:
    """Wait for input or its end; unlike ``select()`` it takes descriptors from 1024 on."""
    poll = select.poll()
    poll.register(descriptor, select.POLLIN)
    return bool(poll.poll(max(0.0, timeout) * 1000))
