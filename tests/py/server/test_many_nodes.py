"""A scan, a backup and a join on many servers. The stage datacenters runs this file.

DYNAKV_MANY_NODES is the number of initial members.
"""

import os
import time
from contextlib import contextmanager

import pytest

MEMBERS = [f"n{number}" for number in range(int(os.environ.get("DYNAKV_MANY_NODES", "50")))]
BUCKETS = {
    bucket: {b"k%d" % key: b"%s %100d" % (bucket.encode(), key) for key in range(count)}
    for bucket, count in {"small": 10, "large": 5000, "strong": 200}.items()
}
TIMEOUT_S = 900


@contextmanager
def timed(step):
    start = time.monotonic()
    yield
    print(f"{len(MEMBERS)} nodes, {step}: {time.monotonic() - start:.1f} s", flush=True)


def check_data(kv):
    for bucket, items in BUCKETS.items():
        found = [(each.key, set(each.values)) for each in kv.bucket(bucket).scan()]
        assert sorted(found) == sorted((key, {value}) for key, value in items.items()), bucket


@pytest.mark.extended
def test_a_scan_a_backup_and_a_join_keep_all_data(machines):
    with timed("start"):
        machines.form(*MEMBERS, buckets={"strong": {"conflict": "strong"}})
        machines.wait_until_whole("n0")
    with machines.connect("n0", max_in_flight=256) as kv:
        with timed("puts"):
            for bucket, items in BUCKETS.items():
                kv.bucket(bucket).put_many(items, timeout=TIMEOUT_S)
        with timed("scan"):
            check_data(kv)
        with timed("backup"):
            machines.run("n0", "backup", "--to", "backups", timeout_s=TIMEOUT_S)
        with timed("join"):
            machines.configure("new", contacts=MEMBERS[:3])
            machines.start("new")
            machines.wait_until_known("n0", "new")
            machines.run("n0", "cluster", "change", "--join", "new", timeout_s=TIMEOUT_S)
        check_data(kv)
        (joined,) = (node for node in kv.admin.status(timeout=60) if node.name == "new")
        assert joined.counters["recovered_records"] > 0
    machines.kill(*MEMBERS, "new")

    machines.form("r0", "r1", "r2")
    machines.run("r0", "restore", "backups", timeout_s=TIMEOUT_S)
    with machines.connect("r0") as kv:
        check_data(kv)
