"""DataFrames and arrays."""

import asyncio
import io
import json
import pickle
import warnings
from dataclasses import dataclass
from decimal import Decimal

import dynakv
import numpy as np
import pandas as pd
import pytest
from dynakv import frames
from dynakv.frames import put_frame, to_frame
from dynakv.resolvers import by_field, lww
from dynakv.testing import check_resolver
from pandas.testing import assert_frame_equal


@pytest.fixture
def table(kv, key):
    return kv.bucket(key)


def random_frame(seed):
    random, rows = np.random.default_rng(seed), 40
    times = pd.to_datetime(random.integers(0, 2**61, rows) | 1)
    columns = {
        "int": random.integers(-(2**63), 2**63 - 1, rows),
        "nullable": pd.array(random.integers(2**53, 2**62, rows), dtype="Int64"),
        "float": random.normal(size=rows) * 10.0 ** random.integers(-300, 300, rows),
        "whole": random.integers(0, 9, rows).astype(float),
        "bool": random.random(rows) < 0.5,
        "maybe": pd.array(random.random(rows) < 0.5, dtype="boolean"),
        "text": random.choice(["", "007", "null", "Zürich\n", "2030-01-01"], rows),
        "naive": times,
        "aware": times.tz_localize("UTC"),
    }
    frame = pd.DataFrame(
        {name: columns[name] for name in random.permutation(list(columns)).tolist()}
    )
    for name in frame.columns.difference(["int", "bool"]):
        frame[name] = frame[name].mask(np.isin(np.arange(rows), random.integers(0, rows, 5)))
    keys = [
        np.arange(-5, rows - 5, dtype=np.int64),
        times,
        times.tz_localize("UTC"),
        [f"{i:03}" for i in range(rows)],
    ]
    return frame.set_axis(pd.Index(keys[seed % 4]))


@pytest.mark.parametrize("seed", range(12))
def test_a_frame_comes_back_equal(table, seed):
    frame = random_frame(seed)
    assert put_frame(table, frame) == len(frame)
    assert_frame_equal(to_frame(table.scan()).sort_index(), frame.sort_index(), check_exact=True)


def test_rows_are_plain_json_and_other_types_become_text(table):
    frame = pd.DataFrame(
        {
            "id": ["10001"],
            7: [np.array([1.5, np.nan])],
            "at": [pd.Timestamp("2030-01-31 12:00", tz="Europe/Oslo")],
            "price": [Decimal("1.10")],
            "kind": pd.Categorical(["a"]),
            "wait": [pd.Timedelta(days=1)],
        }
    )
    put_frame(table, frame, key="id", ttl=60)
    found = table.get("10001")
    assert (found.siblings[0].content_type, found.ttl > 0) == ("application/json", True)
    record = json.loads(found.value)
    assert record == {
        "id": "10001",
        "7": [1.5, None],
        "at": "2030-01-31T11:00:00+00:00",
        "price": "1.10",
        "kind": "a",
        "wait": "P1DT0H0M0S",
    }
    assert to_frame([found]).loc[10001, "at"] == frame["at"][0]
    assert to_frame([found], infer_types=False).to_dict("index") == {"10001": record}


@pytest.mark.parametrize(
    ("frame", "words"),
    [
        (pd.DataFrame({"a": [1, 2]}, index=[1, "1"]), "key b'1' twice"),
        (pd.DataFrame({"a": [1, 2]}, index=["x", None]), "neither missing nor empty"),
        (pd.DataFrame({"a": [1]}, index=pd.DatetimeIndex([None], tz="UTC")), "neither missing"),
        (pd.DataFrame({"a": [1]}, index=[0.5]), "keys must be"),
        (pd.DataFrame({"a": [1]}, index=[[1], [2]]), "several levels"),
        (pd.DataFrame([[1, 2]], columns=[1, "1"]), "two columns"),
        (pd.DataFrame({"a": [1, np.inf]}), "column 'a'.*key b'1'.*infinity"),
        (pd.DataFrame({"a": [1, b"x"]}), "no form for bytes"),
        (pd.DataFrame({"a": [1, {1: 2}]}), "keys are not text"),
        (pd.DataFrame({"a": ["x", "\ud800"]}, dtype=object), "b'1' cannot be encoded"),
        (pd.Series([1]), "to_frame"),
    ],
)
def test_a_frame_that_cannot_be_stored_writes_nothing(table, frame, words):
    with pytest.raises(dynakv.ConfigError, match=words):
        put_frame(table, frame)
    assert to_frame(table.scan()).empty


