"""What top and events say of a cluster that changes."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator

import dynakv
import pytest

typer_testing = pytest.importorskip("typer.testing")

from dynakv.cli._app import app  # noqa: E402
from dynakv.cli._operations import _watch  # noqa: E402
from dynakv.cli._operations._watch import changes, rates  # noqa: E402


@pytest.fixture
def own() -> Iterator[dynakv.LocalCluster]:
    """Yield a cluster that nobody else uses."""
    with dynakv.LocalCluster(3) as running:
        yield running


def test_rates_are_what_was_done_in_between(own: dynakv.LocalCluster) -> None:
    with own.client() as kv:
        before = kv.admin.status()
        kv.put_many({f"k{i}": b"v" for i in range(100)})
        rows = rates(before, kv.admin.status(), 2.0)
        assert sum(row["writes/s"] for row in rows) == 50
        own.kill(2)
        rows = rates(before, kv.admin.status(), 2.0)
    assert [row["state"] for row in rows] == ["up", "up", "down"]
    assert rows[2]["writes/s"] is None


def test_changes_name_what_befell_each_node(
    own: dynakv.LocalCluster, wait_until: Callable[..., None]
) -> None:
    with own.client() as kv:
        before = kv.admin.status()
        assert changes(before, kv.admin.status()) == []
        own.kill(1)
        away = kv.admin.status()
        assert changes(before, away) == [("n1", "does not answer")]
        own.restart(1)
        # The client finds the node again a moment after the others.
        wait_until(lambda: ("n1", "is up") in changes(away, kv.admin.status()))
        back = kv.admin.status()
    assert ("n1", "was started again") in changes(before, back)


def test_events_keep_their_json_values_and_have_labels_in_text(run_cli, monkeypatch):
    events = [("n1", "does not answer"), ("", "layout 3: all slots are where they belong")]
    monkeypatch.setattr(_watch, "changes", lambda before, after: events)
    command = ("events", "--count", "1", "--every", "0.05")
    rows = map(json.loads, run_cli(*command, "--json").stdout.splitlines())
    assert [(row["node"], row["event"]) for row in rows] == events
    lines = [line.split(maxsplit=1)[1] for line in run_cli(*command).stdout.splitlines()]
    assert lines == ["n1 is down", "layout 3: rebalancing is complete"]


@pytest.mark.slow
def test_commands_watch_as_long_as_they_are_told(
    own: dynakv.LocalCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    def run(*arguments: str) -> str:
        environment = {"DYNAKV_AT": own.addresses[0]}
        result = typer_testing.CliRunner().invoke(app, list(arguments), env=environment)
        assert result.exit_code == 0, result.output
        return str(result.stdout)

    assert "writes/s" in run("top", "--count", "1", "--every", "0.05")
    nodes = json.loads(run("top", "--count", "1", "--every", "0.05", "--json"))["nodes"]
    assert [row["node"] for row in nodes] == ["n0", "n1", "n2"]
    with own.client() as kv:
        pauses = _watch._pauses

        def pauses_with_a_change(every: float, count: int) -> Iterator[None]:
            kv.admin.create_bucket("votes", conflict="lww")  # after the command's first look
            yield from pauses(every, count)

        monkeypatch.setattr(_watch, "_pauses", pauses_with_a_change)
        told = run("events", "--count", "20", "--every", "0.1", "--json")
    assert "buckets or users have changed" in told
