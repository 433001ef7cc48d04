"""An older class keeps the stored fields that only a newer one knows."""

import asyncio
import json
import random
from dataclasses import dataclass, field, replace

import dynakv
import pytest
from dynakv._values import read_memory
from dynakv.resolvers import by_field

KINDS = ["siblings", "lww", "crdt", "strong"]
STORED = {"city": "Oslo", "lines": [{"sku": "tea", "count": 1, "gift": True}], "phone": "123"}


@dataclass
class Line:
    sku: str
    count: int


@dataclass
class User:
    city: str
    lines: list[Line] = field(default_factory=list)


def moved(user):
    return replace(user, city="Rome", lines=[replace(it, count=2) for it in user.lines])


MOVED = {"city": "Rome", "lines": [{"sku": "tea", "count": 2, "gift": True}], "phone": "123"}
BARE = {"city": "Rome", "lines": []}


@pytest.fixture
def sim():
    return dynakv.Simulation(3, seed=1, buckets={it: {"conflict": it} for it in KINDS})


@pytest.fixture(params=["remembered", "evicted"])
def memory(request, monkeypatch):
    monkeypatch.setattr(read_memory, "_memory", read_memory.ReadMemory())
    if request.param == "evicted":
        monkeypatch.setattr(read_memory, "BYTES_MAX", 0)


def handles(sim, kind="siblings", codec=User, **options):
    newer = sim.client("newer").bucket(kind, codec=dynakv.json_codec)
    newer.put("ann", STORED)
    return sim.client("older").bucket(kind, codec=codec, **options), newer


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("argument", ["context", "if_context"])
def test_a_put_with_the_context_of_a_read_keeps_them(sim, memory, kind, argument):
    older, newer = handles(sim, kind)
    found = older.get("ann")
    context = dynakv.Context.from_bytes(bytes(found.context))
    other = sim.client("other").bucket(kind, codec=User)
    context = other.put("ann", moved(found.value), **{argument: context}).context
    assert newer["ann"] == MOVED
    other.put("ann", moved(found.value), **{argument: context})
    assert newer["ann"] == MOVED


@pytest.mark.parametrize(
    "read",
    [
        lambda kv: kv["ann"],
        lambda kv: kv.get("ann").value,
        lambda kv: kv.get_many(["ann"])["ann"].value,
        lambda kv: next(kv.scan()).value,
        lambda kv: next(kv.watch("ann")).value,
        lambda kv: kv.update("ann", lambda user: user).value,
    ],
)
@pytest.mark.parametrize(
    "put", [lambda kv, it: kv.put("ann", it), lambda kv, it: kv.put_many({"ann": it})]
)
@pytest.mark.parametrize("handle", [lambda kv: kv, lambda kv: kv.collection("c")])
def test_the_read_of_a_session_counts(sim, memory, read, put, handle):
    older, newer = map(handle, handles(sim))
    newer.put("ann", STORED)
    user = moved(read(older))
    for _ in range(2):
        put(older, user)
        assert newer["ann"] == MOVED


def test_a_read_through_another_handle_counts(sim):
    older, newer = handles(sim)
    older.get("ann")
    newer.put("ann", STORED | {"phone": "456"})
    found = sim.client("older").bucket("siblings").get("ann")
    older.put("ann", User("Rome"))
    assert newer["ann"] == BARE | {"phone": "456"}
    older.put("ann", User("Rome"), context=found.context | newer.get("ann").context)
    assert newer["ann"] == BARE | {"phone": "456"}


def test_the_async_client_keeps_them(sim, memory):
    _, newer = handles(sim)

    async def main():
        older = (await sim.client_async("older")).bucket("siblings", codec=User)
        found = await older.get("ann")
        await asyncio.create_task(older.put("ann", found.value, context=found.context))
        await older.put("ann", await older.get_value("ann"))
        await older.put_many({"ann": moved(found.value)})

    sim.run(main())
    assert newer["ann"] == MOVED


@pytest.mark.parametrize("with_context", [False, True])
def test_merged_siblings_keep_the_fields_of_each(sim, memory, with_context):
    older, newer = handles(sim, resolver=by_field({}))
    sim.client("third").bucket("siblings", codec=dynakv.json_codec).put("ann", BARE | {"age": 7})
    merged = older.get("ann").resolve()
    older.put("ann", merged.value, context=merged.context if with_context else None)
    assert newer["ann"] == BARE | {"age": 7, "phone": "123"}


