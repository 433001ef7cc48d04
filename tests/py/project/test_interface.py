"""Programs written against the last release keep working; ``./dev snapshot REF`` records it."""

from __future__ import annotations

import asyncio
import inspect
import json

import pytest

from tests.releases import FOLDER, INTERFACE_FILE, interface, python_interface

# The differences from the snapshot. The changelog has the upgrade step of each that can break a
# program.
CHANGED = {
    "command dynakv range: lost --limit=1000",
    "command dynakv scan: lost --limit=1000",
    "command dynakv up: lost --resp-consistency='eventual'",
    "counters Node.metrics: lost node.connections_closed_slow",
    "dynakv.ClockSkewError: removed",
    *(
        f"dynakv.ClockSkewError.{name}: removed"
        for name in ("code", "in_doubt", "message", "node_errors", "retryable")
    ),
    "dynakv.DataLossWarning: removed",
    "dynakv.DiskSpaceWarning: removed",
    "dynakv.NodeConfig: lost r=2",
    "dynakv.NodeConfig: lost resp_consistency='eventual'",
    "dynakv.NodeConfig: lost w=2",
    "dynakv.class_codec: lost keep_unknown_fields=False",
}


def test_the_interface_of_the_last_release_is_kept():
    (snapshot,) = FOLDER.glob(f"*/{INTERFACE_FILE}")
    assert set(interface.breaks(json.loads(snapshot.read_text()), interface.snapshot())) == CHANGED


def described(function):
    walk = python_interface.Walk()
    walk.add("f", function)
    return {name: sorted(facts) for name, facts in walk.entries.items()}


@pytest.mark.parametrize(
    ("changed", "expected"),
    [
        (lambda key, r=2, w=3, *, more=None: 0, []),
        (lambda key=None, r=2: 0, []),
        (lambda key, w=3, r=2: 0, ["f: lost r@1"]),
        (lambda key, *, r=2: 0, ["f: lost r@1"]),
        (lambda key, r=1: 0, ["f: lost r=2"]),
        (lambda key, /, r=2: 0, ["f: lost key="]),
        (lambda key, r=2, *, w: 0, ["f: now requires w"]),
        (property(lambda self: 0), ["f: lost callable", "f: lost key=", "f: lost key@0"]),
    ],
)
def test_the_comparison_tells_breaks_from_additions(changed, expected):
    found = interface.breaks(described(lambda key, r=2: 0), described(changed))
    assert found[:3] == expected
    assert interface.breaks(described(changed), {}) == ["f: removed"]


def test_a_decorator_recognises_and_awaits_the_async_operations(cluster):
    async def main():
        async with await cluster.client_async() as kv:
            assert inspect.iscoroutinefunction(kv.put)
            await kv.put("decorated", b"value")
            return (await kv.get("decorated")).value

    assert asyncio.run(main()) == b"value"
