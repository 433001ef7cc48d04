"""Two workers use a lock to update a balance in another service, under random faults.

Run it with ``pytest examples/fenced_ledger.py``. `fenced_deposit` passes with every seed. `deposit`
fails with some, in which a fault delays a worker until its lock has expired.
"""

import asyncio
import contextlib
from collections.abc import Awaitable, Callable

import dynakv
import pytest


class Ledger:
    """Stands for another service. It refuses a token that is older than one it has seen."""

    def __init__(self) -> None:
        self.balance = self.deposits = self.newest_token = 0

    def check(self, token: int | None) -> None:
        if token is not None:
            if token < self.newest_token:
                raise dynakv.LockLost("a later holder has used the ledger")
            self.newest_token = token

    def read(self, token: int | None = None) -> int:
        self.check(token)
        return self.balance

    def write(self, balance: int, token: int | None = None) -> None:
        self.check(token)
        self.balance, self.deposits = balance, self.deposits + 1


async def compute_interest(kv: dynakv.AsyncClient) -> None:
    await asyncio.sleep(0.1)
    await kv.get("interest rate")


async def deposit(kv: dynakv.AsyncClient, ledger: Ledger) -> None:
    """Wrong: the lock can expire between the read and the write."""
    async with kv.bucket("locks", conflict="strong").lock("ledger", ttl=0.3):
        balance = ledger.read()
        await compute_interest(kv)
        ledger.write(balance + 1)


async def fenced_deposit(kv: dynakv.AsyncClient, ledger: Ledger) -> None:
    async with kv.bucket("locks", conflict="strong").lock("ledger", ttl=0.3) as lock:
        balance = ledger.read(lock.token)
        await compute_interest(kv)
        ledger.write(balance + 1, lock.token)


@pytest.mark.parametrize("work", [deposit, fenced_deposit])
@pytest.mark.dynakv(seeds=20, faults=True, buckets={"locks": {"conflict": "strong"}})
async def test_no_deposit_is_lost(
    dynakv_async_sim: dynakv.Simulation, work: Callable[..., Awaitable[None]]
) -> None:
    ledger = Ledger()

    async def worker() -> None:
        async with dynakv.connect_async("db.example:7400", connect_timeout=60) as kv:
            for _ in range(50):
                with contextlib.suppress(dynakv.DynakvError):
                    await work(kv, ledger)

    await asyncio.gather(worker(), worker())
    assert ledger.balance == ledger.deposits > 0