@pytest.mark.parametrize(
    "replace_it",
    [
        lambda kv: kv.put("ann", User("Rome"), overwrite=True),
        lambda kv: kv.put_many({"ann": User("Rome")}, overwrite=True),
        lambda kv: kv.delete("ann"),
        lambda kv: kv.delete_many(["ann"]),
    ],
)
def test_a_delete_or_an_overwrite_keeps_none(sim, memory, replace_it):
    older, newer = handles(sim)
    older.get("ann")
    replace_it(older)
    older.put("ann", User("Rome"))
    assert newer["ann"] == BARE


def test_sessions_do_not_share_their_reads(sim):
    older, newer = handles(sim)
    older.get("ann")
    sim.client("blind").bucket("siblings", codec=User).put("ann", User("Rome"))
    assert sorted(newer.get("ann").values, key=len) == [BARE, STORED]


@pytest.mark.parametrize("write", ["update", "put"])
def test_a_field_can_be_retired(sim, write):
    older, newer = handles(sim, codec=dynakv.class_codec(User, keep_unknown_fields=False))
    older.get("ann")
    getattr(older, write)("ann", (lambda _: User("Rome")) if write == "update" else User("Rome"))
    assert newer["ann"] == BARE


def test_fields_that_cannot_be_placed_are_an_error(sim, memory):
    older, newer = handles(sim)
    renamed = replace(older["ann"], lines=[Line("green tea", 1)])
    with pytest.raises(dynakv.ConfigError, match=r"b'ann'.*lines\[\]\.gift"):
        older.put("ann", renamed)
    with pytest.raises(dynakv.ConfigError, match=r"lines\[\]\.gift"):
        older.update("ann", lambda _: renamed)
    with pytest.raises(dynakv.BatchError, match=r"^1 of 2 puts"):
        older.put_many({"ann": renamed, "bob": renamed})
    assert (newer["ann"], older["bob"]) == (STORED, renamed)


@pytest.mark.parametrize(
    "read", [lambda tx: tx.get_value("ann"), lambda tx: next(tx.range()).value]
)
def test_a_transaction_keeps_them_unless_it_deletes(sim, read):
    older, newer = (each.collection("c") for each in handles(sim, "strong"))
    newer.put("ann", STORED)

    def move(tx):
        tx.put("ann", read(tx))
        tx.put("ann", moved(read(tx)))

    def recreate(tx):
        read(tx)
        tx.delete("ann")
        tx.put("ann", User("Rome"))

    older.transact(move)
    assert newer["ann"] == MOVED
    older.transact(recreate)
    assert newer["ann"] == BARE


def test_a_remembered_put_needs_no_read(sim):
    older, _ = handles(sim)
    found = older.get("ann")
    before = len(sim.history)
    older.put("ann", found.value, context=found.context)
    older.put("ann", found.value)
    older.put("new", found.value)
    assert [each.verb for each in sim.history][before:] == ["put"] * 3


@pytest.mark.parametrize("seed", range(3))
def test_no_field_is_lost_with_more_data_than_the_memory_holds(sim, monkeypatch, seed):
    monkeypatch.setattr(read_memory, "_memory", read_memory.ReadMemory())
    monkeypatch.setattr(read_memory, "BYTES_MAX", 20_000)
    chance, (older, newer) = random.Random(seed), handles(sim)
    sizes = {f"k{number}": chance.choice([10, 1000, 30_000]) for number in range(40)}
    newer.put_many({key: {"city": "", "note": "x" * size} for key, size in sizes.items()})
    older.get_many(sizes)
    for step in range(150):
        key = chance.choice(list(sizes))
        context = older.get(key).context if chance.random() < 0.3 else None
        older.get_many(chance.sample(list(sizes), 3))
        older.put(key, User(str(step)), context=context)
        entries = read_memory._memory._entries.values()
        assert sum(len(raw) for raws in entries for raw in raws) <= 20_000
    stored = sim.client("reader").bucket("siblings").get_many(sizes)
    assert {key: len(json.loads(stored[key].value)["note"]) for key in sizes} == sizes


@dataclass
class Part:
    count: int
    sku: str


@dataclass
class Order:
    parts: list[Part]
    spares: dict[str, Part] = field(default_factory=dict)


