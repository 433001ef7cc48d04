"""Servers on small file systems that fill up. The stage full-disks runs this file."""

from __future__ import annotations

import itertools
import os
import re
import shlex
import shutil
import subprocess
import threading
from contextlib import contextmanager, suppress
from pathlib import Path

import dynakv
import pytest

from tests.batches import outcomes_of
from tests.resp_client import RespClient

pytestmark = pytest.mark.extended

RUNBOOK = Path(__file__).resolve().parents[3] / "docs/operations/runbook.md"
FIRST = ("n1", "n2", "n3")
VALUE_BYTES = 50_000


@pytest.fixture
def small_disks(mount):
    def make(megabytes, *names):
        for name in names:
            mount(name, "-t", "tmpfs", "-o", f"size={megabytes}m", "none")

    return make


def occupy(path, leaving):
    """Fill a file system as another program would."""
    with (path / "filler").open("ab", buffering=0) as filler:
        while (size := min(shutil.disk_usage(path).free - leaving, 1 << 20)) > 0:
            try:
                filler.write(bytes(size))
            except OSError:
                return


def bytes_of(disk, pattern):
    total = 0
    for file in disk.glob(pattern):
        with suppress(FileNotFoundError):
            total += file.stat().st_size
    return total


def full_nodes(kv):
    statuses = kv.admin.status(timeout=30)
    assert {status.state for status in statuses} == {"up"}
    return {status.name for status in statuses if status.counters["node.disk_full"]}


def value_of(key):
    return os.urandom(VALUE_BYTES - len(key)) + key


def fill(kv, buckets):
    """Put until nothing is accepted; return the keys of each bucket that were."""
    stored = {name: [] for name in buckets}
    numbers = itertools.count()
    while True:
        accepted = 0
        for name in buckets:
            keys = [b"k%d" % next(numbers) for _ in range(10)]
            items = {key: value_of(key) for key in keys}
            results = outcomes_of(kv.bucket(name).put_many, items, timeout=5)
            new = [k for k, r in zip(keys, results, strict=True) if not isinstance(r, Exception)]
            stored[name] += new
            accepted += len(new)
        if not accepted and len(full_nodes(kv)) * 2 > len(kv.layout.members):
            return stored


def takes_puts(bucket):
    try:
        return bool(bucket.put(os.urandom(8), b"v"))
    except (dynakv.DiskFull, dynakv.QuorumTimeout):
        return False


def is_refused_at_once(kv):
    """Whether a put fails, and the coordinator knew beforehand that too many owners are full."""
    (result,) = outcomes_of(kv.put_many, {os.urandom(8): value_of(b"")})
    return isinstance(result, dynakv.DiskFull)


def too_small(planned):
    return [disk.name for disk in planned.disk_use if not disk.fits]


def assert_readable(kv, stored):
    for name, keys in stored.items():
        for key in keys:
            assert kv.bucket(name).get(key).value.endswith(key)


@contextmanager
def reads_and_deletes(machines, keys):
    """Read some keys and delete others all the time; no request may fail."""
    stop, errors = threading.Event(), []

    def work():
        with machines.connect("n1") as kv:
            for number, key in enumerate(itertools.cycle(keys)):
                if stop.wait(0.005):
                    return
                try:
                    assert kv.get(key).value.endswith(key)
                    kv.delete(b"absent%d" % (number % 100))
                    takes_puts(kv)
                except (dynakv.DynakvError, AssertionError, AttributeError) as error:
                    errors.append(error)

    thread = threading.Thread(target=work)
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join()
    assert errors == []


