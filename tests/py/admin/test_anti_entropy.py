"""Owners become equal by themselves, and users can see that, wait for it, and turn it off."""

from __future__ import annotations

import json
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from typing import Any

import dynakv
import pytest
from dynakv._local.cluster_waits import missing_equality
from dynakv._server.status import NodeStatus, PeerStatus, equal_ago_of_pairs

typer_testing = pytest.importorskip("typer.testing")
pytest.importorskip("rich")

from dynakv.cli._app import app  # noqa: E402
from dynakv.cli._machine import _serve  # noqa: E402

FAILED, USAGE = 1, 2
PAIRS = [["n0", "n1"], ["n0", "n2"], ["n1", "n2"]]


def leave_a_difference(cluster: dynakv.LocalCluster) -> list[Path]:
    """Let one of two running owners lack a write for which no hint is left; name their folders."""
    kv = cluster.client()
    coordinator, other, away = (int(name[1:]) for name in kv.layout.owners(b"k"))
    kv.put("k", b"1", w="all")
    cluster.kill(away)
    assert kv.put("k", b"2", timeout=10).acked[0] == f"n{coordinator}"
    cluster.kill(coordinator)  # with the hint: there is no node that stands in
    cluster.restart(away)
    return [cluster.data_dir / f"n{index}" for index in (other, away)]


@pytest.mark.extended
def test_what_no_hint_and_no_read_brings_comes_all_the_same(tmp_path: Path) -> None:
    with dynakv.LocalCluster(3, data_dir=tmp_path, durability="os") as cluster:
        folders = leave_a_difference(cluster)
        cluster.wait_until("converged")
        assert dynakv.verify(folders).uneven == []


def test_without_anti_entropy_only_a_read_repairs(tmp_path: Path) -> None:
    with dynakv.LocalCluster(3, data_dir=tmp_path, durability="os", anti_entropy=False) as cluster:
        folders = leave_a_difference(cluster)
        with pytest.raises(dynakv.ConfigError, match="anti-entropy is off"):
            cluster.wait_until("converged")
        assert [each.key for each in dynakv.verify(folders).uneven] == [b"k"]
        peers = [peer for node in cluster.client().admin.status() for peer in node.peers]
        assert {peer.equal_ago for peer in peers} == {None}


@pytest.mark.parametrize("is_on", [True, False])
def test_in_the_simulator(*, is_on: bool) -> None:
    sim = dynakv.Simulation(3, seed=5, anti_entropy=is_on)
    kv = sim.client()
    coordinator, away, _ = sim.where("k")
    kv.put("k", b"1", w="all")
    sim.crash(away)
    kv.put("k", b"2")
    sim.crash(coordinator)  # with the hint
    sim.restart(away)
    sim.run_for(15)
    found = sim.client("reader").get("k", explain=True)
    assert found.value == b"2"
    assert found.explain is not None
    assert ("digest_differs" in {e.event for e in found.explain.events}) != is_on


def test_a_choice_that_is_none_is_refused() -> None:
    with pytest.raises(TypeError, match="anti_entropy is 'off'; use True or False"):
        dynakv.NodeConfig(storage="memory", anti_entropy="off")  # type: ignore[arg-type]


# ------------------------------------------------------------------ who is equal


def status_of(name: str, **equal_ago: float | None) -> NodeStatus:
    """A node that says when it and others were found equal."""
    peers = [
        PeerStatus(
            name=peer,
            id=peer,
            address="",
            state="alive",
            incarnation=1,
            in_layout=True,
            zone="dc1/r1",
            capacity=1.0,
            connected=True,
            equal_ago=ago,
        )
        for peer, ago in equal_ago.items()
    ]
    return NodeStatus(
        name=name,
        id=name,
        address="",
        zone="",
        state="up",
        error="",
        ready=True,
        recovering=False,
        layout_version=1,
        incarnation=1,
        connected=(),
        peers=tuple(peers),
        counters={},
    )


def test_both_of_a_pair_must_say_that_they_are_equal() -> None:
    statuses = [status_of("a", b=1.0, c=0.0), status_of("b", a=3.0, c=2.0), status_of("c", a=0.0)]
    pairs = equal_ago_of_pairs(statuses)
    assert pairs == {("a", "b"): 3.0, ("a", "c"): 0.0, ("b", "c"): None}


def test_only_what_was_found_since_then_counts() -> None:
    statuses = [status_of("a", b=1.0, c=None), status_of("b", a=3.0), status_of("c", a=0.0)]
    assert missing_equality(statuses, {"a", "b"}, 3.5) == ""
    assert "1 of 1 pairs" in missing_equality(statuses, {"a", "b"}, 2.5)
    assert "such as a and c" in missing_equality(statuses, {"a", "c"}, 9.0)
    assert missing_equality(statuses, {"a"}, -1.0) == ""
    away = replace(statuses[1], state="down", peers=())
    assert "a and b" in missing_equality([statuses[0], away], {"a", "b"}, 9.0)


# ------------------------------------------------------------------ the command line


def run(at: str, *arguments: str, exits: int = 0) -> Any:
    result = typer_testing.CliRunner().invoke(app, list(arguments), env={"DYNAKV_AT": at})
    assert result.exit_code == exits, result.output
    return result


def test_repair_waits_until_all_pairs_are_equal(cluster: dynakv.LocalCluster) -> None:
    at = cluster.addresses[0]
    waited = run(at, "repair", "--wait")
    assert waited.stderr.splitlines()[-1] == "3 of 3 pairs are in sync"
    assert "n0 and n1" in waited.stdout
    assert waited.stdout.count(" s ago") == 3
    found = json.loads(run("", "repair", *cluster.addresses[:2], "--json").stdout)["pairs"]
    assert [pair["nodes"] for pair in found] == PAIRS
    assert all(pair["equal_ago"] >= 0 for pair in found)


@pytest.fixture(scope="module")
def uncompared() -> Iterator[str]:
    """Give a node of a cluster in which no pair is ever found equal."""
    with dynakv.LocalCluster(3, storage="memory", anti_entropy=False) as cluster:
        yield cluster.addresses[0]


def test_repair_names_the_pairs_that_are_left(uncompared: str) -> None:
    assert run(uncompared, "repair").stdout.count("not yet") == 3
    late = run(uncompared, "repair", "--wait", "--timeout", "0.1", exits=FAILED)
    assert "0 of 3 pairs are in sync" in late.stderr
    assert "within 0.1 s: n0 and n1, n0 and n2, n1 and n2" in late.stderr
    quiet = run(uncompared, "repair", "--wait", "--timeout", "0.1", "--json", exits=FAILED)
    assert "n1 and n2" in json.loads(quiet.stdout)["error"]["message"]
    assert not quiet.stderr


def test_serve_takes_it(monkeypatch: pytest.MonkeyPatch) -> None:
    started = []

    def start(config: dynakv.NodeConfig) -> None:
        started.append(config.anti_entropy)
        raise dynakv.ConfigError("seen enough")

    monkeypatch.setattr(_serve.dynakv, "Node", start)
    for choice in ([], ["--no-anti-entropy"]):
        run("", "serve", "--storage", "memory", "-n", "1", *choice, exits=USAGE)
    assert started == [True, False]
