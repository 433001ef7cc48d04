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
        dynakv.LocalCluster(4, mode="process", resp=True, resp_consistency="eventual") as cluster,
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


@pytest.mark.slow
def test_rewrites_and_conditions_keep_one_coordinator_across_a_slow_link():
    count = 25
    with dynakv.LocalCluster(
        3, storage="memory", resp=True, resp_consistency="eventual"
    ) as cluster:
        with RespClient(cluster.resp_addresses[0]) as client:
            client("SET", "warm", "1")
        cluster.delay(0, 1, 0.03)
        together = threading.Barrier(3, timeout=60)

        def append_and_lock(address):
            results = []
            with RespClient(address) as client:
                for number in range(count):
                    together.wait()
                    length = client("APPEND", f"log{number}", "x")[1]
                    together.wait()
                    results.append((length, client("SETNX", f"lock{number}", "mine")[1]))
            return results

        with ThreadPoolExecutor(3) as pool:
            by_key = list(zip(*pool.map(append_and_lock, cluster.resp_addresses), strict=True))
    for results in by_key:
        lengths, wins = zip(*results, strict=True)
        assert (sorted(lengths), sorted(wins)) == ([1, 2, 3], [0, 0, 1])


@pytest.mark.slow
@pytest.mark.parametrize(
    ("words", "expected"), [(["PERSIST"], 1), (["EXPIRE", "50"], 1), (["SADD", "old", "a", "b"], 2)]
)
def test_a_write_whose_reply_is_lost_reports_what_its_first_attempt_did(words, expected):
    keys = [f"k{number}" for number in range(16)]
    with dynakv.LocalCluster(
        3, storage="memory", resp=True, resp_consistency="eventual"
    ) as cluster:
        address = cluster.resp_addresses[1]
        with RespClient(address) as client:
            for key in keys:
                assert [client("SADD", key, "old")[1], client("EXPIRE", key, "100")[1]] == [1, 1]
        cluster.partition([0], [1], one_way=True)

        def ask(key):
            with RespClient(address) as client:
                return client(words[0], key, *words[1:])[1]

        with ThreadPoolExecutor(len(keys)) as pool:
            assert list(pool.map(ask, keys)) == [expected] * len(keys)
