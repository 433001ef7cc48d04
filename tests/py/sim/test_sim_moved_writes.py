"""A write leaves a coordinator that cannot finish it. All times are virtual."""

import asyncio

import dynakv
import pytest

FAULTS = {
    "paused": lambda sim, node: sim.pause(node),
    "cut off": lambda sim, node: sim.partition([node], others(node)),
    "deaf": lambda sim, node: sim.partition(others(node), [node], one_way=True),
    "hung disk": lambda sim, node: sim.hang_disk(node),
}


def others(node):
    return [other for other in range(3) if other != node]


def cluster(conflict="siblings"):
    """Return a simulation, a client that has just used the first owner of `k`, and that owner."""
    sim = dynakv.Simulation(3, seed=1, buckets={"default": {"conflict": conflict}})
    kv = sim.client("app")
    for key in range(20):
        kv.put(str(key), b"v")
    return sim, kv, sim.where("k")[0]


def recover(sim, node):
    sim.heal()
    sim.resume(node)
    sim.hang_disk(node, on=False)
    sim.run_for(30)
    return sim.client("reader").with_options(r="all")


@pytest.mark.parametrize("fault", FAULTS)
@pytest.mark.parametrize("conflict", ["siblings", "lww", "crdt"])
@pytest.mark.parametrize("later", [[b"later"], []])
def test_a_moved_put_does_not_return_after_a_later_write(fault, conflict, later):
    sim, kv, first = cluster(conflict)
    FAULTS[fault](sim, first)
    begun = sim.now
    kv.put("k", b"moved")
    assert sim.now - begun < 1.2
    kv.put("k", *later) if later else kv.delete("k")
    assert recover(sim, first).get("k").values == later


@pytest.mark.parametrize("fault", FAULTS)
def test_a_moved_add_does_not_return_after_its_removal(fault):
    sim, kv, first = cluster("crdt")
    FAULTS[fault](sim, first)
    kv.set("k").add("item")
    kv.set("k").remove("item")
    assert not recover(sim, first).set("k").get()


def test_a_removal_also_removes_an_attempt_that_only_a_cut_off_coordinator_has_stored():
    sim, _, first = cluster("crdt")

    async def add_and_remove():
        items = (await sim.client_async("shop")).set("k")
        keys = sim.nodes[first].counters["keys"]
        adding = asyncio.ensure_future(items.add("item"))
        while sim.nodes[first].counters["keys"] == keys:
            await asyncio.sleep(0.000_01)
        FAULTS["cut off"](sim, first)
        await adding
        await items.remove("item")

    sim.run(add_and_remove())
    assert recover(sim, first).set("k").get() == set()


@pytest.mark.parametrize("fault", FAULTS)
def test_an_update_calls_its_function_once(fault):
    sim, kv, first = cluster()
    seen = []

    def append(old):
        seen.append(old)
        FAULTS[fault](sim, first)
        return old + b"b"

    kv.put("k", b"a")
    kv.update("k", append)
    assert seen == [b"a"]
    assert recover(sim, first).get("k").values == [b"ab"]


@pytest.mark.parametrize("conflict", ["siblings", "lww"])
def test_an_update_whose_reply_is_lost_is_applied_once(conflict):
    sim, kv, first = cluster(conflict)

    def append(old):
        sim.partition([first], ["app"], one_way=True)
        return old + b"b"

    kv.put("k", b"a")
    kv.update("k", append)
    assert recover(sim, first).get("k").values == [b"ab"]


def test_a_moved_update_never_replaces_a_value_that_it_has_not_read():
    sim, kv, first = cluster()
    other = sim.client("other", via=others(first)[0])

    def append(old):
        sim.pause(first)
        other.update("k", lambda value: value + b"B")
        return old + b"A"

    kv.put("k", b"-")
    with pytest.raises(dynakv.DynakvError) as raised:
        kv.update("k", append, resolver=dynakv.resolvers.lww)
    assert raised.value.in_doubt
    assert recover(sim, first).get("k").values == [b"-B"]


@pytest.mark.parametrize("fault", FAULTS)
@pytest.mark.parametrize(("count", "size"), [(1, 16_384), (1, 16_385), (1, 2**20), (300, 1000)])
def test_large_values_and_long_queues_move(fault, count, size):
    sim, kv, first = cluster()
    FAULTS[fault](sim, first)
    begun, values = sim.now, {"k" + "x" * extra: bytes(size) for extra in range(count)}
    kv.put_many(values)
    assert sim.now - begun < 1.5
    assert recover(sim, first).get("k").values == [bytes(size)]


