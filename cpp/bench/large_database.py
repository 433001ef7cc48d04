"""How the costs of a strong database depend on its size: ``./dev bench large_database``.

Clients use the first owner. Long commands and the move are measured once, at the largest size.
"""

from __future__ import annotations

import argparse
import itertools
import re
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path

import dynakv
import redis
from paired import alternate, ratios, seconds_of, summary
from peer_servers import cpu_seconds, peak_mib, plain_redis
from peers import wait_until_quiet

BATCH = 2000
READ_COUNT = 200_000


@contextmanager
def longest_wait(what: str, request: Callable[[], object]) -> Iterator[None]:
    """Repeat a request meanwhile, and print its longest time and its errors."""
    ended, times, errors = threading.Event(), [0.0], []

    def repeat() -> None:
        while not ended.wait(0.01):
            try:
                times.append(seconds_of(request))
            except dynakv.DynakvError as error:
                errors.append(error)

    thread = threading.Thread(target=repeat)
    thread.start()
    try:
        yield
    finally:
        ended.set()
        thread.join()
    print(f"longest wait {what}: {max(times):.2f} s, {len(errors)} errors {errors[:1] or ''}")


def run_cli(client: redis.Redis, command: list[str]) -> None:
    """Python would take far longer to read a large reply than a server takes to send it."""
    port = str(client.get_connection_kwargs()["port"])
    subprocess.run(["redis-cli", "-e", "-p", port, *command], check=True, stdout=subprocess.DEVNULL)


