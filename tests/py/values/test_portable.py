"""Results and errors are plain values: they can be copied, and sent to other processes."""

from __future__ import annotations

import copy
import inspect
import multiprocessing
import pickle
from collections.abc import Callable
from concurrent.futures import ProcessPoolExecutor
from typing import Any

import dynakv
import pytest
from dynakv import resolvers
from dynakv._common import exceptions as _exceptions

Again = Callable[[Any], Any]


def pickled(protocol: int) -> Again:
    return lambda thing: pickle.loads(pickle.dumps(thing, protocol))


@pytest.fixture(params=["copy", "deepcopy", *range(pickle.HIGHEST_PROTOCOL + 1)])
def again(request: pytest.FixtureRequest) -> Again:
    """Return what makes another one of a thing, in each way that there is."""
    ways = {"copy": copy.copy, "deepcopy": copy.deepcopy}
    return ways.get(request.param) or pickled(request.param)


def shown(result: dynakv.GetResult[Any]) -> tuple[object, ...]:
    siblings = [
        (s.value, s.raw, s.dot, s.context, s.written_at, s.content_type, s.write_id)
        for s in result.siblings
    ]
    return (
        *(result.key, result.exists, result.in_conflict, result.context, siblings, repr(result)),
        *(result.answered, result.fallbacks, result.strict, result.all_answered, result.explain),
    )


@pytest.fixture
def conflict(cluster: dynakv.LocalCluster, kv: dynakv.Client, key: str) -> str:
    """Return a key with the siblings b"1" and b"2"."""
    kv.put(key, b"1")
    with cluster.client() as other:
        other.put(key, b"2")
    return key


def test_results(kv: dynakv.Client, conflict: str, again: Again) -> None:
    for name in (conflict, conflict + "-"):
        got = kv.get(name, explain=True)
        assert got.explain is not None
        unread = kv.get(name)
        assert shown(again(unread)) == shown(unread)
        assert shown(again(got)) == shown(got)
    got = again(kv.get(conflict))
    wrote = kv.put(conflict, b"3", context=got.context, explain=True)
    same = again(wrote)
    assert repr(same) == repr(wrote)
    assert (same.key, same.context, same.explain) == (wrote.key, wrote.context, wrote.explain)
    assert again(kv.get(conflict).resolve()).value == b"3"
    assert again(kv.update(conflict, lambda _: b"4")).value == b"4"


def test_values_and_resolvers_that_only_this_process_can_make(
    kv: dynakv.Client, conflict: str, again: Again
) -> None:
    hexadecimal = dynakv.Codec("hex", "text/x-hex", lambda v: v.encode(), lambda raw: raw.hex())
    bucket = kv.bucket("default", codec=hexadecimal, resolver=lambda siblings: "00")
    same = again(bucket.get(conflict))
    assert sorted(same.values) == ["31", "32"]
    if same._resolver is bucket._resolver:  # a copy has all that the original has
        assert same.value == "00"
        assert same.resolve().siblings[0].raw == b"00"
        return
    with pytest.raises(dynakv.SiblingsError, match=r"use \.resolve\(resolver\)") as caught:
        _ = same.value
    assert caught.value.result is same
    with pytest.raises(dynakv.ConfigError, match="without its functions"):
        same.resolve(resolvers.lww)


def test_bytes_of_another_kind(kv: dynakv.Client, key: str, again: Again) -> None:
    kv.put(key, b"\xff")
    got = again(kv.bucket("default", codec=dynakv.json_codec).get(key))
    assert got.siblings[0].raw == b"\xff"
    with pytest.raises(dynakv.ConfigError, match="not JSON"):
        _ = got.value


def test_a_deep_copy_shares_nothing_that_can_change(kv: dynakv.Client, key: str) -> None:
    carts = kv.bucket("carts", codec=dynakv.json_codec)
    carts.put(key, ["milk"])
    got = carts.get(key)
    got.siblings[0].value.append("eggs")
    twin = copy.deepcopy(got)
    assert twin.value == ["milk", "eggs"]
    twin.value.append("tea")
    assert got.value == ["milk", "eggs"]


ERRORS = [
    value
    for value in vars(_exceptions).values()
    if inspect.isclass(value) and issubclass(value, dynakv.DynakvError)
]


@pytest.mark.parametrize("kind", ERRORS)
def test_every_error(kind: type[dynakv.DynakvError], again: Again) -> None:
    error = kind("what", code="odd", in_doubt=True, retryable=True, node_errors={"n0": "timeout"})
    error.add_note("a note")
    same = again(error)
    assert type(same) is kind
    assert str(same) == str(error) == "what [n0: timeout]"
    assert vars(same) == vars(error)


def test_errors_with_a_result(kv: dynakv.Client, conflict: str, again: Again) -> None:
    with pytest.raises(dynakv.SiblingsError) as many:
        _ = kv.get(conflict).value
    with pytest.raises(dynakv.ConditionFailed) as taken:
        kv.put(conflict, b"x", if_absent=True)
    for error in (many.value, taken.value):
        same = again(error)
        assert (type(same), str(same)) == (type(error), str(error))
        assert shown(same.result) == shown(error.result)


def test_errors_with_an_explanation(again: Again) -> None:
    sim = dynakv.Simulation(nodes=3, seed=1)
    sim.crash(1)
    sim.crash(2)
    with pytest.raises(dynakv.QuorumError) as caught:
        sim.client().put("k", b"v", explain=True, w="all", sloppy=False, timeout=20)
    same = again(caught.value)
    assert same.explain == caught.value.explain is not None
    assert vars(same) == vars(caught.value)


def test_what_describes_a_cluster(kv: dynakv.Client, key: str, again: Again) -> None:
    layout = again(kv.layout)
    assert layout.members == kv.layout.members
    assert (layout.version, layout.cluster) == (kv.layout.version, kv.layout.cluster)
    assert layout.owners(key.encode()) == kv.layout.owners(key.encode())
    options = dynakv.RequestOptions(r=1, timeout=2)
    things = (kv.layout.members[0], kv.admin.where(key), kv.properties, options)
    for thing in (*things, dynakv.NodeConfig(storage="memory"), dynakv.RetryPolicy()):
        assert again(thing) == thing


def test_a_process_pool(kv: dynakv.Client, conflict: str) -> None:
    spawn = multiprocessing.get_context("spawn")
    with ProcessPoolExecutor(1, mp_context=spawn) as pool:
        got = kv.get(conflict)
        assert pool.submit(getattr, got, "values").result() == got.values
        with pytest.raises(dynakv.SiblingsError) as caught:
            pool.submit(getattr, got, "value").result()
        assert caught.value.result.values == got.values
        with pytest.raises(dynakv.ArgumentTypeError, match="connect in the other"):
            pool.submit(getattr, kv, "closed").result()