def part(count, sku, tag):
    return {"count": count, "sku": sku, "tag": tag}


def edit_by(way, orders, edit):
    def edited(order):
        edit(order)
        return order

    if way == "update":
        orders.update("k", edited)
    elif way == "transaction":
        orders.transact(lambda tx: tx.put("k", edited(tx.get("k").value)))
    else:
        found = orders.get("k")
        orders.put("k", edited(found.value), context=found.context)


def swap(order):
    order.spares["a"], order.spares["b"] = order.spares["b"], order.spares["a"]


def move_to_spares(order):
    order.spares["a"] = order.parts.pop()


TEA, MILK, TWIN = part(1, "tea", "A"), part(2, "milk", "B"), part(1, "tea", "C")


@pytest.mark.parametrize("way", ["update", "context", "transaction"])
@pytest.mark.parametrize(
    ("old", "edit", "new"),
    [
        (([], {"a": TEA, "b": MILK}), swap, ([], {"a": MILK, "b": TEA})),
        (([MILK], {"a": TEA}), move_to_spares, ([], {"a": MILK})),
        (([TEA, TWIN], {}), lambda it: it.parts.pop(0), ([TWIN], {})),
        (
            ([TEA, TWIN], {}),
            lambda it: it.parts.insert(0, Part(5, "jam")),
            ([{"count": 5, "sku": "jam"}, TEA, TWIN], {}),
        ),
    ],
)
def test_a_record_that_moves_keeps_its_fields_or_nothing_is_written(sim, way, old, edit, new):
    orders, newer = (
        sim.client("app").bucket("strong", codec=it).collection("c")
        for it in (Order, dynakv.json_codec)
    )
    newer.put("k", {"parts": old[0], "spares": old[1]})
    if way == "update":  # it knows the objects
        edit_by(way, orders, edit)
    else:
        with pytest.raises(dynakv.ConfigError, match="tag"):
            edit_by(way, orders, edit)
    assert tuple(newer["k"].values()) == (new if way == "update" else old)


@pytest.mark.parametrize("way", ["update", "context", "transaction"])
def test_an_unchanged_item_keeps_its_fields_beside_a_similar_one(sim, way):
    orders, newer = (
        sim.client("app").bucket("strong", codec=it).collection("c")
        for it in (Order, dynakv.json_codec)
    )
    newer.put("k", {"parts": [TEA], "spares": {"a": TEA, "b": MILK}})

    def edit(order):
        order.parts.insert(0, Part(1, "jam"))
        order.spares["a"].count, order.spares["a"].sku = 2, "milk"

    edit_by(way, orders, edit)
    assert newer["k"] == {
        "parts": [{"count": 1, "sku": "jam"}, TEA],
        "spares": {"a": MILK | {"tag": "A"}, "b": MILK},
    }


def merge_in_place(siblings):
    first = siblings[0].value
    every = {each.count: each for sibling in siblings for each in sibling.value.parts}
    first.parts = [every[count] for count in sorted(every, reverse=True)]
    return first


@pytest.mark.parametrize("way", ["update", "context"])
def test_a_resolver_that_merges_in_place_keeps_the_fields_of_each_sibling(sim, way):
    jam = part(3, "jam", "D")
    for name, parts in {"coupon": [TEA, MILK], "phone": [TEA, jam]}.items():
        sim.client(name).bucket("siblings", codec=dynakv.json_codec).put(
            "k", {"parts": parts, "spares": {}, name: 1}
        )
    kv = sim.client("app")
    edit_by(way, kv.bucket("siblings", codec=Order, resolver=merge_in_place), lambda it: None)
    stored = kv.bucket("siblings", codec=dynakv.json_codec)["k"]
    assert stored == {"parts": [jam, MILK, TEA], "spares": {}, "coupon": 1, "phone": 1}


@pytest.mark.parametrize("read", [lambda kv: kv.get("ann"), lambda kv: kv.get_many(["ann"])])
def test_a_read_before_the_first_handle_of_a_class_counts(sim, read):
    newer = sim.client("newer").bucket("siblings", codec=dynakv.json_codec)
    newer.put("ann", STORED)
    kv = sim.client("older")
    read(kv.bucket("siblings"))
    kv.bucket("siblings", codec=User).put("ann", User("Rome"))
    assert newer["ann"] == BARE | {"phone": "123"}