def test_the_runbook_ends_the_trouble_under_load(machines, small_disks):
    small_disks(200, *FIRST)
    small_disks(400, "n4")
    machines.form(*FIRST)
    machines.configure("n4", contacts=["n1"])
    section = re.search(r"(?s)## A disk is full\n(.*?)\n## ", RUNBOOK.read_text())[1]
    with machines.connect("n1") as kv:
        machines.run("n1", "backup", "monday")
        stored = fill(kv, ["default"])
        assert len(stored["default"]) * VALUE_BYTES > 0.6 * (200 << 20)
        machines.wait(lambda: is_refused_at_once(kv))
        with reads_and_deletes(machines, stored["default"]):
            for line in re.findall(r"(?m)^\$ (.+)", section):
                program, *words = shlex.split(line, comments=True)
                if program != "dynakv":
                    subprocess.run([program, *words], cwd=machines.directory, check=True)
                elif words[0] == "serve":
                    machines.launch("n4")
                    machines.wait_until_known("n1", "n4")
                else:
                    assert "does not fit" not in machines.run("n1", *words)
            machines.wait(lambda: not full_nodes(kv))
        assert takes_puts(kv)
        assert_readable(kv, stored)
        live = len(stored["default"]) * VALUE_BYTES * 3 / 4
        machines.wait(lambda: max(map(machines.store_bytes, FIRST)) < 1.3 * live)


def test_the_reserve_holds_the_compactions_of_a_reclaim(machines, small_disks):
    small_disks(200, "n1")
    machines.form("n1", n=1)
    with machines.connect("n1") as kv:
        keys = fill(kv, ["default"])["default"]
        for part in range(4):
            # Their few small tables overlap all the large ones.
            kv.delete_many(keys[part::40])
            reserve = kv.admin.status()[0].counters["node.disk_reserve_bytes"]
            occupy(machines.directory / "n1", leaving=reserve)
            machines.run("n1", "reclaim")


def test_deletes_free_full_disks_in_every_kind_of_bucket(machines, small_disks):
    small_disks(150, *FIRST)
    machines.form(*FIRST)
    kinds = ["siblings", "lww", "crdt", "strong"]
    with machines.connect("n1") as kv:
        for kind in kinds:
            kv.admin.create_bucket(kind, conflict=kind)
        stored = fill(kv, kinds)
        assert_readable(kv, stored)
        for kind, keys in stored.items():
            for key in keys[::3]:
                kv.bucket(kind).delete(key)
            del keys[::3]
        machines.wait(lambda: not full_nodes(kv))
        machines.wait(lambda: all(takes_puts(kv.bucket(kind)) for kind in kinds))
        assert_readable(kv, stored)


@pytest.mark.parametrize("consistency", ["eventual", "strong"])
def test_a_full_replica_keeps_its_reserve_and_catches_up(machines, small_disks, consistency):
    small_disks(200, "n1")
    for name in FIRST:
        machines.configure(name, FIRST, resp=machines.resp(name), resp_consistency=consistency)
    machines.start(*FIRST)
    disk = machines.directory / "n1"
    with machines.connect("n2") as kv, RespClient(machines.resp("n1")) as redis:
        redis.value("SET", "first", "v")
        occupy(disk, leaving=8 << 20)
        machines.wait(lambda: full_nodes(kv) == {"n1"})
        knows = lambda status: any(peer.disk_full for peer in status.peers)  # noqa: E731
        machines.wait(lambda: sum(map(knows, kv.admin.status())) == 2)
        for number in range(600):
            redis.value("SET", f"k{number}", value_of(b""))
        assert full_nodes(kv) == {"n1"}
        assert shutil.disk_usage(disk).free > 6 << 20
        (disk / "filler").unlink()
        machines.run("n2", "repair", "--wait", "--timeout", "200")
        assert machines.store_bytes("n1") > 600 * VALUE_BYTES


def test_a_node_runs_and_starts_on_a_disk_that_another_program_has_filled(machines, small_disks):
    small_disks(1000, "n1")
    machines.form("n1", n=1)
    disk = machines.directory / "n1"
    keys = [b"k%d" % number for number in range(1000)]
    with machines.connect("n1") as kv:
        kv.put_many({key: value_of(key) for key in keys})
        has_ballast = lambda: (disk / "db/DYNAKV-BALLAST").exists()  # noqa: E731
        # The ballast follows a burst of writes within 250 ms.
        machines.wait(lambda: bytes_of(disk, "db/DYNAKV-BALLAST") > bytes_of(disk, "db/*.log"))
        machines.kill("n1")
    occupy(disk, leaving=0)
    machines.start("n1")
    with machines.connect("n1") as kv:
        assert_readable(kv, {"default": keys})
        assert not takes_puts(kv)
        (disk / "filler").unlink()
        machines.wait(has_ballast)
        occupy(disk, leaving=0)
        for key in keys:
            kv.delete(key)
        machines.wait(lambda: machines.store_bytes("n1") < 10 << 20)
        assert machines.processes["n1"].poll() is None