@pytest.mark.parametrize(
    ("bucket", "options"), [("b", {"sloppy": False}), ("b", {"if_absent": True}), ("strong", {})]
)
def test_a_write_leaves_an_owner_that_reaches_only_fallbacks(bucket, options):
    sim = dynakv.Simulation(5, seed=1, buckets={"strong": {"conflict": "strong"}})
    kv = sim.client("app").bucket(bucket)
    first, *rest = sim.where("k")
    sim.partition([first], rest)
    begun = sim.now
    kv.put("k", b"v", **options)
    assert sim.now - begun < 1.6


def test_writes_across_distant_datacenters_need_one_attempt():
    zones, buckets = ["a/1", "b/1", "c/1"], {"default": {"conflict": "crdt"}}
    sim = dynakv.Simulation(3, seed=1, zones=zones, distance=0.3, buckets=buckets)
    counter = sim.client("app", "a").counter("k")
    counter.add(1)
    begun = sim.now
    counter.add(1)
    assert sim.now - begun < 1.3


def test_an_increment_ends_in_doubt_and_the_next_avoids_the_node():
    sim, kv, first = cluster("crdt")
    sim.partition([first], ["app"], one_way=True)
    begun = sim.now
    with pytest.raises(dynakv.DynakvError) as raised:
        kv.counter("k").add(1)
    assert raised.value.in_doubt
    kv.counter("k").add(10)
    assert sim.now - begun < 1
    assert recover(sim, first).counter("k").get() == 11


@pytest.mark.parametrize("conflict", ["siblings", "lww", "crdt"])
@pytest.mark.parametrize(("fault", "amount"), [("slow_disk", 0.9), ("slow", 500), ("slow", 1000)])
def test_equally_slow_nodes_are_not_sick_and_finish_their_writes(conflict, fault, amount):
    sim, kv, _ = cluster(conflict)
    for node in range(3):
        getattr(sim, fault)(node, amount)
    for key in "abcdefghij":
        kv.put(key, b"v")
    nodes = kv.admin.status(timeout=5)
    assert {each.symptom for node in nodes for each in (node, *node.peers)} == {""}


@pytest.mark.parametrize("seed", range(1, 13))
def test_an_increment_does_not_end_in_doubt_when_all_links_suddenly_slow_down(seed):
    sim = dynakv.Simulation(5, seed=seed, buckets={"c": {"conflict": "crdt"}})
    counter = sim.client("app").bucket("c").counter("k")
    for _ in range(20):
        counter.add(1)
    for node in range(5):
        sim.slow(node, 1500)
    assert counter.add(1, timeout=20) == 21


def test_no_node_forwards_an_increment_to_an_owner_whose_symptom_the_client_knows():
    sim = dynakv.Simulation(12, seed=1, buckets={"default": {"conflict": "crdt"}})
    kv = sim.client("app")
    keys = [key for key in map(str, range(400)) if sim.where(key)[0] == 0]
    sim.hang_disk(0)
    kv.set(keys.pop()).add("first")
    assert {kv.counter(key).add() for key in keys} == {1}
    assert sum(node.counters["forwarded"] for node in sim.nodes[1:]) == 0


@pytest.mark.parametrize("reads", range(8))  # every eighth simulated read misses the caches
def test_a_write_leaves_a_disk_that_hangs_in_a_read_or_a_sync_of_an_idle_cluster(reads):
    sim = dynakv.Simulation(3, seed=1)
    kv = sim.client("app")
    for key in range(reads):
        kv.get(str(key))
    sim.run_for(5)
    sim.hang_disk(sim.where("k")[0])
    assert kv.put("k", b"v", timeout=1.5).strict


def test_a_lone_client_avoids_a_slow_disk_until_it_has_recovered():
    sim, kv, first = cluster()
    sim.slow_disk(first, 0.4)
    waits = 0
    for key in range(300):
        begun = sim.now
        kv.put(str(key), b"w")
        waits += sim.now - begun > 0.05
        sim.run_for(0.05)
    assert 1 <= waits <= 3
    symptoms = {node.name: node.symptom for node in kv.admin.status(timeout=5) if node.symptom}
    assert symptoms == {f"n{first}": "slow disk"}
    sim.slow_disk(first, 0)
    sim.run_for(5)
    assert kv.put("k", b"v", explain=True).explain.coordinator == f"n{first}"


@pytest.mark.parametrize("fault", FAULTS)
def test_a_moved_add_counts_the_names_that_it_added(fault):
    sim, kv, first = cluster("crdt")
    kv.set("k").add("old")
    FAULTS[fault](sim, first)
    assert kv.set("k").add("old", "new", "newer") == 2


