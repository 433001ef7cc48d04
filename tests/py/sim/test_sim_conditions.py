"""In a healthy cluster, conditions hold in every kind of bucket. All times are virtual."""

import asyncio

import dynakv
import pytest
from dynakv.resolvers import lww, union

KINDS = ["siblings", "lww", "crdt", "strong"]


def run_with_clients(conflict, main, count=4, **options):
    sim = dynakv.Simulation(5, seed=1, buckets={"default": {"conflict": conflict}}, **options)

    async def with_clients():
        return await main([await sim.client_async(f"app{number}") for number in range(count)])

    return sim.run(with_clients())


def one_more(old):
    return b"%d" % (int(old or 0) + 1)


@pytest.mark.parametrize("resolver", [None, lww])
@pytest.mark.parametrize("conflict", KINDS)
def test_sixteen_callers_of_update_lose_no_edit_and_get_no_error(conflict, resolver):
    async def main(clients):
        async def count(kv):
            for _ in range(25):
                await kv.update("k", one_more, resolver=resolver)

        await asyncio.gather(*map(count, clients * 4))
        return (await clients[0].get("k", r="all")).values

    assert run_with_clients(conflict, main) == [b"400"]


@pytest.mark.parametrize("conflict", KINDS)
def test_one_of_many_if_absent_puts_from_busy_clients_succeeds(conflict):
    async def main(clients):
        puts = [kv.put(f"k{key}", b"v", if_absent=True) for key in range(100) for kv in clients]
        return await asyncio.gather(*puts, return_exceptions=True)

    outcomes = run_with_clients(conflict, main)
    assert sum(isinstance(each, dynakv.PutResult) for each in outcomes) == 100
    assert sum(isinstance(each, dynakv.ConditionFailed) for each in outcomes) == 300


def update_beside_rival(rival_delay=0.001, *, removes=False, **options):
    """Return the calls of an update's function that another client always overtakes, and more."""
    sim = dynakv.Simulation(3, seed=1)
    kv, rival = (sim.client(name).bucket("b", codec=dynakv.json_codec) for name in "ab")
    calls = []

    def overtaken(old):
        calls.append(old)
        rival.put("k", [len(calls)], overwrite=True)
        sim.run_for(rival_delay)
        return ["mine"] if removes else [*(old or []), "mine"]

    begun = sim.now
    try:
        kv.update("k", overtaken, **options)
    except dynakv.ConditionFailed:
        return len(calls), sim.now - begun, None
    return len(calls), sim.now - begun, len(kv.get("k").values)


def test_an_update_retries_until_its_timeout_unless_attempts_is_given():
    count, took, siblings = update_beside_rival(timeout=2)
    assert count > 10
    assert 1.5 < took < 2
    assert siblings is None
    assert update_beside_rival(attempts=5)[::2] == (5, None)


def test_a_slow_function_still_gets_five_attempts():
    assert update_beside_rival(rival_delay=3, timeout=1)[::2] == (5, None)


def test_only_a_resolver_that_loses_nothing_adds_a_sibling_early():
    assert update_beside_rival(resolver=union)[::2] == (5, 2)
    count, _, siblings = update_beside_rival(resolver=lambda siblings: union(siblings))
    assert count > 10
    assert siblings == 2


@pytest.mark.parametrize("options", [{"resolver": lww}, {"resolver": union, "removes": True}])
def test_no_sibling_is_left_to_a_built_in_resolver_that_would_drop_the_edit(options):
    count, _, siblings = update_beside_rival(**options)
    assert count > 10
    assert siblings is None
    assert update_beside_rival(attempts=3, **options)[::2] == (3, 2)


@pytest.mark.parametrize("conflict", ["siblings", "lww", "crdt"])
def test_a_refresh_in_another_datacenter_undoes_no_delete(conflict):
    zones = [f"{datacenter}/{rack}" for datacenter in ("east", "west") for rack in "abc"]
    buckets = {"default": {"conflict": conflict}}
    sim = dynakv.Simulation(6, seed=1, n=6, zones=zones, distance=0.02, buckets=buckets)

    async def race(east, west, number):
        key = f"token{number}"
        await west.put(key, b"ann", w="all")
        found = await west.get(key)
        refresh = asyncio.ensure_future(west.put(key, b"ann", if_context=found.context))
        await asyncio.sleep(number / 1000)
        await east.delete(key, overwrite=True)
        await asyncio.gather(refresh, return_exceptions=True)
        return (await east.get(key, r="all")).exists

    async def main():
        clients = [await sim.client_async(name, name) for name in ("east", "west")]
        return [await race(*clients, number) for number in range(60)]

    assert not any(sim.run(main()))


