"""Where nodes differ: trees of a slot compared, the keys named, and shown on the command line."""

from __future__ import annotations

import asyncio
import doctest
import json
from collections.abc import Callable, Iterator, Sequence
from itertools import count
from typing import Any

import dynakv
import pytest
from dynakv._admin.merkle import Answer, Asking, Question, Result, compare_slot, uneven_slots

typer_testing = pytest.importorskip("typer.testing")
pytest.importorskip("rich")

from dynakv.cli._app import app  # noqa: E402
from dynakv.cli._operations import _repair_progress  # noqa: E402
from dynakv.cli._operations._repair_progress import Estimate  # noqa: E402

FAILED, USAGE = 1, 2


# ------------------------------------------------------------------ on nodes that differ


class Divided:
    """Three simulated nodes, of which one was cut off from two writes: it lacks one key."""

    def __init__(self, **options: Any) -> None:
        self.sim = dynakv.Simulation(3, seed=5, **options)
        kv = self.sim.client()
        self.layout = kv.layout
        kv.put("k", b"1", w="all")
        self.sim.run_for(1)
        self.cut_off = self.layout.owners(b"k")[-1]
        index = int(self.cut_off[1:])
        self.sim.partition([index], [i for i in range(3) if i != index])
        self.slot = self.layout.slot(b"k")
        self.neighbour = next(
            key for i in count() if self.layout.slot((key := f"{i}").encode()) == self.slot
        )
        kv.put("k", b"2", w=2, timeout=20)
        kv.put(self.neighbour, b"1", w=2, timeout=20)
        self.admin = self.sim.client("admin").admin


@pytest.fixture(scope="module")
def divided() -> Divided:
    return Divided()


def test_keys_that_differ_are_named_and_say_how(divided: Divided) -> None:
    found = divided.admin.merkle(divided.slot)
    assert not found.equal
    assert found.complete
    assert found.nodes == tuple(divided.layout.owners(b"k"))
    assert {(each.key, each.lacking, each.differing) for each in found.keys} == {
        (b"k", (), True),
        (divided.neighbour.encode(), (divided.cut_off,), False),
    }
    assert {tree.leaves for tree in found.trees[:2]} == {found.trees[0].leaves}
    assert found.trees[2].leaves != found.trees[0].leaves
    assert repr(found).endswith("divergent leaves: 1 of 1, divergent keys: 2)")


def test_of_two_equal_owners_nothing_differs(divided: Divided) -> None:
    together = [name for name in divided.layout.owners(b"k") if name != divided.cut_off]
    assert divided.admin.merkle(divided.slot, nodes=together).equal
    assert divided.admin.uneven_slots(*together) == ()
    assert divided.admin.uneven_slots(together[0], divided.cut_off) == (divided.slot,)


def test_a_limit_is_kept_and_said(divided: Divided) -> None:
    for limit, complete in ((0, False), (1, False), (2, True)):
        found = divided.admin.merkle(divided.slot, limit=limit)
        assert (len(found.keys), found.complete, found.equal) == (limit, complete, False)


def test_after_the_partition_all_becomes_equal() -> None:
    divided = Divided()
    divided.sim.heal()
    divided.sim.run_for(15)
    assert divided.admin.merkle(divided.slot).equal


def test_only_what_all_of_them_own_counts() -> None:
    buckets = {"two": {"n": 2, "r": 1, "w": 1}}
    sim = dynakv.Simulation(3, seed=5, buckets=buckets)
    kv = sim.client()
    kv.bucket("two").put("k", b"1")
    sim.run_for(1)
    slot = kv.layout.slot(b"k")
    assert {tree.leaves for tree in kv.admin.merkle(slot).trees} == {(0,)}
    owners = kv.admin.merkle(slot, bucket="two")
    assert owners.nodes == tuple(kv.layout.owners(b"k", b"two"))
    assert owners.equal
    assert owners.trees[0].leaves != (0,)


