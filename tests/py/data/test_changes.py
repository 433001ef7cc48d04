"""patch, touch, and an update that deletes."""

import asyncio
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta

import dynakv
import msgspec
import pydantic
import pytest
from dynakv import DELETE, viz
from dynakv.resolvers import lww, union

KINDS = ["siblings", "lww", "crdt", "strong"]
BUCKETS = {kind: {"conflict": kind} for kind in KINDS}
PLACES = [(kind, None) for kind in KINDS] + [(kind, "part") for kind in KINDS if kind != "lww"]


@dataclass(frozen=True)
class Plain:
    city: str
    age: int


class Model(pydantic.BaseModel):
    city: str
    age: int


class Struct(msgspec.Struct, frozen=True):
    city: str
    age: int


@pytest.fixture
def sim():
    return dynakv.Simulation(3, seed=1, buckets=BUCKETS)


def handle(client, kind, collection=None, **options):
    bucket = client.bucket(kind, **{"codec": dynakv.json_codec} | options)
    return bucket.collection(collection) if collection else bucket


@pytest.mark.parametrize(("kind", "collection"), PLACES)
def test_patch_keeps_the_other_fields_and_the_expiry(sim, kind, collection):
    users = handle(sim.client(), kind, collection)
    users.put("ann", {"city": "Oslo", "tags": ["a"]}, ttl=60)
    expires_at = users.get("ann").expires_at
    patched = handle(sim.client("other"), kind, collection).patch("ann", {"city": None, "age": 3})
    assert patched.value == users["ann"] == {"city": None, "tags": ["a"], "age": 3}
    assert users.get("ann").expires_at == expires_at
    users.patch("ann", {}, ttl=None)
    assert users.get("ann").expires_at is None
    with pytest.raises(dynakv.NotFound):
        users.patch("bob", {"city": "Rome"})
    assert "bob" not in users


def test_patch_keeps_the_digits_of_other_numbers(sim):
    raw = sim.client().bucket("siblings")
    raw.put("k", b'{"price":0.12345678901234567890123,"big":1e999,"n":1}')
    handle(sim.client(), "siblings").patch("k", {"n": 2})
    assert raw["k"] == b'{"price":0.12345678901234567890123,"big":1e999,"n":2}'


@pytest.mark.parametrize("cls", [Plain, Model, Struct])
def test_patch_of_a_class_is_validated_and_keeps_unknown_fields(sim, cls):
    documents, users = handle(sim.client(), "siblings"), handle(sim.client(), "siblings", codec=cls)
    documents.put("ann", {"city": "Oslo", "age": 3, "phone": "1"})
    assert users.patch("ann", {"age": 4}).value == cls(city="Oslo", age=4)
    for fields, words in ({"town": "Rome"}, "'town' is not a field"), ({"age": "old"}, "age"):
        with pytest.raises(dynakv.ConfigError, match=words):
            users.patch("ann", fields)
    assert documents["ann"] == {"city": "Oslo", "age": 4, "phone": "1"}


def test_patch_refuses_what_is_not_a_record(sim):
    values = handle(sim.client(), "siblings")
    values.put_many({"list": [1], "null": None, "record": {}})
    for key in "list", "null":
        with pytest.raises(dynakv.WrongType, match="changes records"):
            values.patch(key, {"a": 1})
    with pytest.raises(dynakv.WrongType, match="json_codec"):
        sim.client().bucket("siblings").patch("record", {"a": 1})
    for fields in [("a", 1)], {1: 2}:
        with pytest.raises(dynakv.ArgumentTypeError, match="fields must be a dict"):
            values.patch("record", fields)


def test_patch_merges_siblings_or_raises(sim):
    for name, city in ("a", "Oslo"), ("b", "Rome"):
        handle(sim.client(name), "siblings").put("ann", {"city": city, "age": 3})
    users = handle(sim.client(), "siblings")
    with pytest.raises(dynakv.SiblingsError):
        users.patch("ann", {"age": 4})
    users.patch("ann", {"age": 4}, resolver=lww)
    assert users.get("ann").values == [{"city": "Rome", "age": 4}]


@pytest.mark.parametrize("kind", KINDS)
def test_concurrent_patches_keep_every_field(sim, kind):
    async def main():
        clients = [handle(await sim.client_async(f"c{i}"), kind) for i in range(6)]
        await clients[0].put("k", {})
        await asyncio.gather(*(it.patch("k", {str(i): i}) for i, it in enumerate(clients)))
        return await clients[0].get_value("k")

    assert sim.run(main()) == {str(i): i for i in range(6)}


