"""Buckets get properties of their own, and change them, while the cluster runs."""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import dynakv
import pytest
from dynakv._admin import bucket_changes as _bucket_changes


@pytest.fixture
def cluster() -> Iterator[dynakv.LocalCluster]:
    with dynakv.LocalCluster(nodes=3, storage="memory") as running:
        yield running


def test_a_bucket_is_created_and_changed(cluster: dynakv.LocalCluster) -> None:
    with cluster.client() as kv:
        assert kv.admin.buckets() == {}
        kv.admin.create_bucket("votes", conflict="lww", w="all")
        votes = kv.bucket("votes")
        assert votes.properties.conflict == "lww"
        votes.put("a", b"1")
        votes.put("a", b"2")
        assert votes.get("a").value == b"2"
        kv.admin.set_bucket("votes", read_repair="blocking")
        assert kv.admin.buckets()["votes"].read_repair == "blocking"
        assert kv.admin.buckets()["votes"].w == "all"


def test_what_would_harm_data_is_refused(cluster: dynakv.LocalCluster) -> None:
    with cluster.client() as kv:
        kv.bucket("carts").put("a", b"1")
        with pytest.raises(dynakv.ConfigError, match="already has keys"):
            kv.admin.create_bucket("carts", conflict="lww")
        kv.admin.create_bucket("carts", r=3)
        with pytest.raises(dynakv.ConfigError, match="already exists; use set_bucket"):
            kv.admin.create_bucket("carts")
        with pytest.raises(dynakv.ConfigError, match="smaller steps"):
            kv.admin.set_bucket("carts", n=1, r=1, w=1)
        with pytest.raises(dynakv.ConfigError, match="can no longer be changed"):
            kv.admin.set_bucket("carts", conflict="lww")
        # Two owners have acknowledged each write, so one may not be enough for a read.
        with pytest.raises(dynakv.ConfigError, match="raise w to 3 first"):
            kv.admin.set_bucket("carts", r=1)
        kv.admin.set_bucket("carts", w=3)
        kv.admin.set_bucket("carts", r=1)


@pytest.mark.thorough
def test_a_bucket_with_keys_gets_another_n() -> None:
    keys = [f"k{i}" for i in range(100)]
    with dynakv.LocalCluster(nodes=5, storage="memory") as cluster, cluster.client() as kv:
        kv.put_many(dict.fromkeys(keys, b"v"))
        kv.bucket("carts").put("a", b"1")
        for n in (5, 4, 3):
            begun = kv.admin.set_bucket("default", n=n, r="quorum", w="quorum")
            assert begun.coming_properties(b"default")["n"] == n
            kv.put_many(dict.fromkeys(keys, b"%d" % n))
            cluster.wait_until("rebalanced")
            assert kv.admin.buckets()["default"].n == n
            assert len(kv.admin.where("k0").owners) == n
            assert {kv.get(key, r="all").value for key in keys} == {b"%d" % n}
        assert set(kv.admin.buckets()) == {"default"}
        assert len(kv.admin.where("a", bucket="carts").owners) == 3
        with pytest.raises(dynakv.ConfigError, match='set r and w as well, for example to "quor'):
            kv.admin.set_bucket("carts", n=4, r=2, w=2)


@pytest.mark.slow
def test_the_defaults_change_too() -> None:
    with dynakv.LocalCluster(nodes=5, storage="memory") as cluster, cluster.client() as kv:
        kv.bucket("a").put("k", b"1")
        kv.admin.create_bucket("b", r="all")
        kv.admin.set_defaults(n=5, r="quorum", w="quorum")
        cluster.wait_until("rebalanced")
        assert set(kv.admin.buckets()) == {"b"}
        assert len(kv.admin.where("k", bucket="a").owners) == 5
        assert len(kv.admin.where("k", bucket="b").owners) == 3
        assert kv.bucket("a").get("k", r="all").value == b"1"
        kv.admin.set_defaults(read_repair="off")
        assert kv.bucket("c").properties.read_repair == "off"
        with pytest.raises(
            dynakv.ConfigError, match="the defaults: the conflict policy can no longer"
        ):
            kv.admin.set_defaults(conflict="lww")


