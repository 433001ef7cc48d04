"""The machine's memory, limits, clock and shell."""

from __future__ import annotations

import ctypes
import os
import shlex
import socket
import sys
from collections.abc import Sequence


def machine_memory() -> int:
    """Return the bytes of physical memory."""
    if sys.platform == "win32":
        status = (ctypes.c_uint64 * 8)(64)  # MEMORYSTATUSEX begins with its size
        ctypes.windll.kernel32.GlobalMemoryStatusEx(status)
        return int(status[1])
    return os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")


def open_files_max() -> int | None:
    """Return the hard limit on open files, if there is one."""
    if sys.platform == "win32":
        return None
    import resource

    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    return None if hard == resource.RLIM_INFINITY else hard


def is_clock_synchronised() -> bool | None:
    """Return whether NTP keeps the clock; None if that is unknown."""
    unsynchronised = 5  # TIME_ERROR of adjtimex(2)
    state = -1
    if sys.platform == "linux":
        state = ctypes.CDLL(None).adjtimex(ctypes.create_string_buffer(512))
    return None if state < 0 else state != unsynchronised


def allow_rebinding(listener: socket.socket) -> None:
    """Let it bind a port at which connections have just ended, but not one that is in use."""
    if sys.platform != "win32":
        listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)


def shell_command(words: Sequence[str], **variables: str) -> str:
    """Return a line that runs a command with these variables; on Windows, in PowerShell."""
    if sys.platform == "win32":
        quoted = (word if word.isalnum() else "'" + word.replace("'", "''") + "'" for word in words)
        return "".join(f"$env:{k}={v}; " for k, v in variables.items()) + " ".join(quoted)
    return "".join(f"{k}={v} " for k, v in variables.items()) + shlex.join(words)
