"""put_many and get_many leave and find what the same calls one by one would."""

from __future__ import annotations

import asyncio
import pickle
import warnings
from collections.abc import Callable, Iterator
from typing import Any

import dynakv
import pytest

Many = Callable[..., list[Any]]


@pytest.fixture(params=["sync", "async", "simulated"])
def kv(request: pytest.FixtureRequest, cluster: dynakv.LocalCluster) -> Iterator[dynakv.Client]:
    """Yield a client of each kind; what an async one has written is read by a sync one."""
    if request.param == "simulated":
        yield dynakv.Simulation(nodes=3, seed=1).client()
        return
    with cluster.client() as client:
        if request.param == "async":
            client.put_many = lambda *items, **options: asyncio.run(  # type: ignore[method-assign]
                put_many_async(cluster, items, options)
            )
        yield client


async def put_many_async(
    cluster: dynakv.LocalCluster, items: Any, options: Any
) -> list[dynakv.PutResult | dynakv.DynakvError]:
    async with await cluster.client_async() as client:
        return await client.put_many(*items, **options)


def test_the_last_value_of_a_key_wins(kv: dynakv.Client, key: str) -> None:
    items = [(key, b"1"), (key + "b", b"b"), (key.encode(), b"2"), (bytearray(key.encode()), b"3")]
    wrote = kv.put_many(items)
    assert kv.get(key).values == [b"3"]
    assert kv.get(key + "b").values == [b"b"]
    names = [key.encode(), (key + "b").encode(), key.encode(), key.encode()]
    assert [each.key for each in wrote if isinstance(each, dynakv.PutResult)] == names


def test_only_the_first_value_of_an_absent_key_is_written(kv: dynakv.Client, key: str) -> None:
    kv.put(key, b"old")
    pairs = [(key, b"1"), (key + "b", b"2"), (key + "b", b"3")]
    there, wrote, late = kv.put_many(pairs, if_absent=True)
    assert isinstance(there, dynakv.ConditionFailed)
    assert there.result.value == b"old"
    assert isinstance(wrote, dynakv.PutResult)
    assert isinstance(late, dynakv.ConditionFailed)
    assert kv.get(key + "b").values == [b"2"]


def test_data_that_is_loaded_again(kv: dynakv.Client, key: str) -> None:
    names = [f"{key}/{i}" for i in range(300)]
    kv.put_many([(name, b"old") for name in names])
    with kv.session() as stranger:
        stranger.put_many([(name, b"new") for name in names], overwrite=True)
        assert all(each.values == [b"new"] for each in stranger.get_many(names).values())
    with kv.session() as stranger, pytest.warns(dynakv.SiblingsWarning) as told:
        stranger.put_many([(names[0], b"1"), (names[1], b"2"), (key, b"3")])
    assert "2 of 3 items" in str(told[0].message)
    assert "overwrite=True" in str(told[0].message)
    assert told[0].filename == __file__


def test_siblings_are_told_whoever_coordinates() -> None:
    with dynakv.LocalCluster(3) as cluster, cluster.client(via=0) as first:
        first.put_many([(f"k{i}", b"old") for i in range(10)])
        for node in range(3):
            with cluster.client(via=node) as other, pytest.warns(dynakv.SiblingsWarning) as told:
                other.put_many([(f"k{i}", b"%d" % node) for i in range(10)])
            assert "10 of 10 items" in str(told[0].message)


def test_a_session_loads_again_what_it_has_loaded(kv: dynakv.Client, key: str) -> None:
    with warnings.catch_warnings(), kv.session() as session:
        warnings.simplefilter("error")
        for value in (b"1", b"2", b"3"):
            session.put_many({f"{key}/{i}": value for i in range(300)})
        assert session.get(f"{key}/7").values == [b"3"]


def test_a_bucket_without_siblings_needs_no_warning(cluster: dynakv.LocalCluster, key: str) -> None:
    for value in (b"1", b"2"):
        with cluster.client() as client:
            client.bucket("votes").put_many({key: value})


def test_a_lifetime_for_all(kv: dynakv.Client, key: str, wait_until: Callable[..., None]) -> None:
    kv.put_many({key: b"1", key + "b": b"2"}, ttl=0.001)
    wait_until(lambda: not any(each.exists for each in kv.get_many([key, key + "b"]).values()))


def test_conditions_of_many_that_contradict(kv: dynakv.Client) -> None:
    with pytest.raises(dynakv.ConfigError, match="choose one"):
        kv.put_many({"k": b"v"}, overwrite=True, if_absent=True)


def test_results_are_found_by_text_and_remain_a_dict_of_bytes(kv, key):
    kv.put(f"{key}é", b"v")
    found = kv.get_many([f"{key}é"])
    stored = f"{key}é".encode()
    assert found[f"{key}é"] is found.get(f"{key}é") is found[stored]
    assert (f"{key}é" in found, "other" in found, found.get("other", 1)) == (True, False, 1)
    assert (list(found), found) == ([stored], {stored: found[stored]})
    with pytest.raises(KeyError, match="'other'"):
        found["other"]
    assert pickle.loads(pickle.dumps(found)).copy().pop(f"{key}é").value == b"v"
    found[f"{key}é"] = found["added"] = None
    assert found == {stored: None, "added": None}


def test_delete_many_spares_what_the_session_has_not_seen(cluster, key):
    keys = [f"{key}/{i}" for i in range(300)]
    with cluster.client() as one, cluster.client() as other:
        other.put_many(dict.fromkeys(keys, b"old"))
        one.get(keys[0])
        other.put(keys[0], b"new", w="all")
        with pytest.raises(dynakv.BatchError, match=r"^1 of 300 deletes .* still has a value"):
            one.delete_many(keys)
        left = {each.key: each.value for each in other.get_many(keys).values() if each.exists}
        assert left == {keys[0].encode(): b"new"}
        with pytest.raises(dynakv.ArgumentTypeError, match="a list of keys"):
            one.delete_many(keys[0])
