"""`by_field` keeps concurrent changes to different fields."""

import contextlib
import dataclasses
import itertools
import json
import pickle
import random
import urllib.request
from dataclasses import dataclass, field, replace

import dynakv
import msgspec
import numpy as np
import pydantic
import pytest
from dynakv import _core
from dynakv._values import read_memory, stamping
from dynakv.resolvers import by_field, union
from dynakv.testing import check_resolver

OLD = {"city": "Oslo", "phone": "1"}
MOVED, CALLED = OLD | {"city": "Rome"}, OLD | {"phone": "2"}
BOTH = {"city": "Rome", "phone": "2"}


@pytest.fixture
def sim():
    buckets = {kind: {"conflict": kind} for kind in ("lww", "crdt", "strong")}
    return dynakv.Simulation(3, seed=1, buckets=buckets)


@pytest.fixture(params=["remembered", "evicted"])
def memory(request, monkeypatch):
    monkeypatch.setattr(read_memory, "_memory", read_memory.ReadMemory())
    if request.param == "evicted":
        monkeypatch.setattr(read_memory, "BYTES_MAX", 0)


def handle(sim, name, codec=dynakv.json_codec, resolver=None, bucket="people"):
    return sim.client(name).bucket(bucket, codec=codec, resolver=resolver or by_field({}))


def plain(sim, name="plain", codec=dynakv.json_codec):
    return sim.client(name).bucket("people", codec=codec)


def merged(sim, old, *changes, **options):
    """Have a writer for each change read the record, and then write in that order."""
    handle(sim, "first", **options).put("ann", old)
    writers = [handle(sim, f"writer {number}", **options) for number in range(len(changes))]
    values = [each["ann"] for each in writers]
    for writer, value, change in zip(writers, values, changes, strict=True):
        sim.run_for(0.01)
        writer.put("ann", change(value) if callable(change) else change)
    reader = handle(sim, "reader", **options)
    result = reader["ann"]
    assert (
        reader.update("ann", lambda value: value).siblings[0].raw
        == reader.get("ann").siblings[0].raw
    )
    return result


@pytest.mark.parametrize("collection", [None, "friends"])
@pytest.mark.parametrize("way", ["context", "session", "put_many"])
@pytest.mark.parametrize("is_first_stamped", [True, False])
def test_both_writers_keep_their_change(sim, memory, way, collection, is_first_stamped):
    def within(bucket):
        return bucket.collection(collection) if collection else bucket

    one, two = (within(handle(sim, name)) for name in "ab")
    (one if is_first_stamped else within(plain(sim))).put("ann", OLD)
    reads = one.get("ann"), two.get_many(["ann"])["ann"]
    for writer, read, value in zip((one, two), reads, (MOVED, CALLED), strict=True):
        if way == "put_many":
            with pytest.warns() if writer is two else contextlib.nullcontext():
                writer.put_many({"ann": value})
        else:
            writer.put("ann", value, context=read.context if way == "context" else None)
        sim.run_for(1)
    assert one["ann"] == BOTH
    assert sorted(each.raw for each in one.get("ann").siblings) == [
        json.dumps(each, separators=(",", ":")).encode() for each in (CALLED, MOVED)
    ]
    assert {each.content_type for each in one.get("ann").siblings} == {"application/json"}


def test_the_asyncio_client_stamps_too(sim):
    async def main():
        one, two = [
            (await sim.client_async(name)).bucket(
                "people", codec=dynakv.json_codec, resolver=by_field({})
            )
            for name in "ab"
        ]
        await one.put("ann", OLD | {"age": 1})
        read = await two.get("ann")
        await one.put("ann", MOVED | {"age": 1})
        await one.patch("ann", {"age": 2})
        await two.put("ann", CALLED | {"age": 1}, context=read.context)
        return await one.get_value("ann")

    assert sim.run(main()) == BOTH | {"age": 2}


@pytest.mark.parametrize("is_first_stamped", [True, False])
def test_a_put_is_compared_with_what_its_session_wrote(sim, memory, is_first_stamped):
    one, two = handle(sim, "a"), handle(sim, "b")
    (one if is_first_stamped else plain(sim, "a")).put("ann", OLD)
    two.update("ann", lambda old: old | {"city": "Rome"})
    sim.run_for(1)
    one.put("ann", CALLED)
    assert one["ann"] == BOTH


