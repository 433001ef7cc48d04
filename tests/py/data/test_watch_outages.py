"""A watch ends when it is closed, and not when the cluster is unreachable."""

import asyncio
import threading
from concurrent.futures import ThreadPoolExecutor

import dynakv
import pytest

OUTAGES = {
    "cut off": lambda sim: sim.partition(["app"], [0, 1, 2, "admin"]),
    "no quorum": lambda sim: (sim.partition(0, [1, 2]), sim.partition(1, 2)),
}


@pytest.mark.parametrize("kind", ["siblings", "strong"])
@pytest.mark.parametrize("outage", OUTAGES)
@pytest.mark.parametrize("begins_during", [False, True])
def test_an_async_watch_waits_through_an_outage(kind, outage, begins_during, caplog):
    sim = dynakv.Simulation(3, seed=1, buckets={kind: {"conflict": kind}})

    async def main():
        app, admin = [(await sim.client_async(it)).bucket(kind) for it in ("app", "admin")]
        await admin.put("flag", b"off")
        changes = app.watch("flag")
        if not begins_during:
            assert (await anext(changes)).value == b"off"
        waiting = asyncio.ensure_future(anext(changes))
        if not begins_during:
            await asyncio.sleep(1)
        OUTAGES[outage](sim)
        await asyncio.sleep(600)
        assert not waiting.done()
        sim.heal()
        await admin.put("flag", b"on", timeout=20)
        found = await waiting
        return found.value if found.value == b"on" else (await anext(changes)).value

    assert sim.run(main()) == b"on"
    assert sum("waits for the cluster" in each for each in caplog.messages) <= 1


def test_a_blocking_watch_waits_through_an_outage_until_its_deadline():
    sim = dynakv.Simulation(3, seed=1)
    kv, _ = sim.client("app"), sim.client("admin").put("flag", b"on")
    OUTAGES["cut off"](sim)
    begun = sim.now
    with pytest.raises(dynakv.RequestTimeout), dynakv.deadline(60):
        next(kv.watch("flag"))
    assert sim.now - begun == pytest.approx(60, abs=0.1)
    sim.at(sim.now + 60, sim.heal)
    assert next(kv.watch("flag")).value == b"on"


def test_an_error_that_would_not_pass_ends_it(kv):
    with pytest.raises(dynakv.ConfigError):
        next(kv.watch("k", r=7))


def test_another_thread_closes_a_watch_at_any_moment(kv, key):
    with ThreadPoolExecutor(1) as pool:
        for number in range(50):
            changes, began = kv.watch(key), threading.Event()
            following = pool.submit(lambda it, seen: [seen.set() for _ in it], changes, began)
            assert number % 2 or began.wait(30)
            for _ in range(number % 5):
                kv.get(key)
            changes.close()
            assert len(following.result(30)) <= 1
            assert list(changes) == []


def test_closing_a_watch_ends_its_read_during_an_outage(free_ports, wait_until):
    address = f"127.0.0.1:{free_ports(1)[0]}"
    with dynakv.connect(address, wait=False) as kv, ThreadPoolExecutor(1) as pool:
        changes = kv.watch("k", timeout=3600)
        following = pool.submit(list, changes)
        wait_until(lambda: kv._connection.native.in_flight)
        changes.close()
        assert following.result(30) == []


def test_another_task_closes_an_async_watch():
    sim = dynakv.Simulation(3, seed=1)

    async def follow(changes):
        return [each.exists async for each in changes]

    async def main():
        changes = (await sim.client_async("app")).watch("k")
        following = asyncio.create_task(follow(changes))
        await asyncio.sleep(5)
        await changes.aclose()
        return await following

    assert sim.run(main()) == [False]
