"""Programs written against a release keep working. ``./dev snapshot REF`` adds a release."""

from __future__ import annotations

import asyncio
import inspect
import json

import dynakv
import pytest

from tests.releases import FOLDER, INTERFACE_FILE, interface, python_interface, recorded

# Differences that the snapshot reports, but that break no program; each has a test below.
COMPATIBLE = {
    "dynakv.PeerStatus: lost connected@6",
    "dynakv.NodeConfig: lost value_bytes_max=1048576",
    "dynakv.NodeConfig: lost script_timeout=0.5",
}


@pytest.fixture(scope="module")
def current():
    return interface.snapshot()


@pytest.mark.parametrize("release", recorded())
def test_the_interface_of_each_release_is_kept(release, current):
    promised = json.loads((FOLDER / release / INTERFACE_FILE).read_text())
    assert [each for each in interface.breaks(promised, current) if each not in COMPATIBLE] == []


def test_peer_status_takes_the_arguments_of_each_release():
    first = ("n1", "01", "127.0.0.1:1", "alive", 2, True)
    expected = dynakv.PeerStatus(*first, zone="", capacity=1.0, connected=True, equal_ago=None)
    assert dynakv.PeerStatus(*first, True) == expected  # noqa: FBT003
    assert dynakv.PeerStatus(*first, connected=True) == expected
    assert dynakv.PeerStatus(*first, False).connected is False  # noqa: FBT003
    later = dynakv.PeerStatus(*first, "dc1", 2.0, True, 3.0, 4.0)  # noqa: FBT003
    assert (later.zone, later.capacity, later.connected) == ("dc1", 2.0, True)
    assert (later.equal_ago, later.silent_for) == (3.0, 4.0)


def test_the_higher_default_limit_takes_the_values_of_each_release(kv, key):
    assert dynakv.NodeConfig(storage="memory").value_bytes_max == 8 << 20
    kv.put(key, bytes(1 << 20))
    assert len(kv.get(key).value) == 1 << 20
    with (
        dynakv.LocalCluster(1, storage="memory", value_bytes_max=1 << 20) as earlier,
        pytest.raises(dynakv.ValueTooLarge),
    ):
        earlier.client().put(key, bytes((1 << 20) + 1))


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


def test_the_default_time_of_a_script_was_only_raised():
    assert dynakv.NodeConfig.script_timeout > 0.5