def test_the_later_change_of_one_field_wins(sim):
    assert merged(sim, OLD, OLD | {"city": "Zug"}, MOVED) == MOVED


@pytest.mark.parametrize("order", [1, -1])
def test_a_removal_is_a_change(sim, memory, order):
    assert merged(sim, OLD, *[{"phone": "1"}, CALLED][::order]) == {"phone": "2"}


def test_true_is_not_one(sim):
    old = {"flag": 1, "flags": [1], "phone": "1"}
    result = merged(sim, old, old | {"flag": True, "flags": [True]}, old | {"phone": "2"})
    assert json.dumps(result) == '{"flag": true, "flags": [true], "phone": "2"}'


def test_a_merge_writes_the_stamps_back(sim):
    one, two, late = (handle(sim, name) for name in "abc")
    one.put("ann", OLD | {"age": 1})
    reads = [each.get("ann") for each in (one, two, late)]
    late.put("ann", OLD | {"age": 2, "city": "Zug"}, context=reads[2].context)
    hidden = late.get("ann").siblings[0]
    sim.run_for(1)
    one.put("ann", MOVED | {"age": 1}, context=reads[0].context)
    two.put("ann", CALLED | {"age": 1}, context=reads[1].context)
    others = [each for each in one.get("ann").siblings if each.dot != hidden.dot]
    one.put("ann", by_field({})(others), context=others[0].context | others[1].context)
    assert len(one.get("ann").siblings) == 2
    assert one["ann"] == BOTH | {"age": 2}


def test_equal_values_are_one_sibling_with_the_stamps_of_all(sim):
    one, two, three = (handle(sim, name) for name in "abc")
    one.put("ann", OLD)
    two.get("ann"), three.get("ann")
    two.put("ann", MOVED)
    sim.run_for(1)
    one.put("ann", OLD | {"city": "Zug"})
    one.put("ann", OLD)
    sim.run_for(1)
    three.put("ann", OLD)
    assert len(one.get("ann").siblings) == 2
    assert one["ann"] == pickle.loads(pickle.dumps(one.get("ann"))).value == OLD
    two.delete(
        "ann", context=next(it for it in two.get("ann").siblings if it.value == MOVED).context
    )
    assert plain(sim)["ann"] == OLD
    assert len(sim.client().bucket("people").get("ann").siblings) == 1


@pytest.mark.parametrize("is_stamped", [True, False])
def test_a_blind_put_changes_the_fields_that_it_has_and_removes_none(sim, memory, is_stamped):
    one = handle(sim, "a")
    one.put("ann", OLD | {"age": 1})
    one.put("ann", MOVED | {"age": 1})
    sim.run_for(1)
    (handle(sim, "b") if is_stamped else plain(sim)).put("ann", {"city": "Zug", "phone": "3"})
    sim.run_for(1)
    one.put("ann", BOTH | {"age": 1})
    assert one["ann"] == {"city": "Zug", "phone": "2", "age": 1}


def test_patch_stamps_on_any_handle(sim):
    one = handle(sim, "a")
    one.put("ann", OLD)
    one.put("ann", CALLED)
    late = handle(sim, "b")
    late.get("ann")
    late.put("ann", CALLED | {"phone": "3"})
    sim.run_for(1)
    other = handle(sim, "c")
    other.get("ann")
    plain(sim).patch("ann", {"city": "Rome"})
    sim.run_for(1)
    other.put("ann", CALLED | {"phone": "4"})
    assert one["ann"] == {"city": "Rome", "phone": "4"}


def test_a_context_from_another_process_spares_the_changes_since_its_read(sim, monkeypatch):
    one = handle(sim, "a")
    old = OLD | {"age": 1, "nick": "a", "visits": 0, "note": ""}
    one.put("ann", old)
    one.patch("ann", {"age": 2})
    token = bytes(one.get("ann").context)
    one.update("ann", lambda it: {k: v for k, v in it.items() if k != "nick"} | {"new": 1})
    one.patch("ann", {"city": "Rome"})
    for visits in range(1, 30):
        one.patch("ann", {"visits": visits})
    monkeypatch.setattr(read_memory, "_memory", read_memory.ReadMemory())
    del old["note"]
    context = dynakv.Context.from_bytes(token)
    handle(sim, "b").put("ann", old | {"phone": "2", "age": 3}, context=context)
    assert one["ann"] == BOTH | {"age": 3, "new": 1, "visits": 29}


