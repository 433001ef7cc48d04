"""Unmodified job queues run their jobs, also while the proposer is killed again and again.

Each application in tests/redis_apps/*_jobs.* enqueues the numbers that it reads, and prints their
squares, which a worker computes. Every run of a job appends its number to the file ``runs``. Job 0
fails once and is retried.
"""

import os
import shutil
import signal
import subprocess
import sys
from contextlib import ExitStack, suppress
from pathlib import Path

import pytest

from tests.resp_client import RespClient

APPS = Path(__file__).resolve().parents[2] / "redis_apps"
PYTHON = sys.executable

# The commands of the producer and of the worker.
COMMANDS = {
    "celery": ([PYTHON, "celery_jobs.py"], [PYTHON, "-mcelery", "-Acelery_jobs", "worker", "-c2"]),
    "rq": ([PYTHON, "rq_jobs.py"], [PYTHON, "-mrq.cli", "worker"]),
    "huey": ([PYTHON, "huey_jobs.py"], [PYTHON, "-mhuey.bin.huey_consumer", "huey_jobs.huey"]),
    "bullmq": (["node", "bullmq_jobs.mjs"], ["node", "bullmq_jobs.mjs", "work"]),
    "sidekiq": (["ruby", "sidekiq_jobs.rb"], ["sidekiq", "-r", "./sidekiq_jobs.rb"]),
}


class Application:
    """A producer and a worker, each in its own process group."""

    def __init__(self, library, directory, stack, producer_address, worker_address, *options):
        self._directory, self._stack = directory, stack
        (directory / "runs").touch()
        producer, worker = COMMANDS[library]
        self._worker = self._start([*worker, *options], worker_address)
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
        self._producer = self._start(producer, producer_address, **pipes)

    def _start(self, command, address, **pipes):
        url = f"redis://{address}"
        environment = os.environ | {"REDIS_URL": url, "RQ_REDIS_URL": url}
        process = subprocess.Popen(
            command, cwd=self._directory, env=environment, text=True, process_group=0, **pipes
        )

        def kill():
            with suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)

        self._stack.enter_context(process)
        self._stack.callback(kill)
        return process

    def enqueue(self, numbers):
        print(*numbers, sep="\n", file=self._producer.stdin, flush=True)

    def runs(self):
        assert self._worker.poll() is None, "the worker has exited"
        assert not self._producer.poll(), "the producer has failed"
        return sorted(map(int, (self._directory / "runs").read_text().split()))

    def results(self):
        output, _ = self._producer.communicate(timeout=120)
        assert self._producer.returncode == 0
        return [int(line) for line in output.split()]


@pytest.fixture
def start(library, program, tmp_path):
    """Return ``start(producer_address, worker_address)``, which starts the application."""
    shutil.copytree(APPS, tmp_path, dirs_exist_ok=True)
    if library == "bullmq":
        (tmp_path / "package.json").write_text("{}")
        install = [program("npm"), "install", "bullmq@6", "ioredis@5"]
        subprocess.run(install, cwd=tmp_path, timeout=600, check=True)
    elif library == "sidekiq":
        program("sidekiq")
    else:
        pytest.importorskip(library)
    with ExitStack() as stack:
        yield lambda *addresses: Application(library, tmp_path, stack, *addresses)


@pytest.mark.thorough
@pytest.mark.parametrize(
    "library",
    [
        "celery",
        "rq",
        "huey",
        pytest.param("bullmq", marks=pytest.mark.extended),
        pytest.param("sidekiq", marks=pytest.mark.extended),
    ],
)
def test_jobs_run_and_a_failed_one_is_retried(served_strong, strong, start, wait_until):
    application = start(*served_strong.resp_addresses[1:3])
    application.enqueue(range(10))
    wait_until(lambda: len(application.runs()) > 10, timeout_s=120)
    assert application.results() == [number * number for number in range(10)]
    assert application.runs() == [0, *range(10)]


@pytest.mark.slow
@pytest.mark.extended
@pytest.mark.parametrize("library", ["celery", "rq"])
def test_every_job_runs_once_while_the_proposer_is_killed(failover, start, wait_until):
    application = start(failover.survivor, failover.survivor)

    def wait_for_runs(count):
        wait_until(lambda: len(application.runs()) >= count, timeout_s=120)

    for first in range(0, 1000, 100):
        victim = failover.proposer()
        application.enqueue(range(first, first + 100))
        wait_for_runs(first + 10)
        failover.cluster.kill(victim)
        wait_for_runs(first + 70)
        failover.cluster.restart(victim)
    assert application.results() == [number * number for number in range(1000)]
    assert application.runs() == [0, *range(1000)]


@pytest.mark.slow
@pytest.mark.extended
@pytest.mark.parametrize("survivor", ["proposer", "acceptor"])
@pytest.mark.parametrize(
    ("library", "options"), [("celery", []), ("rq", []), ("rq", ["--worker-ttl", "18"])]
)
def test_an_idle_worker_outlives_an_outage(failover, start, wait_until, options, survivor):
    cluster = failover.cluster
    kept = (failover.proposer() + (survivor == "acceptor")) % 3
    address, lost = cluster.resp_addresses[kept], {0, 1, 2} - {kept}

    def observe(*command):
        """The node closes connections during the outage, so each command takes a new one."""
        with suppress(ConnectionError), RespClient(address, source="127.0.0.2") as observer:
            return observer(*command)[1]
        return b""

    application = start(address, address, *options)
    application.enqueue([3])  # Celery also blocks while it starts
    wait_until(lambda: application.runs() == [3], timeout_s=90)
    wait_until(lambda: int(observe("HLEN", "unacked")) == 0, timeout_s=90)
    wait_until(lambda: b"blocked_clients:1" in observe("INFO", "clients"), timeout_s=90)
    for index in lost:
        cluster.kill(index)
    for _ in range(5):  # each but the first takes 10 s
        assert (observe("GET", "k") or observe("GET", "k")).startswith(b"TRYAGAIN")
        assert application.runs() == [3]
    for index in lost:
        cluster.nodes[index].start()
    wait_until(lambda: observe("SET", "k", 1) == b"OK", timeout_s=60)
    application.enqueue([1, 2])
    wait_until(lambda: application.runs() == [1, 2, 3], timeout_s=120)
