"""What nodes and clients need of their process: standard streams, a last call at exit, no fork.

At exit every client, node and cluster is closed while Python still runs; no thread may be left in
C++ without the interpreter lock when the interpreter goes (pybind11 issues 1360 and 3274). A forked
child has none of the parent's threads: there every native handle answers with `ForkedError`.
"""

from __future__ import annotations

import atexit
import os
import weakref
from typing import Protocol

from dynakv import _core


class Closable(Protocol):
    """Something that ends with the interpreter."""

    def _close_at_exit(self) -> None: ...


_live: weakref.WeakSet[Closable] = weakref.WeakSet()


def close_at_exit(handle: Closable) -> None:
    """Have `handle` closed when the interpreter ends."""
    _live.add(handle)


def fill_standard_streams() -> None:
    """Open the null device in place of each standard stream that is closed.

    Else the next file that is opened takes its number, and whatever this process prints ends up in
    a data file or a connection.
    """
    for number in (0, 1, 2):
        try:
            os.fstat(number)
        except OSError:
            opened = os.open(os.devnull, os.O_RDWR)
            if opened > 2:  # another thread was faster
                os.close(opened)
            else:
                os.set_inheritable(opened, True)  # noqa: FBT003  (it takes no name)


def _at_exit() -> None:
    _core.begin_exit()
    while _live:
        handle = _live.pop()
        try:
            handle._close_at_exit()
        except Exception:  # the others must be closed too, and nobody is left to tell
            continue
    _core.finish_exit()


def _after_fork_in_child() -> None:
    _core.mark_forked()
    _live.clear()


atexit.register(_at_exit)
os.register_at_fork(after_in_child=_after_fork_in_child)
