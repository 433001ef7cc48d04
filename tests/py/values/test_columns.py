"""Lists of records, which are compared and searched field by field."""

import copy
import json
from dataclasses import dataclass

import pytest
from dynakv._values import documents
from dynakv._values.classes import as_codec
from dynakv._values.read_back import first_difference
from hypothesis import given, seed, settings
from hypothesis import strategies as st

TEXTS = st.text(alphabet='%b"\\:,{}\0Na é\ud800', max_size=8) | st.just('{""\0NaN}')
JSON = st.recursive(
    st.none() | st.booleans() | st.integers() | st.floats() | TEXTS,
    lambda inner: st.lists(inner, max_size=4) | st.dictionaries(TEXTS, inner, max_size=4),
)


@dataclass
class Row:
    cells: list[list[int]]
    notes: dict[str, int]


@seed(1)
@settings(max_examples=200, deadline=None, database=None)
@given(JSON)
def test_a_document_is_written_as_it_was_read(value):
    text = json.dumps(value, ensure_ascii=False, separators=(",", ":"))
    raw = text.encode(errors="backslashreplace")
    assert documents.write(documents.parse(raw)) == raw


@pytest.mark.parametrize("count", [1, 3, 4, 9])
def test_every_difference_is_found_with_its_path(count):
    rows = [Row([[0] * j for j in range(i % 5)], {"a": 0, "b": 0}) for i in range(count)]
    assert first_difference(rows, copy.deepcopy(rows)) is None
    for i, row in enumerate(rows):
        for j, k in ((j, k) for j, cells in enumerate(row.cells) for k in range(len(cells))):
            read = copy.deepcopy(rows)
            read[i].cells[j][k] = 1
            assert first_difference(rows, read) == f"[{i}].cells[{j}][{k}]"
        for notes in {"a": 0, "b": 1}, {"a": 0}, {"a": 0, "c": 0}:
            read = copy.deepcopy(rows)
            read[i].notes = notes
            assert first_difference(rows, read) == f"[{i}].notes['b']"


def test_a_set_in_the_last_of_many_records_is_sorted():
    msgspec = pytest.importorskip("msgspec")
    item = msgspec.defstruct("Item", [("names", dict[str, int]), ("ids", set[int] | None)])
    items = [item({"b": 1, "a": 2}, None)] * 5 + [item({}, {64, 8, 1})]
    stored = json.loads(as_codec(list[item]).encode(items))
    assert (list(stored[0]["names"]), stored[-1]["ids"]) == (["b", "a"], [1, 8, 64])


@dataclass
class Part:
    weight: float
    name: str | None
    labels: list[str]


@dataclass
class Flat:
    weight: float
    labels: list[str]


@pytest.mark.parametrize("count", [3, 4, 9])
@pytest.mark.parametrize("make", [lambda i: Flat(i / 2, ["a"] * i), lambda i: Part(i, None, [])])
def test_a_list_of_records_is_stored_as_each_of_them_is(count, make):
    records = [make(i) for i in range(count)]
    one, many = as_codec(type(records[0])), as_codec(list[type(records[0])])
    assert many.encode(records) == b"[%b]" % b",".join(map(one.encode, records))
    assert many.decode(many.encode(records)) == records


@pytest.mark.parametrize("count", [3, 4, 9])
def test_a_misfit_among_many_records_is_named(count):
    codec, good = as_codec(list[Flat]), {"weight": 1, "labels": ["a"]}
    misfits = {
        r"labels\[1\]: expected str": good | {"labels": ["a", 1]},
        "labels: expected list": good | {"labels": "a"},
        "weight: expected float": good | {"weight": True},
        "weight: it is missing": {"labels": [], "other": 1},
    }
    for message, last in misfits.items():
        with pytest.raises(ValueError, match=rf"\[{count - 1}\]\.{message}"):
            codec.decode(json.dumps([good] * (count - 1) + [last]).encode())
    with pytest.raises(ValueError, match=rf"\[{count - 1}\]\.weight: inf has no JSON form"):
        codec.encode([Flat(0.5, [])] * (count - 1) + [Flat(float("inf"), [])])
