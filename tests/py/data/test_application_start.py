"""What an application does at every start: connect, and create its buckets."""

import asyncio
import inspect
from concurrent.futures import ThreadPoolExecutor

import dynakv
import pytest


def test_connect_async_can_be_entered_or_awaited(cluster):
    async def main():
        async with dynakv.connect_async(cluster.addresses) as entered:
            assert not (await entered.get("absent")).exists
        with pytest.raises(ZeroDivisionError):
            async with cluster.client_async() as failed:
                _ = 1 / 0
        assert [entered.closed, failed.closed] == [True, True]
        for wrap in (lambda it: it, asyncio.create_task, lambda it: asyncio.wait_for(it, 30)):
            async with await wrap(dynakv.connect_async(cluster.addresses)) as awaited:
                assert not awaited.closed
        with pytest.raises(dynakv.ConfigError):
            async with dynakv.connect_async(cluster.addresses, max_in_flight=0):
                pass
        cancelled = asyncio.create_task(dynakv.connect_async(cluster.addresses))
        cancelled.cancel()
        with pytest.raises(asyncio.CancelledError):
            await cancelled

    asyncio.run(main())
    assert inspect.iscoroutinefunction(dynakv.connect_async)


def test_exist_ok_accepts_only_the_same_properties():
    sim = dynakv.Simulation(3, seed=1)
    kv = sim.client()
    given = {"conflict": "crdt", "w": 3, "sloppy": False, "single_partition": False}
    kv.admin.create_bucket("b", exist_ok=True, **given)
    kv.bucket("b").counter("c").add()
    version = kv.admin.set_bucket("b", read_repair="off").version
    assert kv.admin.create_bucket("b", exist_ok=True, **given).version == version
    for error, other in [
        ("with conflict='crdt' instead of 'lww'; the conflict policy cannot", {"conflict": "lww"}),
        ("with sloppy=False instead of True; use set_bucket", {"sloppy": True}),
        ("unknown bucket property 'confict'", {"confict": "crdt"}),
        ("already exists; use", {"exist_ok": False}),
        ("use True or False", {"exist_ok": "yes"}),
    ]:
        with pytest.raises(dynakv.ConfigError, match=error):
            kv.admin.create_bucket("b", **{"exist_ok": True, **given, **other})
    for _ in range(2):
        kv.admin.create_bucket("s", conflict="strong", w=2, exist_ok=True)


def test_exist_ok_does_not_trust_an_old_layout():
    sim = dynakv.Simulation(3, seed=1)
    one, other = sim.client("one"), sim.client("other")
    one.admin.create_bucket("b", conflict="crdt")
    one.bucket("b").counter("c").add()
    other.admin.create_bucket("b", conflict="crdt", exist_ok=True)
    assert other.bucket("b").counter("c").add() == 2
    one.admin.drop_bucket("b")
    other.admin.create_bucket("b", conflict="crdt", exist_ok=True)
    assert other.bucket("b").counter("c").add() == 1


def test_instances_that_start_together_all_succeed():
    with dynakv.LocalCluster(3, storage="memory") as cluster:

        def start(kv):
            for name in "abc":
                kv.admin.create_bucket(name, conflict="crdt", exist_ok=True)
                kv.bucket(name).counter("starts").add()

        async def start_async():
            async with cluster.client_async() as kv:
                await kv.admin.create_bucket("c", conflict="crdt", exist_ok=True)
                return await kv.bucket("c").counter("starts").get()

        with ThreadPoolExecutor(4) as pool:
            list(pool.map(start, [cluster.client() for _ in range(4)]))
        assert asyncio.run(start_async()) == 4


def test_a_first_request_survives_a_second_connection_to_its_node(cluster, kv, key):
    names = [address.replace("127.0.0.1", "localhost") for address in cluster.addresses]
    for _ in range(50):
        with dynakv.connect([*cluster.addresses, *names]) as client:
            client.bucket("typed").counter(key).add(1)
    assert kv.bucket("typed").counter(key).get() == 50