def test_what_cannot_be_compared_is_refused(divided: Divided) -> None:
    with pytest.raises(dynakv.ConfigError, match="slot is 16384; use 0 to 16383"):
        divided.admin.merkle(16384)
    with pytest.raises(dynakv.ConfigError, match="'n7' does not own slot 3; its owners: n"):
        divided.admin.merkle(3, nodes=["n0", "n7"])
    with pytest.raises(dynakv.ConfigError, match="requires at least two nodes"):
        divided.admin.merkle(3, nodes=["n0"])
    with pytest.raises(dynakv.ConfigError, match="'n7' is not a member"):
        divided.admin.uneven_slots("n0", "n7")
    without = dynakv.Simulation(3, seed=5, anti_entropy=False).client()
    with pytest.raises(dynakv.ConfigError, match="anti-entropy is disabled"):
        without.admin.merkle(3)


def test_a_node_that_is_away_is_named() -> None:
    sim = dynakv.Simulation(3, seed=5)
    kv = sim.client()
    sim.crash(1)
    sim.run_for(1)
    with pytest.raises(dynakv.NoNodesAvailable, match="n1: no node could be reached"):
        kv.admin.merkle(3)


def test_asyncio_asks_the_same(cluster: dynakv.LocalCluster) -> None:
    async def ask() -> tuple[dynakv.SlotComparison, tuple[int, ...]]:
        async with await dynakv.connect_async(cluster.addresses) as kv:
            return await kv.admin.merkle(3), await kv.admin.uneven_slots("n0", "n1")

    found, slots = asyncio.run(ask())
    assert found == cluster.client().admin.merkle(3)
    assert found.slot not in slots


# ------------------------------------------------------------------ what the nodes answer


def ask(asking: Asking[Result], answer: Callable[[Question], Answer]) -> Result:
    """Answer all questions of a comparison."""
    try:
        questions = next(asking)
        while True:
            questions = asking.send([answer(question) for question in questions])
    except StopIteration as end:
        result: Result = end.value
        return result


def answer(digests: Sequence[int] = (), keys: Sequence[bytes] = (), *, cut: bool = False) -> Answer:
    return {"digests": list(digests), "objects": [(b"b", key, 1) for key in keys], "cut": cut}


def layout_of_two() -> dynakv.Layout:
    members = [dynakv.Member(str(i) * 32, f"n{i}", f"host:{i}") for i in (1, 2)]
    return dynakv.Layout(members, {"n": "2"})


def test_trees_with_other_leaves_are_compared_and_long_answers_asked_for_in_halves() -> None:
    asked = []

    def node(question: Question) -> Answer:
        name, _, number, _, wants_objects, _ = question
        is_first = name.startswith("1")
        if not wants_objects:
            return answer([1, 2, 4, 8] if is_first else [3, 4])
        asked.append(number)
        if number == 2 * (16384 + 5) + 1:
            return answer(keys=[b"a"], cut=is_first)
        return answer(keys=[str(number).encode()] if is_first else [])

    found = ask(compare_slot(layout_of_two(), 5, (), "default", 9), node)
    assert {tree.leaves for tree in found.trees} == {(3, 12), (3, 4)}
    assert found.trees[0].level(0) in ((15,), (7,))
    leaf = 2 * (16384 + 5) + 1
    assert asked == [leaf, leaf, 2 * leaf, 2 * leaf, 2 * leaf + 1, 2 * leaf + 1]
    assert [each.number for each in found.uneven] == [1]
    assert [each.key for each in found.keys] == [b"%d" % (2 * leaf), b"%d" % (2 * leaf + 1)]


def test_the_ring_is_searched_from_the_top() -> None:
    def node(question: Question) -> Answer:
        name, _, number, bits, _, _ = question
        assert bits == 7
        digests = [0] * 128
        if number == 1:
            digests[3] = int(name, 16)
        else:
            assert number == 128 + 3
            digests[5] = int(name, 16)
        return answer(digests)

    assert ask(uneven_slots(layout_of_two(), "n1", "n2"), node) == (3 * 128 + 5,)


