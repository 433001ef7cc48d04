"""Rising and falling load takes a cluster from three processes to six, and back.

    python autoscaling.py

All nodes share one configuration file. The desired count follows from the rate of the clients'
writes, which a move does not raise. At the end, every write is read back.
"""

from __future__ import annotations

import itertools
import math
import socket
import subprocess
import sys
import tempfile
import threading
import time
from collections import deque
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from pathlib import Path

import dynakv
from dynakv.scaling import Controller, Platform

MIN_NODES, MAX_NODES = 3, 6
WRITES_PER_NODE = 20  # per second; low enough for any machine
LOW_RATE, HIGH_RATE = 20, 200


class Processes(Platform):
    """A platform whose nodes are ``dynakv serve`` processes, and whose volumes are directories."""

    prefix = "n"

    def __init__(self, directory: Path) -> None:
        self._directory, self._count = directory, 0
        self._processes: dict[int, subprocess.Popen[bytes]] = {}
        with ExitStack() as stack:
            free = [
                stack.enter_context(socket.create_server(("127.0.0.1", 0)))
                for _ in range(MIN_NODES)
            ]
            self.addresses = [f"127.0.0.1:{each.getsockname()[1]}" for each in free]
        members = "".join(f'n{number} = "{it}"\n' for number, it in enumerate(self.addresses))
        (directory / "node.toml").write_text(f"allow_spares = true\n[members]\n{members}")

    def node_count(self) -> int:
        return self._count

    def set_node_count(self, count: int) -> None:
        for number in range(self._count, count):
            command = [sys.executable, "-m", "dynakv", "serve", "-c", "node.toml"]
            command += [f"--name=n{number}", f"--data-dir=n{number}"]
            with (self._directory / f"n{number}.log").open("a") as log:
                self._processes[number] = subprocess.Popen(
                    command, cwd=self._directory, stdout=log, stderr=log
                )
        for number in range(count, self._count):
            self._processes[number].terminate()
            self._processes.pop(number).wait()
        self._count = count

    def is_stopped(self, number: int) -> bool:
        return number not in self._processes

    def mark_volume(self, number: int, *, marked: bool) -> None:
        mark = self._directory / f"n{number}.leaving"
        if marked:
            mark.touch()
        else:
            mark.unlink(missing_ok=True)

    def has_marked_volume(self, number: int) -> bool:
        return (self._directory / f"n{number}.leaving").exists()

    def close(self) -> None:
        self.set_node_count(0)


class Shop:
    """Writes orders at a given rate, and counts them in a strong bucket. It retries nothing."""

    def __init__(self, kv: dynakv.Client) -> None:
        kv.admin.create_bucket("totals", conflict="strong")
        self._orders, self._total = kv.bucket("orders"), kv.bucket("totals").counter("orders")
        self.rate, self.count, self.longest_pause = LOW_RATE, 0, 0.0
        self.closing = threading.Event()

    def run(self) -> None:
        while not self.closing.wait(0.1):
            began, size = time.monotonic(), self.rate // 10
            self._orders.put_many(self._contents(self.count, self.count + size))
            self._total.add(size)
            self.count += size
            self.longest_pause = max(self.longest_pause, time.monotonic() - began)

    def verify(self) -> None:
        assert {it.key: it.value for it in self._orders.scan()} == self._contents(0, self.count)
        assert self._total.get() == self.count

    @staticmethod
    def _contents(first: int, end: int) -> dict[bytes, bytes]:
        return {b"order:%d" % number: b"%08d" % number * 250 for number in range(first, end)}


class Autoscaler:
    """Derives the count from the writes that the members have lately coordinated."""

    def __init__(self, admin: dynakv.Admin) -> None:
        self._admin = admin
        self._writes: dict[str, int] = {}
        self._samples: deque[tuple[float, int]] = deque(maxlen=6)
        self.rate = 0.0

    def desired_count(self) -> int:
        self._writes |= {it.id: it.counters["writes"] for it in self._admin.status() if it.counters}
        self._samples.append((time.monotonic(), sum(self._writes.values())))
        (began, before), (now, total) = self._samples[0], self._samples[-1]
        self.rate = (total - before) / max(now - began, 1)
        return min(max(math.ceil(self.rate / WRITES_PER_NODE), MIN_NODES), MAX_NODES)


def main() -> None:
    with ExitStack() as stack:
        directory = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        platform = stack.enter_context(closing(Processes(directory)))
        platform.set_node_count(MIN_NODES)
        kv = stack.enter_context(dynakv.connect(platform.addresses, connect_timeout=60))
        controller, autoscaler = Controller(kv.admin, platform), Autoscaler(kv.admin)
        while controller.step(MIN_NODES).state != "steady":
            time.sleep(0.5)
        shop, began, last = Shop(kv), time.monotonic(), None
        selling = stack.enter_context(ThreadPoolExecutor()).submit(shop.run)
        stack.callback(shop.closing.set)
        print("   time  writes/s  desired  members")
        for rates, expected in (
            (itertools.count(HIGH_RATE), MAX_NODES),
            (itertools.repeat(LOW_RATE), MIN_NODES),
        ):
            while last != (expected, "steady") and not selling.done():
                desired = autoscaler.desired_count()
                progress = controller.step(desired)
                if last != (last := (progress.members, progress.state)):
                    row = f"{time.monotonic() - began:5.1f} s {autoscaler.rate:9.0f} {desired:8}"
                    print(f"{row} {progress.members:8}  {progress.message}", flush=True)
                shop.rate = next(rates)
                time.sleep(0.5)
        shop.closing.set()
        selling.result()
        shop.verify()
        print(f"{shop.count:,} orders verified; no error; longest pause {shop.longest_pause:.2f} s")


if __name__ == "__main__":
    main()
