"""Bounded waits for conditions, and the schedule of a load with a fixed rate."""

import threading
import time


def ticks(per_second, seconds):
    """Yield each due time when it has come. Those that a slow caller has not reached are lost."""
    start, never = time.monotonic(), threading.Event()
    for number in range(round(per_second * seconds)):
        if time.monotonic() > start + seconds:
            return
        due = start + number / per_second
        never.wait(due - time.monotonic())
        yield due


def wait_until(condition, what, timeout_s=120):
    if not any(condition() for _ in ticks(5, timeout_s)):
        raise TimeoutError(f"not within {timeout_s:g} s: {what}")
