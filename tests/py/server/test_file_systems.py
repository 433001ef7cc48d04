"""Servers on images of ext4, XFS and btrfs. The stage file-systems runs this file."""

from __future__ import annotations

import itertools
import os
import random
import shutil
import subprocess
from contextlib import suppress

import dynakv
import pytest

from tests.batches import outcomes_of

pytestmark = pytest.mark.extended


@pytest.fixture(params=["ext4", "xfs", "btrfs"])
def disk(request, machines, mount):
    """Return a function that mounts the same image for n1 again."""
    image = machines.directory / "n1.img"
    with image.open("wb") as file:
        file.truncate(400 << 20)
    subprocess.run([f"mkfs.{request.param}", "-q", image], check=True, capture_output=True)

    def mount_image():
        mount("n1", "-o", "loop", image)

    mount_image()
    return mount_image


def takes_puts(kv, size=1):
    try:
        return bool(kv.put(os.urandom(8), os.urandom(size)))
    except dynakv.DiskFull:
        return False


def test_a_node_refuses_puts_before_its_own_writes_fill_the_disk(machines, disk):
    machines.form("n1", n=1)
    with machines.connect("n1") as kv:
        refused = 0
        while refused < 200:
            refused = 0 if takes_puts(kv, 250_000) else refused + 1
        assert machines.store_bytes("n1") > 100 << 20
        for key in [item.key for item in kv.scan()]:
            kv.delete(key)
        machines.wait(lambda: takes_puts(kv))
    assert machines.processes["n1"].poll() is None


def test_a_node_serves_or_has_exited_after_other_files_have_taken_all_inodes(machines, disk):
    machines.form("n1", n=1)
    other = machines.directory / "n1/other"
    other.mkdir()
    with machines.connect("n1") as kv:
        kv.put("kept", b"v")
        # XFS and btrfs make inodes as long as there is space.
        with (other / "filler").open("wb") as filler:
            os.posix_fallocate(filler.fileno(), 0, shutil.disk_usage(other).free - (16 << 20))
        with suppress(OSError):
            for number in itertools.count():
                (other / str(number)).touch()
        with suppress(dynakv.DynakvError):
            for number in range(100):
                keys = [f"{number}:{each}" * 50 for each in range(100)]
                outcomes_of(kv.delete_many, keys, timeout=2)
    shutil.rmtree(other)

    def serves():
        if machines.processes["n1"].poll() is not None:
            assert "No space left on device" in machines.log("n1")
            machines.start("n1")
        with suppress(dynakv.NoNodesAvailable), machines.connect("n1") as kv:
            return takes_puts(kv) and kv.get("kept").value == b"v"

    machines.wait(serves)


def test_a_flipped_bit_in_a_table_is_named_and_stops_no_node(machines, mount, disk):
    values = {b"k%d" % number: random.Random(number).randbytes(50_000) for number in range(100)}
    machines.form("n1", n=1)
    with machines.connect("n1") as kv:
        kv.put_many(values)
        kv.admin.reclaim_space()
    machines.kill("n1")
    table = max((machines.directory / "n1/db").glob("*.sst"), key=lambda path: path.stat().st_size)
    piece = table.read_bytes()[4096 * 50 :][:32]
    os.sync()
    mount("n1", "-t", "tmpfs", "none")  # unmounts the image
    image = machines.directory / "n1.img"
    image.write_bytes(image.read_bytes().replace(piece, bytes([piece[0] ^ 1]) + piece[1:]))
    disk()
    machines.start("n1")
    with machines.connect("n1") as kv:
        results = outcomes_of(kv.get_many, list(values))
        read = {key: got.value for key, got in results.items() if not isinstance(got, Exception)}
        assert read.items() < values.items()
        machines.wait_for_log("n1", f"{table.name} is corrupt")
        assert isinstance(kv.admin.reclaim_space()["n1"], dynakv.CorruptionError)
        assert kv.admin.status()[0].corrupt_files
    assert machines.processes["n1"].poll() is None
