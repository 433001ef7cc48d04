"""Nodes free the space of deleted data, and report corrupt files."""

from __future__ import annotations

import json
import random
import re
import signal
import urllib.request

import dynakv
import pytest

from tests.batches import outcomes_of

pytestmark = pytest.mark.thorough

VALUE_BYTES = 20_000


def values(count, prefix="k"):
    draw = random.Random(prefix)
    return {f"{prefix}{i}".encode(): draw.randbytes(VALUE_BYTES) for i in range(count)}


def status_of(kv, name):
    return next(status for status in kv.admin.status(timeout=30) if status.name == name)


@pytest.mark.parametrize("conflict", ["siblings", "lww", "crdt", "strong"])
def test_space_returns_after_deletes_without_further_writes(machines, conflict):
    machines.form("n1", n=1)
    data = values(1500)
    with machines.connect("n1") as kv:
        kv.admin.create_bucket("b", conflict=conflict)
        kv.bucket("b").put_many(data)
        for key in list(data)[::2]:
            kv.bucket("b").delete(key)
            del data[key]
        live = len(data) * VALUE_BYTES
        ballast = 4 << 20
        machines.wait(lambda: machines.store_bytes("n1") < 1.2 * live + ballast)
        counted = status_of(kv, "n1").counters["node.store_live_bytes"]
        assert 0.9 * live < counted < 1.2 * live
        assert {each.key: each.value for each in kv.bucket("b").scan()} == data


def test_reclaim_frees_less_garbage_than_nodes_do_by_themselves(machines):
    machines.form("n1", n=1)
    data = values(1000)
    with machines.connect("n1") as kv:
        kv.put_many(data)
        kv.admin.reclaim_space()
        for key in list(data)[:50]:
            kv.delete(key)
        garbage = 50 * VALUE_BYTES
        # The live size is sampled. An old sample counts later puts as garbage, and misses deletes.
        sizes = r"reclaimable.*\nn1 +19\.\d MB +1\.\d MB"
        machines.wait(lambda: re.search(sizes, machines.run("n1", "status")))
        counter = "node.store_reclaimable_bytes"
        machines.wait(lambda: status_of(kv, "n1").counters[counter] >= garbage)
        before = machines.store_bytes("n1")
        result = json.loads(machines.run("n1", "reclaim", "n1", "--json"))
        assert result["freed_bytes"]["n1"] > 0.9 * garbage
        assert machines.store_bytes("n1") < before - 0.9 * garbage
        with pytest.raises(dynakv.ConfigError, match="no member 'n9'"):
            kv.admin.reclaim_space("n9")


def test_reclaim_reports_a_node_that_is_down():
    with dynakv.LocalCluster(3, storage="memory") as cluster:
        kv = cluster.client()
        cluster.kill(2)
        outcomes = kv.admin.reclaim_space()
        assert (outcomes["n0"], outcomes["n1"]) == (0, 0)
        assert isinstance(outcomes["n2"], dynakv.DynakvError)


def corrupt_largest_table(machines, name):
    table = max((machines.directory / name / "db").glob("*.sst"), key=lambda t: t.stat().st_size)
    with table.open("r+b") as file:
        file.seek(table.stat().st_size // 2)
        file.write(bytes(16))
    return table.name


def test_corruption_in_unread_data_is_reported_and_the_remedy_works(machines):
    names = ("n1", "n2", "n3")
    for name in names:
        machines.configure(name, names, http=machines.http(name))
    machines.start(*names)
    data = values(200)
    with machines.connect("n1") as kv:
        kv.put_many(data, w="all")
        kv.admin.reclaim_space()
        table = corrupt_largest_table(machines, "n3")
        machines.wait_for_log("n3", f"db/{table} is corrupt")
        assert status_of(kv, "n3").corrupt_files == (table,)
        for text in (
            machines.run("n1", "status"),
            machines.run("n1", "doctor", exit_code=1),
            machines.run("n1", "repair", "--wait", exit_code=1),
        ):
            assert f"db/{table}" in text
            assert "move its data directory away" in " ".join(text.split())
        with urllib.request.urlopen(f"http://{machines.http('n3')}/metrics") as page:
            assert f'dynakv_corrupt_file{{file="{table}"}} 1' in page.read().decode()

        # More flushes than RocksDB allows without a compaction, and each compaction fails.
        assert isinstance(kv.admin.reclaim_space("n3")["n3"], dynakv.CorruptionError)
        for part in range(45):
            more = values(10, f"more{part}:")
            kv.put_many(more, w="all")
            data |= more
            assert isinstance(outcomes_of(kv.admin.backup, f"flush{part}")["n3"], str)

        machines.lose_disk("n3")
        machines.start("n3")
        machines.wait_until_whole("n1")
        machines.run("n1", "repair", "--wait")
        assert status_of(kv, "n3").corrupt_files == ()
        assert {each.key: each.value for each in kv.scan(r="all")} == data


@pytest.mark.extended
def test_a_strong_database_whose_last_replica_is_corrupt_is_restored(machines):
    machines.form("n1", "n2", "n3")
    data = values(200)
    with machines.connect("n1") as kv:
        kv.admin.create_bucket("db", conflict="strong", single_partition=True)
        bucket = kv.bucket("db")
        bucket.put_many(data)
        machines.run("n1", "backup", "--to", "backups")
        kv.admin.reclaim_space()
        machines.lose_disk("n2", "n3")
        machines.kill("n1")
        table = corrupt_largest_table(machines, "n1")
        machines.start("n1", "n2", "n3")
        machines.wait_for_log("n1", f"db/{table} is corrupt")
        machines.run("n2", "bucket", "accept-loss", "db", "--yes")
        with pytest.raises(dynakv.BatchError):
            bucket.get_many(data, timeout=2)

        machines.lose_disk("n1")
        machines.start("n1")
        machines.run("n2", "bucket", "accept-loss", "db", "--yes")
        machines.run("n2", "restore", "backups")
        assert {each.key: each.value for each in bucket.scan()} == data


@pytest.mark.extended
def test_a_node_that_cannot_compact_any_more_says_why_it_stops(machines):
    machines.form("n1", n=1)
    with machines.connect("n1") as kv:
        kv.put_many(values(200))
        kv.admin.reclaim_space()
        table = corrupt_largest_table(machines, "n1")
        for part in range(1000):
            if machines.processes["n1"].poll() is None:
                outcomes_of(kv.put_many, values(10, f"more{part}:"), timeout=2)
                outcomes_of(kv.admin.backup, f"flush{part}")
    assert machines.exit_code("n1") != 0
    assert re.search(rf"{table} prevents compactions.*move the directory away", machines.log("n1"))


def test_a_second_process_leaves_the_ballast_of_a_running_node(machines):
    machines.form("n1", n=1)
    ballast = machines.directory / "n1/db/DYNAKV-BALLAST"
    machines.wait(ballast.exists)
    machines.processes["n1"].send_signal(signal.SIGSTOP)  # or it would create another
    machines.configure("n2", ["n2"], data_dir="n1", n=1)
    machines.launch("n2")
    assert machines.exit_code("n2") != 0
    assert "in use" in machines.log("n2")
    assert ballast.exists()