# ------------------------------------------------------------------ the command line


def run(at: str, *arguments: str, exits: int = 0) -> Any:
    result = typer_testing.CliRunner().invoke(app, list(arguments), env={"DYNAKV_AT": at})
    assert result.exit_code == exits, result.output
    return result


class CutOff:
    """A running cluster in which one owner of the key "k" is cut off from what was written."""

    def __init__(self, cluster: dynakv.LocalCluster) -> None:
        self.cluster = cluster
        self.at = cluster.addresses[0]
        layout = cluster.client().layout
        self.owners = layout.owners(b"k")
        self.slot = str(layout.slot(b"k"))
        alone = int(self.owners[2][1:])
        others = [i for i in range(3) if i != alone]
        cluster.partition([alone], others)
        cluster.client(via=others[0]).put("k", b"v", w=2, timeout=20)


@pytest.fixture(scope="module")
def cut_off() -> Iterator[CutOff]:
    with dynakv.LocalCluster(3, storage="memory") as cluster:
        yield CutOff(cluster)


def test_merkle_names_keys(cut_off: CutOff) -> None:
    first, second, alone = cut_off.owners
    shown = run(cut_off.at, "merkle", cut_off.slot, exits=FAILED).stdout
    assert f"default  k    {alone}" in shown
    assert "divergent leaves: 1 of 1, divergent keys: 1" in shown
    run(cut_off.at, "merkle", cut_off.slot, "--diff", second)  # with the first owner: equal
    by_key = run(cut_off.at, "merkle", "--key", "k", "--diff", alone, "--json", exits=FAILED)
    data = json.loads(by_key.stdout)
    assert list(data["trees"]) == [first, alone]
    assert data["trees"][alone] == ["0" * 16]
    assert [(each["key"], each["lacking"]) for each in data["uneven"]] == [("k", [alone])]


def test_merkle_finds_the_slots(cut_off: CutOff) -> None:
    first, second, alone = cut_off.owners
    shown = run(cut_off.at, "merkle", "--diff", first, "--json", exits=FAILED).stdout
    slots = {frozenset(pair["nodes"]): pair["slots"] for pair in json.loads(shown)["pairs"]}
    assert slots == {frozenset({first, second}): [], frozenset({first, alone}): [int(cut_off.slot)]}
    assert cut_off.slot in run(cut_off.at, "merkle", exits=FAILED).stdout
    run(cut_off.at, "merkle", "--diff", "n9", exits=USAGE)
    run(cut_off.at, "merkle", "1", "--key", "k", exits=USAGE)


def test_repair_tells_what_is_left_and_waits(cut_off: CutOff) -> None:
    slot = ("repair", "--slot", cut_off.slot)
    assert "divergent keys: 1" in run(cut_off.at, *slot).stdout
    assert json.loads(run(cut_off.at, *slot, "--json").stdout)["differing"] == 1
    late = run(cut_off.at, *slot, "--wait", "--timeout", "0.1", exits=FAILED)
    assert "not in sync within 0.1 s" in late.stderr
    late = run(cut_off.at, "repair", "--wait", "--timeout", "0.1", exits=FAILED)
    assert "pairs are in sync; divergent slots: 1" in late.stderr

    cut_off.cluster.heal()
    assert run(cut_off.at, *slot, "--wait").stdout.endswith(": in sync\n")


def test_an_estimate_needs_a_trend() -> None:
    assert doctest.testmod(_repair_progress).failed == 0
    estimate = Estimate()
    for now in range(0, 60, 5):
        assert estimate.seconds_left(now, 50) is None  # nothing moves
    assert estimate.seconds_left(60, 40) == 20
    assert estimate.seconds_left(65, 40) == 40
    assert estimate.seconds_left(71, 40) is None  # stands still again
    assert estimate.seconds_left(72, 90) is None  # more than ever: counts from here
    assert estimate.seconds_left(76, 30) == 2
