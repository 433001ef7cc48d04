"""Mistyped bucket names, timeouts of async iterators, and async functions in update."""

import asyncio

import dynakv
import pytest


def test_a_bucket_of_another_kind_is_refused(kv):
    assert kv.bucket("typed", conflict="crdt").name == "typed"
    assert kv.bucket("anything", conflict="siblings").name == "anything"
    for name, conflict, words in [
        ("typd", "crdt", "never created; did you mean 'typed'"),
        ("elsewhere", "strong", "call create_bucket"),
        ("votes", "crdt", "has conflict='lww', not 'crdt'$"),
        ("typed", "CRDT", 'use "siblings"'),
    ]:
        with pytest.raises(dynakv.ConfigError, match=words):
            kv.bucket(name, conflict=conflict)


def test_a_bucket_that_another_client_has_created_is_found():
    async def main(cluster):
        async with cluster.client_async() as stale:
            cluster.client().admin.create_bucket("later", conflict="strong")
            await stale.bucket("later", conflict="strong").put("k", b"v", if_absent=True)
            with pytest.raises(dynakv.ConfigError):
                stale.bucket("latr", conflict="strong")

    with dynakv.LocalCluster(3, storage="memory") as cluster:
        stale = cluster.client()
        asyncio.run(main(cluster))
        assert stale.bucket("later", conflict="strong")["k"] == b"v"


def test_an_unreachable_cluster_is_not_taken_for_a_mistyped_name():
    sim = dynakv.Simulation(3, seed=1)
    client = sim.client()
    sim.partition(client, [0, 1, 2])
    with pytest.raises((dynakv.NoNodesAvailable, dynakv.RequestTimeout)):
        client.bucket("locks", conflict="strong")


def test_a_watch_continues_after_a_timeout(cluster, key):
    async def main():
        async with cluster.client_async() as kv:
            changes = kv.watch(key)
            assert not (await anext(changes)).exists
            for _ in range(3):
                with pytest.raises(TimeoutError):
                    await asyncio.wait_for(anext(changes), 0.01)
            await kv.put(key, b"v")
            assert (await anext(changes)).value == b"v"
            await changes.aclose()
            assert await anext(changes, None) is None

    asyncio.run(main())


@pytest.mark.parametrize("kind", ["scan", "range", "collections"])
def test_a_scan_is_complete_although_steps_were_cancelled(kind):
    sim = dynakv.Simulation(3, seed=1)
    names = [b"k%02d" % number for number in range(20)]

    async def main():
        kv = await sim.client_async()
        await kv.put_many(dict.fromkeys(names, b"v"))
        for name in names:
            await kv.collection(names[0]).put(name, b"v")
            await kv.collection(name).put(names[0], b"v")
        results = {
            "scan": kv.scan(page_size=3),
            "range": kv.collection(names[0]).range(page_size=3),
            "collections": kv.collections(),
        }[kind]
        found, timeouts = [], 0
        while True:
            try:
                item = await asyncio.wait_for(anext(results), 0.0003)
            except TimeoutError:
                timeouts += 1
            except StopAsyncIteration:
                return sorted(found), timeouts > 0
            else:
                found.append(getattr(item, "key", item))

    assert sim.run(main()) == (names, True)


def test_update_takes_an_async_function(cluster, kv, key):
    async def main():
        async with cluster.client_async() as client:

            async def append(old):
                return (old or b"") + await client.get_value(key + "-suffix", b"x")

            await client.update(key, append)
            with pytest.raises(dynakv.ArgumentTypeError, match="connect_async"):
                kv.update(key, append)
            return (await client.update(key, append)).value

    assert asyncio.run(main()) == b"xx"
