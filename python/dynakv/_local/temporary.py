"""The directory of a cluster that keeps no data."""

from __future__ import annotations

import os
import shutil
import sys
import tempfile
from collections.abc import Callable
from contextlib import suppress

from dynakv._common.exceptions import DynakvError
from dynakv._common.lifecycle import close_at_exit
from dynakv._server.node import Node
from dynakv._server.process import ProcessNode


class TemporaryDirectory:
    """Lasts until `remove`, or until the program has dropped the cluster and all its nodes."""

    def __init__(self) -> None:
        self._nodes: list[Node | ProcessNode] = []
        self._owner_pid: int | None = None
        self.path = tempfile.mkdtemp(prefix="dynakv-")
        self._owner_pid = os.getpid()
        close_at_exit(self)

    def keep_for(self, node: Node | ProcessNode) -> None:
        """Make a cycle with the node, so that the garbage collector finds both intact."""
        self._nodes.append(node)
        vars(node)["_temporary_directory"] = self

    def remove(self) -> None:
        """End the nodes that still run, and remove it. Does nothing in a forked child."""
        if self._owner_pid != os.getpid():
            return
        self._owner_pid = None
        while self._nodes:
            with suppress(DynakvError):
                self._nodes.pop().stop()
        shutil.rmtree(self.path, ignore_errors=True)

    _close_at_exit = remove

    def __del__(self, is_finalizing: Callable[[], bool] = sys.is_finalizing) -> None:
        if not is_finalizing():  # by then it has been removed, and modules may be gone
            self.remove()
