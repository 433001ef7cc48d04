"""Nodes join, leave and get another share of the data, while the cluster runs."""

from __future__ import annotations

import asyncio
import functools
import itertools
import re
import threading
from collections.abc import Callable, Iterator
from pathlib import Path

import dynakv
import pytest

pytestmark = pytest.mark.slow

KEYS = [f"k{i}" for i in range(300)]


@pytest.fixture
def cluster() -> Iterator[dynakv.LocalCluster]:
    with dynakv.LocalCluster(nodes=3, storage="memory") as running:
        with running.client() as kv:
            for key in KEYS:
                kv.put(key, key.encode())
        yield running


def all_are_there(cluster: dynakv.LocalCluster) -> bool:
    with cluster.client() as kv:
        return all(kv.get(key).value == key.encode() for key in KEYS)


def test_what_is_left_is_told_by_the_newest_layout(cluster: dynakv.LocalCluster) -> None:
    with cluster.client() as operator, cluster.client() as observer:

        def is_known_to_all(version: int) -> bool:
            return all(node.layout_version == version for node in operator.admin.status())

        for turn in range(20):
            repair = "off" if turn % 2 else "background"
            changed = operator.admin.set_bucket("other", read_repair=repair)
            cluster.wait_until(functools.partial(is_known_to_all, changed.version))
            assert observer.admin.moves_left() == []


def test_a_node_joins_and_takes_its_share(cluster: dynakv.LocalCluster) -> None:
    assert cluster.add_node(capacity=2.0, zone="dc1/r2") == 3
    with cluster.client() as kv:
        outdated = kv.admin.plan(capacity={"n0": 2})
        planned = kv.admin.plan(join=["n3"])
        newcomer = next(m for m in planned.after.members if m.name == "n3")
        assert (newcomer.zone, newcomer.capacity) == ("dc1/r2", 2.0)
        stored = sum(status.counters["object_bytes"] for status in kv.admin.status())
        moved_share = planned.moved / (3 * 2**14)
        assert planned.moved_bytes == pytest.approx(stored * moved_share, rel=0.1)
        assert kv.admin.commit(planned).stage == "moving"
        cluster.wait_until("rebalanced")
        assert cluster.layout().slots_owned()["n3"] > 0
        assert kv.admin.moves_left() == []
        counters = {s.name: s.counters for s in kv.admin.status()}
        assert counters["n3"]["recovered_records"] > 0
        with pytest.raises(dynakv.ConfigError, match="plan it again"):
            kv.admin.commit(outdated)  # or n3 would leave
    assert all_are_there(cluster)


def test_where_tells_who_comes_while_a_slot_moves(cluster: dynakv.LocalCluster) -> None:
    cluster.add_node()
    cluster.partition([0, 1], [3])  # it needs copies from two, so the move does not end
    with cluster.client() as kv:
        moving = kv.admin.commit(kv.admin.plan(join=["n3"]))
        comes = next(k for k in KEYS if "n3" in moving.other_slot_owners()[moving.slot(k.encode())])
        place = kv.admin.where(comes)
        assert [node.name for node in place.others] == ["n3"]
        assert len(place.owners) == 3
        assert place.fallbacks == ()
        work = kv.admin.moves_left()
        assert any(re.fullmatch(r"n3 has \S+ slots left to copy", left) for left in work)


def test_a_node_leaves_and_ends_by_itself(
    cluster: dynakv.LocalCluster, wait_until: Callable[..., None]
) -> None:
    cluster.add_node()
    with cluster.client() as kv:
        kv.admin.commit(kv.admin.plan(join=["n3"]))
        cluster.wait_until("rebalanced")
        kv.admin.commit(kv.admin.plan(leave=["n1"]))
        wait_until(lambda: not cluster.running[1])
        node = cluster.nodes[1]
        assert isinstance(node, dynakv.Node)
        assert isinstance(node.failure, dynakv.ClosedError)
        assert "has left the cluster" in str(node.failure)
        cluster.wait_until("rebalanced")
        assert {member.name for member in cluster.layout().members} == {"n0", "n2", "n3"}
    assert all_are_there(cluster)


@pytest.mark.extended
def test_others_take_the_places_of_a_dead_node(cluster: dynakv.LocalCluster) -> None:
    cluster.add_node()
    with cluster.client() as kv:
        kv.admin.commit(kv.admin.plan(join=["n3"]))
        cluster.wait_until("rebalanced")
        with pytest.raises(dynakv.ConfigError, match="'n1' is not dead"):
            kv.admin.commit(kv.admin.plan(dead=["n1"]))
        cluster.kill(1)
        planned = kv.admin.plan(dead=["n1"])
        assert [member.name for member in planned.dead] == ["n1"]
        assert "n1" not in {member.name for member in kv.admin.commit(planned).members}
        copies = dynakv.copies_left(kv.layout, kv.admin.status())
        assert min(copies) >= 2, "who copies some slots has the others"
        cluster.wait_until("rebalanced")
        assert dynakv.copies_left(kv.layout, kv.admin.status()) == {3: 16_384}
    assert all_are_there(cluster)