@pytest.mark.parametrize("first", [0, 40])
def test_contexts_from_other_processes_lose_no_change(sim, monkeypatch, request, first):
    monkeypatch.setattr(read_memory, "BYTES_MAX", 0)
    writers = [handle(sim, f"writer {number}") for number in range(3)]
    for seed in range(first, first + 40):
        print(f"seed {seed}; replay: pytest '{request.node.nodeid}'")
        generator, key, reads = random.Random(seed), str(seed), {}
        expected = {f"{writer}.{number}": 0 for writer in range(3) for number in range(5)}
        writers[0].put(key, expected)
        for step in range(1, 40):
            writer = generator.randrange(3)
            if (read := reads.pop(writer, None)) is None:
                reads[writer] = writers[writer].get(key)
                continue
            numbers = generator.sample(range(5), generator.choice([1, 1, 5]))
            change = {f"{writer}.{number}": step for number in numbers}
            expected |= change
            writers[writer].put(key, read.value | change, context=read.context)
        assert writers[0][key] == expected


def test_a_lost_read_may_have_missed_an_older_change(sim, monkeypatch):
    monkeypatch.setattr(read_memory, "BYTES_MAX", 0)
    cut_off, other = handle(sim, "a"), handle(sim, "b")
    context = cut_off.put("ann", OLD | {"age": 1}, w="all").context
    sim.partition([0, "a"], [1, 2, "b"])
    sim.run_for(15)
    cut_off.put("ann", MOVED | {"age": 1}, context=context, w=1, r=1)
    read = other.patch("ann", {"phone": "2"})
    sim.heal()
    sim.run_for(60)
    handle(sim, "c").update("ann", lambda value: value, r="all")
    other.put("ann", read.value | {"age": 2}, context=read.context)
    assert other["ann"] == BOTH | {"age": 2}


def test_a_lost_read_of_a_copied_record_can_change_its_stamped_fields(kv, key, monkeypatch):
    monkeypatch.setattr(read_memory, "BYTES_MAX", 0)
    source, copy = (
        kv.bucket(name, codec=dynakv.json_codec, resolver=by_field({})) for name in (key, f"{key}2")
    )
    source.put("ann", OLD)
    source.patch("ann", {"city": "Zug"})
    source.patch("ann", {"age": 1})
    kv.admin.copy_bucket(source.name, copy.name)
    read = copy.get("ann")
    copy.patch("ann", {"phone": "2"})
    copy.put("ann", read.value | {"city": "Rome"}, context=read.context)
    assert copy["ann"] == BOTH | {"age": 1}


NESTED = {"home": {"city": "Oslo", "zip": "1"}, "tags": ["a"]}


def at_home(**fields):
    return lambda old: old | {"home": old["home"] | fields}


def test_only_a_nested_by_field_merges_the_fields_of_a_field(sim):
    changes = at_home(city="Rome"), at_home(zip="2"), lambda old: old | {"tags": ["b"]}
    assert merged(sim, NESTED, *changes) == {"home": {"city": "Oslo", "zip": "2"}, "tags": ["b"]}
    resolver = by_field({"home": by_field({}), "tags": union})
    result = merged(sim, NESTED, *changes, resolver=resolver, bucket="nested")
    assert result == {"home": {"city": "Rome", "zip": "2"}, "tags": ["a", "b"]}


@pytest.mark.parametrize("nothing", [None, "unknown"])
def test_a_nested_record_can_be_replaced_by_another_kind_of_value(sim, nothing):
    resolver = by_field({"home": by_field({})})
    changes = at_home(zip="2"), lambda old: old | {"home": nothing}
    assert merged(sim, NESTED, *changes, resolver=resolver)["home"] == nothing
    result = merged(sim, NESTED, *changes[::-1], resolver=resolver, bucket="reversed")
    assert result["home"] == {"city": "Oslo", "zip": "2"}


