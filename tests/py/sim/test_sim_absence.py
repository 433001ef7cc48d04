"""A result that cannot show that it is sloppy reports an absence only for R owners."""

import asyncio

import dynakv
import pytest

KINDS = ["siblings", "lww", "crdt"]


def item_or_none(kv, key):
    try:
        return kv[key]
    except dynakv.NotFound:
        return None


QUESTIONS = [lambda kv, key: kv.get_value(key), lambda kv, key: key in kv, item_or_none]


@pytest.fixture
def sim():
    return dynakv.Simulation(5, seed=1, buckets={it: {"conflict": it} for it in KINDS})


def isolate_one_owner(sim, bucket):
    """Leave the reader with one owner of "k" and one fallback."""
    owners = sim.where("k", bucket=bucket)
    others = [node for node in range(5) if node not in owners]
    sim.client("writer"), sim.client("reader")
    sim.partition([*owners[:2], others[0], "writer"], [owners[2], others[1], "reader"])
    sim.run_for(15)
    return sim.client("writer").bucket(bucket), sim.client("reader").bucket(bucket)


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("question", QUESTIONS)
@pytest.mark.parametrize("history", ["never written", "deleted", "expired"])
def test_one_owner_cannot_report_an_absence(sim, kind, question, history):
    earlier = sim.client("writer").bucket(kind)
    if history != "never written":
        earlier.put("k", b"old", w="all", ttl=1 if history == "expired" else None)
    if history == "deleted":
        earlier.delete("k", w="all")
    writer, reader = isolate_one_owner(sim, kind)
    writer.put("k", b"revoked")
    begun = sim.now
    with pytest.raises(dynakv.QuorumError, match="confirm that the key is absent"):
        question(reader, "k")
    assert sim.now - begun <= 5
    found = reader.get("k")
    assert (bool(found), found.strict) == (False, False)
    assert reader.get_value("k", r=1) is None
    sim.heal()
    sim.run_for(10)
    assert question(reader, "k")


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("question", QUESTIONS)
def test_one_owner_serves_a_value(sim, kind, question):
    sim.client("writer").bucket(kind).put("k", b"v", w="all")
    assert question(isolate_one_owner(sim, kind)[1], "k")


def test_the_async_client_does_the_same(sim):
    isolate_one_owner(sim, "default")[0].put("k", b"revoked")

    async def main():
        return await (await sim.client_async("reader")).get_value("k")

    with pytest.raises(dynakv.QuorumError):
        sim.run(main())


@pytest.mark.parametrize("has_other", [False, True])
def test_one_owner_cannot_report_a_missing_member_or_field(sim, has_other):
    tags = sim.client("writer").bucket("crdt")
    if has_other:
        tags.map("k").put({"old": b""}, w="all")
    writer, reader = isolate_one_owner(sim, "crdt")
    writer.map("k").put({"new": b"1"})
    fields = reader.map("k")
    questions = [lambda: "new" in fields, lambda: fields.get("new")]
    if has_other:
        assert (fields.get("old"), "old" in fields, fields.size()) == (b"", True, 1)
    else:
        questions += [fields.get, fields.size, reader.counter("k").get, reader.set("k").get]
    for question in questions:
        with pytest.raises(dynakv.QuorumError):
            question()


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("fault", ["kill", "pause", "disk_full"])
def test_with_one_node_down_nothing_fails(sim, kind, fault):
    keys = [f"k{number}" for number in range(60)]
    writer = sim.client("writer").bucket(kind)
    writer.put_many(dict.fromkeys(keys[:40], b"v"), w="all")
    getattr(sim, fault)(0)
    writer.delete_many(keys[:20])  # fallbacks now hold tombstones
    sim.run_for(2)

    async def main():
        reader = (await sim.client_async("reader")).bucket(kind)
        return await asyncio.gather(*map(reader.get_value, keys))

    expected = [None] * 20 + [b"v"] * 20 + [None] * 20
    assert sim.run(main()) == [writer.get_value(key) for key in keys] == expected