@pytest.mark.extended
def test_a_new_node_takes_the_place_of_a_dead_one(cluster: dynakv.LocalCluster) -> None:
    cluster.kill(2)
    cluster.add_node()
    with cluster.client() as kv:
        with pytest.raises(dynakv.ConfigError, match="N=3 requires at least 3 nodes"):
            kv.admin.plan(dead=["n2"])
        with pytest.raises(dynakv.ConfigError, match="plan the other changes afterwards"):
            kv.admin.plan(dead=["n2"], join=["n3"], capacity={"n0": 2})
        kv.admin.commit(kv.admin.plan(replace={"n2": "n3"}, dead=["n2"]))
        cluster.wait_until("rebalanced")
        assert kv.layout.slots_owned() == {"n0": 16_384, "n1": 16_384, "n3": 16_384}
    assert all_are_there(cluster)


@pytest.mark.extended
def test_who_calls_a_majority_dead_must_insist(cluster: dynakv.LocalCluster) -> None:
    for index in (1, 2):
        cluster.kill(index)
        cluster.add_node()
    with cluster.client() as kv:
        planned = kv.admin.plan(dead=["n1", "n2"], join=["n3", "n4"])
        with pytest.raises(dynakv.ConfigError, match="2 of 3 members are declared dead"):
            kv.admin.commit(planned)
        kv.admin.commit(planned, force=True)
        cluster.wait_until("rebalanced")
        kv.with_options(w="all").put("after", b"1")
    assert all_are_there(cluster)


# Forty concurrent writers of one key can make enough siblings for the early warning.
@pytest.mark.filterwarnings("ignore::dynakv.SiblingsWarning")
@pytest.mark.thorough
def test_forty_clients_lose_no_write_while_nodes_join_and_leave(wait_until) -> None:
    """Riak lost some (riak_kv#1754): read, add one item, write, with quorums of two of three."""
    acknowledged: list[set[tuple[str, bytes]]] = [set() for _ in range(40)]
    failures: list[BaseException] = []
    # All write one key at once, and then the next, until the barrier is broken.
    together = threading.Barrier(len(acknowledged))

    def items_of(found: dynakv.GetResult[bytes]) -> set[bytes]:
        return {item for value in found.values for item in value.split()}

    def work(kv: dynakv.Client, number: int) -> None:
        try:
            for turn in itertools.count():
                together.wait()
                key, item = f"k{turn // 5}", b"%d.%d" % (number, turn)
                items = items_of(kv.get(key)) | {item}
                kv.put(key, b" ".join(sorted(items)))
                acknowledged[number].add((key, item))
        except threading.BrokenBarrierError:
            return
        except BaseException as error:
            failures.append(error)

    with dynakv.LocalCluster(nodes=5, storage="memory") as cluster, cluster.client() as kv:
        workers = [threading.Thread(target=work, args=[kv, number]) for number in range(40)]
        for worker in workers:
            worker.start()
        try:
            cluster.add_node()
            cluster.add_node()
            for change in ({"join": ["n5", "n6"]}, {"leave": ["n0", "n3"]}):
                kv.admin.commit(kv.admin.plan(**change))
                cluster.wait_until("rebalanced")
            wait_until(lambda: failures or sum(map(len, acknowledged)) > 400, timeout_s=60)
        finally:
            together.abort()
            for worker in workers:
                worker.join()
        assert failures == []
        written = set().union(*acknowledged)
        found = {key: items_of(kv.get(key)) for key in {key for key, _ in written}}
        assert {m.name for m in kv.layout.members} == {"n1", "n2", "n4", "n5", "n6"}
    assert {(key, item) for key, item in written if item not in found[key]} == set()


def test_a_move_does_not_look_like_a_loss(cluster: dynakv.LocalCluster) -> None:
    cluster.add_node()
    with cluster.client() as kv:
        kv.admin.commit(kv.admin.plan(join=["n3"]))
        cluster.wait_until("rebalanced")
        kv.admin.commit(kv.admin.plan(leave=["n3"]))
        while cluster.layout().stage == "moving":  # the others get copies of what n3 has
            assert not any(status.recovering for status in kv.admin.status())


def test_what_cannot_be_is_refused_with_a_reason(cluster: dynakv.LocalCluster) -> None:
    with cluster.client() as kv:
        with pytest.raises(dynakv.ConfigError, match="has not contacted the cluster yet"):
            kv.admin.plan(join=["n7"])
        with pytest.raises(dynakv.ConfigError, match="no slot move is in progress"):
            kv.admin.give_up()
        with pytest.raises(dynakv.ConfigError):
            kv.admin.plan(leave=["n0"])  # N=3 needs three nodes


def test_a_grown_cluster_starts_again(tmp_path: Path) -> None:
    with dynakv.LocalCluster(nodes=3, data_dir=tmp_path) as cluster, cluster.client() as kv:
        kv.put("a", b"1")
        cluster.add_node()
        kv.admin.commit(kv.admin.plan(join=["n3"]))
        cluster.wait_until("rebalanced")
    with dynakv.LocalCluster(nodes=4, data_dir=tmp_path) as cluster, cluster.client() as kv:
        assert kv.get("a").value == b"1"
        assert len(kv.layout.members) == 4


def test_asyncio_changes_members_too(cluster: dynakv.LocalCluster) -> None:
    async def grow() -> str:
        async with await cluster.client_async() as kv:
            return (await kv.admin.commit(await kv.admin.plan(join=["n3"]))).stage

    async def moves_left() -> list[str]:
        async with await cluster.client_async() as kv:
            return await kv.admin.moves_left()

    cluster.add_node()
    assert asyncio.run(grow()) == "moving"
    cluster.wait_until("rebalanced")
    assert asyncio.run(moves_left()) == []
    assert all_are_there(cluster)