def test_a_class_checks_the_rows_and_its_instances_become_rows(kv, key):
    @dataclass
    class City:
        name: str
        size: int

    cities = kv.bucket(key, codec=City).collection("cities")
    with pytest.raises(dynakv.ConfigError, match="size"):
        put_frame(cities, pd.DataFrame({"name": ["Oslo", "Rome"], "size": [1, "large"]}))
    assert list(cities.range()) == []
    frame = pd.DataFrame({"name": ["Oslo", "Rome"], "size": [1, 2]})
    put_frame(cities, frame)
    assert_frame_equal(to_frame(cities.range(reverse=True)), frame[::-1])
    assert_frame_equal(to_frame(cities.get_many(["0", "missing", "1"])), frame)


def test_a_row_beyond_the_hard_limit_writes_nothing(table):
    with pytest.raises(dynakv.ValueTooLarge, match="row with key b'1'"):
        put_frame(table, pd.DataFrame({"a": ["x", "x" * (16 << 20)]}))
    assert to_frame(table.scan()).empty


def test_a_class_keeps_the_fields_that_it_lacks_and_further_columns_are_stored(kv, key):
    @dataclass
    class Older:
        n: int

    newer, older = kv.bucket(key, codec=dynakv.json_codec), kv.bucket(key, codec=Older)
    newer.put("a", {"n": 1, "new": 5})
    put_frame(older, to_frame(older.scan()) + 1)
    assert newer["a"] == {"n": 2, "new": 5}
    put_frame(older, pd.DataFrame({"n": [1], "more": [2]}, index=["b"]))
    assert newer["b"] == {"n": 1, "more": 2}


def test_editing_one_column_spares_concurrent_changes_to_others(cluster, key):
    one, two = (
        cluster.client().bucket(key, codec=dynakv.json_codec, resolver=by_field({})) for _ in "ab"
    )
    times = {"z": "2030-01-31T12:00:00Z", "ms": "2030-01-31T12:00:00.500"}
    one.put_many({"a": {"n": 1, "price": 10} | times, "b": {"n": 1, "price": 2.5, "note": "x"}})
    frame = to_frame(one.scan())
    change = {"price": 99, "note": "vip", "z": "2031-01-01T00:00:00Z", "ms": "2031"}
    two.patch("a", change)
    frame["n"] += 1
    with pytest.warns(dynakv.SiblingsWarning):
        put_frame(one, frame)
    assert two["a"] == {"n": 2} | change


def test_offsets_with_seconds_and_a_decimal_nan(table):
    at = pd.Series(pd.to_datetime(["1930-01-01", "2030-01-01"])).dt.tz_localize("Africa/Monrovia")
    put_frame(table, pd.DataFrame({"at": at, "price": [Decimal("NaN"), Decimal(1)]}))
    frame = to_frame(table.scan()).sort_index()
    assert (frame["at"].tolist(), frame["price"].isna().tolist()) == (at.tolist(), [True, False])


def test_siblings_are_resolved_or_raise_and_overwrite_avoids_them(cluster, key):
    frame = pd.DataFrame({"z": [1, 2, 3], "a": [4, 5, 6]})
    with cluster.client() as one, cluster.client() as two:
        put_frame(one.bucket(key), frame * 0)
        put_frame(two.bucket(key), frame, overwrite=True)
        assert_frame_equal(to_frame(two.bucket(key).scan()).sort_index(), frame)
        with pytest.warns(dynakv.SiblingsWarning):
            put_frame(one.bucket(key), frame[:1] * 7)
        with pytest.raises(dynakv.SiblingsError):
            to_frame(two.bucket(key).scan())
        merging = two.bucket(key, codec=dynakv.json_codec, resolver=by_field({}))
        merged = to_frame(merging.get_many(["0", "1", "2"]))
    assert merged.to_dict("list") == {"z": [7, 2, 3], "a": [28, 5, 6]}
    assert list(merged.columns) == ["z", "a"]


def test_a_failed_batch_stops_the_load_and_says_where(table, monkeypatch, capsys):
    monkeypatch.setattr(frames, "_BATCH_ROWS", 2)
    monkeypatch.setattr(frames, "_BAR_DELAY_S", 0)
    frame = pd.DataFrame({"text": ["a", "b", "c", "d" * (8 << 20), "e"]})
    with pytest.raises(dynakv.BatchError, match="first 2 of 5 rows") as raised:
        put_frame(table, frame)
    assert raised.value.in_doubt
    assert sorted(to_frame(table.scan()).index) == [0, 1, 2]
    assert "2/5" in capsys.readouterr().err


def test_both_functions_serve_the_asyncio_client(cluster, key):
    frame = pd.DataFrame({"a": [1.5, None]})

    async def main():
        async with await cluster.client_async() as client:
            assert await put_frame(client.bucket(key), frame) == 2
            return await to_frame(client.bucket(key).scan())

    assert_frame_equal(asyncio.run(main()).sort_index(), frame)


