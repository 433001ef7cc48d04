"""Counters, sets, maps and plain values in crdt buckets."""

import asyncio
import copy
import pickle
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta

import dynakv
import pytest


@pytest.fixture
def typed(kv):
    return kv.bucket("typed")


def test_a_counter(typed, key):
    counter = typed.counter(key)
    assert counter.get() == 0
    assert [counter.add(), counter.add(41), counter.add(-50)] == [1, 42, -8]
    assert (counter.get(), typed.get(key).value) == (-8, b"-8")
    assert [counter.delete(), counter.delete(), counter.get()] == [True, False, 0]


def test_a_set(typed, key):
    tags = typed.set(key)
    assert [tags.add("a", b"\xff", "a", ""), tags.add("a", "b"), tags.add()] == [3, 1, 0]
    assert tags.remove("b", "b", "missing") == 1
    assert tags.get() == frozenset({b"a", b"\xff", b""})
    tags.remove(*tags.get())
    assert key not in typed


def test_a_map(typed, key):
    ann = typed.map(key)
    assert [ann.put({"city": "Oslo", "age": "40"}), ann.put({"city": "Rome", "": ""})] == [2, 1]
    assert [ann.add("visits"), ann.add("age", 2)] == [1, 42]
    assert ann.get() == {b"": b"", b"age": 42, b"city": b"Rome", b"visits": 1}
    assert [ann.remove("visits", "missing"), ann.add("visits", 5)] == [1, 5]


def test_plain_values_have_no_siblings_and_replace_any_type(cluster, typed, key):
    typed.set(key).add("m")
    typed.put(key, b"first")
    with cluster.client() as other:
        other.bucket("typed").put(key, b"7")
    assert typed.get(key).values == [b"7"]
    assert [typed.counter(key).get(), typed.counter(key).add()] == [7, 8]
    assert typed.update(key, lambda old: old + b"!").value == b"8!"
    with pytest.raises(dynakv.ConditionFailed) as failed:
        typed.put(key, b"x", if_absent=True)
    assert failed.value.result.value == b"8!"
    typed.delete(key)
    assert not typed.get(key).exists


def test_a_delete_with_a_context_spares_what_came_later(typed, key):
    typed.set(key).add("seen")
    context = typed.get(key).context
    typed.set(key).add("later")
    typed.delete(key, context=context)
    assert typed.set(key).get() == {b"later"}


def test_results_describe_every_type_and_survive_pickling(typed, key):
    typed.put(f"{key}/v", b"")
    typed.counter(f"{key}/c").add(0)
    typed.set(f"{key}/s").add("m")
    typed.map(f"{key}/m").add("f")
    for clone in (copy.copy, copy.deepcopy, lambda found: pickle.loads(pickle.dumps(found))):
        results = {each.type: each for each in map(clone, typed.scan(f"{key}/"))}
        data = {kind: found.data for kind, found in results.items()}
        assert data == {"value": b"", "counter": 0, "set": {b"m"}, "map": {b"f": 1}}
        with pytest.raises(dynakv.WrongType):
            _ = results["set"].value
        assert "map={b'f': 1}" in repr(results["map"])


def test_bad_operations_change_nothing(typed, key):
    counter, fields = typed.counter(key), typed.map(f"{key}/map")
    counter.add(2**63 - 1)
    fields.put({"name": "Ann"})
    for error, attempt in [
        (dynakv.CounterOverflow, counter.add),
        (dynakv.CounterOverflow, lambda: counter.add(-(2**64))),
        (dynakv.ArgumentTypeError, lambda: counter.add(1.0)),
        (dynakv.ConfigError, lambda: counter.expire(-1)),
        (dynakv.WrongType, lambda: typed.set(key).add("m")),
        (dynakv.WrongType, lambda: typed.map(key).remove("f")),
        (dynakv.WrongType, typed.set(key).get),
        (dynakv.WrongType, typed.counter(fields.key).get),
        (dynakv.WrongType, lambda: fields.add("name")),
        (dynakv.ArgumentTypeError, lambda: fields.put({"a": "b", "n": 1})),
        (dynakv.ArgumentTypeError, lambda: typed.set(key).add(["a", "b"])),
        (dynakv.ValueTooLarge, lambda: fields.put({"a": "b", "big": bytes(1 << 20)})),
        (dynakv.ValueTooLarge, lambda: fields.put({"huge": bytes(20 << 20)})),
        (dynakv.ValueTooLarge, lambda: fields.put(dict.fromkeys(map(str, range(10_000)), ""))),
    ]:
        with pytest.raises(error) as raised:
            attempt()
        assert not raised.value.in_doubt
    assert (counter.get(), counter.ttl(), fields.get()) == (2**63 - 1, None, {b"name": b"Ann"})


