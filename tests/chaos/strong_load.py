"""Threads that share registers, counters, a lock and two banks of strong buckets during faults."""

from __future__ import annotations

import itertools
import random
import threading
import time
from collections import Counter
from collections.abc import Sequence
from functools import partial

import dynakv
from dynakv import _core

from tests.chaos.threaded_load import ThreadedLoad

STRONG_BUCKETS = {
    "strong": {"conflict": "strong"},
    "single": {"conflict": "strong", "single_partition": True},
}
ACCOUNTS = "abcde"
KEY_SECONDS = 5  # new keys keep each history short
LOCK_TTL_S = 2.0
PAUSE_S = 0.01  # leaves the CPU to the main workload
now = time.monotonic_ns


class _User:
    """One thread, and what it has seen."""

    def __init__(self, number: int, client: dynakv.Client, seed: int, timeout: float) -> None:
        self.registers: list[tuple] = []
        self.counters: list[tuple] = []
        # The token; when the acquisition was called and had returned; until when it was certain.
        self.holdings: list[tuple[int, int, int, int]] = []
        self.transfers: Counter[tuple[int, bool]] = Counter()
        self.violations: list[str] = []
        self._number = number
        self._bucket = client.bucket("strong", timeout=timeout)
        self._banks = banks_of(client, timeout)
        self._draw = random.Random(seed * 3001 + number)
        self._values = (b"%d/%d" % (number, each) for each in itertools.count())

    def run(self, halt: threading.Event) -> None:
        uses = [self._register, self._register, self._counter, self._lock, self._bank]
        while not halt.wait(PAUSE_S):
            try:
                self._draw.choice(uses)(f"{now() // (KEY_SECONDS * 10**9)}")
            except (dynakv.ConditionFailed, dynakv.LockLost):
                continue
            except Exception as error:
                if not getattr(error, "retryable", False):
                    self.violations.append(f"a user of strong buckets failed: {error!r}")
                    return

    def _record(self, history: list[tuple], key: str, asked: object, request):
        called = now()
        try:
            result = request()
        except dynakv.DynakvError as error:
            if error.in_doubt:
                history.append((key, self._number, asked, called, None, None))
            raise
        history.append((key, self._number, asked, called, now(), result))

    def _register(self, period: str) -> None:
        key, called = f"register/{period}", now()
        got = self._bucket.get(key)
        old = got.value if got.exists else None
        self.registers.append((key, self._number, ("read",), called, now(), old))
        new = next(self._values) if self._draw.random() < 0.8 else None

        def swap() -> bool:
            try:
                if new is None:
                    self._bucket.delete(key, if_context=got.context)
                else:
                    self._bucket.put(key, new, if_context=got.context)
            except dynakv.ConditionFailed:
                return False
            return True

        self._record(self.registers, key, ("compare_and_set", old, new), swap)

    def _counter(self, period: str) -> None:
        key = f"counter/{period}"
        self._record(self.counters, key, 1, self._bucket.counter(key).add)

    def _lock(self, _period: str) -> None:
        called = now()
        with self._bucket.lock("lock", ttl=LOCK_TTL_S, wait=0.05) as lock:
            acquired = now()
            threading.Event().wait(PAUSE_S)
            certain = min(now(), called + int((LOCK_TTL_S - 0.01) * 1e9))
            self.holdings.append((lock.token, called, acquired, certain))

    def _bank(self, _period: str) -> None:
        def transfer(tx) -> None:
            balances = {name: tx.get_value(name, 0) for name in ACCOUNTS}
            if sum(balances.values()):
                self.violations.append(f"a transaction saw the balances {balances}")
            source, target = self._draw.sample(ACCOUNTS, 2)
            tx.put(source, balances[source] - 1)
            tx.put(target, balances[target] + 1)
            tx.put("transfers", tx.get_value("transfers", 0) + 1)

        bank = self._draw.randrange(len(self._banks))
        try:
            self._banks[bank].transact(transfer)
        except dynakv.DynakvError as error:
            self.transfers[bank, False] += error.in_doubt
            raise
        self.transfers[bank, True] += 1


def banks_of(client: dynakv.Client, timeout: float) -> list:
    bucket = partial(client.bucket, codec=dynakv.json_codec, timeout=timeout)
    return [bucket("strong").collection("bank"), bucket("single")]


def lock_violations(holdings: Sequence[tuple[int, int, int, int]]) -> list[str]:
    """In the order of their tokens, each holder must follow all earlier ones."""
    found, last_token, last_called, last_certain = [], 0, 0, 0
    for token, called, acquired, certain in sorted(holdings):
        if token == last_token or acquired < last_called:
            found.append(f"the fencing token {token} did not rise")
        elif acquired < last_certain:
            found.append(f"the holders of the tokens {last_token} and {token} overlapped")
        last_token, last_called = token, max(last_called, called)
        if certain > acquired:
            last_certain = max(last_certain, certain)
    return found


class StrongLoad(ThreadedLoad):
    """Two threads for each client; `check` judges their histories and the converged cluster."""

    def __init__(self, clients: Sequence[dynakv.Client], seed: int, *, timeout: float) -> None:
        self._users = [
            _User(number, client, seed, timeout)
            for number, client in enumerate([*clients, *clients])
        ]
        super().__init__(each.run for each in self._users)

    def _all(self, name: str) -> list:
        return [each for user in self._users for each in getattr(user, name)]

    def _transfers(self) -> Counter[tuple[int, bool]]:
        return sum((user.transfers for user in self._users), Counter())

    def summary(self) -> str:
        rows, transfers = [*self._all("registers"), *self._all("counters")], self._transfers()
        return (
            f"strong buckets: {len(rows):,} operations on keys "
            f"({sum(row[4] is None for row in rows):,} in doubt), "
            f"{len(self._all('holdings')):,} acquisitions of a lock, "
            f"{transfers[0, True] + transfers[1, True]:,} transfers"
        )

    def check(self, client: dynakv.Client) -> list[str]:
        """Return the violations."""
        found = self._all("violations") + lock_violations(self._all("holdings"))
        bucket = client.bucket("strong", timeout=10.0)
        registers, counters = self._all("registers"), self._all("counters")
        if not (registers and counters and self._all("holdings")):
            found.append("too few operations on strong buckets succeeded")
        for key in {row[0] for row in registers}:
            called, value = now(), bucket.get_value(key)
            registers.append((key, -1, ("read",), called, now(), value))
        for key in {row[0] for row in counters}:
            called, count = now(), bucket.counter(key).get()
            counters.append((key, -1, 0, called, now(), count))
        for verdict, explanation in (
            _core.check_register_history(registers),
            _core.check_counter_history(counters),
        ):
            if verdict != "linearizable":
                found.append(explanation)
        transfers = self._transfers()
        for number, bank in enumerate(banks_of(client, 10.0)):
            items = bank.transact(lambda tx: {each.key: each.value for each in tx.range()})
            count, least = items.pop(b"transfers", 0), transfers[number, True]
            if sum(items.values()) or not least <= count <= least + transfers[number, False]:
                found.append(f"bank {number} has {items} after {count} of {least} transfers")
        return found
