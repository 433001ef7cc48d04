"""Backups of a running cluster, and what another one has when they were restored."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator
from pathlib import Path

import dynakv
import pytest

from tests.batches import outcomes_of

typer_testing = pytest.importorskip("typer.testing")

from dynakv.cli._app import app  # noqa: E402

pytestmark = pytest.mark.thorough

Invoke = Callable[..., str]


@pytest.fixture
def old(tmp_path: Path) -> Iterator[dynakv.LocalCluster]:
    """Yield five nodes on disk, with a bucket of its own kind."""
    buckets = {"votes": {"conflict": "lww", "n": 5, "r": 3, "w": 3}}
    with dynakv.LocalCluster(5, data_dir=tmp_path / "old", buckets=buckets) as cluster:
        yield cluster


def _fill(cluster: dynakv.LocalCluster) -> None:
    with cluster.client() as one, cluster.client() as other:
        one.put_many({f"k{i}": b"%d" % i for i in range(500)})
        one.bucket("votes").put_many({f"v{i}": b"%d" % i for i in range(50)})
        other.put("k7", b"beside")
        one.delete("k8")
        one.put("k9", b"longer \x00\xff" * 1000)


def _content(cluster: dynakv.LocalCluster) -> dict[tuple[str, bytes], list[bytes]]:
    with cluster.client() as kv:
        return {
            (name, found.key): sorted(found.values)
            for name in kv.buckets()
            for found in kv.bucket(name).scan()
        }


def test_five_nodes_come_back_as_three(old: dynakv.LocalCluster, tmp_path: Path) -> None:
    _fill(old)
    before = _content(old)
    assert len(before) == 549
    with old.client() as kv:
        made = kv.admin.backup("monday")
        kv.put("k0", b"after the backup")
        kv.bucket("later").put("k", b"v")
    backups = [Path(str(each)) for each in made.values()]
    assert [each.name for each in backups] == ["monday"] * 5
    assert not dynakv.verify(backups).uneven
    with dynakv.LocalCluster(3, storage="memory") as new, new.client() as kv:
        kv.put("k1", b"of the new cluster")
        assert kv.admin.restore(backups) >= 549
        assert kv.bucket("votes").properties.conflict == "lww"
        restored = _content(new)
        assert restored.pop(("default", b"k1")) == [b"of the new cluster"]
        assert restored == {place: v for place, v in before.items() if place[1] != b"k1"}
        assert kv.admin.restore(backups) >= 549
        assert len(_content(new)) == 549


def test_what_a_fallback_keeps_is_in_its_backup(old: dynakv.LocalCluster) -> None:
    with old.client() as kv:
        owners = [int(name.removeprefix("n")) for name in kv.layout.owners(b"cart")]
        for owner in owners[:2]:
            old.kill(owner)
        kv.put("cart", b"milk", timeout=10)
        made = outcomes_of(kv.admin.backup)
    old.kill(owners[2])
    lacking = {f"n{owner}" for owner in owners}
    left = [each for node, each in made.items() if node not in lacking and isinstance(each, str)]
    assert len(left) == 2
    with dynakv.LocalCluster(3, storage="memory") as new, new.client() as kv:
        with pytest.raises(dynakv.ConfigError, match="no replica at all"):
            kv.admin.restore(left)
        assert kv.admin.restore(left, partial=True).missing
        assert kv.get("cart").value == b"milk"


def test_backups_that_cannot_be_made(old: dynakv.LocalCluster) -> None:
    with old.client() as kv:
        assert all(isinstance(each, str) for each in kv.admin.backup("once").values())
        for name, text in (("once", "exists"), ("../up", "letters"), ("", "letters")):
            for error in outcomes_of(kv.admin.backup, name).values():
                assert isinstance(error, dynakv.ConfigError)
                assert text in str(error)


def test_a_node_in_memory_has_no_backup(kv: dynakv.Client, tmp_path: Path) -> None:
    for error in outcomes_of(kv.admin.backup).values():
        assert isinstance(error, dynakv.ConfigError)
    with pytest.raises(dynakv.ConfigError):
        kv.admin.restore([tmp_path / "nothing"])
    with pytest.raises(dynakv.ConfigError):
        kv.admin.restore([])


@pytest.fixture
def invoke() -> Invoke:
    """Return what runs a command and gives its standard output."""

    def run(cluster: dynakv.LocalCluster, *arguments: str, exits: int = 0) -> str:
        result = typer_testing.CliRunner().invoke(
            app, list(arguments), env={"DYNAKV_AT": cluster.addresses[0]}
        )
        assert result.exit_code == exits, result.output
        return str(result.stdout)

    return run


def test_commands_carry_everything_over(
    old: dynakv.LocalCluster, invoke: Invoke, tmp_path: Path
) -> None:
    _fill(old)
    file = tmp_path / "all.jsonl"
    invoke(old, "export", str(file))
    whole = file.read_bytes()
    file.write_bytes(whole[: len(whole) // 2])
    invoke(old, "export", str(file), "--continue")
    assert sorted(file.read_bytes().splitlines()) == sorted(whole.splitlines())
    made = json.loads(invoke(old, "backup", "--json"))["backups"]
    with dynakv.LocalCluster(3, storage="memory") as one, one.client() as kv:
        kv.put("k1", b"another")
        assert json.loads(invoke(one, "import", str(file), "--json"))["left_alone"] == 1
        assert kv.get("k1").values == [b"another"]
        invoke(one, "import", str(file), "--overwrite")
        again = json.loads(invoke(one, "import", str(file), "--json"))
        assert again == {"written": 0, "there_already": 549, "left_alone": 0, "buckets": {}}
        assert _content(one) == _content(old)
    with dynakv.LocalCluster(3, storage="memory") as other:
        invoke(other, "restore", *made.values())
        assert _content(other) == _content(old)