def test_a_nested_record_that_was_removed_and_added_lacks_its_old_fields(sim):
    one, two = (handle(sim, name, resolver=by_field({"home": by_field({})})) for name in "ab")
    one.put("ann", NESTED)
    two.get("ann")
    one.put("ann", {"tags": ["a"]})
    one.put("ann", {"tags": ["a"], "home": {"town": "Zug"}})
    two.put("ann", NESTED | {"tags": []})
    assert one["ann"] == {"tags": [], "home": {"town": "Zug"}}


@dataclass
class Home:
    city: str = ""
    zip: str = ""


@dataclass
class Plain:
    home: Home | None = None
    phone: str = ""
    rooms: dict[int, str] = field(default_factory=dict)


class Model(pydantic.BaseModel, serialize_by_alias=True, validate_by_name=True):
    home: Home | None = pydantic.Field(None, alias="homeAddress")
    phone: str = pydantic.Field("", alias="phoneNumber")
    rooms: dict[int, str] = {}


class Struct(msgspec.Struct, rename="upper", omit_defaults=True):
    home: Home | None = None
    phone: str = ""
    rooms: dict[int, str] = {}


class Array(msgspec.Struct, array_like=True, tag=True):
    home: Home | None = None
    phone: str = ""
    rooms: dict[int, str] = {}


PICKLED = dynakv.Codec("pickle", "", pickle.dumps, pickle.loads)


@pytest.mark.parametrize("order", [1, -1])
@pytest.mark.parametrize(
    ("cls", "codec"), [(it, it) for it in (Plain, Model, Struct, Array)] + [(Plain, PICKLED)]
)
def test_classes(sim, memory, cls, codec, order):
    def person(city="Oslo", code="1", phone="1", rooms=None):
        return cls(home=Home(city, code), phone=phone, rooms=rooms or {1: "hall", 2: "bath"})

    changes = [
        person(city="Rome"),
        person(code="2"),
        person(phone=""),
        person(rooms={1: "hall"}),
        person(rooms={1: "den", 2: "bath"}),
    ]
    resolver = by_field({"home": by_field({}), "rooms": by_field({})})
    result = merged(sim, person(), *changes[::order], codec=codec, resolver=resolver)
    assert result == person("Rome", "2", "", {1: "den"})


@pytest.mark.parametrize(
    ("memory", "way"),
    [("remembered", "context"), ("remembered", "session"), ("evicted", "context")],
    indirect=["memory"],
)
@pytest.mark.parametrize("cls", [Plain, Model, Struct, Array])
def test_the_defaults_of_a_record_that_was_not_found_are_no_change(sim, memory, cls, way):
    writers = [handle(sim, name, cls) for name in "ab"]
    reads = [each.get("ann") for each in writers]
    for writer, read, value in zip(
        writers, reads, (cls(phone="2"), cls(home=Home("Rome"))), strict=True
    ):
        writer.put("ann", value, context=read.context if way == "context" else None)
        sim.run_for(1)
    assert writers[0]["ann"] == cls(home=Home("Rome"), phone="2")
    handle(sim, "blind", cls).put("ann", cls())
    assert writers[0]["ann"] == cls()


def test_an_update_that_reads_nothing_keeps_the_other_fields():
    sim = dynakv.Simulation(6, seed=1)
    people = handle(sim, "a", Plain)
    people.put("ann", Plain(Home("Oslo", "1"), "1"), w="all")
    owners = sim.where("ann", bucket="people")
    for owner in owners:
        sim.crash(owner)
    sim.run_for(15)
    handle(sim, "b", Plain).update(
        "ann", lambda old: replace(old or Plain(), phone="2"), allow_stale=True
    )
    for owner in owners:
        sim.restart(owner)
    sim.run_for(90)
    assert people.get("ann", r="all").value == Plain(Home("Oslo", "1"), "2")


@pytest.mark.parametrize("cls", [Plain, Model, Struct, Array])
def test_two_writers_create_one_nested_record(sim, cls):
    changes = cls(home=Home(city="Rome")), cls(home=Home(zip="2"))
    result = merged(sim, cls(), *changes, codec=cls, resolver=by_field({"home": by_field({})}))
    assert result == cls(home=Home("Rome", "2"))


