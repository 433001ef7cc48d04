"""What a node reports on a full disk, without file descriptors, and in another locale."""

from __future__ import annotations

import json
import re
import shutil
import subprocess
import sys
import textwrap

import pytest

# Each scenario changes its process or its mounts, so it runs as a program of its own.
PRELUDE = """
import http.client, json, os, sys, threading, time
from contextlib import closing
import dynakv

def start(**options):
    config = dynakv.NodeConfig(
        name="n1", n=1, r=1, w=1, http="127.0.0.1:0", log_level="warning", **options
    )
    node = dynakv.Node(config).start()
    node.bootstrap()
    node.wait_ready()
    return node

def page(node, path):
    with closing(http.client.HTTPConnection(node.http_address, timeout=30)) as connection:
        connection.request("GET", path)
        answer = connection.getresponse()
        return answer.status, answer.read().decode()
"""


def run(script, *arguments, launcher=()):
    command = [*launcher, sys.executable, "-c", PRELUDE + textwrap.dedent(script), *arguments]
    done = subprocess.run(command, capture_output=True, text=True, timeout=120)
    assert done.returncode == 0, done.stderr
    return done


@pytest.mark.slow
def test_health_metrics_status_and_log_follow_the_disk(tmp_path):
    mount = 'mount -t tmpfs -o size=400m none "$0" && exec "$@"'
    launcher = ["unshare", "--mount", "--map-root-user", "sh", "-c", mount, str(tmp_path)]
    if not shutil.which("unshare") or subprocess.run([*launcher, "true"]).returncode:
        pytest.skip("not permitted: mounting a private file system")
    done = run(
        """
        import shutil
        node = start(data_dir=sys.argv[1] + "/data")
        kv = dynakv.connect(node.address)
        filler = os.open(sys.argv[1] + "/filler", os.O_CREAT | os.O_WRONLY)
        for free_percent in (8, 2, 30):
            os.ftruncate(filler, 0)
            usage = shutil.disk_usage(sys.argv[1])
            os.posix_fallocate(filler, 0, usage.free - usage.total * free_percent // 100)
            seen = {"ready": page(node, "/health/ready"), "live": page(node, "/health/live")[0]}
            seen["balanced"] = page(node, "/health/ready?allow=full")[0]
            seen["metrics"] = page(node, "/metrics")[1]
            seen["status"] = json.loads(page(node, "/status")[1])
            seen["counters"] = dict(kv.admin.status()[0].counters)
            try:
                seen["put"] = bool(kv.put(str(free_percent), b"v"))
            except dynakv.DiskFull:
                seen["put"] = False
            print(json.dumps(seen))
        """,
        tmp_path,
        launcher=launcher,
    )
    states = [json.loads(line) for line in done.stdout.splitlines()]
    for seen, (percent, low, full) in zip(states, [(8, 1, 0), (2, 1, 1), (30, 0, 0)], strict=True):
        metrics = dict(re.findall(r"^dynakv_(\w+) (\d+)$", seen["metrics"], re.MULTILINE))
        value = {name: int(text) for name, text in metrics.items()}
        assert seen["put"] == seen["status"]["ready"] == value["ready"] == (not full)
        assert (seen["ready"][0], seen["live"], seen["balanced"]) == (
            503 if full else 200,
            200,
            200,
        )
        assert ("disk is full" in seen["ready"][1]) == seen["status"]["disk_full"] == full
        assert (value["disk_low"], value["disk_full"]) == (low, full)
        assert (seen["counters"]["node.disk_low"], seen["counters"]["node.disk_full"]) == (
            low,
            full,
        )
        assert round(100 * value["disk_free_bytes"] / value["disk_total_bytes"]) == percent
    assert re.findall("disk is full|free space again", done.stderr) == [
        "disk is full",
        "free space again",
    ]


def test_running_out_of_file_descriptors_is_logged_once_per_cause():
    done = run(
        """
        import resource, socket
        node = start(storage="memory")
        callers = {address: socket.socket() for address in (node.address, node.http_address)}
        limits = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (3, limits[1]))
        for address, caller in callers.items():
            caller.connect(("127.0.0.1", int(address.rpartition(":")[2])))
        while node.status().counters["node.resource_shortages"] < 6:
            threading.Event().wait(0.01)
        resource.setrlimit(resource.RLIMIT_NOFILE, limits)
        assert page(node, "/health/ready")[0] == 200
        dynakv.connect(node.address).put("k", b"v")
        """
    )
    lines = [line for line in done.stderr.splitlines() if "file descriptors (limit 3)" in line]
    assert sorted("HTTP port" in line for line in lines) == [False, True], done.stderr


def test_a_dial_without_file_descriptors_names_the_cause():
    done = run(
        """
        import resource, socket
        unused = socket.socket()
        unused.bind(("127.0.0.1", 0))
        contact = f"127.0.0.1:{unused.getsockname()[1]}"
        config = dynakv.NodeConfig(storage="memory", contact_points=[contact], log_level="warning")
        node = dynakv.Node(config).start()
        limits = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (3, limits[1]))
        while node.status().counters["node.resource_shortages"] == 0:
            threading.Event().wait(0.01)
        resource.setrlimit(resource.RLIMIT_NOFILE, limits)
        """
    )
    assert "cannot open connections: Too many open files" in done.stderr


def test_numbers_do_not_follow_the_locale(tmp_path):
    if not shutil.which("localedef"):
        pytest.skip("localedef is not installed")
    characters = "".join(f"<U{code:04X}> \\x{code:02x}\n" for code in range(128))
    (tmp_path / "charmap").write_text(f"<code_set_name> ASCII\nCHARMAP\n{characters}END CHARMAP\n")
    (tmp_path / "source").write_text(
        'LC_NUMERIC\ndecimal_point "<U002C>"\nthousands_sep "<U002E>"\ngrouping 3\nEND LC_NUMERIC\n'
    )
    # It complains of the categories that are missing, and writes the locale all the same.
    command = ["localedef", "-c", "-f", "./charmap", "-i", "./source", "./comma"]
    subprocess.run(command, cwd=tmp_path, capture_output=True)
    done = run(
        """
        import locale
        os.environ["LOCPATH"] = sys.argv[1]
        locale.setlocale(locale.LC_NUMERIC, "comma")
        assert locale.str(0.5) == "0,5"
        node = start(data_dir=sys.argv[1] + "/data", slow_request=0.001)
        dynakv.connect(node.address).put_many({str(each): bytes(500_000) for each in range(20)})
        print(page(node, "/metrics")[1] + page(node, "/status")[1])
        """,
        tmp_path,
    )
    assert 'le="0.00025"' in done.stdout
    assert re.search(r"slow put.*: \d+\.\d ms", done.stderr)
    assert not re.search(r"\d,\d", done.stdout + done.stderr)