def test_other_buckets_refuse_data_types(kv, key):
    for counter in (kv.counter(key), kv.bucket("votes").counter(key)):
        for attempt in (counter.add, counter.get, counter.delete):
            with pytest.raises(dynakv.ConfigError, match="conflict='crdt'"):
                attempt()


def test_concurrent_increments_through_any_node_return_distinct_values(cluster, key):
    def count(node):
        with cluster.client(prefer=node.name) as client:
            return [client.bucket("typed").counter(key).add() for _ in range(40)]

    with ThreadPoolExecutor(6) as pool:
        results = [each for part in pool.map(count, [*cluster.nodes] * 2) for each in part]
    assert sorted(results) == list(range(1, 241))


def test_asyncio(cluster, key):
    async def run():
        async with await dynakv.connect_async(cluster.addresses) as client:
            typed = client.bucket("typed")
            counter, tags, ann = typed.counter(key), typed.set(f"{key}s"), typed.map(f"{key}m")
            added = await asyncio.gather(*(counter.add() for _ in range(64)))
            assert (sorted(added), await counter.get()) == (list(range(1, 65)), 64)
            assert [await tags.add("a", "b"), await tags.remove("a")] == [2, 1]
            assert [await ann.put({"f": "v"}), await ann.add("n"), await ann.remove("f")] == [1] * 3
            assert (await tags.get(), await ann.get()) == ({b"b"}, {b"n": 1})
            assert await tags.expire(timedelta(hours=1))
            assert 3500 < await tags.ttl() <= 3600
            assert await tags.delete()
            claims = [typed.put(f"{key}!", b"%d" % i, if_absent=True) for i in range(32)]
            outcomes = await asyncio.gather(*claims, return_exceptions=True)
            assert sum(isinstance(each, dynakv.ConditionFailed) for each in outcomes) == 31

    asyncio.run(run())


def test_items_of_a_collection_can_be_typed(cluster, typed, key):
    items = typed.collection(key)
    assert [items.counter("b").add(2), items.set("a").add("x"), items.map("c").add("n")] == [
        2,
        1,
        1,
    ]
    assert [(item.key, item.data) for item in items.range()] == [
        (b"a", {b"x"}),
        (b"b", 2),
        (b"c", {b"n": 1}),
    ]
    assert (typed.counter("b").get(), typed.collection(f"{key}!").counter("b").get()) == (0, 0)
    items.map("c").expire(datetime(2000, 1, 1, tzinfo=UTC))
    assert items.delete_range(stop="b") == 1

    async def increment():
        async with await dynakv.connect_async(cluster.addresses) as client:
            return await client.bucket("typed").collection(key).counter("b").add()

    assert asyncio.run(increment()) == 3
    assert [(item.key, item.data) for item in items.range(reverse=True)] == [(b"b", 3)]


def test_explain_and_watch(typed, key):
    tags = typed.set(key)
    tags.add("a", "b", explain=True)
    assert tags.last_write.explain.operation == "operate"
    changes = typed.watch(key, every=0.01)
    assert next(changes).data == {b"a", b"b"}
    tags.remove("b")
    assert next(changes).data == {b"a"}
    tags.expire(datetime(2000, 1, 1, tzinfo=UTC))
    assert next(changes).type is None
