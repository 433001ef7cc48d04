"""`json_codec` stores only JSON, and keeps the order of dicts."""

import math

import dynakv
import pytest
from dynakv.resolvers import lww


@pytest.fixture
def docs(kv):
    return kv.bucket("default", codec=dynakv.json_codec, resolver=lww)


@pytest.mark.parametrize("number", [math.nan, math.inf, -math.inf])
def test_a_number_without_a_json_form_is_refused(kv, docs, key, number):
    typed = kv.bucket("typed")
    for write in (
        lambda: docs.put(key, {"mean": [number]}),
        lambda: docs.put(key, {number: 1}),
        lambda: docs.update(key, lambda _: number),
        lambda: typed.map(key, codec=dynakv.json_codec).put({"mean": number}),
        lambda: typed.set(key, codec=dynakv.json_codec).add(number),
    ):
        with pytest.raises(dynakv.ConfigError, match=key):
            write()
    assert key not in docs
    assert key not in typed


def test_stored_ones_still_read_merge_and_can_be_removed(cluster, kv, docs, key):
    for raw in b"[1]", b"[Infinity]":
        with cluster.client() as other:
            other.put(key, raw, w="all")
    assert docs.get_value(key, resolver=lambda it: max(each.value for each in it)) == [math.inf]
    kv.bucket("typed").set(key).add("NaN")
    assert kv.bucket("typed").set(key, codec=dynakv.json_codec).remove(math.nan) == 1


def test_dicts_keep_their_order_but_it_makes_no_conflict(cluster, kv, docs, key):
    docs.put(key, {"year": 1, "air": {"z": 1, "a": 2}})
    assert kv[key] == b'{"year":1,"air":{"z":1,"a":2}}'
    with cluster.client() as other:
        other.put(key, b'{"air":{"a":2,"z":1},"year":1}', w="all")
        other.bucket("default", codec=dynakv.json_codec).put(
            key, {"air": {"a": 2, "z": 1}, "year": 1}
        )
    assert not docs.get(key).in_conflict


def test_the_members_of_a_set_keep_their_bytes(kv, key):
    members = kv.bucket("typed").set(key, codec=dynakv.json_codec)
    kv.bucket("typed").set(key).add('{"a":1,"b":2}')
    assert {"b": 2, "a": 1} in members


@pytest.mark.parametrize(("one", "other"), [(1, "1"), (-1.5e30, "-1.5e+30"), (None, "null")])
def test_keys_that_would_collide_are_refused(docs, key, one, other):
    with pytest.raises(dynakv.ConfigError, match="two keys"):
        docs.put(key, [{one: "a", other: "b"}])
    docs.put(key, {one: "a", "other": "b"})
    assert docs[key] == {other: "a", "other": "b"}
