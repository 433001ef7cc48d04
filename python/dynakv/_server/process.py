"""One node in its own process, as `LocalCluster` runs it; see `dynakv._server.server`."""

from __future__ import annotations

import json
import os
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

from dynakv._common import exceptions as _exceptions
from dynakv._common.arguments import Seconds, as_seconds
from dynakv._common.build import require_rocksdb
from dynakv._common.clock import monotonic
from dynakv._common.exceptions import (
    ClosedError,
    ConfigError,
    DynakvError,
    Overloaded,
    RequestTimeout,
)
from dynakv._common.lifecycle import fill_standard_streams
from dynakv._core import Member
from dynakv._server.config import NodeConfig
from dynakv._system.descriptors import is_readable

START_TIMEOUT = 60.0
PAUSE_TIMEOUT = 10.0


def _interpreter() -> list[str]:
    """The command of a Python that takes nothing from the working directory or the environment."""
    if not sys.executable or getattr(sys, "frozen", False):
        raise ConfigError(
            "cannot start node processes, because this program is not a Python interpreter; use "
            'LocalCluster(mode="thread")'
        )
    return [sys.executable, "-P", "-X", "utf8"]


def _environment() -> dict[str, str]:
    """The variables of this process without those that change how Python runs.

    ``PYTHONHOME`` stays: where it is set, the interpreter needs it to find its library.
    """
    kept = {"PYTHONHOME"}
    return {k: v for k, v in os.environ.items() if not k.startswith("PYTHON") or k in kept}


def _launch() -> tuple[subprocess.Popen[bytes], int]:
    """Start a child; return it and where its answers can be read."""
    command = [*_interpreter(), str(Path(__file__).with_name("child.py"))]
    fill_standard_streams()  # the pipe must not take their numbers
    answers, for_child = os.pipe()
    try:
        child = subprocess.Popen(
            [*command, str(for_child)],
            stdin=subprocess.PIPE,
            stdout=subprocess.DEVNULL,
            pass_fds=(for_child,),
            env=_environment(),
            cwd="/",  # ours may be removed or unmounted while the node runs
            start_new_session=True,  # Ctrl-C is for the parent
        )
    except BaseException:
        os.close(answers)
        raise
    finally:
        os.close(for_child)
    return child, answers


