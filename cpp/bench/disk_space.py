"""How well disk use follows the live data: ``./dev bench disk_space``.

docs/benchmarks.md describes the method.
"""

from __future__ import annotations

import argparse
import itertools
import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

import dynakv
from peer_servers import free_ports, wait_for

VALUE_BYTES = 20_000
DATA_BYTES = 2 * 10**9
WAIT_SECONDS = 120
SMALL_DISK_BYTES = 4 * 10**9
BATCH = 200


class Cluster:
    """Servers with default settings. The first `members` of them form the cluster."""

    def __init__(self, stack: ExitStack, folder: Path, members: int) -> None:
        self._stack, self._folder = stack, folder
        self.addresses = [f"127.0.0.1:{port}" for port in free_ports(6)]
        listed = "".join(f'n{i} = "{self.addresses[i]}"\n' for i in range(members))
        for number in range(members):
            self.serve(number, f"n = {min(members, 3)}\n[members]\n{listed}")
        options = dynakv.RequestOptions(timeout=60)
        client = dynakv.connect(self.addresses[:members], options=options, connect_timeout=60)
        self.kv = stack.enter_context(client)
        wait_for("the cluster", lambda: all(node.ready for node in self.kv.admin.status()))

    def serve(self, number: int, settings: str) -> None:
        file = self._folder / f"n{number}.toml"
        own = f'name = "n{number}"\ndata_dir = "n{number}"\nlisten = "{self.addresses[number]}"\n'
        file.write_text(own + settings)
        process = subprocess.Popen(
            [sys.executable, "-m", "dynakv", "serve", "-c", file],
            cwd=self._folder,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
        )
        self._stack.callback(process.wait)
        self._stack.callback(process.kill)

    def disk_bytes(self) -> int:
        total = 0
        for file in self._folder.rglob("*"):
            with suppress(FileNotFoundError):
                total += file.stat().st_blocks * 512
        return total

    def put(self, numbers: Iterable[int]) -> int:
        """Put incompressible values; return how many were refused."""
        try:
            self.kv.put_many({f"k{number}": os.urandom(VALUE_BYTES) for number in numbers})
        except dynakv.BatchError as error:
            return sum(isinstance(result, Exception) for result in error.results)
        return 0

    def load(self, count: int) -> None:
        for start in range(0, count, BATCH):
            if self.put(range(start, start + BATCH)):
                raise SystemExit("a put has failed")


@contextmanager
def cluster(members: int, parent: str | None = None) -> Iterator[Cluster]:
    with tempfile.TemporaryDirectory(dir=parent) as folder, ExitStack() as stack:
        yield Cluster(stack, Path(folder), members)


def after_deletes() -> None:
    count = DATA_BYTES // VALUE_BYTES
    with cluster(1) as one:
        one.load(count)
        for start in range(0, count, BATCH):
            one.kv.delete_many([f"k{number}" for number in range(start, start + BATCH, 2)])
        time.sleep(WAIT_SECONDS)
        print(
            f"disk use / live data after deleting half: {one.disk_bytes() / (DATA_BYTES / 2):.2f}"
        )


def after_growth() -> None:
    with cluster(3) as three:
        three.load(DATA_BYTES // VALUE_BYTES)
        for number in (3, 4, 5):
            three.serve(number, f'contact_points = ["{three.addresses[0]}"]\n')
        admin = three.kv.admin
        wait_for("the new nodes", lambda: admin.plan(join=["n3", "n4", "n5"]))
        admin.commit(admin.plan(join=["n3", "n4", "n5"]))
        while admin.moves_left(timeout=10):
            time.sleep(1)
        time.sleep(WAIT_SECONDS)
        print(f"disk use / live data after growing: {three.disk_bytes() / (3 * DATA_BYTES):.2f}")


def capacity() -> None:
    with tempfile.TemporaryDirectory() as folder, ExitStack() as stack:
        size = f"size={SMALL_DISK_BYTES}"
        subprocess.run(["mount", "-t", "tmpfs", "-o", size, "none", folder], check=True)
        stack.callback(subprocess.run, ["umount", folder], check=True)
        one = stack.enter_context(cluster(1, parent=folder))
        full_at = next(n for n in itertools.count(0, BATCH) if one.put(range(n, n + BATCH)))
    print(f"live data / disk at the first refusal: {full_at * VALUE_BYTES / SMALL_DISK_BYTES:.2f}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("rows", nargs="*", help="deletes, growth or capacity; default: all")
    arguments = parser.parse_args()
    rows: dict[str, Callable[[], None]] = {
        "deletes": after_deletes,
        "growth": after_growth,
        "capacity": capacity,
    }
    for name in arguments.rows or rows:
        rows[name]()
        sys.stdout.flush()


if __name__ == "__main__":
    main()
