"""Each alert fires on the metrics of real nodes that are in its condition.

Alerts wait for up to a day, so time is stretched: promtool sees the scrape from before the fault
for two hours, and then the one from after it, with counters that go on at the measured rate.
"""

import json
import os
import re
import resource
import shutil
import socket
import ssl
import subprocess
import sys
import time
import urllib.request
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

import dynakv
import pytest
import yaml

from tests.resp_client import RespClient, host_and_port
from tests.sick_hosts import slow_disk_library

ROOT = Path(__file__).resolve().parents[3]

pytestmark = pytest.mark.extended
(GROUP,) = yaml.safe_load((ROOT / "deploy/alerts.yml").read_text())["groups"]
RULES = {rule["alert"].removeprefix("Dynakv"): rule for rule in GROUP["rules"]}
CALM_MINUTES, FAULT_MINUTES = 120, 27 * 60
GROWING = ("_total", "_bucket", "_with_siblings", "_reap_pass_seconds")
NAMES = ("n1", "n2", "n3")
DATABASE = {"db0": {"conflict": "strong", "single_partition": True}}


def scrape(address, tls):
    try:
        with urllib.request.urlopen(
            f"http{'s' * bool(tls)}://{address}/metrics", timeout=30, context=tls
        ) as page:
            lines = re.findall(r"(?m)^(\w+)(?:{(.*)})? (\S+)$", page.read().decode())
    except OSError:
        return {("up", ""): 0}
    return {("up", ""): 1} | {(name, labels): float(value) for name, labels, value in lines}


def stretched(rule, before, after, began):
    for (name, labels), value in after.items():
        if not re.search(rf"\b{name}\b", rule["expr"]):
            continue
        calm = before.get((name, labels), 0)
        rate = max(value - calm, 0) * 60 / (time.time() - began) if name.endswith(GROWING) else 0
        if name.endswith(("_time_seconds", "_expiry_seconds")):
            calm, value = (it and it - began + CALM_MINUTES * 60 for it in (calm, value))
        yield {
            "series": f'{name}{{job="dynakv",instance="node",{labels}}}',
            "values": f"{calm:f}+0x{CALM_MINUTES} {value:f}+{rate:f}x{FAULT_MINUTES}",
        }


@pytest.fixture
def fires(machines):
    """Return a context in which a test causes the alerts at the node with that HTTP address."""
    promtool = Path(sys.executable).with_name("promtool")

    def check(minutes, samples):
        expression = f'max(max_over_time(ALERTS{{alertstate="firing"}}[{minutes}m]))'
        return {"eval_time": f"{minutes}m", "expr": expression, "exp_samples": samples}

    def fires_only_afterwards(rule, series):
        checks = [
            check(CALM_MINUTES, []),
            check(CALM_MINUTES + FAULT_MINUTES, [{"labels": "{}", "value": 1}]),
        ]
        test = {"interval": "1m", "input_series": list(series), "promql_expr_test": checks}
        (machines.directory / "rules").write_text(
            json.dumps({"groups": [GROUP | {"rules": [rule]}]})
        )
        (machines.directory / "test").write_text(
            json.dumps({"rule_files": ["rules"], "tests": [test]})
        )
        command = [
            shutil.which("promtool") or promtool,
            "test",
            "rules",
            machines.directory / "test",
        ]
        return subprocess.run(command, capture_output=True).returncode == 0

    @contextmanager
    def causing(address, *alerts, tls=None):
        before, began = scrape(address, tls), time.time()
        yield
        for rule in map(RULES.get, alerts):
            machines.wait(
                lambda it=rule: fires_only_afterwards(
                    it, stretched(it, before, scrape(address, tls), began)
                ),
                rule["alert"],
                60,
            )

    return causing


def form(machines, names=NAMES, **settings):
    for name in names:
        ports = {
            "http": machines.http(name),
            "resp": machines.resp(name),
            "resp_consistency": "eventual",
        }
        machines.configure(name, names, n=len(names), buckets=DATABASE, **ports, **settings)
    machines.start(*names)
    if len(names) > 1:
        machines.wait_until_whole("n1")
    return machines.http("n1")


def test_every_alert_has_a_cause_here():
    assert [name for name in RULES if f'"{name}"' not in Path(__file__).read_text()] == []


def test_members_that_are_down(machines, fires):
    first = form(machines)
    with (
        fires(first, "MembersMissing", "HintsStay", "DeletesWait"),
        fires(machines.http("n3"), "NodeDown"),
    ):
        machines.kill("n3")
        with machines.connect("n1") as kv:

            def leaves_hints_at_first():
                # The client may avoid n1 at first, and only a coordinator keeps hints.
                kv.put_many(dict.fromkeys("abcdefghijklmnop", b"v"))
                samples = scrape(first, None).items()
                return any(value for (name, _), value in samples if name == "dynakv_hints_pending")

            machines.wait(leaves_hints_at_first)
            kv.delete("a")
    with (
        fires(
            first,
            "NotReady",
            "RequestsFail",
            "DatabaseWithoutQuorum",
            "OwnerLags",
            "RedisCommandsFail",
        ),
        RespClient(machines.resp("n1")) as client,
    ):
        machines.kill("n2")
        assert client("GET", "k")[0] == "-"


def test_lost_disks_of_a_majority(machines, fires):
    form(machines)
    with fires(machines.http("n3"), "StrongSlotsWait"):
        machines.lose_disk("n2", "n3")
        machines.start("n2", "n3")