def test_no_put_fails_because_a_node_has_just_restarted():
    async def put(kv, number):
        await asyncio.sleep(number / 250)
        await kv.put(f"key{number}", b"value")

    async def main(sim):
        kv = await sim.client_async("app")
        sim.crash(0)
        await asyncio.sleep(30)
        sim.restart(0)
        return await asyncio.gather(*(put(kv, n) for n in range(300)), return_exceptions=True)

    for seed in range(1, 11):
        sim = dynakv.Simulation(3, seed=seed)
        assert not any(sim.run(main(sim))), seed


@pytest.mark.parametrize("cleared", ["default", "other"])
def test_a_clear_between_two_attempts_concerns_only_its_own_bucket(cleared):
    sim, _, first = cluster()
    reader = (first + 1) % 3

    async def put_beside_delete():
        producer = await sim.client_async("producer")
        consumer = await sim.client_async("consumer", via=reader)
        await producer.put("k", b"warm")
        sim.hold([first], ["producer"], 3)
        putting = asyncio.ensure_future(producer.put("k", b"job"))
        await asyncio.sleep(0.05)
        assert await consumer.get_value("k") == b"job"
        await consumer.delete("k")
        await consumer.admin.clear_bucket(cleared)
        await putting

    sim.run(put_beside_delete())
    # The clear has erased the first attempt, so the put takes effect after it.
    assert recover(sim, first).get("k").exists == (cleared == "default")


@pytest.mark.parametrize("delay", [0.002, 0.006])
@pytest.mark.parametrize(("count", "size"), [(1500, 3000), (20, 200_000), (3, 2_000_000)])
@pytest.mark.parametrize("conflict", ["siblings", "lww", "crdt", "strong"])
def test_a_node_that_is_killed_during_a_load_fails_no_put(conflict, count, size, delay):
    sim = dynakv.Simulation(3, seed=1, buckets={"default": {"conflict": conflict}})
    rows = {f"row{number}": bytes(size) for number in range(count)}

    async def main():
        kv = await sim.client_async("loader")
        for number in range(30):
            await kv.put(str(number), b"v")
        asyncio.get_running_loop().call_later(delay, sim.kill, 1)
        begun = sim.now
        await kv.put_many(rows)
        assert sim.now - begun < 3
        return await kv.get_many(rows)

    assert [len(found.value) for found in sim.run(main()).values()] == [size] * count


def after_a_retry_that_is_out_of_reach():
    """Return a simulation and a writer whose put of `k` is now known only by its first attempt."""
    sim = dynakv.Simulation(5, seed=1)
    first, second, third = sim.where("k")
    holders = [second, *(node for node in range(5) if node not in sim.where("k"))]
    kv = sim.client("app", via=first)
    kv.put("k", b"old")
    sim.run_for(2)
    sim.partition([first], [third, *holders])
    sim.partition([first], ["app"], one_way=True)
    sim.partition([third], [*holders, "app"])
    kv.put("k", b"moved", timeout=20)
    return sim, kv, holders


def lose(sim, holders):
    for node in holders:
        sim.crash(node)
    sim.heal()
    sim.run_for(8)


@pytest.mark.parametrize("later", [[b"later"], []])
@pytest.mark.parametrize("puts_between", [0, 2])
def test_a_write_replaces_a_moved_put_on_a_node_that_has_missed_the_retry(puts_between, later):
    sim, kv, holders = after_a_retry_that_is_out_of_reach()
    for _ in range(puts_between):
        kv.put("k", b"between", timeout=20)
    lose(sim, holders)
    kv.put("k", *later, timeout=20) if later else kv.delete("k", timeout=20)
    assert kv.get("k").values == later


@pytest.mark.parametrize("of_one_value", [False, True])
def test_a_stored_context_of_the_retry_also_replaces_the_first_attempt(of_one_value):
    sim, kv, holders = after_a_retry_that_is_out_of_reach()
    read = kv.get("k", timeout=20)
    token = bytes(read.siblings[0].context if of_one_value else read.context)
    lose(sim, holders)
    other = sim.client("other")
    other.put("k", b"later", context=dynakv.Context.from_bytes(token), timeout=20)
    assert other.get("k").values == [b"later"]


def test_a_session_outlasts_the_marker_of_its_retry_and_does_not_restore_it():
    sim, kv, _ = after_a_retry_that_is_out_of_reach()
    reader = sim.client("reader")
    sim.heal()
    marked = reader.get("k", r="all", timeout=20).context
    sim.run_for(600)
    reaped = reader.get("k")
    assert reaped.values == [b"moved"]
    written = kv.put("k", b"later").context
    assert written.dominates(reaped.context)
    marker_bytes = 15
    assert max(len(bytes(reaped.context)), len(bytes(written))) <= len(bytes(marked)) - marker_bytes