def test_a_node_survives_a_new_wal_file_after_another_program_has_taken_the_ballast(
    machines, small_disks
):
    small_disks(100, "n1")
    machines.form("n1", n=1)
    disk = machines.directory / "n1"
    with machines.connect("n1") as kv:
        kv.admin.create_bucket("tombstones", conflict="lww")
        bucket = kv.bucket("tombstones")
        bucket.put("kept", b"v")
        ballast = disk / "db/DYNAKV-BALLAST"
        machines.wait(ballast.exists)
        machines.wait(lambda: occupy(disk, leaving=0) or not ballast.exists())
        for part in itertools.count():
            occupy(disk, leaving=0)
            keys = [f"k{part}:{n}" for n in range(100)]
            results = outcomes_of(bucket.delete_many, keys, timeout=2)
            if any(isinstance(result, Exception) for result in results.values()):
                break
        (disk / "filler").unlink()
        assert machines.processes["n1"].poll() is None
        machines.wait(lambda: takes_puts(bucket))
        assert bucket.get("kept").value == b"v"


def test_deleting_half_frees_a_disk_that_another_program_has_filled(machines, small_disks):
    small_disks(300, "n1")
    machines.form("n1", n=1)
    with machines.connect("n1") as kv:
        keys = fill(kv, ["default"])["default"]
        occupy(machines.directory / "n1", leaving=0)
        for key in keys[::2]:
            kv.delete(key)
        machines.wait(lambda: takes_puts(kv))
        assert_readable(kv, {"default": keys[1::2]})


