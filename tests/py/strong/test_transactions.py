"""Transactions on collections and single-partition buckets."""

import asyncio
import random
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from datetime import UTC, datetime

import dynakv
import pytest


@pytest.fixture(params=["collection", "collection of a single partition", "single partition"])
def items(kv, key, request):
    if request.param == "single partition":
        kv.admin.create_bucket(key, conflict="strong", single_partition=True)
        return kv.bucket(key, codec=dynakv.json_codec)
    name = "strong" if request.param == "collection" else "single"
    return kv.bucket(name, codec=dynakv.json_codec).collection(key)


def contents(items):
    return {each.key.decode(): each.value for each in items.scan()}


def test_concurrent_transfers_keep_the_total(items):
    items.put_many(dict.fromkeys("abcd", 100))

    def work(seed):
        chance, totals = random.Random(seed), set()

        def transfer(tx):
            source, target = chance.sample("abcd", 2)
            tx.put(source, tx.get_value(source) - 1)
            tx.put(target, tx.get_value(target) + 1)
            tx.put("count", tx.get_value("count", 0) + 1)

        def audit(tx):
            totals.add(sum(tx.get_value(name) for name in "abcd"))

        for _ in range(10):
            items.transact(transfer)
            items.transact(audit)
        return totals

    with ThreadPoolExecutor(4) as threads:
        assert list(threads.map(work, range(4))) == [{400}] * 4
    assert items["count"] == 40


def test_a_transaction_sees_its_own_writes(items):
    items.put_many({"a": 1, "c": 3, "e": 5, "g": 7})

    def change(tx):
        tx.put("b", 2, ttl=1000)
        tx.put("e", 50)
        tx.put("z", 26)
        tx.delete("a")
        assert (tx.get_value("a"), tx.get("b").value) == (None, 2)
        assert 900 < tx.get("b").ttl <= 1000
        return [
            [each.value for each in tx.range(**bounds)]
            for bounds in ({"page_size": 1}, {"limit": 2}, {"reverse": True, "stop": "g"})
        ]

    assert items.transact(change) == [[2, 3, 50, 7, 26], [2, 3], [50, 3, 2]]
    assert contents(items) == {"b": 2, "c": 3, "e": 50, "g": 7, "z": 26}
    assert 900 < items.get("b").ttl <= 1000


@pytest.mark.parametrize(
    ("read", "rival", "calls"),
    [
        (lambda tx: tx.get("b"), "b", 2),
        (lambda tx: tx.get("absent"), "absent", 2),
        (lambda tx: tx.get("b"), "d", 1),
        (lambda tx: list(tx.range("a", "e")), "c", 2),
        (lambda tx: list(tx.range("a", "e")), "e", 1),
        (lambda tx: list(tx.range(limit=1)), "a", 2),
        (lambda tx: list(tx.range(limit=1)), "c", 1),
        (lambda tx: list(tx.range(limit=1, reverse=True)), "e", 2),
        (lambda tx: list(tx.range(limit=1, reverse=True)), "c", 1),
    ],
)
def test_only_what_was_read_conflicts(items, read, rival, calls):
    items.put_many({"b": 0, "d": 0})
    seen = []

    def work(tx):
        seen.append(read(tx))
        if len(seen) == 1:
            items.put(rival, 1)
        tx.put("result", len(seen))

    items.transact(work)
    assert items["result"] == calls


@pytest.mark.parametrize("earlier_reads", [0, 40])
def test_the_function_never_sees_two_states_even_if_it_hides_errors(items, earlier_reads):
    items.put_many({"a": 0, "b": 0})
    pairs = []

    def work(tx):
        first = tx.get_value("a")
        for number in range(earlier_reads):
            tx.get(f"other{number}")
        if first == 0:
            items.transact(lambda rival: (rival.put("a", 1), rival.put("b", 1)))
        with suppress(Exception):
            pairs.append((first, tx.get_value("b")))
        return first

    assert (items.transact(work), pairs) == (1, [(1, 1)])


def test_nothing_is_written_after_an_error(items):
    def fail(tx):
        tx.put("a", 1)
        raise ZeroDivisionError

    def conflict(tx):
        items.put("b", tx.get_value("b", 0) + 1)
        tx.put("a", 1)

    with pytest.raises(ZeroDivisionError):
        items.transact(fail)
    with pytest.raises(dynakv.ConditionFailed, match="in 3 attempts: the item 'b'"):
        items.transact(conflict, attempts=3)
    assert contents(items) == {"b": 3}