def test_a_delete_beside_endless_puts_ends_and_reports_the_survivors():
    async def main(clients):
        async def keep_writing(kv):
            while not deleting.done():
                await kv.put("k", b"again", overwrite=True)

        await clients[0].put("k", b"first")
        deleting = asyncio.ensure_future(clients[0].delete("k", overwrite=True))
        await asyncio.gather(*map(keep_writing, clients[1:] * 5))
        return deleting.result()

    with pytest.raises(dynakv.ConditionFailed, match="still has a value") as raised:
        run_with_clients("siblings", main)
    assert raised.value.in_doubt


@pytest.mark.parametrize(("quorum", "winners"), [("quorum", 1), ("local_quorum", 2)])
def test_a_local_quorum_orders_the_conditions_of_one_datacenter(quorum, winners):
    zones = [f"{datacenter}/{rack}" for datacenter in ("east", "west") for rack in "abc"]
    sim = dynakv.Simulation(6, seed=1, n=6, zones=zones, distance=0.05)

    async def main():
        clients = [await sim.client_async(f"app{via}", via=via) for via in range(6)]
        await asyncio.gather(*(kv.put("warm", b"v") for kv in clients))
        puts = [kv.put("k", b"v", if_absent=True, r=quorum, w=quorum) for kv in clients]
        return await asyncio.gather(*puts, return_exceptions=True)

    assert sum(isinstance(each, dynakv.PutResult) for each in sim.run(main())) == winners


def test_a_hundred_refills_of_a_cache_leave_one_value():
    async def main(clients):
        await asyncio.gather(*(kv.put("k", b"page", overwrite=True, ttl=60) for kv in clients * 25))
        return await clients[0].get("k", r="all")

    assert len(run_with_clients("crdt", main).siblings) == 1


def race_beside_a_broken_link(prepare, write, nodes=3, **options):
    """Return, for each key, the outcomes of two writers whose nodes cannot reach each other."""
    sim = dynakv.Simulation(nodes, seed=1, **options)
    keys = [f"k{number}" for number in range(40)]

    async def main():
        ann, bob = [await sim.client_async(name, via=node) for node, name in enumerate("ab")]
        for key in keys:
            await prepare(ann, key)
        sim.partition([0], [1])
        await asyncio.sleep(10)
        outcomes = [
            await asyncio.gather(
                write(ann, key, b"a"), write(bob, key, b"b"), return_exceptions=True
            )
            for key in keys
        ]
        sim.heal()
        await asyncio.sleep(30)
        return [
            (each, await ann.get(key, r="all")) for key, each in zip(keys, outcomes, strict=True)
        ]

    races = sim.run(main())
    errors = [each for pair, _ in races for each in pair if isinstance(each, Exception)]
    assert all(isinstance(error, dynakv.DynakvError) for error in errors)
    assert any(error.in_doubt for error in errors)
    return races


def winners(pair):
    return [
        name
        for name, each in zip([b"a", b"b"], pair, strict=True)
        if not isinstance(each, Exception)
    ]


@pytest.mark.parametrize("options", [{}, {"nodes": 5}, {"w": 1, "r": 1}])
def test_a_name_has_one_owner_beside_a_broken_link(options):
    races = race_beside_a_broken_link(
        lambda kv, key: kv.get(key),
        lambda kv, key, who: kv.put(key, who, if_absent=True),
        **options,
    )
    assert any(winners(pair) for pair, _ in races)
    for pair, found in races:
        assert found.values == winners(pair)
        assert len(winners(pair)) <= 1


def test_an_acknowledged_update_beside_a_broken_link_has_no_acknowledged_sibling():
    def append(kv, key, who):
        return kv.update(key, lambda old: old + who)

    races = race_beside_a_broken_link(lambda kv, key: kv.put(key, b"-", w="all"), append)
    for pair, found in races:
        assert any(all(who in value for who in winners(pair)) for value in found.values)
        assert all(value.count(who) <= 1 for value in found.values for who in (b"a", b"b"))


def test_a_local_condition_works_while_another_datacenter_is_cut_off():
    zones = [f"dc{datacenter}/r{rack}" for datacenter in (1, 2) for rack in range(3)]
    sim = dynakv.Simulation(6, seed=1, n=6, zones=zones)
    ann, bob = (sim.client(name, via=node) for node, name in enumerate("ab"))
    sim.partition([0, 1, 2], [3, 4, 5])
    sim.run_for(10)
    assert ann.put("k", b"ann", if_absent=True, w="local_quorum")
    with pytest.raises(dynakv.ConditionFailed):
        bob.put("k", b"bob", if_absent=True, w="local_quorum")
