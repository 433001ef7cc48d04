"""Scans and buckets(): every key once, with its value, from every kind of client."""

from __future__ import annotations

import asyncio

import dynakv
import pytest


def _load(kv: dynakv.Client, bucket: str, count: int) -> set[bytes]:
    names = [f"cart:{i}" for i in range(count)]
    wrote = kv.bucket(bucket).put_many({name: name.encode() for name in names}, overwrite=True)
    assert not [each for each in wrote if isinstance(each, dynakv.DynakvError)]
    return {name.encode() for name in names}


def test_a_scan_reads_every_key_of_its_bucket_once(kv: dynakv.Client, key: str) -> None:
    names = _load(kv, key, 700)
    bucket = kv.bucket(key)
    bucket.put("other", b"v")
    bucket.delete("cart:3")
    found = list(bucket.scan("cart:"))
    assert sorted(each.key for each in found) == sorted(names - {b"cart:3"})
    assert all(each.value == each.key for each in found)
    assert len(list(bucket.scan())) == 700


def test_a_scan_goes_on_behind_any_key(kv: dynakv.Client, key: str) -> None:
    _load(kv, key, 300)
    bucket = kv.bucket(key)
    order = [each.key for each in bucket.scan()]
    bucket.delete(order[99])  # the place is still known
    assert [each.key for each in bucket.scan(after=order[99])] == order[100:]


def test_a_scan_reads_one_page_at_a_time(kv: dynakv.Client, key: str) -> None:
    _load(kv, key, 30)
    bucket = kv.bucket(key)
    order = [each.key for each in bucket.scan()]
    assert [each.key for each in bucket.scan(page_size=1)] == order
    scan = bucket.scan(page_size=5)
    next(scan)
    bucket.delete(order[5])  # it has not been read yet
    assert [each.key for each in scan] == order[1:5] + order[6:]


@pytest.mark.parametrize("size", [0, 257, True, "5"])
def test_a_bad_page_size_is_refused_at_once(kv: dynakv.Client, size: int) -> None:
    with pytest.raises(dynakv.DynakvError, match="page_size"):
        kv.scan(page_size=size)


def test_what_a_scan_has_shown_can_be_replaced(kv: dynakv.Client, key: str) -> None:
    _load(kv, key, 3)
    with kv.session() as session:
        for found in session.bucket(key).scan():
            session.bucket(key).put(found.key, b"new")
    assert [each.values for each in kv.bucket(key).scan()] == [[b"new"]] * 3


def test_asyncio_clients_scan_too(cluster: dynakv.LocalCluster, key: str) -> None:
    with cluster.client() as client:
        names = _load(client, key, 300)

    async def scan() -> tuple[list[bytes], list[str]]:
        async with await cluster.client_async() as client:
            found = [each.key async for each in client.bucket(key).scan("cart:")]
            return found, await client.buckets()

    found, buckets = asyncio.run(scan())
    assert sorted(found) == sorted(names)
    assert key in buckets


def test_buckets_are_those_with_keys_or_properties(kv: dynakv.Client, key: str) -> None:
    kv.bucket(key).put("k", b"v")
    assert {key, "votes"} <= set(kv.buckets())
    kv.bucket(key).delete("k")
    assert key not in kv.buckets()


def test_a_scan_while_nodes_are_away() -> None:
    simulation = dynakv.Simulation(nodes=5, seed=3)
    kv = simulation.client()
    names = _load(kv, "carts", 50)
    simulation.crash(1)
    assert {each.key for each in kv.bucket("carts").scan()} == names
    simulation.crash(2)
    simulation.crash(3)
    with pytest.raises(dynakv.QuorumError, match="a scan needs"):
        list(kv.bucket("carts").scan())