@pytest.mark.parametrize(("kind", "collection"), [it for it in PLACES if it[0] in KINDS[2:]])
def test_touch_sets_the_expiry_of_any_type_and_revives_nothing(sim, kind, collection):
    keys = handle(sim.client(), kind, collection)
    keys.put_many({"value": 1, "deleted": 1, "expired": 1}, ttl=5)
    keys.counter("counter").add(2, ttl=5)
    keys.set("set").add("a", ttl=5)
    keys.delete("deleted")
    assert all(keys.touch(key, ttl=timedelta(minutes=1)) for key in ("value", "counter", "set"))
    sim.run_for(10)
    for key in "deleted", "expired", "missing":
        assert keys.touch(key, ttl=60) is False
        assert key not in keys
    assert [keys.get(key).data for key in ("value", "counter", "set")] == [1, 2, {b"a"}]
    keys.touch("value", None)
    at = datetime.fromtimestamp(round(sim.time()) + 500, UTC)
    keys.touch("counter", at)
    sim.run_for(60)
    assert (keys["value"], keys.get("counter").expires_at, "set" in keys) == (1, at, False)


def test_touch_beside_a_delete_leaves_the_key_deleted(sim):
    keys = handle(sim.client(), "crdt")
    keys.put("k", 1, ttl=60, w="all")
    one, two = (handle(sim.client(name, via=via), "crdt") for name, via in (("a", 0), ("b", 1)))
    sim.partition([0, "a"], [1, 2, "b"])
    sim.run_for(10)
    two.delete("k")
    assert one.touch("k", ttl=600, r=1, w=1)
    sim.heal()
    sim.run_for(30)
    assert not keys.get("k", r="all").exists


@pytest.mark.parametrize("kind", ["siblings", "lww"])
def test_touch_elsewhere_names_update(sim, kind):
    keys = handle(sim.client(), kind)
    keys.put("k", 1)
    with pytest.raises(dynakv.ConfigError, match=r"update\(key, .*ttl="):
        keys.touch("k", ttl=60)
    assert keys.get("k").ttl is None


@pytest.mark.parametrize(("kind", "collection"), PLACES)
def test_an_update_deletes_only_what_it_has_read(sim, kind, collection):
    jobs, rival = (handle(sim.client(name), kind, collection) for name in "ab")
    jobs.put("job", "done")
    seen = []

    def drop_if_done(state):
        seen.append(state)
        if len(seen) == 1:
            rival.put("job", "again", overwrite=True)
        return DELETE if state == "done" else state

    assert jobs.update("job", drop_if_done).value == "again"
    assert seen == ["done", "again"]
    gone = jobs.update("job", lambda _: DELETE)
    assert (gone.exists, "job" in rival) == (False, False)
    jobs.put("job", "new", context=gone.context)
    assert rival.get("job").values == ["new"]
    assert not jobs.update("missing", lambda _: DELETE).exists


@pytest.mark.parametrize("options", [{"resolver": union}, {"allow_stale": True}])
def test_a_delete_never_skips_its_condition(sim, options):
    lists, rival = (handle(sim.client(name), "siblings") for name in "ab")
    lists.put("k", [0], w="all")

    def delete_beside_a_write(old):
        rival.update("k", lambda items: [*items, len(items)])
        return DELETE

    with pytest.raises(dynakv.ConditionFailed):
        lists.update("k", delete_beside_a_write, attempts=2, **options)
    sim.run_for(1)
    sim.crash(1)
    sim.crash(2)
    for key in "k", "unknown here":
        with pytest.raises((dynakv.QuorumError, dynakv.RequestTimeout)):
            lists.update(key, lambda _: DELETE, w=1, **options)
    assert lists.get("k", r=1).values == [[0, 1, 2]]


@pytest.mark.parametrize("kind", KINDS)
def test_of_concurrent_updates_one_takes_the_value(sim, kind):
    async def take(jobs):
        taken = []

        async def pop(job):
            taken[:] = [job]
            return DELETE

        await jobs.update("job", pop)
        return taken[0]

    async def main():
        clients = [handle(await sim.client_async(f"c{i}"), kind) for i in range(5)]
        await clients[0].put("job", "print")
        if kind in ("crdt", "strong"):
            assert await clients[0].touch("job", ttl=60)
        return await asyncio.gather(*map(take, clients))

    assert [job for job in sim.run(main()) if job] == ["print"]


def test_a_recorder_sees_the_delete_of_an_update(sim):
    recorder = viz.Recorder(sim)
    keys = recorder.watch(handle(sim.client(), "siblings"), "a")
    keys.put("k", 1)
    keys.update("k", lambda _: DELETE)
    assert [each.verb for each in recorder] == ["put", "get", "delete"]


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("lost_for", [0.05, 1.0, 60])
def test_a_delete_whose_reply_is_lost_never_runs_the_function_again(sim, kind, lost_for):
    jobs, seen = handle(sim.client("a"), kind), []
    jobs.put("job", "print")

    def pop(job):
        seen.append(job)
        sim.partition([0, 1, 2], "a", one_way=True)
        sim.at(sim.now + lost_for, sim.heal)
        return DELETE

    failure = None
    try:
        jobs.update("job", pop)
    except dynakv.DynakvError as error:
        failure = error
    assert failure is None or failure.in_doubt
    sim.run_for(70)
    assert (seen, "job" in jobs) == (["print"], False)
