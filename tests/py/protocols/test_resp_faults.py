"""What clients of the Redis protocol were told holds under kills and partitions."""

import itertools
import os
import random
import threading
from concurrent.futures import ThreadPoolExecutor

import dynakv
import pytest

from tests.resp_client import RespClient


class Onsets:
    """Counts the calls that start a fault."""

    begun = ended = 0

    def __call__(self, start_fault, *arguments):
        self.begun += 1
        start_fault(*arguments)
        self.ended += 1


class Writer:
    """Sets fresh keys, deletes some of them, and increments a shared counter."""

    def __init__(self, number, addresses, seed, onsets):
        self.onsets = onsets
        self.number, self.addresses, self.rng = number, addresses, random.Random(seed + number)
        self.kept, self.deleted = set(), set()
        self.increments = self.increments_in_doubt = 0

    def ask(self, *words):
        """Return True if the command was acknowledged, False if not applied, None if in doubt."""
        try:
            with RespClient(self.rng.choice(self.addresses)) as client:
                kind, content = client(*words)
        except ConnectionRefusedError:
            return False
        except OSError:
            return None
        if kind != "-":
            return content != 0
        assert content.startswith((b"TRYAGAIN", b"INDOUBT")), content
        return None if content.startswith(b"INDOUBT") else False

    def run(self, stop):
        for step in itertools.takewhile(lambda _: not stop.is_set(), itertools.count()):
            key = f"{self.number}:{step}"
            onsets_before = self.onsets.ended
            if self.ask("SET", key, key):
                # A SET that a fault interrupts is repeated, and its first attempt survives a DEL.
                if step % 3 or self.onsets.begun > onsets_before:
                    self.kept.add(key)
                elif self.ask("DEL", key):
                    self.deleted.add(key)
            outcome = self.ask("INCR", "count")
            self.increments += outcome is True
            self.increments_in_doubt += outcome is None


@pytest.mark.slow
@pytest.mark.parametrize("rounds", [1, pytest.param(4, marks=pytest.mark.extended)])
def test_acknowledged_writes_and_deletes_hold(wait_until, rounds):
    seed = int(os.environ.get("DYNAKV_SEED", rounds))
    print(f"replay: DYNAKV_SEED={seed} pytest {__file__}")
    rng, stop, onset = random.Random(seed), threading.Event(), Onsets()
    with (
        dynakv.LocalCluster(4, mode="process", resp=True) as cluster,
        ThreadPoolExecutor(8) as pool,
    ):
        writers = [Writer(i, cluster.resp_addresses, seed, onset) for i in range(8)]
        assert writers[0].ask("SET", "first", "v")

        def progress():
            before = sum(len(each.kept) for each in writers)
            wait_until(lambda: sum(len(it.kept) for it in writers) > before + 40, timeout_s=90)

        running = [pool.submit(each.run, stop) for each in writers]
        try:
            for _ in range(rounds):
                victim, *others = rng.sample(range(4), 4)
                progress()
                onset(cluster.kill, victim)
                progress()
                cluster.restart(victim)
                onset(cluster.partition, [victim, others[0]], others[1:])
                progress()
                cluster.heal()
        finally:
            stop.set()
        for each in running:
            each.result()
        cluster.wait_until("converged", timeout=120)

        kept = sorted(key for each in writers for key in each.kept)
        deleted = [key for each in writers for key in each.deleted]
        counts = set()
        for address in cluster.resp_addresses:
            with RespClient(address) as client:
                assert client("MGET", *kept)[1] == [("$", key.encode()) for key in kept]
                assert client("EXISTS", *deleted) == (":", 0)
                counts.add(int(client("GET", "count")[1]))
        (count,) = counts
        acknowledged = sum(each.increments for each in writers)
        assert 0 <= count - acknowledged <= sum(each.increments_in_doubt for each in writers)
