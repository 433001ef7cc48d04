"""Figures and reports show which writes conflict, in which fields, and what resolved them."""

import json
from dataclasses import dataclass
from xml.etree import ElementTree

import dynakv
import pytest
from dynakv import viz
from dynakv._values.differences import differing_paths, field_texts
from hypothesis import given
from hypothesis import strategies as st

LONG = {"customer": "a name that fills the first twenty characters"}


@dataclass
class Cart:
    customer: str
    items: list[str]


def boxes(figure):
    """Return the top, the left edge and the text of each write's box."""
    found = ElementTree.fromstring(figure.svg()).iterfind(".//{*}g[@class='version']")
    return [
        (float(it[1].get("y")), float(it[1].get("x")), " ".join(t.text or "" for t in it[3:]))
        for it in found
    ]


def words(figure):
    return " ".join(
        it.text or "" for it in ElementTree.fromstring(figure.svg()).iterfind(".//{*}text")
    )


@pytest.mark.parametrize("codec", [dynakv.json_codec, Cart])
def test_a_fork_and_a_join(codec):
    sim = dynakv.Simulation(3, seed=1)
    recorder, make = viz.Recorder(sim), Cart if codec is Cart else dict
    ann, bob = (
        recorder.watch(sim.client(it).bucket("carts", codec=codec), it) for it in ("ann", "bob")
    )
    ann.put("k", make(**LONG, items=[]))
    bob.get("k")
    ann.put("k", make(**LONG, items=["milk"]))
    bob.put("k", make(**LONG, items=["eggs"]))
    assert viz.versions(recorder).data()["differing_fields"] == ["items"]
    ann.get("k")
    ann.put("k", make(**LONG, items=["milk", "eggs"]))
    figure = viz.versions(recorder)
    first, left, right, last = boxes(figure)
    assert first[0] < left[0] == right[0] < last[0]
    assert left[1] < first[1] == last[1] < right[1]
    assert left[2].startswith("ann: put through n")
    assert 'items: ["milk"] sibling' in left[2]
    assert 'items: ["eggs"] sibling' in right[2]
    assert "ann and bob had not seen each other's write" in words(figure)
    assert "Resolved ann had seen both siblings" in words(figure)
    assert (
        'get {items: ["milk"]} | {items: ["eggs"]} (k in bucket carts)' in viz.timeline(sim).text()
    )


def test_an_old_sibling_stands_beside_the_newest_value():
    sim = dynakv.Simulation(3, seed=1)
    sim.client("ann").put("k", b"old")
    busy = sim.client()
    for number in range(20):
        busy.put("k", b"%d" % number)
    *_, one, other = boxes(viz.versions(sim.history))
    assert one[0] == other[0]
    assert "old sibling" in one[2] + other[2]
    assert "19 sibling" in one[2] + other[2]


def test_the_loser_of_an_lww_bucket_is_no_sibling():
    sim = dynakv.Simulation(3, seed=1, buckets={"b": {"conflict": "lww"}})
    recorder = viz.Recorder(sim)
    for name in ("ann", "bob"):
        (client := recorder.watch(sim.client(name).bucket("b"), name)).put("k", name.encode())
    assert "sibling" not in words(viz.versions(recorder))
    client.get("k")
    assert "sibling" not in words(viz.versions(recorder))


def test_long_lists_and_texts_show_where_they_differ():
    common = [f"item {number}" for number in range(50)]
    values = [{"a": [*common, end], "b": "x" * 99 + end} for end in ("milk", "eggs")]
    assert field_texts(values, differing_paths(values))[1] == [
        'a: [50 shared, "eggs"]',
        'b: …xxxxxxxxxxeggs"',
    ]


def test_each_conflict_has_its_own_fields():
    sim = dynakv.Simulation(3, seed=1)
    recorder = viz.Recorder(sim)
    clients = [
        recorder.watch(sim.client(it).bucket("b", codec=dynakv.json_codec), it) for it in "xy"
    ]
    for field in "ab":
        for number, client in enumerate(clients):
            client.put("k", {"a": 9, "b": 9, field: number})
        clients[0].get("k")
        clients[0].put("k", {"a": 9, "b": 9})
        clients[1].get("k")
    text = words(viz.versions(recorder))
    assert text.index("field a.") < text.index("a: 1") < text.index("field b.") < text.index("b: 1")


@pytest.mark.parametrize(
    "values",
    [
        [{"i": [*range(50), *end]} for end in ([7], [7, 7], [99])],
        [{"i": text} for text in ("a" * 100 + "X", "a" * 100 + "Y", "b")],
        [dict(zip("abcde", digits, strict=True)) for digits in ("00000", "11110", "11111")],
    ],
)
def test_values_that_differ_look_different(values):
    assert len(set(map(tuple, field_texts(values, differing_paths(values)[:3])))) == 3


_DOCUMENTS = st.dictionaries(
    st.sampled_from("abc"),
    st.recursive(
        st.none() | st.booleans() | st.integers(0, 2) | st.text(max_size=80),
        lambda inner: st.lists(inner, max_size=3) | st.dictionaries(st.sampled_from("abc"), inner),
        max_leaves=6,
    ),
)


@given(_DOCUMENTS, _DOCUMENTS)
def test_documents_differ_in_some_field_exactly_if_they_are_not_equal(one, other):
    paths = differing_paths([one, json.dumps(other).encode()])
    assert bool(paths) == (json.dumps(one, sort_keys=True) != json.dumps(other, sort_keys=True))
    assert [len(each) for each in field_texts([one, other], paths)] == [len(paths)] * 2


@pytest.mark.parametrize("odd", [b"\xff", b"[1]", b"[" * 100_000, b"", 7])
def test_values_that_are_no_records_have_no_fields(odd):
    assert differing_paths([b"{}", odd]) == []