def test_requests_go_on_while_buckets_change(cluster: dynakv.LocalCluster) -> None:
    ended = threading.Event()
    failures: list[BaseException] = []

    def work(name: str) -> None:
        try:
            with cluster.client() as kv:
                for i in range(1_000_000):
                    if ended.is_set():
                        return
                    kv.put(f"{name}{i % 50}", b"v")
                    kv.get(f"{name}{i % 50}")
        except dynakv.DynakvError as error:
            failures.append(error)

    workers = [threading.Thread(target=work, args=[name]) for name in "abc"]
    for worker in workers:
        worker.start()
    with cluster.client() as kv:
        for turn in range(30):
            kv.admin.set_bucket("other", read_repair="off" if turn % 2 else "background")
        assert kv.layout.version > 30
    ended.set()
    for worker in workers:
        worker.join()
    assert failures == []


def test_clients_that_change_at_once_both_get_their_wish(cluster: dynakv.LocalCluster) -> None:
    def create(name: str) -> None:
        with cluster.client() as kv:
            kv.admin.create_bucket(name, r=3)

    workers = [threading.Thread(target=create, args=[f"b{i}"]) for i in range(6)]
    for worker in workers:
        worker.start()
    for worker in workers:
        worker.join()
    with cluster.client() as kv:
        assert set(kv.admin.buckets()) == {f"b{i}" for i in range(6)}


def test_a_changed_cluster_starts_again_as_it_was_begun(
    tmp_path: Path, wait_until: Callable[..., None]
) -> None:
    buckets: dict[str, dict[str, str | int]] = {"votes": {"conflict": "lww"}}
    with (
        dynakv.LocalCluster(nodes=3, data_dir=tmp_path, buckets=buckets) as cluster,
        cluster.client() as kv,
    ):
        kv.admin.set_bucket("votes", w="all")
        kv.admin.create_bucket("carts", r="all")
        cluster.restart(1)
        wait_until(lambda: all(s.layout_version == 3 for s in kv.admin.status()))
    with (
        dynakv.LocalCluster(nodes=3, data_dir=tmp_path, buckets=buckets) as cluster,
        cluster.client() as kv,
    ):
        assert kv.admin.buckets()["votes"].w == "all"
        assert set(kv.admin.buckets()) == {"votes", "carts"}


def test_a_layout_that_never_arrives_is_not_waited_for_without_end(
    cluster: dynakv.LocalCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    class Answers:
        def take_statuses(self) -> list[dict[str, int]]:
            return [{"layout_version": 99}]

    monkeypatch.setattr(_bucket_changes, "LAYOUT_PATIENCE_S", -1.0)
    steps: Any = _bucket_changes.newest_layout(cluster.layout)
    next(steps)
    with pytest.raises(dynakv.RequestTimeout, match="reconnect the client"):
        steps.send(Answers())


@pytest.mark.slow
def test_a_majority_must_agree(cluster: dynakv.LocalCluster) -> None:
    with cluster.client() as kv:
        cluster.kill(1)
        chosen = kv.admin.create_bucket("one", r=3).version
        cluster.wait_until(lambda: {s.layout_version for s in kv.admin.status()} == {0, chosen})
        cluster.kill(2)
        with pytest.raises(dynakv.QuorumTimeout, match="majority") as caught:
            kv.admin.create_bucket("two", r=3, timeout=3)
        assert caught.value.in_doubt
        assert caught.value.required == 2


def test_asyncio_has_it_too(cluster: dynakv.LocalCluster) -> None:
    async def create() -> dict[str, dynakv.BucketProperties]:
        async with await dynakv.connect_async(cluster.addresses) as kv:
            await kv.admin.create_bucket("votes", conflict="lww")
            await kv.admin.set_bucket("votes", w="all")
            return await kv.admin.buckets()

    assert asyncio.run(create())["votes"].w == "all"