def test_a_restored_directory(machines, fires):
    with fires(form(machines), "ForgotWrites"):
        machines.kill("n1")
        old = shutil.copytree(machines.directory / "n1", machines.directory / "old")
        machines.start("n1")
        machines.wait_until_whole("n1")
        with machines.connect("n1") as kv:
            kv.put("k", b"v", w="all")
        machines.lose_disk("n1")
        old.rename(machines.directory / "n1")
        machines.start("n1")


def test_a_wrong_clock(machines, fires):
    (library,) = Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1")
    with fires(form(machines), "ClocksApart"):
        machines.kill("n2")
        machines.launcher = ["env", f"LD_PRELOAD={library}", "FAKETIME=+5", "DONT_FAKE_MONOTONIC=1"]
        machines.launch("n2")


def test_a_slow_and_a_broken_network(fires):
    with dynakv.LocalCluster(3, storage="memory", http_api=True, conflict="strong") as cluster:
        clients = [cluster.client(via=node).with_options(timeout=30) for node in (0, 1)]
        with fires(cluster.http_addresses[0], "Slow"):
            for other in (1, 2):
                cluster.delay(0, other, 0.6)
            clients[0].get("k")
        cluster.heal()
        cluster.partition([0], [1])
        with fires(cluster.http_addresses[0], "ProposersCompete"):
            for client in clients * 3:
                client.put_many({str(key): b"v" for key in range(500)})


def test_a_disk_that_hangs(machines, fires):
    machines.launcher = ["env", f"LD_PRELOAD={slow_disk_library(machines.directory)}"]
    with fires(form(machines, ["n1"]), "NodeSick"), machines.connect("n1") as kv:
        (machines.directory / "hung").touch()
        with pytest.raises(dynakv.DynakvError):
            kv.put("k", b"v", timeout=1)


def form_with_small_disk(machines, names):
    """Return the disk of n1."""
    (machines.directory / "n1").mkdir()
    mount = 'mount -t tmpfs -o size=400m none n1 && exec "$0" "$@"'
    machines.launcher = ["unshare", "--mount", "--map-root-user", "sh", "-c", mount]
    form(machines, names)
    return Path(f"/proc/{machines.processes['n1'].pid}/cwd/n1")


def fill(disk, free):
    assert shutil.disk_usage(disk).total <= 400 << 20, "this is not the test's own file system"
    with (disk / f"filler of {free}").open("w") as filler:
        os.posix_fallocate(filler.fileno(), 0, shutil.disk_usage(disk).free - free)


def test_a_disk_that_fills_up(machines, fires):
    disk = form_with_small_disk(machines, ["n1"])
    for alert, free in (("DiskLow", 35 << 20), ("DiskFull", 8 << 20)):
        with fires(machines.http("n1"), alert):
            fill(disk, free)


def test_a_member_without_space_to_erase_tombstones(machines, fires):
    disk = form_with_small_disk(machines, NAMES)
    other, keys = machines.http("n2"), [str(key) for key in range(100)]

    def pass_seconds():
        samples = scrape(other, None).items()
        return sum(value for (name, _), value in samples if name == "dynakv_reap_pass_seconds")

    with machines.connect("n2") as kv:
        kv.put_many(dict.fromkeys(keys, b"v"), w="all")
        fill(disk, 3 << 19)
        machines.wait(lambda: shutil.disk_usage(disk).free > 3 << 20, "the ballast's space")
        fill(disk, 1 << 20)
        with fires(other, "ReapingFallsBehind"):
            for key in keys:
                kv.delete(key)
            machines.wait(lambda: pass_seconds() > 5)


@pytest.mark.filterwarnings("ignore::dynakv.SiblingsWarning")
def test_an_old_backup_siblings_and_corruption(machines, fires):
    address = form(machines, ["n1"])
    machines.run("n1", "backup", "--to", "backups")
    with machines.connect("n1", sessions=False) as kv:
        with fires(address, "BackupOld", "SiblingsGrow"):
            for value in (b"a", b"b"):
                kv.put_many({str(key): value * 100 for key in range(5000)})
        kv.admin.reclaim_space()
        with fires(address, "CorruptFile"):
            table = max((machines.directory / "n1/db").glob("*.sst"), key=os.path.getsize)
            with table.open("r+b") as file:
                file.write(bytes(64))
            kv.admin.reclaim_space()


def test_too_many_connections_and_unread_messages(machines, fires):
    address = form(machines, ["n1"])
    with (
        fires(address, "RedisClientsEvicted"),
        RespClient(machines.resp("n1")) as deaf,
        RespClient(machines.resp("n1")) as publisher,
    ):
        deaf.value("SUBSCRIBE", "news")
        while publisher.value("PUBLISH", "news", bytes(1 << 20)):
            pass
    resource.prlimit(machines.processes["n1"].pid, resource.RLIMIT_NOFILE, (300, 300))
    with fires(address, "ConnectionsRefused"), ExitStack() as stack:
        for _ in range(400):
            with suppress(OSError):
                stack.enter_context(socket.create_connection(host_and_port(machines.resp("n1"))))
        machines.wait_for_log("n1", "file descriptors")


def test_a_certificate_that_expires_soon(machines, fires):
    machines.run("n1", "certs", "init", "ca")
    machines.run("n1", "certs", "node", "ca", "n1", "--host=127.0.0.1")
    own = machines.directory / "ca/n1"
    tls = ssl.create_default_context(cafile=own / "ca.crt")
    tls.load_cert_chain(own / "tls.crt", own / "tls.key")
    with fires(form(machines, ["n1"], tls="ca/n1"), "CertificateExpires", tls=tls):
        machines.run("n1", "certs", "node", "ca", "n1", "--days=3")
