"""A value is read back as it was written, and `update` changes only what its function changed."""

import copy
import dataclasses
import json
import warnings

import dynakv
import pytest
from dynakv._values.classes import for_members
from dynakv.resolvers import by_field
from hypothesis import given, seed
from hypothesis import strategies as st

from tests.py.values.generated_classes import (
    KINDS,
    PROPERTY,
    SHAPES,
    alias_of,
    define,
    documents,
    plain,
)

EQUALITIES = st.sampled_from([None, True, False])


@pytest.fixture(scope="module")
def client():
    return dynakv.Simulation(3, seed=1).client()


def bytes_of_release_4(kind, value, codec):
    if kind == "struct":
        return pytest.importorskip("msgspec").json.encode(value, order="deterministic")
    if kind == "dataclass":
        form = {"ensure_ascii": False, "separators": (",", ":"), "sort_keys": True}
        return json.dumps(json.loads(codec.encode(value)), **form).encode()
    return pytest.importorskip("pydantic").TypeAdapter(type(value)).dump_json(value)


@pytest.mark.parametrize("kind", KINDS)
@seed(1)
@PROPERTY
@given(data=st.data(), shape=SHAPES, equal=EQUALITIES)
def test_dicts_keep_their_order_and_members_their_bytes(kind, data, shape, equal):
    codec = dynakv.class_codec(define(kind, shape, equal=equal))
    value = codec.decode(json.dumps(data.draw(documents(shape))).encode())
    assert plain(shape, codec.decode(codec.encode(value))) == plain(shape, value)
    member = for_members(codec).encode(value)
    assert member == bytes_of_release_4(kind, value, codec)


def changed(draw, shape, value, document, rename):
    """Return the value with one change, made in place or in a copy, and make it in the JSON too."""
    kind, inner = shape
    if kind != "record" and (not document or not isinstance(inner, tuple) or draw(st.booleans())):
        if document:
            key = draw(st.sampled_from(range(len(document)) if kind == "list" else list(document)))
            del value[key], document[key]
        if kind == "list":
            value.reverse()
            document.reverse()
        return value
    keys = range(len(document)) if kind == "list" else list(inner if kind == "record" else document)
    key = draw(st.sampled_from(keys))
    if kind != "record":
        # An item of a list is recognised by its identity.
        part = value[key] if kind == "list" else copy.copy(value[key])
        value[key] = changed(draw, inner, part, document[key], rename)
    elif inner[key] in (int, str):
        setattr(value, key, inner[key](100))
        document[rename(key)] = inner[key](100)
    elif isinstance(inner[key], tuple):
        part = copy.copy(getattr(value, key))
        setattr(value, key, changed(draw, inner[key], part, document[rename(key)], rename))
    return value


def without_unknown(document):
    if isinstance(document, dict):
        return {key: without_unknown(part) for key, part in document.items() if key != "new"}
    return [without_unknown(part) for part in document] if isinstance(document, list) else document


@pytest.mark.parametrize("kind", KINDS)
@seed(1)
@PROPERTY
@given(data=st.data(), shape=SHAPES, equal=EQUALITIES, aliases=st.booleans(), keeps=st.booleans())
def test_an_update_changes_only_what_its_function_changed(
    client, kind, data, shape, equal, aliases, keeps
):
    rename = alias_of if aliases and kind != "dataclass" else str
    document = data.draw(documents(shape, rename, unknown=True))
    knows_aliases = kind == "struct" or "My" in json.dumps(document)
    client.put("k", json.dumps(document).encode(), overwrite=True)
    cls = define(kind, shape, aliases=aliases, equal=equal)
    bucket = client.bucket("default", codec=dynakv.class_codec(cls, keep_unknown_fields=keeps))
    with warnings.catch_warnings():
        warnings.filterwarnings("ignore", ".*expects its alias")
        written = rename if knows_aliases else str
        bucket.update("k", lambda value: changed(data.draw, shape, value, document, written))
    expected = document if keeps else without_unknown(document)
    assert json.loads(client["k"]) == expected


def merge_of(shape):
    parts = shape[1].items()
    nested = {name: it for name, it in parts if isinstance(it, tuple) and it[0] == "record"}
    return by_field({name: merge_of(it) for name, it in nested.items()})


@pytest.mark.parametrize("kind", KINDS)
@seed(1)
@PROPERTY
@given(data=st.data(), shape=SHAPES, equal=EQUALITIES, aliases=st.booleans())
def test_a_class_is_merged_by_its_stored_fields(client, kind, data, shape, equal, aliases):
    rename = alias_of if aliases and kind != "dataclass" else str
    olds = data.draw(st.lists(documents(shape, rename), min_size=2, max_size=3))
    client.delete("k", overwrite=True)
    for old in olds:
        with dynakv.session_scope():
            client.put("k", json.dumps(old).encode())

    def overlay(shape, olds):
        merged = {key: part for old in olds for key, part in old.items()}
        for name, it in shape[1].items():
            if isinstance(it, tuple) and it[0] == "record":
                merged[rename(name)] = overlay(it, [old[rename(name)] for old in olds])
        return merged

    cls = define(kind, shape, aliases=aliases, equal=equal)
    bucket = client.bucket("default", codec=cls, resolver=merge_of(shape))
    expected = bucket.codec.decode(json.dumps(overlay(shape, olds)).encode())
    assert plain(shape, bucket["k"]) == plain(shape, expected)
    bucket.update("k", lambda value: value)
    (stored,) = bucket.get("k").values
    assert plain(shape, stored) == plain(shape, expected)


@pytest.mark.parametrize("kind", KINDS)
def test_siblings_that_differ_in_order_are_one(kv, key, kind):
    cls = define(kind, ("record", {"ranks": ("dict", int), "tags": frozenset[int]}))
    boards = kv.bucket("default", codec=cls)
    for order, tags, ttl in ("za", [0, 8], 900), ("az", [8, 0], 600):
        with dynakv.session_scope():
            board = cls(ranks=dict.fromkeys(order, 1), tags=frozenset(tags))
            boards.put(key, board, ttl=ttl, w="all")
    assert len(kv.get(key).siblings) == 2
    found = boards.get(key)
    assert (found.in_conflict, list(found.value.ranks)) == (False, ["z", "a"])
    kv.put(key, b"next", context=found.siblings[0].context, w="all")
    assert kv.get(key).values == [b"next"]


def test_a_set_of_dataclasses_keeps_its_order():
    point = dataclasses.make_dataclass("Point", [("y", int), ("x", int)], frozen=True)
    path = dataclasses.make_dataclass("Path", [("points", frozenset[point])])
    raw = dynakv.class_codec(path).encode(path(frozenset({point(1, 2), point(2, 1)})))
    assert raw == b'{"points":[{"x":2,"y":1},{"x":1,"y":2}]}'
