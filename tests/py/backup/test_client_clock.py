"""Backups, restores, copies and imports by a client whose clock is wrong, through libfaketime."""

import json
import subprocess
import sys
from datetime import UTC, datetime, timedelta
from pathlib import Path

import dynakv
import pytest

LIBRARIES = list(Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"))
pytestmark = [pytest.mark.skipif(not LIBRARIES, reason="needs libfaketime"), pytest.mark.slow]
KINDS = ["siblings", "lww", "crdt", "strong"]

PROGRAM = """
import select, sys, time, dynakv
from dynakv.cli._app import app

vars(time)["sleep"] = lambda seconds: select.select([], [], [], seconds)  # libfaketime breaks it
address, folder, real_time, *kinds = sys.argv[1:]
assert abs(time.time() - float(real_time)) > 3600
with dynakv.connect(address) as kv:
    kv.admin.backup_to(folder + "/backup")
    for kind in kinds:
        kv.admin.restore(folder + "/backup", buckets=[kind], into=kind + "-restored")
        kv.admin.copy_bucket(kind, kind + "-copied")
app(["import", folder + "/records.jsonl", "--bucket", "imported", "--at", address])
"""


@pytest.mark.thorough
@pytest.mark.parametrize("offset", ["+2h", "-2h"])
def test_they_keep_every_live_value_and_its_expiry(tmp_path, offset):
    buckets = {kind: {"conflict": kind} for kind in KINDS}
    now = datetime.now(UTC).replace(microsecond=0)
    end, keys = now + timedelta(hours=1), [f"k{number}" for number in range(50)]
    records = [{"key": key, "value": "v", "expires_at": end.isoformat()} for key in keys]
    (tmp_path / "records.jsonl").write_text("\n".join(map(json.dumps, records)))
    with dynakv.LocalCluster(3, storage="memory", buckets=buckets) as cluster:
        kv = cluster.client()
        for kind in KINDS:
            kv.bucket(kind).put_many(dict.fromkeys(keys, b"v"), expires_at=end, w="all")
        faked = [f"LD_PRELOAD={LIBRARIES[0]}", f"FAKETIME={offset}", "DONT_FAKE_MONOTONIC=1"]
        arguments = [cluster.addresses[0], tmp_path, str(now.timestamp()), *KINDS]
        command = ["env", *faked, sys.executable, "-c", PROGRAM, *arguments]
        done = subprocess.run(command, capture_output=True, text=True, timeout=120, check=False)
        assert done.returncode == 0, done.stderr
        for name in [
            "imported",
            *(f"{it}-{how}" for it in KINDS for how in ("restored", "copied")),
        ]:
            expiries = {each.key.decode(): each.expires_at for each in kv.bucket(name).scan()}
            assert expiries == dict.fromkeys(keys, end), name
