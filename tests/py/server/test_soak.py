"""A gigabyte of data under load, through an operator's routine: ``./dev soak``.

DYNAKV_SOAK_SCALE multiplies its sizes and times. The data is the same in every run.
"""

import os
import subprocess
import sys
from contextlib import ExitStack
from pathlib import Path
from urllib.parse import urlencode

import pytest

from tests.soak.loads import Archive, Carts, Jobs, Leaderboard, Neighbour, Sessions
from tests.soak.timeline import Timeline

ROOT = Path(__file__).resolve().parents[3]

SCALE = float(os.environ.get("DYNAKV_SOAK_SCALE", "1"))
MEMBERS = ("a", "b", "c")
# Redis clients stay with one address, so they use a node that owns nothing and is never stopped.
OTHERS = ("d", "e", "gateway")


class Operator:
    def __init__(self, machines):
        self._machines = machines
        machines.run("a", "certs", "init", "certs")
        machines.run("a", "certs", "node", "certs", *MEMBERS, *OTHERS, "--host", "127.0.0.1")
        for user in ("operator", "shop"):
            machines.run("a", "certs", "client", "certs", user)
        for number, name in enumerate(MEMBERS + OTHERS):
            machines.configure(
                name,
                **{"members" if name in MEMBERS else "contacts": MEMBERS},
                zone=f"dc1/rack{number % 3}",
                tls=f"certs/{name}",
                resp=machines.resp(name),
                resp_consistency="strong",
            )
        machines.start(*MEMBERS)
        self.run("user", "grant", "operator", "admin")
        self.run("user", "grant", "shop", "script")

    def run(self, *words):
        self._machines.run("a", "--tls", "certs/operator", *words, timeout_s=1800)

    def connect(self, user, name="a"):
        return self._machines.connect(name, tls=self._machines.directory / "certs" / user)

    def redis_url(self):
        files = {"ssl_ca_certs": "ca.crt", "ssl_certfile": "tls.crt", "ssl_keyfile": "tls.key"}
        query = {key: self._machines.directory / "certs/shop" / file for key, file in files.items()}
        address = self._machines.resp("gateway")
        return f"rediss://{address}/0?ssl_cert_reqs=required&{urlencode(query)}"

    def stop(self, name):
        self._machines.processes[name].terminate()
        assert self._machines.exit_code(name) == 0

    def start(self, name):
        def is_whole(node):
            return node.ready and not node.recovering and not node.counters["strong_slots_to_copy"]

        self._machines.start(name)
        with self.connect("operator", name) as kv:
            self._machines.wait(lambda: all(map(is_whole, kv.admin.status())), name, 900)

    def start_spares(self, *names):
        self._machines.start(*names)
        with self.connect("operator") as kv:
            self._machines.wait(
                lambda: all(set(names) <= set(node.connected) for node in kv.admin.status())
            )


def start_jobs(stack, url, directory):
    celery = pytest.importorskip("celery")
    environment = os.environ | {"REDIS_URL": url, "PYTHONPATH": str(ROOT / "tests/redis_apps")}
    command = [sys.executable, "-mcelery", "-Acelery_jobs", "worker", "-c2"]
    log = stack.enter_context((directory / "worker.log").open("w"))
    worker = subprocess.Popen(command, cwd=directory, env=environment, stdout=log, stderr=log)
    stack.callback(worker.wait)
    stack.callback(worker.terminate)
    return Jobs(stack.enter_context(celery.Celery(broker=url, backend=url)), directory / "runs")


def operate(operator, machines, timeline):
    with timeline.phase("steady", 60 * SCALE):
        pass
    with timeline.phase("rolling restart", 60 * SCALE):
        for name in MEMBERS:
            operator.stop(name)
            operator.start(name)
    with timeline.phase("outage", 300 * SCALE):
        machines.kill("b")
    with timeline.phase("return", 30 * SCALE):
        operator.start("b")
    with timeline.phase("wipe"):
        machines.lose_disk("c")
        operator.start("c")
    with timeline.phase("growth"):
        operator.start_spares("d", "e")
        operator.run("cluster", "change", "--join", "d", "--join", "e")
    with timeline.phase("shrinking"):
        operator.run("cluster", "change", "--leave", "d", "--leave", "e")
    with timeline.phase("backup"):
        operator.run("backup", "--to", "backups")


@pytest.mark.extended
@pytest.mark.filterwarnings("default")  # Celery leaves sockets to the garbage collector
def test_no_request_fails_and_no_data_changes(machines):
    redis = pytest.importorskip("redis")
    operator, timeline = Operator(machines), Timeline(machines)
    operator.start_spares("gateway")
    with ExitStack() as stack:
        no_retry = redis.retry.Retry(redis.backoff.NoBackoff(), 0)
        database = redis.Redis.from_url(operator.redis_url(), retry=no_retry, socket_timeout=60)
        stack.callback(database.close)
        kv = stack.enter_context(operator.connect("shop"))
        archive, sessions = Archive(database, kv.bucket("archive")), Sessions(database)
        with timeline.phase("loading"):
            archive.fill(10**9 * SCALE)
            board = Leaderboard(database, int(200_000 * SCALE))
        jobs = start_jobs(stack, operator.redis_url(), machines.directory)
        jobs.wait_for_worker()
        loads = [board, sessions, jobs, Carts(kv.bucket("carts")), Neighbour(kv.bucket("files"))]
        with timeline.running(loads):
            operate(operator, machines, timeline)
        machines.wait(sessions.have_expired)
        with timeline.phase("comparison"):
            for each in (archive, *loads):
                each.check()
        with timeline.phase("restore"):
            archive.delete()
            operator.run("restore", "backups", "--prefix", "archive:")
            archive.check()
    assert timeline.errors == []