def test_check_resolver_accepts_by_field_and_tests_its_resolvers():
    examples = [{"a": 1, "n": 1, "b": {"c": 1}}, {"a": 2, "n": 2}, {"a": 3, "n": 3, "b": {"d": 2}}]
    check_resolver(by_field({"b": by_field({})}), examples)
    with pytest.raises(AssertionError, match="by_field"):
        check_resolver(by_field({"n": lambda each: sum(it.value for it in each)}), examples)


def test_patch_stores_the_merged_value_of_other_fields(sim):
    for name, flag in (("a", True), ("b", 1), ("c", 1.0), ("d", True)):
        plain(sim, name).put("ann", {"flag": flag, name: 1})
        sim.run_for(1)
    for order in range(2):
        patched = handle(sim, "e").patch("ann", {"y": order})
        assert json.loads(patched.siblings[0].raw)["flag"] is True
        plain(sim, "f").put("ann", {"flag": 1})
        sim.run_for(1)
        plain(sim, "g").put("ann", {"flag": True, "z": 1})
    with pytest.raises(dynakv.ArgumentTypeError, match="cannot remove a field"):
        plain(sim).patch("ann", {"flag": dynakv.DELETE})


def test_a_class_and_plain_json_agree_on_names(sim):
    old = {"homeAddress": None, "phoneNumber": "1", "rooms": {}}
    as_json, as_class = handle(sim, "a"), handle(sim, "b", Model)
    as_json.put("ann", old)
    read = as_class["ann"]
    as_json.put("ann", old | {"phoneNumber": "2"})
    as_class.put("ann", read.model_copy(update={"rooms": {1: "den"}}))
    assert as_json["ann"] == old | {"phoneNumber": "2", "rooms": {"1": "den"}}
    assert as_class["ann"] == Model(phone="2", rooms={1: "den"})


def test_a_default_or_another_form_of_a_number_is_no_change(sim):
    @dataclass
    class Newer:
        price: float
        city: str
        is_vip: bool = False

    sim.client("raw").bucket("people").put("ann", b'{"price": 1, "city": "Oslo"}')
    one, two = handle(sim, "a", Newer), handle(sim, "b", Newer)
    first, second = one["ann"], two["ann"]
    one.put("ann", replace(first, price=2.5, is_vip=True))
    sim.run_for(1)
    two.put("ann", replace(second, city="Rome"))
    assert one["ann"] == Newer(2.5, "Rome", is_vip=True)


@pytest.mark.parametrize("way", ["update", "put"])
def test_an_older_class_merges_the_fields_that_it_lacks(sim, way):
    older = handle(sim, "older", dataclasses.make_dataclass("Older", [("city", str)]))
    one, two = handle(sim, "a"), handle(sim, "b")
    one.put("ann", OLD | {"nick": "a"})
    two.get("ann")
    one.put("ann", CALLED)
    two.put("ann", MOVED | {"nick": "a"})
    if way == "update":
        older.update("ann", lambda old: old)
    else:
        older.put("ann", older["ann"])
    assert plain(sim)["ann"] == BOTH


def test_an_extra_field_of_a_model_can_be_removed(sim):
    class Open(pydantic.BaseModel, extra="allow"):
        city: str

    changes = Open(city="Oslo"), Open(city="Rome", nick="a")
    assert merged(sim, Open(city="Oslo", nick="a"), *changes, codec=Open) == Open(city="Rome")


def test_arrays_in_a_record(sim):
    old = {"weights": np.zeros(5000), "phone": "1", "odd": float("nan")}
    weights = np.zeros(5000)
    weights[2500] = 1
    changes = old | {"weights": weights, "odd": 1.0}, old | {"phone": "2"}
    result = merged(sim, old, *changes, codec=PICKLED)
    assert (result["weights"].sum(), result["phone"], result["odd"]) == (1, "2", 1.0)


@pytest.mark.parametrize("extra", [0, 1])
def test_the_oldest_removals_are_forgotten_and_no_written_field_is(sim, extra):
    names = [str(number) for number in range(stamping.REMOVALS_MAX - 1 + extra)]
    one, two = handle(sim, "a"), handle(sim, "b")
    old = dict.fromkeys(["oldest", "kept", *names], 0)
    one.put("ann", old)
    two.get("ann")
    one.put("ann", dict.fromkeys(names, 0) | {"kept": 1})
    one.put("ann", {"kept": 1})
    two.put("ann", old | {"added": 1})
    assert one["ann"] == {"kept": 1, "added": 1} | ({"oldest": 0} if extra else {})


