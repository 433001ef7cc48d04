"""Counting copies on disks: it sees what each owner holds, and changes nothing."""

from __future__ import annotations

from pathlib import Path

import dynakv
import pytest
from dynakv.__main__ import main

from tests.py.conftest import WaitUntil


def directories(folder: Path, count: int = 3) -> list[Path]:
    return [folder / f"n{index}" for index in range(count)]


def test_a_copy_that_a_dead_node_missed_is_seen_and_stays(tmp_path: Path) -> None:
    with dynakv.LocalCluster(3, data_dir=tmp_path) as cluster:
        client = cluster.client()
        client.put("old", b"1", w="all")
        client.put("new", b"1", w="all")
        cluster.kill(2)
        client.put("new", b"2")
        client.put("fresh", b"3")
    for _ in range(2):  # the first look repairs nothing
        found = dynakv.verify(directories(tmp_path))
        assert (found.nodes, found.keys, found.copies) == (("n0", "n1", "n2"), 3, 8)
        assert sorted((each.key, each.lacking, each.differing) for each in found.uneven) == [
            (b"fresh", ("n2",), False),
            (b"new", (), True),
        ]
    assert dynakv.verify(directories(tmp_path, 2)).uneven == []
    # A cluster's directory, and what a shell makes of "data/*".
    for given in ([tmp_path], sorted(tmp_path.iterdir())):
        assert dynakv.verify(given).nodes == ("n0", "n1", "n2")


def test_a_tombstone_that_some_owners_have_let_go_is_no_difference(
    tmp_path: Path, wait_until: WaitUntil
) -> None:
    with dynakv.LocalCluster(3, data_dir=tmp_path) as cluster:
        client = cluster.client()
        client.put("known", b"1", w="all")
        cluster.kill(2)  # it has nothing of "gone", and an old value of "known"
        client.put("gone", b"1")
        client.delete("gone")
        client.put("over", b"1", ttl=0.01)
        client.delete("known")
        wait_until(lambda: not client.get("over").exists)
    found = dynakv.verify(directories(tmp_path))
    assert found.keys == 3
    assert [(each.key, each.lacking, each.differing) for each in found.uneven] == [
        (b"known", (), True)
    ]


def test_the_command_says_it_and_fails(tmp_path: Path, capfd: pytest.CaptureFixture[str]) -> None:
    pytest.importorskip("typer")
    with dynakv.LocalCluster(3, data_dir=tmp_path) as cluster:
        cluster.client().put("even", b"1", w="all")
        cluster.kill(2)
        assert main(["verify", *map(str, directories(tmp_path, 2))]) == 0  # while they run
        cluster.client().put("odd", b"2")
    capfd.readouterr()
    assert main(["verify", *map(str, directories(tmp_path))]) == 1
    shown = capfd.readouterr()
    assert "odd" in shown.out
    assert "divergent keys: 1" in shown.out
    assert main(["verify", *map(str, directories(tmp_path, 2))]) == 0


def test_what_is_no_data_directory_is_named(tmp_path: Path) -> None:
    with pytest.raises(dynakv.ConfigError, match="no store found in"):
        dynakv.verify([tmp_path])
    with pytest.raises(dynakv.ConfigError, match="at least one"):
        dynakv.verify([])
    assert list(tmp_path.iterdir()) == []
