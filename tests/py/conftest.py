"""Settings and fixtures that all Python tests share."""

from __future__ import annotations

import itertools
import socket
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack

import dynakv
import pytest
from hypothesis import settings

from tests import selection

# The same examples on every machine: a failure is repeatable, and a slow machine is no failure.
settings.register_profile("dynakv", derandomize=True, deadline=None, database=None)
settings.load_profile("dynakv")

WaitUntil = Callable[..., None]


def pytest_configure(config: pytest.Config) -> None:
    selection.configure(config)


@pytest.fixture
def wait_until() -> WaitUntil:
    """Return ``wait_until(condition, timeout_s=10.0, what="")``; no test sleeps for a guessed time.

    It returns as soon as ``condition()`` is true and fails the test after ``timeout_s``.
    """

    def wait(condition: Callable[[], object], *, timeout_s: float = 10.0, what: str = "") -> None:
        deadline = time.monotonic() + timeout_s
        pause = threading.Event()
        while not condition():
            if time.monotonic() > deadline:
                pytest.fail(f"not within {timeout_s} s: {what or condition}")
            pause.wait(0.01)

    return wait


@pytest.fixture
def free_ports() -> Callable[[int], list[int]]:
    """Return ``free_ports(count)``, for nodes that must know each other's before they start."""

    def find(count: int) -> list[int]:
        with ExitStack() as stack:
            holders = [stack.enter_context(socket.socket()) for _ in range(count)]
            for holder in holders:
                holder.bind(("127.0.0.1", 0))
            return [holder.getsockname()[1] for holder in holders]

    return find


@pytest.fixture(scope="session")
def cluster() -> Iterator[dynakv.LocalCluster]:
    """Yield three nodes in memory that all tests share: they use keys of their own."""
    buckets = {"votes": {"conflict": "lww"}, "typed": {"conflict": "crdt"}}
    with dynakv.LocalCluster(3, storage="memory", buckets=buckets) as shared:
        yield shared


@pytest.fixture
def kv(cluster: dynakv.LocalCluster) -> Iterator[dynakv.Client]:
    """Yield a client of the shared cluster that has seen nothing yet."""
    with cluster.client() as client:
        yield client


_key_numbers = itertools.count()


@pytest.fixture
def key() -> str:
    """Return a key that no other test uses."""
    return f"key-{next(_key_numbers)}"


RunPython = Callable[..., subprocess.CompletedProcess[str]]


@pytest.fixture
def run_python() -> RunPython:
    """Return ``run_python(script, timeout_s=60)``: a program of its own, warnings are errors."""

    def run(script: str, *, timeout_s: float = 60.0) -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            [sys.executable, "-W", "error", "-X", "faulthandler", "-c", script],
            capture_output=True,
            text=True,
            timeout=timeout_s,
            check=False,
        )

    return run


@pytest.fixture
def run_cli(cluster: dynakv.LocalCluster):
    """Return ``run_cli(*arguments, stdin=b"", exits=0)``: a command, run in this process."""
    runner = pytest.importorskip("typer.testing").CliRunner()
    app = pytest.importorskip("dynakv.cli._app").app

    def run(*arguments, stdin=b"", exits=0):
        words = [str(each) for each in arguments]
        environment = {"DYNAKV_AT": cluster.addresses[0]}
        result = runner.invoke(app, words, input=stdin, env=environment, catch_exceptions=False)
        assert result.exit_code == exits, result.output
        return result

    return run


@pytest.fixture(scope="session")
def s3_server(tmp_path_factory):
    """Yield an S3-compatible server on the loopback interface; see tests/s3_server.py."""
    pytest.importorskip("boto3", reason="boto3 is not installed; .ci/run installs it")
    from tests.s3_server import find_server, running_server

    if find_server() is None:
        pytest.skip("no S3 server is installed; .ci/run installs one")
    with running_server(tmp_path_factory.mktemp("s3")) as server:
        yield server
