"""Identifies the thread, greenlet or task that is calling.

One person's code is one caller, whatever runs it, or two puts in a row would become siblings:

- The task that a thread waits for, as in `asyncio.run`, counts as the thread. Test cases run their
  set-up and their test in two such tasks.
- So does the task of a prompt. Jupyter's kernel makes a task of each cell, and the prompts of
  IPython and ``python -m asyncio`` one of each input that awaits.
- So does the main greenlet of a thread.
"""

from __future__ import annotations

import asyncio
import weakref

from dynakv._data.frameworks import runs_for_thread
from dynakv._data.greenlets import Caller, current_greenlet_key, native_thread_local, runs_task

_running_loop = asyncio._get_running_loop
_of_thread = native_thread_local()
_of_task: weakref.WeakKeyDictionary[asyncio.Task[object], Caller] = weakref.WeakKeyDictionary()


def current_task() -> asyncio.Task[object] | None:
    """Return the task that this code is part of, if any."""
    task = None if _running_loop() is None else asyncio.current_task()
    return task if task is not None and runs_task() else None


def current_caller(task: asyncio.Task[object] | None) -> Caller:
    """Return the caller, given the result of `current_task`."""
    caller: Caller | None
    if task is None:
        caller = current_greenlet_key() or getattr(_of_thread, "caller", None)
        if caller is None:
            caller = _of_thread.caller = Caller()
    elif (caller := _of_task.get(task)) is None:
        caller = _of_task[task] = current_caller(None) if runs_for_thread(task) else Caller()
    return caller
