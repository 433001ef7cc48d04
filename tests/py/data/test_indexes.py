"""Indexes on real nodes."""

import asyncio
import dataclasses
import itertools
import threading
from datetime import UTC, datetime, timedelta

import dynakv
import pytest

MONDAY = datetime(2030, 1, 7, tzinfo=UTC)
BY_CUSTOMER = "customer,placed:time"


@pytest.fixture(scope="module")
def shared():
    with dynakv.LocalCluster(4, storage="memory") as running:
        yield running


@pytest.fixture
def client(shared):
    with shared.client() as connected:
        yield connected


@pytest.fixture
def records(client, key):
    return client.bucket(key, codec=dynakv.json_codec)


def keys(matches):
    return [found.key.decode() for found in matches]


def order(number):
    placed = MONDAY + timedelta(hours=number)
    return {"customer": ["ann", "bob", "cy"][number % 3], "placed": placed.isoformat()}


@pytest.mark.parametrize("conflict", ["siblings", "lww", "strong"])
def test_a_query_finds_old_and_new_records_and_follows_changes(client, records, key, conflict):
    client.admin.create_bucket(key, conflict=conflict)
    records.put_many({f"o{i}": order(i) for i in range(600)})
    client.admin.create_index(key, "customer, placed:time")
    client.admin.create_index(key, BY_CUSTOMER)
    assert client.admin.indexes(key) == [BY_CUSTOMER]
    records.put_many({f"o{i}": order(i) for i in range(600, 900)})
    if conflict != "lww":
        records.collection("c").put("item", order(0))
    records.delete("o3")
    records.update("o6", lambda old: old | {"customer": "bob"})
    anns = [f"o{i}" for i in range(0, 900, 3) if i not in (3, 6)]
    assert keys(records.find(BY_CUSTOMER, "ann")) == anns
    assert keys(records.find(BY_CUSTOMER, "ann", reverse=True, limit=2)) == anns[:-3:-1]
    hours = {"start": MONDAY + timedelta(hours=4), "stop": MONDAY + timedelta(hours=10)}
    assert keys(records.find(BY_CUSTOMER, "bob", **hours)) == ["o4", "o6", "o7"]
    assert len(keys(records.find(BY_CUSTOMER, prefix="c"))) == 300
    assert next(records.find(BY_CUSTOMER, "cy")).value == order(2)


@pytest.mark.parametrize("reverse", [False, True])
def test_cursors_continue_without_gaps_or_repeats(client, records, key, reverse):
    client.admin.create_index(key, "tags")
    records.put_many({f"k{i:02}": {"tags": [i % 5, 9, i % 5]} for i in range(23)})
    records.put("oversize", {"tags": list(range(5000))})
    whole = keys(records.find("tags", reverse=reverse))
    assert len(set(whole)) == len(whole) == 24
    found, cursor = [], records.find("tags", reverse=reverse).cursor
    while cursor is not None:
        page = records.find("tags", after=cursor, reverse=reverse, limit=5, page_size=2)
        found += keys(page)
        cursor = page.cursor
    assert found == whole
    assert keys(records.find("tags", 4999)) == ["oversize"]
    assert keys(records.find("tags", 5000)) == []


def test_a_cursor_of_another_query_is_refused(records):
    cursor = records.find("a,b", 1).cursor
    for equal, terms in [(2, {}), (1, {"reverse": True})]:
        with pytest.raises(dynakv.ConfigError, match="another index, other values"):
            records.find("a,b", equal, after=cursor, **terms)
    with pytest.raises(dynakv.ConfigError, match="malformed"):
        records.find("a,b", 1, after="not a cursor!")


def test_siblings_are_found_by_each_value_and_a_resolver_decides(shared, client, records, key):
    client.admin.create_index(key, "city,age")
    for record in {"city": "Oslo", "age": 1}, {"city": "Rome", "age": 2}:
        with shared.client(sessions=False) as writer:
            writer.bucket(key, codec=dynakv.json_codec).put("ann", record, w="all")
    assert [len(found.siblings) for found in records.find("city,age")] == [2]
    assert keys(records.find("city,age", "Rome")) == ["ann"]
    assert keys(records.find("city,age", "Oslo", 2)) == []
    merged = client.bucket(
        key, codec=dynakv.json_codec, resolver=lambda _: {"city": "Oslo", "age": 2}
    )
    assert keys(merged.find("city,age", "Oslo", 2)) == keys(merged.find("city,age")) == ["ann"]
    assert keys(merged.find("city,age", "Rome")) == []


@dataclasses.dataclass
class Partial:
    a: int
    b: int
    c: int = 0


