"""A with block leaves no lock behind, whatever ends it."""

import asyncio
import time

import dynakv
import pytest
from dynakv._common import clock
from dynakv._data import locks

TTL = 3600


@pytest.fixture
def expire(monkeypatch):
    """Return a function that lets the deadlines which have begun expire."""
    later = (lambda: time.monotonic() + TTL,)
    return lambda: monkeypatch.setattr(clock.monotonic, "__defaults__", later)


def test_a_lock_is_released_after_the_deadline(bucket, key, expire):
    def work():
        with dynakv.deadline(60), bucket.lock(key, ttl=TTL):
            expire()
            bucket.get(key)

    with pytest.raises(dynakv.RequestTimeout) as caught:
        work()
    assert not hasattr(caught.value, "__notes__")
    assert not bucket.lock(key).locked()


@pytest.mark.parametrize("with_block", [True, False])
def test_work_that_merely_outlasts_the_deadline_is_no_error(bucket, key, expire, with_block):
    lock = bucket.lock(key, ttl=TTL)
    with dynakv.deadline(60):
        if with_block:
            with lock:
                expire()
        else:
            lock.acquire()
            expire()
            with pytest.raises(dynakv.RequestTimeout):
                lock.extend()
            lock.release()
    assert not lock.locked()


def test_an_acquisition_in_doubt_is_undone(new_simulation):
    sim = new_simulation()
    bucket, rival = (sim.client(name).bucket("strong") for name in ("ann", "bob"))
    bucket.lock("l").acquire().release()
    sim.hold(range(3), "ann", 0.35)
    with (
        pytest.raises(dynakv.RequestTimeout) as caught,
        bucket.lock("l", ttl=TTL, wait=0, timeout=0.3),
    ):
        pass
    assert caught.value.in_doubt
    assert not rival.lock("l").locked()


def test_an_interrupted_acquisition_is_undone(bucket, key, monkeypatch):
    def interrupted(waits):
        monkeypatch.undo()
        next(waits).wait()  # the node has granted it
        waits.close()
        raise KeyboardInterrupt

    monkeypatch.setattr(locks, "waited", interrupted)
    with pytest.raises(KeyboardInterrupt), bucket.lock(key, ttl=TTL):
        pass
    assert not bucket.lock(key).locked()


async def next_turn():
    """Let every task that is ready take one step."""
    turn = asyncio.Event()
    asyncio.get_running_loop().call_soon(turn.set)
    await turn.wait()


@pytest.mark.parametrize("end", ["deadline", "cancelled", "cancelled twice", "cancelled early"])
def test_an_async_block_leaves_no_lock(cluster, key, expire, end):
    async def work(bucket, holds):
        with dynakv.deadline(60):
            async with bucket.lock(key, ttl=TTL):
                holds.set()
                if end == "deadline":
                    expire()
                    await bucket.get(key)
                await asyncio.Event().wait()

    async def main():
        async with cluster.client_async() as kv:
            bucket, holds = kv.bucket("strong"), asyncio.Event()
            task = asyncio.create_task(work(bucket, holds))
            if end == "cancelled early":
                while not kv._connection.native.counters()["operations_started"]:
                    await next_turn()
            else:
                await holds.wait()
            if end != "deadline":
                expire()
                task.cancel()
            if end == "cancelled twice":
                await next_turn()
                task.cancel()
            with pytest.raises((dynakv.RequestTimeout, asyncio.CancelledError)):
                await task
            await asyncio.gather(*locks._cleanups)
            assert not await bucket.lock(key).locked()

    asyncio.run(main())


def test_the_command_releases_the_lock_after_any_error(run_cli, kv, key, monkeypatch):
    def fail(*_):
        raise dynakv.Overloaded("busy")

    monkeypatch.setattr(dynakv.Lock, "extend", fail)
    run_cli("lock", key, "--bucket", "strong", "--ttl", TTL, "--", "true", exits=1)
    assert not kv.bucket("strong").lock(key).locked()
