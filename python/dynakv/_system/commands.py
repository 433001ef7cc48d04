"""Runs a command so that it can be ended together with its descendants."""

from __future__ import annotations

import ctypes
import os
import shutil
import signal
import subprocess
import sys
import time
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path

_PR_SET_PDEATHSIG = 1
_POLL_S = 0.02

#: Those that ask a process to end.
ENDING_SIGNALS = [each for each in signal.Signals if each.name in ("SIGINT", "SIGTERM", "SIGHUP")]

if sys.platform == "win32":
    _KILL_ON_JOB_CLOSE, _EXTENDED_LIMITS = 0x2000, 9

    class Command:
        """A process in a job object, which also holds its descendants and ends with ours."""

        def __init__(self, words: Sequence[str], environment: Mapping[str, str]) -> None:
            self._kernel = ctypes.WinDLL("kernel32")
            self._kernel.CreateJobObjectW.restype = ctypes.c_void_p
            self._job = ctypes.c_void_p(self._kernel.CreateJobObjectW(None, None))
            self._set_limits(_KILL_ON_JOB_CLOSE)
            program = shutil.which(words[0]) or words[0]  # which also finds .cmd and .bat
            self.process = subprocess.Popen([program, *words[1:]], env=environment)
            handle = ctypes.c_void_p(self.process._handle)
            if not self._kernel.AssignProcessToJobObject(self._job, handle):
                error = ctypes.WinError()
                if self.process.poll() is None:  # it could not be stopped later
                    self.process.kill()
                    raise error

        def _set_limits(self, flags: int) -> None:
            limits = (ctypes.c_uint64 * 18)(0, 0, flags)
            size = ctypes.sizeof(limits)
            if not self._kernel.SetInformationJobObject(self._job, _EXTENDED_LIMITS, limits, size):
                raise ctypes.WinError()

        def release(self) -> None:
            self._set_limits(0)

        def send(self, number: int) -> None:
            if number != signal.SIGINT:  # the console has sent that to the command too
                self._kernel.TerminateJobObject(self._job, 128 + number)

        def stop(self, kill_at: float) -> None:
            self.send(signal.SIGTERM)
            self.process.wait()

else:

    class Command:
        """A process that shares our process group. On Linux it is killed if we are."""

        def __init__(self, words: Sequence[str], environment: Mapping[str, str]) -> None:
            prctl = ctypes.CDLL(None).prctl if sys.platform == "linux" else None
            self.process = subprocess.Popen(
                words,
                env=environment,
                preexec_fn=prctl and (lambda: prctl(_PR_SET_PDEATHSIG, signal.SIGKILL)),
            )

        def release(self) -> None:
            """Let the descendants of a command that has exited outlive this process."""

        def send(self, number: int) -> None:
            """Send a signal to the command and its descendants."""
            self._send(number, {})

        def stop(self, kill_at: float) -> None:
            """Terminate them, and kill those that are left when the monotonic clock gets there."""
            found = self._send(signal.SIGTERM, {})
            while (left := kill_at - time.monotonic()) > 0 and _alive(found, _processes()):
                time.sleep(min(_POLL_S, left))
            self._send(signal.SIGKILL, found)
            self.process.wait()

        def _send(self, number: int, earlier: dict[int, bytes]) -> dict[int, bytes]:
            """Signal parents first. Those of an `earlier` call may be orphaned by now."""
            processes = _processes()
            tree = list(dict.fromkeys([self.process.pid, *_alive(earlier, processes)]))
            for parent in tree:
                tree += (
                    pid for pid, (of, _) in processes.items() if of == parent and pid not in tree
                )
            for pid in tree:
                with suppress(ProcessLookupError, PermissionError):
                    os.kill(pid, number)
            return {pid: processes[pid][1] for pid in tree if pid in processes}


def _alive(earlier: dict[int, bytes], processes: dict[int, tuple[int, bytes]]) -> list[int]:
    """An ID can be reused, so a process is known by its start too."""
    return [pid for pid, (_, start) in processes.items() if earlier.get(pid) == start]


def _processes() -> dict[int, tuple[int, bytes]]:
    """Return the parent and the start of each process that has not exited."""
    rows = _rows_of_proc() if os.path.exists("/proc/self/stat") else _rows_of_ps()
    return {int(pid): (int(of), start) for pid, state, of, start in rows if state[:1] != b"Z"}


def _rows_of_proc() -> list[list[bytes]]:
    rows = []
    for path in Path("/proc").glob("[0-9]*"):
        with suppress(OSError, IndexError):
            fields = (path / "stat").read_bytes().rpartition(b")")[2].split()  # after the name
            rows.append([path.name.encode(), fields[0], fields[1], fields[19]])
    return rows


def _rows_of_ps() -> list[list[bytes]]:
    columns = [word for name in ("pid", "stat", "ppid", "lstart") for word in ("-o", f"{name}=")]
    lines = subprocess.check_output(["ps", "-A", *columns]).splitlines()
    return [line.split(maxsplit=3) for line in lines]
