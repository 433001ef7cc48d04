"""Runs unmodified client libraries through Sentinels while their server fails."""

import itertools
import os
import shutil
import signal
import subprocess
import sys
import threading
import time
from contextlib import ExitStack
from pathlib import Path
from typing import NamedTuple

from tests.resp_client import RespClient

JAVA = ["java", "-XX:TieredStopAtLevel=1", "-cp", ".:jars/*", "SentinelWriter"]
COMMANDS = {
    "redis-py": [sys.executable, "sentinel_redis_py.py"],
    "Celery": [sys.executable, "sentinel_celery.py"],
    "ioredis": ["node", "sentinel_ioredis.mjs"],
    "go-redis": ["./sentinel_go_redis"],
    **{name: [*JAVA, name] for name in ("Jedis", "Lettuce", "Redisson")},
}
WORKER = [sys.executable, "-mcelery", "-Asentinel_celery", "worker", "-c1", "--without-mingle"]
WORKER += ["--without-gossip", "--without-heartbeat"]
WRITES_TO_RESUME = 10
DYNAKV_FAULTS = {
    "killed": lambda cluster, node: cluster.kill(node),
    "paused": lambda cluster, node: cluster.pause(node),
    "cut off": lambda cluster, node: cluster.partition([node], sorted({0, 1, 2} - {node})),
}


class Outcome(NamedTuple):
    pause: float | None  # between two writes that have survived; None if it did not resume
    errors: int
    lost: int


def install(directory):
    for path in Path(__file__).with_name("redis_apps").glob("sentinel_*"):
        shutil.copy(path, directory)
    for command in (
        "npm install --prefix . ioredis@5",
        "go mod init sentinel_go_redis",
        "go get github.com/redis/go-redis/v9@v9.7.3",
        "go build",
        "mvn -q -B -f sentinel_java.pom -DoutputDirectory=jars "
        "org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies",
        "javac -cp jars/* sentinel_java.java",
    ):
        subprocess.run(command.split(), cwd=directory, check=True, capture_output=True)


class Client:
    """A program, with the time of each key that it has printed."""

    def __init__(self, stack, command, directory, sentinels):
        self.written, self.errors = [], []
        process = subprocess.Popen(
            command,
            cwd=directory,
            env=os.environ | {"SENTINELS": " ".join(sentinels)},
            stdout=subprocess.PIPE,
            stderr=stack.enter_context((directory / "log").open("a")),
            text=True,
            process_group=0,
        )
        reader = threading.Thread(target=self._read, args=[stack.enter_context(process).stdout])
        reader.start()
        stack.callback(reader.join)
        stack.callback(os.killpg, process.pid, signal.SIGKILL)

    def _read(self, lines):
        for line in lines:
            (self.errors if line[0] == "!" else self.written).append(
                (time.monotonic(), line.strip())
            )

    def outcome(self, survivor, since):
        written = list(self.written)
        with RespClient(survivor) as client:
            values = client.value("MGET", *(key for _, key in written))
        times = [at for (at, _), value in zip(written, values, strict=True) if value]
        gaps = [later - at for at, later in itertools.pairwise(times) if later > since]
        errors = sum(at > since for at, _ in self.errors)
        return Outcome(
            max(gaps) if len(gaps) >= WRITES_TO_RESUME else None, errors, values.count(None)
        )


def fail_over(directory, sentinels, survivor, cause_fault, limit_s):
    """Return each library's outcome. `survivor` is the address of a server without the fault."""

    def wait(condition, seconds):
        end = time.monotonic() + seconds
        while not condition() and time.monotonic() < end:
            threading.Event().wait(1)

    def outcomes():
        return {name: client.outcome(survivor, since) for name, client in clients.items()}

    with ExitStack() as stack:
        Client(stack, WORKER, directory, sentinels)
        clients = {}
        # One by one, or their start would take the time that their timeouts allow.
        for name, command in COMMANDS.items():
            clients[name] = Client(stack, command, directory, sentinels)
            wait(lambda: all(len(it.written) >= WRITES_TO_RESUME for it in clients.values()), 90)
            assert clients[name].written, (directory / "log").read_text()
        cause_fault()
        since = time.monotonic()
        wait(lambda: all(it.pause for it in outcomes().values()), limit_s)
        return outcomes()
