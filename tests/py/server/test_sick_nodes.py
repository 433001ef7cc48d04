"""Real servers of which one hangs, has a sick disk, or cannot write its log."""

import os
import signal
import subprocess
import sys
import urllib.error
import urllib.request
from contextlib import suppress

import dynakv
import pytest

from tests.resp_client import RespClient
from tests.sick_hosts import UNSHARE, signalled, slow_disk_library

pytestmark = pytest.mark.slow
NAMES = ("n1", "n2", "n3")
KEYS = [f"k{number}" for number in range(30)]


def form(machines, names=NAMES, last_launcher=()):
    for name in names:
        machines.configure(
            name,
            names,
            http=machines.http(name),
            http_api=True,
            resp=machines.resp(name),
            resp_consistency="eventual",
        )
    machines.launch(*names[:-1])
    machines.launcher = last_launcher
    machines.start(names[-1])
    machines.wait_until_whole("n1")


def http(address, path, method="GET", body=None):
    request = urllib.request.Request(f"http://{address}{path}", body, method=method)
    try:
        with urllib.request.urlopen(request, timeout=60) as reply:
            return reply.status, reply.read().decode()
    except urllib.error.HTTPError as error:
        with error:
            return error.code, error.read().decode()


@pytest.mark.thorough
@pytest.mark.parametrize("port", ["native", "redis", "http"])
def test_writes_pass_a_paused_node(machines, port):
    form(machines, (*NAMES, "n4"))
    with machines.connect("n1") as kv, RespClient(machines.resp("n1")) as redis:
        put = {
            "native": lambda key: kv.put(key, b"v", timeout=5).acked,
            "redis": lambda key: redis("SET", key, "v")[0] == "+",
            "http": lambda key: (
                http(machines.http("n1"), f"/v1/buckets/b/keys/{key}", "PUT", b"v")[0] < 300
            ),
        }[port]
        assert all(map(put, KEYS))
        with signalled(machines.processes["n4"].pid, signal.SIGSTOP):
            assert all(map(put, KEYS))


def test_a_write_with_one_attempt_never_moves(machines):
    form(machines)
    with machines.connect("n1", retry=dynakv.RetryPolicy(attempts=1)) as kv:
        first = kv.put("k", b"old", explain=True).explain.coordinator
        with signalled(machines.processes[first].pid, signal.SIGSTOP):
            os.waitpid(machines.processes[first].pid, os.WUNTRACED)  # until it has stopped
            with pytest.raises(dynakv.DynakvError) as raised:
                kv.put("k", b"new", timeout=3)
            assert raised.value.in_doubt
            assert kv.get("k").values == [b"old"]


@pytest.mark.thorough
@pytest.mark.parametrize(("fault", "readiness"), [("slow", 200), ("hung", 503)])
def test_the_status_the_log_and_a_metric_name_a_sick_disk(machines, fault, readiness):
    form(machines, last_launcher=["env", f"LD_PRELOAD={slow_disk_library(machines.directory)}"])
    metric = f'dynakv_sick_node{{name="n3",symptom="{fault} disk"}} 1'
    with machines.connect("n1") as kv:

        def is_reported():
            kv.put_many(dict.fromkeys(KEYS, b"v"))
            return metric in http(machines.http("n1"), "/metrics")[1]

        (machines.directory / fault).touch()
        machines.wait(is_reported)
        assert f"sick ({fault} disk)" in machines.run("n1", "status")
        machines.wait_for_log("n1", f"node n3 is sick ({fault} disk)")
        assert http(machines.http("n3"), "/health/ready")[0] == readiness
        (machines.directory / fault).unlink()
        machines.wait(lambda: "sick" not in machines.run("n1", "status"))
        assert http(machines.http("n3"), "/health/ready")[0] == 200


@pytest.mark.thorough
def test_a_blocked_log_stops_neither_requests_nor_a_shutdown(machines):
    os.mkfifo(machines.directory / "pipe")
    pipe = os.open(machines.directory / "pipe", os.O_RDWR | os.O_NONBLOCK)
    form(machines, last_launcher=["sh", "-c", 'exec "$0" "$@" 2>pipe'])
    with suppress(BlockingIOError):
        while True:
            os.write(pipe, b"\n")
    machines.kill("n2")
    with machines.connect("n1") as kv:
        assert sorted(kv.put("k", b"v").acked) == ["n1", "n3"]
    machines.processes["n3"].terminate()
    assert machines.exit_code("n3") == 0
    os.close(pipe)


@pytest.mark.thorough
def test_a_redis_write_is_never_computed_from_one_owner(machines):
    form(machines, (*NAMES, "n4", "n5"))
    with machines.connect("n1") as kv, RespClient(machines.resp("n1")) as redis:
        owners = {
            str(key): {owner.name for owner in kv.admin.where(str(key)).owners}
            for key in range(200)
        }
        source = next(key for key in owners if owners[key] >= {"n4", "n5"})
        target = next(key for key in owners if owners[key] == set(NAMES))
        machines.kill("n4", "n5")
        assert redis.value("EXISTS", source) == 0
        assert redis("COPY", source, target)[0] == "-"
        assert redis("SUNIONSTORE", target, source)[0] == "-"
        assert redis("MSETNX", target, "v", source, "v")[0] == "-"
        assert redis.value("EXISTS", target) == 0


@pytest.mark.extended
@pytest.mark.parametrize("fault", ["cannot_dial", "small_mtu", "cut_off"])
def test_requests_pass_a_host_with_broken_links(tmp_path, pytestconfig, fault):
    command = [*UNSHARE, sys.executable, "-m", "tests.sick_links", tmp_path, fault]
    subprocess.run(command, cwd=pytestconfig.rootpath, timeout=300, check=True)