@pytest.mark.parametrize("codec", [dynakv.json_codec, Partial])
def test_a_record_that_is_merged_by_field_is_found_by_its_merged_values(client, key, codec):
    client.admin.create_index(key, "a,b,c")
    client.admin.create_index(key, "unknown")
    writer = client.bucket(key, codec=dynakv.json_codec, resolver=dynakv.resolvers.by_field({}))
    base = writer.put("k", {"a": 0, "b": 0, "c": 5, "unknown": 1}, w="all").context
    writer.put("k", {"a": 1, "b": 0, "c": 5, "unknown": 1}, context=base, w="all")
    writer.put("k", {"a": 0, "b": 2, "unknown": 2}, context=base, w="all")
    reader = client.bucket(key, codec=codec, resolver=dynakv.resolvers.by_field({}))
    assert reader.get("k").in_conflict
    assert keys(reader.find("a,b,c", 1, 2)) == keys(reader.find("a,b,c")) == ["k"]
    assert (keys(reader.find("unknown", 1)), keys(reader.find("unknown", 2))) == ([], ["k"])
    assert keys(reader.find("a,b,c", 0)) == []


def test_a_small_limit_does_not_take_a_request_for_each_entry(shared, client, records, key):
    client.admin.create_index(key, "tags")
    records.put("k", {"tags": list(range(1000))})
    before = sum(node.metrics()["scans"] for node in shared.nodes)
    assert keys(records.find("tags", limit=2)) == ["k"]
    assert sum(node.metrics()["scans"] for node in shared.nodes) - before < 20


def test_a_session_replaces_only_what_the_query_has_returned(shared, client, records, key):
    client.admin.create_index(key, "n")
    with shared.client() as other:
        other.bucket(key, codec=dynakv.json_codec).put_many({"a": {"n": 1}, "b": {"n": 2}})
    assert next(records.find("n")).key == b"a"
    with pytest.warns(dynakv.SiblingsWarning):
        records.put_many({"a": {"n": 3}, "b": {"n": 4}})
    assert [len(records.get(name).siblings) for name in "ab"] == [1, 2]


def test_a_clear_keeps_the_index_and_a_drop_removes_it(client, records, key):
    client.admin.create_index(key, "n")
    records.put("old", {"n": 1})
    client.admin.clear_bucket(key)
    records.put("new", {"n": 1})
    assert keys(records.find("n", 1)) == ["new"]
    with pytest.raises(dynakv.ConfigError, match=r"no index 'm' \(it has 'n'\).*index create"):
        next(records.find("m"))
    assert [client.admin.drop_index(key, "n") for _ in range(2)] == [True, False]
    with pytest.raises(dynakv.ConfigError, match="no index 'n'"):
        next(records.find("n"))


def test_buckets_that_cannot_have_an_index_are_refused(client, key):
    client.admin.create_bucket(key + "a", conflict="crdt")
    client.admin.create_bucket(key + "b", conflict="strong", single_partition=True)
    for name in key + "a", key + "b":
        with pytest.raises(dynakv.ConfigError, match="cannot have an index"):
            client.admin.create_index(name, "n")
        with pytest.raises(dynakv.ConfigError, match="no index"):
            next(client.bucket(name).find("n"))


def test_a_field_that_no_value_has_gives_a_warning(client, records, key):
    records.put("a", {"city": "Oslo"})
    with pytest.warns(dynakv.UsageWarning, match="with the field ctiy"):
        client.admin.create_index(key, "ctiy")


@pytest.mark.parametrize(
    ("index", "equal", "terms", "message"),
    [
        ("a", [MONDAY], {}, "as a:time"),
        ("a:time", ["monday"], {}, "not an ISO 8601"),
        ("a:time", [], {"prefix": "2030"}, "use start and stop"),
        ("a", [float("nan")], {}, "finite number"),
        ("a", [1, 2], {}, "more values"),
        ("a", [1], {"start": 1}, "none to apply to"),
        ("a", [b"x"], {}, "compared with bytes"),
        ("a", ["\ud800"], {}, "no JSON form"),
        ("a[0]", [], {}, "without brackets"),
        (["a"], [], {}, "must be a str"),
    ],
)
def test_an_argument_that_cannot_match_is_refused(records, index, equal, terms, message):
    with pytest.raises(dynakv.ConfigError, match=message):
        records.find(index, *equal, **terms)


def test_asyncio_has_the_same_queries_and_they_fill_a_frame(shared, key):
    frames = pytest.importorskip("dynakv.frames")

    async def main():
        async with await dynakv.connect_async(shared.addresses) as kv:
            await kv.admin.create_index(key, "n")
            records = kv.bucket(key, codec=dynakv.json_codec)
            await records.put_many({f"k{i}": {"n": -i} for i in range(5)})
            first = records.find("n", limit=2)
            assert [found.key async for found in first] == [b"k4", b"k3"]
            frame = await frames.to_frame(records.find("n", after=first.cursor))
            assert frame["n"].to_dict() == {"k2": -2, "k1": -1, "k0": 0}
            assert await kv.admin.indexes(key) == ["n"]
            assert await kv.admin.drop_index(key, "n")

    asyncio.run(main())