class Database:
    """Its records are those of one sorted set, two for each member."""

    def __init__(self, cluster: dynakv.LocalCluster) -> None:
        self.cluster, self.kv = cluster, cluster.client()
        self.connect(0).zadd("small", {f"p{n}": n for n in range(1000)})
        owners = self.kv.admin.where("k", bucket="db0").owners
        self.owners = [int(owner.name[1:]) for owner in owners]
        self.redis = self.connect(self.owners[0])
        self.write = partial(self.kv.bucket("db0", timeout=30).put, "k", b"v")
        self.members = 0

    def connect(self, node: int) -> redis.Redis:
        address = self.cluster.resp_addresses[node]
        return redis.Redis.from_url(f"redis://{address}", socket_timeout=60)

    def pids(self) -> list[int]:
        return [self.cluster.nodes[owner].pid for owner in self.owners]

    def grow_to(self, records: int) -> None:
        while self.members * 2 < records:
            self.redis.zadd("z", {f"p{n}": n for n in range(self.members, self.members + BATCH)})
            self.members += BATCH

    def start(self, node: int) -> float:
        """Return the seconds from the opening of the node's port until it is ready."""
        self.cluster.nodes[node].start()
        began = time.monotonic()
        with self.cluster.client() as kv:
            while not all(each.ready for each in kv.admin.status()):
                time.sleep(0.005)
            return time.monotonic() - began

    def _thread_seconds(self) -> Counter[str]:
        seconds: Counter[str] = Counter()
        for pid in self.pids():
            for task in Path(f"/proc/{pid}/task").iterdir():
                name = re.sub(r"n\d+$", "loop", (task / "comm").read_text().strip())
                seconds[name] += cpu_seconds([f"{pid}/task/{task.name}"])
        return seconds

    def light_load(self, seconds: int) -> float:
        """Return the cores that twenty writes a second take, and print the busiest threads."""
        before = self._thread_seconds()
        for number in range(seconds * 10):
            self.redis.set(f"session:{number}", "x", ex=2)
            self.redis.delete(f"session:{number - number % 2}")
            time.sleep(0.1)
        used = self._thread_seconds() - before
        print(*(f"  {name} {each:.2f} s" for name, each in used.most_common(4)))
        return used.total() / seconds

    def catch_up(self) -> None:
        self.cluster.nodes[self.owners[2]].stop()
        for number in range(1000):
            self.redis.set(f"missed:{number}", "x" * 100)
        print(f"catching up after 1,000 writes: {self.start(self.owners[2]):.2f} s")

    def expiry(self) -> None:
        """Derive the delay from the keys that are still counted."""
        before, began, deadlines, delay = self.redis.dbsize(), time.time(), [], 0.0
        for batch in range(150):
            time.sleep(max(0, began + batch / 10 - time.time()))
            deadlines.append(time.time() + 1)
            with self.redis.pipeline(transaction=False) as pipeline:
                for number in range(100):
                    pipeline.set(f"e:{batch}:{number}", "x", pxat=int(deadlines[-1] * 1000))
                left = pipeline.dbsize().execute()[-1] - before
            delay = max(delay, time.time() - deadlines[min(batch, batch + 1 - -(-left // 100))])
        print(f"from expiry to removal, at most: {delay:.1f} s")

    def ranks(self) -> None:
        def seconds(*command: object) -> float:
            call = partial(self.redis.execute_command, *command)
            return statistics.median(seconds_of(call) for _ in range(100))

        middle = self.members // 2
        print(f"the first ZRANK: {seconds_of(lambda: self.redis.zrank('z', f'p{middle}')):.2f} s")
        for name, large, small in (
            ("ZRANK", [f"p{middle}"], ["p500"]),
            ("ZRANGE", [middle, middle + 9], [500, 509]),
        ):
            sides = partial(seconds, name, "z", *large), partial(seconds, name, "small", *small)
            print(f"{name}, against 1,000 members: {summary(ratios(*alternate(*sides, 5)))}")

    def rolling_restart(self) -> None:
        with longest_wait("in a rolling restart", self.write):
            for owner in self.owners:
                self.cluster.nodes[owner].stop()
                self.start(owner)
        self.redis = self.connect(self.owners[0])

    def backup(self) -> None:
        with tempfile.TemporaryDirectory() as place:
            command = ["backup", "--to", place, "--at", self.cluster.addresses[0]]
            subprocess.run([sys.executable, "-mdynakv", *command], check=True, capture_output=True)
        peak = max(map(peak_mib, self.pids()))
        print(f"peak memory, with a catch-up and a backup: {peak} MiB")

    def long_commands(self) -> None:
        with plain_redis() as port, redis.Redis(port=port) as peer:
            for first, client in itertools.product(range(0, READ_COUNT, BATCH), (self.redis, peer)):
                client.hset("h", mapping=dict.fromkeys(range(first, first + BATCH), "x" * 100))
                script = "for i = 1, ARGV[1] do redis.call('xadd', 's', '*', 'f', ARGV[2]) end"
                client.eval(script, 0, BATCH, "x" * 100)

            def cost(client: redis.Redis, command: list[str]) -> float:
                pids = [peer.info()["process_id"]] if client is peer else self.pids()
                wait_until_quiet(pids, 60)
                before = cpu_seconds(pids)
                run_cli(client, ["-r", "3", *command])
                return cpu_seconds(pids) - before

            for command in (["HGETALL", "h"], ["XRANGE", "s", "-", "+"]):
                costs = alternate(
                    partial(cost, self.redis, command), partial(cost, peer, command), 3
                )
                print(f"CPU of {command[0]}, against Redis: {summary(ratios(*costs))}")
        other = partial(self.cluster.client(via=self.owners[0]).get, "other")
        for command in (["HGETALL", "h"], ["XTRIM", "s", "MAXLEN", "100000"]):
            with longest_wait(f"of another bucket during {command[0]}", other):
                run_cli(self.redis, command)
                self.write()

    def replace_two(self) -> None:
        with longest_wait("while two owners are replaced", self.write):
            admin = self.kv.admin
            admin.commit(admin.plan(leave=[f"n{owner}" for owner in self.owners[1:]]))
            while admin.moves_left(timeout=10):
                time.sleep(0.5)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("records", nargs="*", type=int, default=[100_000, 1_000_000])
    sizes = sorted(parser.parse_args().records)
    sys.stdout.reconfigure(line_buffering=True)
    with dynakv.LocalCluster(5, mode="process", resp=True) as cluster:
        database = Database(cluster)
        empty = database.light_load(15)
        for records in sizes:
            print(f"== {records:,} records")
            database.grow_to(records)
            database.light_load(15)  # it causes the last flush
            wait_until_quiet(database.pids(), 120)
            print(f"CPU under light load, against empty: {database.light_load(15) / empty:.2f}")
            time.sleep(4)  # the sessions expire
            database.expiry()
            database.ranks()
            database.catch_up()
            database.backup()
            database.rolling_restart()
        database.long_commands()
        database.replace_two()


if __name__ == "__main__":
    main()
