"""Applications that share a cluster: the load or the changes of one spare the others."""

import asyncio

import dynakv
import pytest


async def latencies(sim, rate, seconds, operation):
    """Start `rate` operations a second, and return how long those of the last second took."""

    async def timed(number):
        began = sim.now
        await operation(number)
        return sim.now - began

    tasks = []
    for _ in range(seconds * 100):
        for _ in range(rate // 100):
            tasks.append(asyncio.ensure_future(timed(len(tasks))))
        await asyncio.sleep(0.01)
    return (await asyncio.gather(*tasks))[-rate:]


def test_distance_is_not_overload():
    sim = dynakv.Simulation(
        2, seed=1, n=2, r=2, w=2, zones=["dc1/r1", "dc2/r1"], distance=0.25, attempts=1
    )

    async def main():
        clients = [await sim.client_async(f"app{i}", "dc1") for i in range(4)]
        return await latencies(sim, 1000, 3, lambda i: clients[i % 4].put(f"k{i}", b"x"))

    assert max(sim.run(main())) < 1


def test_a_slow_node_is_avoided_although_it_has_a_backlog():
    sim = dynakv.Simulation(3, seed=2, buckets={"data": {"conflict": "crdt"}})

    async def main():
        buckets = [(await sim.client_async(f"app{i}")).bucket("data") for i in range(4)]
        sim.at(sim.now + 1, lambda: sim.slow(0, 100))
        return await latencies(sim, 1000, 7, lambda i: buckets[i % 4].set(f"k{i}").add("a"))

    assert sum(each > 0.05 for each in sim.run(main())) <= 10


def test_raising_n_beside_a_crash_spares_other_buckets_also_after_a_restart():
    sim = dynakv.Simulation(3, seed=1, delay=0.002, buckets={"cache": {"n": 2, "r": 1, "w": 2}})
    kv, keys = sim.client("shop"), [f"key{i}" for i in range(100)]
    kv.put_many(dict.fromkeys(keys, b"cart"), w="all")
    kv.bucket("cache").put_many({f"page{i}": bytes(4000) for i in range(3000)})
    kv.admin.set_bucket("cache", n=3, r=2, w=2)
    sim.crash(0)
    for _ in range(2):
        sim.run_for(10)
        assert sim.layout.stage == "moving"
        assert [each.value for each in kv.get_many(keys).values()] == [b"cart"] * len(keys)
        assert {each.key for each in kv.scan()} == {key.encode() for key in keys}
        sim.crash(1)
        sim.restart(1)


def test_only_an_empty_bucket_takes_quorums_that_could_miss_earlier_writes():
    kv = dynakv.Simulation(3, seed=1).client("operator")
    kv.admin.create_bucket("new", r=1, w=1)
    assert (kv.bucket("new").properties.r, kv.bucket("new").properties.w) == ("1", "1")
    kv.bucket("used").put("k", b"v")
    with pytest.raises(dynakv.ConfigError, match="could miss writes"):
        kv.admin.create_bucket("used", r=1, w=1)


def test_a_member_that_keeps_a_bucket_from_being_created_is_named():
    sim = dynakv.Simulation(5, seed=1)
    sim.crash(4)
    with pytest.raises(dynakv.DynakvError, match="but n4 did not answer"):
        sim.client("operator").admin.create_bucket("likes", conflict="crdt")