class ProcessNode:
    """A node in a child process, with the same methods as `Node`; controlled through pipes."""

    def __init__(self, config: NodeConfig) -> None:
        require_rocksdb("run nodes as processes", 'use mode="thread", or run this on Linux')
        self.config = config
        self._child: subprocess.Popen[bytes] | None = None
        self._owner_pid = os.getpid()
        self._answers: int | None = None
        self._buffer = b""
        self._asked = 0
        self._member: Member | None = None
        self.http_address = ""
        self.resp_address = ""
        self._lock = threading.RLock()
        self._link_faults: list[tuple[str, int, int, float]] = []
        self._paused = False
        self._initial_members: Mapping[str, str] = {}

    def launch(self) -> None:
        """Start the child process without waiting for it."""
        if self._child is not None:
            self._close_pipes(self._child)  # it may have ended by itself
        self._buffer = b""
        config = self.config
        if self._initial_members and not config.contact_points:
            config = config.changed(members=self._initial_members)
        if self._member is not None:  # a restart: peers know the address
            config = config.changed(listen=self._member.address)
            if config.resp:
                config = config.changed(resp=self.resp_address or config.resp)
            if config.http_api:
                config = config.changed(http=self.http_address or config.http)
        try:
            self._child, self._answers = _launch()
        except OSError as error:
            raise Overloaded(
                f"cannot start a process for node {self.config.name!r} ({error.strerror}); stop "
                "unneeded processes, or raise the limit: ulimit -u, -v and -n"
            ) from error
        fields = config.to_fields()
        # Where names of files are not UTF-8 here, the child's are all the same.
        fields["data_dir"] = os.fsencode(config.data_dir).decode("utf-8", "surrogateescape")
        self._write({"config": fields, "link_faults": self._link_faults})

    def finish_start(self) -> None:
        """Wait until the child process is listening.

        Raises
        ------
        DynakvError
            If the node failed to start.
        """
        try:
            fields = self._read(START_TIMEOUT)
        except DynakvError:
            self.kill()
            raise
        self.http_address, self.resp_address = fields["http"], fields["resp"]
        if self._member is None:  # a node whose disk was wiped gets its former id back
            self._member = Member(**fields["member"])

    def start(self) -> ProcessNode:
        """Start the child process and wait until it is listening."""
        with self._lock:  # who sets faults meanwhile waits, and sets them after it
            self.launch()
            self.finish_start()
        return self

    def bootstrap(self, members: Sequence[Member] | None = None) -> None:
        """See `Node.bootstrap`."""
        given = members if members is not None else [self.member]
        self._request({"do": "bootstrap", "members": [member.to_fields() for member in given]})

    def _form(self, members: Mapping[str, str]) -> None:
        self._initial_members = members
        if self.running:
            self._request({"do": "form", "members": dict(members)})

    def wait_ready(self, timeout: Seconds = 10.0, peers: int = 0) -> None:
        """See `Node.wait_ready`."""
        patience = as_seconds("timeout", timeout)
        self._request({"do": "wait_ready", "timeout": patience, "peers": peers}, patience + 5)

    def _pause(self) -> None:
        child = self._running_child()
        with self._lock:  # not while it is asked something
            child.send_signal(signal.SIGSTOP)
            self._paused = True
        # A thread that runs on another processor goes on for a moment.
        end = monotonic() + PAUSE_TIMEOUT
        while os.waitid(os.P_PID, child.pid, os.WSTOPPED | os.WNOHANG | os.WNOWAIT) is None:
            if not self.running or monotonic() > end:
                raise ClosedError(
                    f"{self!r} could not be paused; it has exited or is blocked on disk I/O"
                )
            time.sleep(0.001)

    def _resume(self) -> None:
        self._paused = False
        self._running_child().send_signal(signal.SIGCONT)
        self._set_link_faults(self._link_faults)

    def _set_link_faults(self, rows: list[tuple[str, int, int, float]]) -> None:
        """Lose or delay messages; a node that is paused or down learns it when it goes on."""
        self._link_faults = rows
        with self._lock:
            if self.running and not self._paused:
                with suppress(ClosedError):  # it ended: it begins with them when it is started
                    self._request({"do": "link_faults", "rows": rows})

    def _running_child(self) -> subprocess.Popen[bytes]:
        if self._child is None or not self.running:
            raise ClosedError(f"{self!r} is not running; restart it")
        return self._child

    def stop(self) -> None:
        """Stop the node gracefully, killing the process if it has not exited after 10 seconds."""
        child = self._child
        if child is None or os.getpid() != self._owner_pid:
            return
        if self._paused and self.running:
            self._paused = False
            child.send_signal(signal.SIGCONT)
        if child.stdin is not None and not child.stdin.closed:
            with suppress(BrokenPipeError):  # it is gone already
                child.stdin.close()
        try:
            child.wait(timeout=10)
        except subprocess.TimeoutExpired:
            child.kill()
            child.wait()
        self._close_pipes(child)

    def kill(self) -> None:
        """Kill the process with SIGKILL."""
        child = self._child
        if child is not None and os.getpid() == self._owner_pid:
            self._paused = False
            child.kill()
            child.wait()
            self._close_pipes(child)

    @property
    def name(self) -> str:
        """The node's name."""
        return self.config.name

    @property
    def running(self) -> bool:
        """Whether the process is running."""
        return self._child is not None and self._child.poll() is None

    @property
    def pid(self) -> int | None:
        """The process ID, or None if the process is not running."""
        return self._child.pid if self._child is not None and self.running else None

    @property
    def member(self) -> Member:
        """The node's `Member` record, as used in a layout."""
        if self._member is None:
            raise ClosedError(f"node {self.config.name!r} was never started")
        return self._member

    @property
    def address(self) -> str:
        """The address that peers and clients connect to."""
        return self.member.address

    def _request(self, request: dict[str, Any], timeout: float = 30.0) -> dict[str, Any]:
        with self._lock:
            self._asked += 1
            self._write({**request, "number": self._asked})
            return self._read(timeout, self._asked)

    def _write(self, request: dict[str, Any]) -> None:
        assert self._child is not None
        assert self._child.stdin is not None
        try:
            self._child.stdin.write(json.dumps(request).encode() + b"\n")
            self._child.stdin.flush()
        except (BrokenPipeError, ValueError) as error:
            raise self._ended() from error

    def _read(self, timeout: float, number: int | None = None) -> dict[str, Any]:
        """Wait for the answer with this number; other answers came too late for their callers."""
        end = monotonic() + timeout
        while True:
            while b"\n" not in self._buffer:
                self._read_piece(end, timeout)
            line, _, self._buffer = self._buffer.partition(b"\n")
            reply: dict[str, Any] = json.loads(line)
            if reply.get("number") == number:
                break
        if "error" in reply:
            kind = getattr(_exceptions, reply["class"], DynakvError)
            raise kind(reply["error"], code=reply["code"])
        return reply

    def _read_piece(self, end: float, timeout: float) -> None:
        if self._answers is None:
            raise self._ended()
        left = end - monotonic()
        if left <= 0 or not is_readable(self._answers, left):
            raise RequestTimeout(
                f"the process of node {self.config.name!r} did not respond within {timeout:g} s"
            )
        piece = os.read(self._answers, 65536)
        if not piece:
            raise self._ended()
        self._buffer += piece

    def _ended(self) -> ClosedError:
        assert self._child is not None
        status = self._child.wait()
        return ClosedError(f"the process of node {self.config.name!r} exited with status {status}")

    def _close_pipes(self, child: subprocess.Popen[bytes]) -> None:
        """Close the pipes of a child that has ended.

        Another thread may wait for its answer. The child's end wakes it, and it must not find
        another file under the number of the one that it reads.
        """
        with self._lock:
            if child.stdin is not None and not child.stdin.closed:
                with suppress(BrokenPipeError):  # unsent bytes have nobody to go to
                    child.stdin.close()
            if self._answers is not None:
                os.close(self._answers)
                self._answers = None

    def __repr__(self) -> str:
        state = f"process {self.pid}" if self.running else "not running"
        return f"<Node {self.config.name!r} {state}>"
