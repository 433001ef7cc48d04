"""The clock for waiting, which tests that freeze or move the time do not touch.

Tools such as freezegun replace ``time.monotonic`` wherever a module holds it; a wait for real nodes
would then never end.
"""

from __future__ import annotations

import inspect
import time
from collections.abc import Callable


def monotonic(_real: Callable[[], float] = time.monotonic) -> float:
    """Return seconds, as ``time.monotonic`` does."""
    return _real()


def is_patched() -> bool:
    """Whether such a tool is active, so that the timers of asyncio may never fire."""
    return not inspect.isbuiltin(time.monotonic)