@pytest.mark.parametrize("is_async", [False, True])
def test_a_query_continues_after_an_error_of_the_resolver(shared, client, records, key, is_async):
    client.admin.create_index(key, "n")
    base = records.put("a", {"n": 0}, w="all").context
    for number in 1, 2:
        records.put("a", {"n": number}, context=base, w="all")
    records.put("b", {"n": 3}, w="all")
    errors = [ZeroDivisionError()]

    def resolver(_):
        if errors:
            raise errors.pop()
        return {"n": 1}

    async def with_asyncio():
        async with await dynakv.connect_async(shared.addresses) as kv:
            matches = kv.bucket(key, codec=dynakv.json_codec, resolver=resolver).find("n")
            with pytest.raises(ZeroDivisionError):
                await anext(matches)
            return [found async for found in matches]

    def blocking():
        matches = client.bucket(key, codec=dynakv.json_codec, resolver=resolver).find("n")
        with pytest.raises(ZeroDivisionError):
            next(matches)
        return list(matches)

    assert keys(asyncio.run(with_asyncio()) if is_async else blocking()) == ["a", "b"]


def test_a_restore_creates_the_indexes_and_a_copy_does_not(client, records, key, tmp_path):
    client.admin.create_index(key, "n")
    records.put("a", {"n": 1})
    client.admin.backup_to(tmp_path)
    client.admin.drop_bucket(key)
    client.admin.restore(tmp_path, buckets=[key])
    assert keys(records.find("n", 1)) == ["a"]
    client.admin.copy_bucket(key, key + "copy")
    assert client.admin.indexes(key + "copy") == []


class Writer(threading.Thread):
    """Moves its own keys among groups. `settled` has those whose last write has succeeded."""

    def __init__(self, records, name):
        super().__init__(name=name, daemon=True)
        self.records, self.settled, self.stops = records, {}, threading.Event()
        self.start()

    def run(self):
        for number in itertools.takewhile(lambda _: not self.stops.is_set(), itertools.count()):
            key = f"{self.name}-{number % 150}"
            self.settled.pop(key, None)
            try:
                self.records.update(key, lambda _, n=number: {"group": n % 7, "n": n}, default={})
            except dynakv.DynakvError:
                continue
            self.settled[key] = number


def groups_by_scan(records):
    groups = {group: set() for group in range(7)}
    for found in records.scan():
        for value in found.values:
            groups[value["group"]].add(found.key.decode())
    return groups


@pytest.mark.thorough
def test_queries_equal_scans_through_a_kill_a_join_and_a_restore(tmp_path):
    buckets = {"b": {"sloppy": False, "conflict": "lww"}}
    with dynakv.LocalCluster(
        3, mode="process", buckets=buckets, data_dir=tmp_path / "d"
    ) as cluster:
        client = cluster.client(timeout=30)
        records = client.bucket("b", codec=dynakv.json_codec)
        records.put_many({f"fixed-{i}": {"group": i % 7, "n": -1} for i in range(700)})
        handles = (cluster.client().bucket("b", codec=dynakv.json_codec) for _ in range(2))
        writers = [Writer(handle, f"w{i}") for i, handle in enumerate(handles)]
        client.admin.create_index("b", "group")

        def check():
            for group in range(7):
                before = {key: n for each in writers for key, n in each.settled.copy().items()}
                scanned = groups_by_scan(records)[group]
                found = list(records.find("group", group))
                after = {key: n for each in writers for key, n in each.settled.copy().items()}
                assert {each.value["group"] for each in found} == {group}
                assert keys(found) == sorted(set(keys(found)))
                steady = {key for key, _ in before.items() & after.items()}
                steady |= {f"fixed-{i}" for i in range(700)}
                assert set(keys(found)) & steady == scanned & steady

        check()
        client.admin.backup_to(tmp_path / "backup")
        cluster.kill(0)
        check()
        cluster.restart(0)
        joined = cluster.add_node()
        client.admin.commit(client.admin.plan(join=[cluster.nodes[joined].name]))
        check()
        cluster.wait_until("rebalanced", timeout=120)
        records.delete_many([f"fixed-{i}" for i in range(0, 700, 2)])
        client.admin.restore(tmp_path / "backup", overwrite=True)
        check()
        for each in writers:
            each.stops.set()
            each.join()
        cluster.wait_until("converged", timeout=120)
        assert {g: set(keys(records.find("group", g))) for g in range(7)} == groups_by_scan(records)
    assert dynakv.verify([tmp_path / "d"]).wrong_indexes == []
