"""The image, the Compose file and the Debian package's service, in podman.

tests/containers.sh builds the images, and gives these tests a network namespace of their own.
"""

import json
import os
import re
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress

import dynakv
import pytest
import yaml

from tests.packages.clean_root import DIST, ROOT
from tests.resp_client import RespClient

COMPOSE = ROOT / "deploy/compose.yaml"
NODES = {f"dynakv_n{number}_1": f"127.0.0.1:{6378 + number}" for number in (1, 2, 3)}


def run(*words):
    done = subprocess.run(words, capture_output=True, text=True, timeout=300)
    assert done.returncode == 0, f"{words}\n{done.stdout[-4000:]}{done.stderr[-4000:]}"
    return done.stdout


def podman(*words):
    return run("podman", *words)


def wait_for(attempt):
    """Return the first result that is true; a failure counts as false until the time is up."""
    deadline = time.monotonic() + 120
    while time.monotonic() < deadline:
        with suppress(AssertionError, dynakv.DynakvError):
            if result := attempt():
                return result
        threading.Event().wait(0.2)
    return attempt() or pytest.fail("not within two minutes")


@contextmanager
def container(*arguments):
    name = podman("run", "--detach", *arguments).strip()
    try:
        yield name
    finally:
        podman("rm", "--force", "--time=0", name)


def compose(*words):
    run("podman-compose", "--project-name=dynakv", "-f", COMPOSE, *words)


def await_health(*names):
    """podman schedules health checks only under systemd."""
    _, *check = yaml.safe_load(COMPOSE.read_text())["x-node"]["healthcheck"]["test"]
    for name in names:
        wait_for(lambda name=name: podman("exec", name, *check) is not None)


@pytest.fixture
def composed():
    for name in NODES:  # the names under which it would build the image again
        podman("tag", "dynakv", name.removesuffix("_1"))
    try:
        compose("up", "--detach")
        await_health(*NODES)
        yield
    finally:
        compose("down", "--volumes", "--timeout=0")


def test_a_program_on_the_host_outlasts_each_container_and_the_data_outlasts_all(composed):
    addresses = re.search(r'dynakv.connect\("(127[^"]+)"\)', COMPOSE.read_text())[1]
    written = {}

    def write_and_check(kv, phase):
        for number in range(50):
            key = f"{phase}-{number}"
            kv.put(key, written.setdefault(key, os.urandom(1000)))
        assert {key: kv.get(key).value for key in written} == written

    with dynakv.connect(addresses) as kv:
        for round_number, name in enumerate([*NODES, *NODES]):
            podman("kill", name)
            write_and_check(kv, round_number)
            with dynakv.connect(addresses) as newcomer:
                write_and_check(newcomer, f"new{round_number}")
            podman("start", name)
            await_health(*NODES)
    for count, address in enumerate(NODES.values(), 1):
        with RespClient(address) as redis:
            assert redis.value("RPUSH", "jobs", address) == count

    compose("down")
    compose("up", "--detach")
    await_health(*NODES)
    with dynakv.connect(addresses) as kv, RespClient(NODES["dynakv_n1_1"]) as redis:
        write_and_check(kv, "last")
        assert redis.value("LLEN", "jobs") == 3


def test_an_overloaded_node_stays_within_a_limit_that_equals_its_memory():
    serve = "serve -n 1 --data-dir data --insecure --listen 0.0.0.0:7400 --memory 512MiB"
    serve += " --advertise 127.0.0.1:7400"
    limit = "--memory=512m", "--memory-swap=512m"

    def write(size):
        value, keys = os.urandom(size), [os.urandom(8) for _ in range((64 << 20) // size)]
        with dynakv.connect("127.0.0.1:7400", timeout=120, connect_timeout=60) as kv:
            for first in range(0, len(keys), step := max(1, (4 << 20) // size)):
                kv.put_many(dict.fromkeys(keys[first : first + step], value))
            assert all(kv.get(key).value == value for key in keys[:: len(keys) // 8])

    with container(*limit, "-p", "127.0.0.1:7400:7400", "dynakv", *serve.split()) as name:
        with ThreadPoolExecutor(16) as pool:
            list(pool.map(write, [4 << 10, 64 << 10, 1 << 20, 8 << 20] * 4))
        (facts,) = json.loads(podman("inspect", name))
        assert facts["HostConfig"]["Memory"] == 512 << 20
        assert facts["State"]["Running"]
        doctor = podman("exec", name, "dynakv", "doctor", "--listen=127.0.0.1:0")
        assert "limit is 512MiB" in doctor


def test_the_service_survives_an_upgrade_and_a_kill_and_its_backups_restore():
    (package,) = DIST.glob("dynakv_*.deb")
    packages = {"old": os.environ["DYNAKV_RELEASED_DEB"], "new": package}
    options = ["--network=none", "--systemd=always", "--cap-add=SYS_ADMIN"]
    options += [f"--volume={file}:/srv/{name}.deb:ro" for name, file in packages.items()]
    with container(*options, "dynakv-systemd", "/sbin/init") as name:

        def shell(script):
            return podman("exec", name, "sh", "-ec", script).strip()

        def process_id():
            return int(shell("systemctl show --value -p MainPID dynakv"))

        def await_successor(former):
            wait_for(lambda: process_id() != former and shell("systemctl is-active dynakv"))
            assert shell("dynakv get cart; echo; dynakv get list").split() == ["milk", "tea"]

        wait_for(lambda: shell("systemctl is-active multi-user.target"))
        shell("dpkg -i /srv/old.deb; systemctl enable --now dynakv")
        shell("dynakv put cart milk; dynakv backup old --to /var/backups; dynakv put list tea")
        released, version = process_id(), shell("dynakv --version")

        shell("dpkg -i /srv/new.deb")
        await_successor(released)
        assert version != shell("dynakv --version") == package.name.split("_")[1]

        upgraded = process_id()
        shell("dynakv put late write; systemctl kill --signal=KILL dynakv")
        await_successor(upgraded)
        assert shell("dynakv get late") == "write"

        shell("dynakv backup new; dynakv del cart; dynakv del list")  # a snapshot
        assert shell("dynakv restore /var/backups/old >&2; dynakv get cart") == "milk"
        assert shell("dynakv restore /var/lib/dynakv/backups/new >&2; dynakv get list") == "tea"
        shell("systemctl stop dynakv")
        assert shell("systemctl show --value -p Result dynakv") == "success"