def test_stamps_beyond_their_limit_are_refused(sim):
    generator = random.Random(1)
    names = [generator.randbytes(32).hex() for _ in range(_core.STAMP_BYTES_MAX // 30)]
    one = handle(sim, "a")
    one.put("ann", dict.fromkeys(names, 0))
    one.patch("ann", dict.fromkeys(names[: len(names) // 2], 1))
    with pytest.raises(dynakv.ValueTooLarge, match="too many changed fields"):
        one.patch("ann", dict.fromkeys(names, 2))
    assert set(one["ann"].values()) == {0, 1}
    one.put("ann", dict.fromkeys(names, 2), overwrite=True)
    one.put("ann", {"only": 1})
    assert one["ann"] == {"only": 1}


@pytest.mark.parametrize("value", [[1], "text", None, json.loads('{"a":' * 200 + "1" + "}" * 200)])
def test_any_value_can_replace_a_record_and_be_replaced(sim, value):
    one = handle(sim, "a")
    for each in (OLD, value, OLD):
        one.put("ann", each)
        assert one["ann"] == each
    sim.client("raw").bucket("people").put("ann", b"\xff", overwrite=True)
    one.put("ann", MOVED, context=one.get("ann").context)
    assert one["ann"] == MOVED


@pytest.mark.parametrize("kind", ["lww", "crdt", "strong"])
def test_other_buckets_store_no_stamps(sim, kind):
    one = handle(sim, "a", bucket=kind)
    one.put("ann", OLD)
    one.patch("ann", {"city": "Rome"})
    (stored,) = one.get("ann").siblings
    assert (stored.value, stored.content_type, stored._stamps) == (MOVED, "application/json", b"")


def test_a_patch_beside_one_owner_needs_allow_stale():
    sim = dynakv.Simulation(5, seed=1)
    owners = sim.where("ann", bucket="people")
    other = next(node for node in range(5) if node not in owners)
    side = [owners[0], other]
    near, far = (
        sim.client(name, via=via).bucket("people", codec=dynakv.json_codec, resolver=by_field({}))
        for name, via in (("near", owners[0]), ("far", owners[1]))
    )
    near.put("ann", OLD, w="all")
    sim.partition([*side, "near"], ["far", *(node for node in range(5) if node not in side)])
    sim.run_for(10)
    far.patch("ann", {"city": "Rome"})
    with pytest.raises(dynakv.QuorumError):
        near.patch("ann", {"phone": "2"})
    near.patch("ann", {"phone": "2"}, allow_stale=True)
    absent = next(f"k{at}" for at in range(999) if sim.where(f"k{at}", bucket="people") == owners)
    with pytest.raises(dynakv.QuorumError):
        near.patch(absent, {"phone": "2"}, allow_stale=True)
    sim.heal()
    sim.run_for(30)
    assert far["ann"] == BOTH


def test_http_sees_no_stamps_and_its_put_changes_what_it_has():
    with dynakv.LocalCluster(1, storage="memory", http_api=True) as cluster:
        url = f"http://{cluster.http_addresses[0]}/v1/buckets/people/keys/ann"
        one, two = (
            cluster.client().bucket("people", codec=dynakv.json_codec, resolver=by_field({}))
            for _ in range(2)
        )
        one.put("ann", OLD)
        two.get("ann")
        one.put("ann", MOVED)
        two.put("ann", MOVED)
        with urllib.request.urlopen(url) as answer:
            assert answer.headers["Content-Type"] == "application/json"
            assert json.load(answer) == MOVED
        urllib.request.urlopen(urllib.request.Request(url, b'{"age": 3}', method="PUT")).close()
        assert one["ann"] == MOVED | {"age": 3}


def test_of_writes_in_quick_succession_the_later_wins(cluster, key):
    stamped, other, unstamped = (
        cluster.client(sessions=False).bucket(key, codec=dynakv.json_codec, resolver=resolver)
        for resolver in (by_field({}), by_field({}), None)
    )
    for number, writers in enumerate([*itertools.permutations((stamped, other, unstamped))] * 10):
        for turn, writer in enumerate(writers):
            writer.put(str(number), {"turn": turn})
        assert stamped[str(number)] == {"turn": 2}