@pytest.mark.parametrize(
    "writes",
    [
        dict.fromkeys(map(str, range(10_001)), 0),
        dict.fromkeys(map(str, range(18)), "x" * 1_000_000),
        {"a": 1, "b": "x" * (15 << 20)},
    ],
    ids=["items", "bytes", "one value"],
)
def test_a_transaction_that_is_too_large_is_refused_whole(items, writes):
    with pytest.raises(dynakv.ValueTooLarge, match="nothing was applied"):
        items.transact(lambda tx: [tx.put(*each) for each in writes.items()])
    assert contents(items) == {}


def test_the_largest_transaction(kv, key):
    items = kv.bucket("strong", timeout=60).collection(key)
    items.transact(lambda tx: [tx.put(str(number), b"x") for number in range(10_000)])
    assert items.transact(lambda tx: sum(1 for _ in tx.range())) == 10_000


def test_misuse_is_refused(kv, items):
    async def asynchronous(tx):
        tx.put("a", 1)

    escaped = items.transact(lambda tx: tx)
    for misuse, message in [
        (lambda: escaped.put("a", 1), "has ended"),
        (lambda: items.transact(lambda tx: tx.range()), "return a list"),
        (lambda: items.transact(asynchronous), "connect_async"),
        (lambda: items.transact(lambda tx: tx.get("")), "empty"),
        (lambda: items.transact(None), "takes a function"),
        (lambda: kv.bucket("strong").transact(lambda tx: tx.get("a")), "single_partition"),
        (lambda: kv.collection("c").transact(lambda tx: tx.put("a", b"")), "conflict='strong'"),
    ]:
        with pytest.raises(dynakv.ConfigError, match=message):
            misuse()
    assert contents(items) == {}


def test_asyncio(cluster, key):
    async def append(tx):
        last = [each async for each in tx.range("0", ":", reverse=True, limit=1)]
        count, _ = await asyncio.gather(tx.get_value("count", 0), tx.get("other"))
        assert count == (last[0].value + 1 if last else 0)
        tx.put(f"{count:02}", count)
        await tx.put("count", count + 1)
        return count

    async def main():
        async with await dynakv.connect_async(cluster.addresses) as kv:
            items = kv.bucket("strong", codec=dynakv.json_codec).collection(key)
            return await asyncio.gather(*(items.transact(append) for _ in range(12)))

    assert sorted(asyncio.run(main())) == list(range(12))


@pytest.mark.extended
def test_the_stored_values_that_a_transaction_touches_are_limited(new_simulation):
    items = new_simulation().client().bucket("strong", timeout=60).collection("c")
    names = [str(number) for number in range(70)]
    for name in names:
        items.put(name, bytes(1 << 20))
    with pytest.raises(dynakv.ValueTooLarge, match="64 MiB"):
        items.transact(lambda tx: [tx.delete(name) for name in names])
    assert "0" in items
    items.transact(lambda tx: [tx.delete(name) for name in names[:60]])
    assert [item.key.decode() for item in items.range()] == names[60:]


def test_many_expired_items_are_deleted_in_several_proposals(new_simulation):
    sim = new_simulation()
    bucket = sim.client().bucket("single", timeout=60)
    names = [str(number).ljust(4096, "k") for number in range(1000)]

    def count_after_expiry(tx):
        found = list(tx.range(page_size=1000))
        if found:
            for node in range(3):
                sim.skew(node, 2000)
        tx.put("count", b"%d" % len(found))

    def proposals():
        return sum(each["strong_proposals"] for each in sim.metrics.values())

    bucket.transact(lambda tx: [tx.put(name, b"", ttl=1000) for name in names])
    before = proposals()
    bucket.transact(count_after_expiry)
    assert bucket["count"] == b"0"
    assert proposals() - before >= 4


def test_long_keys_bound_a_range_of_a_single_partition(kv, key):
    long = key.ljust(4096, "k")

    def work(tx):
        tx.put(long, b"1")
        tx.put(key, b"1", expires_at=datetime(2020, 1, 1, tzinfo=UTC))
        assert not tx.get(key).exists
        return [item.key.decode() for item in tx.range(key, prefix=long[:3000])]

    assert kv.bucket("single").transact(work) == [long]