def test_values_that_are_not_records_fill_one_column(table):
    table.put_many({"a": b"1", b"\xff": b"2"})
    assert to_frame(table.scan()).sort_index().to_dict() == {"value": {b"a": b"1", b"\xff": b"2"}}


def test_first_attempts_name_the_way(kv, key):
    for codec in dynakv.bytes_codec, dynakv.json_codec:
        bucket = kv.bucket(key, codec=codec)
        with pytest.raises(dynakv.ArgumentTypeError, match="array_codec"):
            bucket.put("k", np.zeros(2))
        with pytest.raises(dynakv.ArgumentTypeError, match="put_frame"):
            bucket.put("k", pd.DataFrame())
        with pytest.raises(dynakv.ArgumentTypeError, match="put_frame"):
            bucket.put_many(pd.DataFrame({"ab": [1]}))


@pytest.mark.parametrize(
    "array",
    [
        np.arange(6, dtype=">f4").reshape(2, 3).T,
        np.array(5),
        np.zeros((0, 3)),
        np.array(["a", "ü"]),
        np.array([(1, "2030-01-01")], dtype=[("n", "i2"), ("at", "M8[s]")]),
    ],
)
def test_an_array_comes_back_equal_and_writable(kv, key, array):
    arrays = kv.bucket("arrays", codec=dynakv.array_codec)
    arrays.put(key, array)
    np.testing.assert_array_equal(arrays[key], array, strict=True)
    np.testing.assert_array_equal(np.load(io.BytesIO(kv.bucket("arrays")[key])), array)
    assert arrays.update(key, lambda old: old).value.flags.writeable


def test_the_array_codec_refuses_pickle_and_what_it_would_change():
    codec, pickled, huge = dynakv.array_codec, io.BytesIO(), io.BytesIO()
    for value in np.array([{}]), np.ma.masked_array([1], [True]), [1]:
        with pytest.raises(dynakv.ConfigError):
            codec.dump(value, b"k")
    np.save(pickled, np.array([{}]), allow_pickle=True)
    header = {"descr": "<f8", "fortran_order": False, "shape": (2**55,)}
    np.lib.format.write_array_header_1_0(huge, header)
    cut = codec.dump(np.zeros(9), b"k")[:-1]
    for raw in pickled.getvalue(), pickle.dumps(1), huge.getvalue(), cut, b"":
        with pytest.raises(dynakv.ConfigError, match="is not a NumPy array"):
            codec.load(raw, b"k")


def test_the_array_codec_reads_every_header_that_it_writes():
    codec = dynakv.array_codec
    wide, too_wide = (np.zeros(1, [(f"column {i}", "f8") for i in range(n)]) for n in (500, 20_000))
    assert codec.load(codec.dump(wide, b"k"), b"k").dtype == wide.dtype
    with (
        pytest.raises(dynakv.ConfigError, match="too many fields"),
        warnings.catch_warnings(action="ignore"),
    ):
        codec.dump(too_wide, b"k")
    for header in b"{'descr': (", b"{'descr': (), 'fortran_order': False, 'shape': ()}", b"{[]: 1}":
        with pytest.raises(dynakv.ConfigError, match="is not a NumPy array"):
            codec.load(b"\x93NUMPY\1\0" + len(header).to_bytes(2, "little") + header, b"k")


def test_check_resolver_compares_arrays():
    arrays = [np.array([1.0, np.nan]), np.array([2.0, 0.0]), np.array([0.0, 3.0])]
    check_resolver(lambda each: np.fmax.reduce([it.value for it in each]), arrays)
    check_resolver(lww, [{"vector": each} for each in arrays])
    with pytest.raises(AssertionError):
        check_resolver(lambda each: np.mean([it.value for it in each], axis=0), arrays)
    with pytest.raises(AssertionError):
        check_resolver(
            lambda each: np.concatenate([it.value for it in each]), [np.ones(1), np.ones(1)]
        )


def test_a_notebook_shows_a_short_table_of_many_results(table):
    items = {f"<{i}>": b"\x1b" + b"v" * 500 for i in range(3000)}
    for results in table.put_many(items), table.get_many(items), table.delete_many(items):
        html = results._repr_html_()
        assert "3,000 results" in html
        assert "&lt;0&gt;" in html
        assert "\x1b" not in html
        assert len(html) < 3000
        assert len(pickle.loads(pickle.dumps(results))) == 3000
    lost = table.put_many([("a", b""), ("a", b"")], if_absent=True)
    assert "2 results, of which 1 failed" in lost._repr_html_()