@pytest.mark.parametrize("megabytes", [100, 400])
def test_the_largest_values_do_not_stop_a_node(machines, small_disks, megabytes):
    small_disks(megabytes, *FIRST)
    machines.form(*FIRST)
    value = os.urandom(8_000_000)
    with machines.connect("n1") as kv:
        stored = []
        for part in range(megabytes // 16):
            keys = [f"k{part}:{number}" for number in range(4)]
            results = outcomes_of(kv.put_many, dict.fromkeys(keys, value))
            stored += [
                k for k, r in zip(keys, results, strict=True) if not isinstance(r, Exception)
            ]
        assert len(stored) >= megabytes // 40
        for key in stored:
            assert value in kv.get(key, r="all").values
            kv.delete(key, w="all")
        machines.wait(lambda: not full_nodes(kv))


def test_reads_that_rewrite_strong_values_leave_space_to_reclaim_it(machines, small_disks):
    small_disks(100, *FIRST)
    machines.form(*FIRST)
    with machines.connect("n1") as kv:
        kv.admin.create_bucket("strong", conflict="strong")
        stored = fill(kv, ["strong"])
    machines.kill(*FIRST)
    machines.start(*FIRST)
    machines.wait_until_whole("n1")
    with machines.connect("n1") as kv:
        assert_readable(kv, stored)


def test_a_strong_database_is_emptied_on_disks_that_another_program_has_filled(
    machines, small_disks
):
    small_disks(200, *FIRST)
    for name in FIRST:
        machines.configure(name, FIRST, resp=machines.resp(name), resp_consistency="strong")
    machines.start(*FIRST)
    with machines.connect("n1") as kv, RespClient(machines.resp("n1")) as redis:
        for number in range(600):
            redis.value("SET", f"k{number}", value_of(b""))
        for name in FIRST:
            occupy(machines.directory / name, leaving=0)
        machines.wait(lambda: full_nodes(kv) == set(FIRST))
        assert redis.value("DEL", *(f"k{number}" for number in range(200))) == 200
        redis.value("FLUSHDB")
        machines.wait(lambda: not full_nodes(kv))


def strong_database(machines):
    """Start three nodes; return their names in the order of the database's owners."""
    for name in FIRST:
        machines.configure(name, FIRST, resp=machines.resp(name), resp_consistency="strong")
    machines.start(*FIRST)
    with machines.connect("n1") as kv, RespClient(machines.resp("n1")) as redis:
        redis.value("SET", "small", "value")
        return [owner.name for owner in kv.admin.where("small", bucket="db0").owners]


def keep_full(machines, kv, names, leaving):
    """Occupy the disks, also what their nodes give up, until all nodes know that they are full."""

    def is_known():
        for name in names:
            occupy(machines.directory / name, leaving)
        if any((machines.directory / name / "db/DYNAKV-BALLAST").exists() for name in names):
            return False
        return all(
            {peer.name for peer in status.peers if peer.disk_full} >= set(names) - {status.name}
            for status in kv.admin.status(timeout=30)
        )

    machines.wait(is_known)


@pytest.mark.parametrize("leaving", [0, 5 << 20])
def test_a_script_is_whole_although_its_proposer_fills_up_meanwhile(machines, small_disks, leaving):
    small_disks(300, *FIRST)
    first, second, _ = strong_database(machines)
    script = """local start = redis.call('TIME')[1]
        while redis.call('TIME')[1] - start < 3 do for i = 1, 10000 do end end
        for i = 1, 200 do redis.call('RPUSH', 'entries', string.rep('e', 100)) end
        return redis.call('INCRBY', 'total', 200)"""
    with RespClient(machines.resp(first)) as redis:
        for number in range(10):
            redis.value("SET", f"k{number}", os.urandom(1_000_000))
        occupy(machines.directory / first, leaving=80 << 20)
        redis.send("EVAL", script, 0)
        occupy(machines.directory / first, leaving)
        kind, reply = redis.read()
    (machines.directory / first / "filler").unlink()
    with RespClient(machines.resp(first)) as redis:
        total = redis.value("INCR", "total")
    assert total == 201 if kind == ":" else total in (1, 201), reply
    machines.kill(first)
    with RespClient(machines.resp(second)) as redis:
        assert redis.value("LLEN", "entries") == int(redis.value("GET", "total")) - 1 == total - 1


@pytest.mark.parametrize("count", [12, 150])
def test_a_pop_that_full_owners_cannot_store_is_refused_and_blocks_nothing(
    machines, small_disks, count
):
    small_disks(400, *FIRST)
    first, *others = strong_database(machines)
    with machines.connect(first) as kv, RespClient(machines.resp(first)) as redis:
        for _ in range(20):
            redis.value("RPUSH", "jobs", *(os.urandom(100_000) for _ in range(10)))
        keep_full(machines, kv, others, leaving=8 << 20)
        kind, text = redis("LPOP", "jobs", count)
        assert kind == "-"
        assert b"remove less at a time" in text
        assert redis.value("LLEN", "jobs") == 200
        assert len(redis.value("LPOP", "jobs", 2)) == 2
        assert redis.value("GET", "small") == b"value"
        assert redis.value("DEL", "jobs") == 1


def test_pops_do_not_use_up_the_space_that_a_flush_needs(machines, small_disks):
    small_disks(300, "n1")
    machines.form("n1", n=1, resp=machines.resp("n1"), resp_consistency="strong")
    with machines.connect("n1") as kv, RespClient(machines.resp("n1")) as redis:
        for _ in range(30):
            redis.value("RPUSH", "jobs", *(os.urandom(100_000) for _ in range(10)))
        machines.run("n1", "reclaim")
        occupy(machines.directory / "n1", leaving=10 << 20)
        machines.wait(lambda: full_nodes(kv))
        for _ in range(30):
            kind, reply = redis("LPOP", "jobs", 9)
            assert kind == "*" or b"less at a time" in reply
        redis.value("FLUSHDB")
        machines.wait(lambda: takes_puts(kv))


def test_erasing_a_large_key_does_not_stop_a_node_that_has_only_its_ballast(machines, small_disks):
    small_disks(600, "n1")
    machines.form("n1", n=1, resp=machines.resp("n1"), resp_consistency="strong")
    with machines.connect("n1") as kv, RespClient(machines.resp("n1")) as redis:
        for _ in range(20):
            redis.value("HSET", "large", *(os.urandom(40) for _ in range(10_000)))
        redis.value("SET", "small", "value")
        machines.run("n1", "reclaim")
        occupy(machines.directory / "n1", leaving=0)
        machines.wait(lambda: full_nodes(kv))
        reasons = kv.admin.explain_tombstone("k", timeout=30).reasons
        assert reasons == (("n1", "its disk is full, which can pause reaping"),)
        assert redis.value("DEL", "large") == 1
        # Each of these would erase a few hundred elements.
        for _ in range(1000):
            assert redis.value("GET", "small") == b"value"
        (machines.directory / "n1/filler").unlink()
        machines.wait(lambda: takes_puts(kv))


@pytest.mark.parametrize("consistency", ["eventual", "strong"])
def test_a_write_that_exceeds_the_free_space_is_refused_before_the_disk_is_full(
    machines, small_disks, consistency
):
    small_disks(100, "n1")
    machines.form("n1", n=1, resp=machines.resp("n1"), resp_consistency=consistency)
    with machines.connect("n1") as kv, RespClient(machines.resp("n1")) as redis:
        redis.value("SET", "small", "value")
        occupy(machines.directory / "n1", leaving=10 << 20)
        assert not full_nodes(kv)
        kind, text = redis("SET", "large", os.urandom(8_000_000))
        assert kind == "-"
        assert b"nothing was stored" in text or b"is full" in text
        assert redis.value("GET", "small") == b"value"
        assert redis.value("SET", "other", "value") == b"OK"


def test_a_node_without_inodes_serves_reads_and_deletes_and_resumes(machines, mount):
    mount("n1", "-t", "tmpfs", "-o", "size=300m,nr_inodes=500", "none")
    machines.form("n1", n=1)
    other = machines.directory / "n1/other"
    other.mkdir()
    with machines.connect("n1") as kv:
        kv.put_many({"kept": b"v", "deleted": b"v"})
        with suppress(OSError):
            for number in itertools.count():
                (other / str(number)).touch()
        machines.wait(lambda: not takes_puts(kv))
        kv.delete("deleted")
        assert kv.get("kept").value == b"v"
        shutil.rmtree(other)
        machines.wait(lambda: takes_puts(kv))
        assert not kv.get("deleted").exists


def test_a_reclaim_does_not_copy_a_snapshot_until_the_disk_is_full(machines, small_disks):
    small_disks(200, "n1")
    machines.form("n1", n=1)
    keys = [b"k%d" % number for number in range(2200)]
    with machines.connect("n1") as kv:
        for key in keys:
            kv.put(key, value_of(key))
        machines.run("n1", "reclaim")
        machines.run("n1", "backup", "monday")
        kv.delete_many(keys[::4])
        assert "remove snapshots" in machines.run("n1", "reclaim", exit_code=1)
        assert takes_puts(kv)
        shutil.rmtree(machines.directory / "n1/backups/monday")
        machines.wait(lambda: machines.store_bytes("n1") < 0.9 * len(keys) * VALUE_BYTES)


def test_a_change_that_does_not_fit_is_refused_or_waits_and_can_be_given_up(machines, small_disks):
    names = (*FIRST, "n4")
    small_disks(164, *names)
    machines.form(*names)
    keys = [b"k%d" % number for number in range(2900)]
    with machines.connect("n1") as kv:
        for key in keys:
            kv.put(key, value_of(key), w="all")
        planned = kv.admin.plan(leave=["n4"])
        assert too_small(planned) == list(FIRST)
        assert "does not fit" in machines.run("n1", "cluster", "plan", "--leave", "n4")
        assert "--force" in machines.run("n1", "cluster", "change", "--leave", "n4", exit_code=2)
        assert "--force" in machines.run("n1", "bucket", "defaults", "--n", "4", exit_code=2)
        kv.admin.commit(planned, force=True)
        with reads_and_deletes(machines, keys):
            text = machines.run("n1", "cluster", "wait", "--stall-timeout", "3", exit_code=1)
            assert re.search(r"the disk of n\d is full", text)
            assert "--dead" not in text
            machines.run("n1", "cluster", "give-up")
            machines.run("n1", "cluster", "wait", "--stall-timeout", "0")
            machines.wait(lambda: not full_nodes(kv))
        assert_readable(kv, {"default": keys})

        small_disks(40, "n5")
        machines.configure("n5", contacts=["n1"])
        machines.launch("n5")
        machines.wait_until_known("n1", "n5")
        machines.wait(lambda: too_small(kv.admin.plan(join=["n5"])) == ["n5"])
