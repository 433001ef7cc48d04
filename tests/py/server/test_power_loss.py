"""All nodes lose power at once, on real file systems. The stage power-loss runs this file.

Each node has an ext4 image. What its page cache holds is not in the image, so a copy of the image
is what the disk would hold after a power loss.
"""

from __future__ import annotations

import itertools
import os
import signal
import subprocess
import threading
import uuid
from pathlib import Path

import dynakv
import pytest

pytestmark = pytest.mark.extended

NAMES = ("n1", "n2", "n3")
BUCKETS = {"siblings": {}, "strong": {"conflict": "strong"}}
IMAGE_BYTES = 1 << 30


class Site:
    def __init__(self, machines, mount, **settings):
        self.machines, self.mount = machines, mount
        self.acknowledged = {}
        self._numbers = itertools.count()
        for name in NAMES:
            with self.image(name).open("wb") as image:
                image.truncate(IMAGE_BYTES)
            eager = "lazy_itable_init=0,lazy_journal_init=0"
            subprocess.run(["mkfs.ext4", "-q", "-E", eager, self.image(name)], check=True)
            machines.configure(name, NAMES, **settings)
        self.boot()

    def image(self, name):
        return self.machines.directory / f"{name}.img"

    def boot(self):
        boot_id = self.machines.directory / "boot_id"
        boot_id.write_text(f"{uuid.uuid4()}\n")
        script = 'mount --bind "$0" /proc/sys/kernel/random/boot_id && exec "$@"'
        self.machines.launcher = ["unshare", "--mount", "sh", "-c", script, boot_id]
        for name in NAMES:
            # No journal commit changes the image while it is copied.
            self.mount(name, "-o", "loop,commit=600", self.image(name))
        self.machines.start(*NAMES)
        self.machines.wait_until_whole("n1")

    def _write(self, bucket, value_bytes, has_power):
        with self.machines.connect("n1") as kv:
            while has_power.is_set():
                key, value = f"k{next(self._numbers)}", os.urandom(value_bytes)
                try:
                    kv.bucket(bucket).put(key, value, timeout=2)
                except dynakv.DynakvError:
                    continue
                self.acknowledged[bucket, key] = value

    def _is_frozen(self, process):
        tasks = Path(f"/proc/{process.pid}/task").glob("*/stat")
        return all(task.read_text().rpartition(") ")[2].startswith("T") for task in tasks)

    def lose_power_under_load(self, buckets, count, value_bytes):
        has_power = threading.Event()
        has_power.set()
        goal = len(self.acknowledged) + count
        writers = [
            threading.Thread(target=self._write, args=(bucket, value_bytes, has_power))
            for bucket in [*buckets] * 2
        ]
        for writer in writers:
            writer.start()
        try:
            self.machines.wait(lambda: len(self.acknowledged) >= goal)
            for process in self.machines.processes.values():
                process.send_signal(signal.SIGSTOP)
        finally:
            has_power.clear()
        self.machines.wait(lambda: all(map(self._is_frozen, self.machines.processes.values())))
        for name in NAMES:
            copy = self.image(name).with_suffix(".copy")
            subprocess.run(["cp", "--sparse=always", self.image(name), copy], check=True)
            copy.replace(self.image(name))  # the loop device keeps the old one
        self.machines.kill(*NAMES)
        for writer in writers:
            writer.join()
        self.boot()

    def lost(self):
        with self.machines.connect("n1") as kv:
            return [
                (bucket, key)
                for (bucket, key), value in self.acknowledged.items()
                if value not in kv.bucket(bucket).get(key).values
            ]


def test_no_acknowledged_write_is_lost(machines, mount):
    site = Site(machines, mount)
    with machines.connect("n1") as kv:
        for name, properties in BUCKETS.items():
            kv.admin.create_bucket(name, **properties)
    # The large values cause flushes and compactions.
    for count, value_bytes in ((300, 100), (600, 50_000), (1000, 2000), (600, 50_000)):
        site.lose_power_under_load(BUCKETS, count, value_bytes)
        assert site.lost() == []


def test_without_syncs_acknowledged_writes_are_lost(machines, mount):
    site = Site(machines, mount, durability="os")
    site.lose_power_under_load(["default"], 300, 100)
    assert site.lost() != []
