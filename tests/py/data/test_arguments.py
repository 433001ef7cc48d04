"""Arguments as people give them: each is right, or refused with a remedy that is true."""

from __future__ import annotations

import asyncio
import json
import math
import os
from collections.abc import Callable
from datetime import timedelta
from decimal import Decimal
from fractions import Fraction
from pathlib import Path
from uuid import UUID

import dynakv
import numpy as np
import pytest

from tests.batches import outcomes_of

HALF = "caf\udce9.txt"  # as os.listdir gives a name that is not UTF-8

Use = Callable[[dynakv.Client], object]

# ------------------------------------------------------------------ text


@pytest.mark.parametrize(
    "use",
    [
        lambda kv: kv.get(HALF),
        lambda kv: kv.put(HALF, b"v"),
        lambda kv: kv.delete(HALF),
        lambda kv: kv.update(HALF, lambda old: b"v"),
        lambda kv: HALF in kv,
        lambda kv: kv.bucket(HALF),
        lambda kv: kv.admin.where(HALF),
        lambda kv: kv.admin.where("k", bucket=HALF),
        lambda kv: kv.bucket("b", codec=dynakv.str_codec).put("k", HALF),
        lambda kv: kv.bucket("b", codec=dynakv.json_codec).put("k", json.loads('{"x": "\\ud83d"}')),
        lambda kv: dynakv.Codec("c", HALF, bytes, bytes),
        lambda kv: dynakv.connect(HALF),
        lambda kv: dynakv.connect([f"{HALF}:1"]),
        lambda kv: dynakv.connect("127.0.0.1:1", prefer=HALF),
        lambda kv: dynakv.NodeConfig(name=HALF, storage="memory"),
        lambda kv: dynakv.NodeConfig(zone=HALF, storage="memory"),
        lambda kv: dynakv.NodeConfig(members={"n0": "a:1", HALF: "b:1"}, storage="memory"),
        lambda kv: dynakv.NodeConfig(buckets={HALF: {"n": 1}}, storage="memory"),
        lambda kv: dynakv.Context.from_bytes(HALF),  # type: ignore[arg-type]
        lambda kv: dynakv.Context.from_bytes("token"),  # type: ignore[arg-type]
    ],
)
def test_text_without_a_form_as_bytes(kv: dynakv.Client, use: Use) -> None:
    with pytest.raises(dynakv.ConfigError) as caught:
        use(kv)
    str(caught.value).encode()  # it can be printed


def test_one_bad_text_of_many_fails_alone(kv: dynakv.Client, key: str) -> None:
    wrote = outcomes_of(kv.put_many, [(key, b"1"), (HALF, b"2"), (key + "b", b"3")])
    assert [type(each) for each in wrote] == [
        dynakv.PutResult,
        dynakv.ConfigError,
        dynakv.PutResult,
    ]
    got = outcomes_of(kv.get_many, [key, HALF, key + "b"])
    passed = HALF.encode(errors="surrogatepass")
    assert list(got) == [key.encode(), passed, (key + "b").encode()]
    assert isinstance(got[passed], dynakv.ConfigError)
    assert "os.fsencode" in str(got[passed])
    texts = kv.bucket("texts", codec=dynakv.str_codec)
    wrote = outcomes_of(texts.put_many, [(key, "good"), (key, HALF)])
    assert [type(each) for each in wrote] == [dynakv.PutResult, dynakv.ConfigError]
    assert texts[key] == "good"


def test_a_data_directory_may_have_any_name(tmp_path: Path) -> None:
    config = dynakv.NodeConfig(data_dir=tmp_path / HALF, n=1, r=1, w=1)
    with dynakv.Node(config) as node:
        node.bootstrap()
    assert os.listdir(os.fsencode(tmp_path)) == [os.fsencode(HALF)]


# ------------------------------------------------------------------ lengths of time


@pytest.mark.parametrize("ttl", [1e-9, 1e-12, 5e-324, timedelta(microseconds=1)])
def test_a_tiny_lifetime_is_not_for_ever(
    kv: dynakv.Client, key: str, wait_until: Callable[..., None], ttl: float
) -> None:
    kv.put(key, b"v", ttl=ttl)
    kv.put_many({key + "m": b"v"}, ttl=ttl)
    wait_until(lambda: not kv.get(key).exists and not kv.get(key + "m").exists)


def do_often(use: Callable[[], object]) -> None:
    """An answer may be there before anybody looks at the clock, but not each time."""
    for _ in range(100):
        use()


@pytest.mark.parametrize("timeout", [1e-9, 1e-12, 5e-324])
def test_a_tiny_timeout_is_not_the_default(kv: dynakv.Client, key: str, timeout: float) -> None:
    for use in (lambda: kv.get(key, timeout=timeout), lambda: kv.put(key, b"v", timeout=timeout)):
        with pytest.raises((dynakv.RequestTimeout, dynakv.QuorumTimeout)):
            do_often(use)
    with pytest.raises(dynakv.RequestTimeout), dynakv.deadline(timeout):
        kv.get(key)


@pytest.mark.parametrize(
    "length",
    [60, 60.0, timedelta(minutes=1), Decimal(60), Fraction(60), np.float32(60), np.int64(60)],
)
def test_lengths_of_time_that_people_pass(
    cluster: dynakv.LocalCluster, key: str, length: float
) -> None:
    options = dynakv.RequestOptions(timeout=length)
    retry = dynakv.RetryPolicy(pause=length)
    with cluster.client(options=options, retry=retry, connect_timeout=length) as kv:
        kv.put(key, b"v", ttl=length, timeout=length)
        with dynakv.deadline(length):
            assert kv.get(key, timeout=length).value == b"v"
        assert len(kv.admin.status(timeout=length)) == 3
    cluster.wait_until("ready", timeout=length)
    sim = dynakv.Simulation(nodes=1, n=1, seed=1, timeout=length)
    begin = sim.now
    sim.run_for(length)
    assert sim.now - begin == pytest.approx(60)


LENGTHS: list[Use] = [
    lambda length: dynakv.RequestOptions(timeout=length),
    lambda length: dynakv.RetryPolicy(pause=length),
    lambda length: dynakv.connect("127.0.0.1:1", connect_timeout=length),
    lambda length: dynakv.deadline(length).__enter__(),
    lambda length: dynakv.LocalCluster(1, storage="memory", start_timeout=length),
    lambda length: dynakv.Simulation(nodes=1, n=1, seed=1, delay=length),
    lambda length: dynakv.Simulation(nodes=1, n=1, seed=1).run_for(length),
]


@pytest.mark.parametrize(
    "length",
    [math.nan, math.inf, -1, -1e-12, pytest.param(10**5000, id="huge"), timedelta(-1), "5", True],
)
def test_no_lengths_of_time(kv: dynakv.Client, cluster: dynakv.LocalCluster, length: float) -> None:
    uses: list[Callable[[], object]] = [
        lambda: kv.get("k", timeout=length),
        lambda: kv.put("k", b"v", ttl=length),
        lambda: kv.put_many({"k": b"v"}, ttl=length),
        lambda: kv.delete("k", timeout=length),
        lambda: kv.admin.status(timeout=length),
        lambda: cluster.wait_until("ready", timeout=length),
        lambda: cluster.delay(0, 1, length),
    ]
    for use in [*uses, *(lambda use=use: use(length) for use in LENGTHS)]:
        with pytest.raises(dynakv.ConfigError, match=r"use (more than 0|0 or more|a number)"):
            use()


def test_a_lifetime_has_a_limit_of_its_own(kv: dynakv.Client, key: str) -> None:
    kv.put(key, b"v", ttl=100 * 365 * 86400)
    assert kv.get(key).exists
    for ttl in (0, 100 * 365 * 86400 + 1):
        with pytest.raises(dynakv.ConfigError, match="at most 3153600000 seconds"):
            kv.put(key, b"v", ttl=ttl)


# ------------------------------------------------------------------ keys


def test_keys_like_bytes(kv: dynakv.Client, key: str) -> None:
    raw = key.encode()
    kv.put(bytearray(raw), b"v")
    for same in (memoryview(raw), np.bytes_(raw), np.str_(key)):
        assert kv.get(same).value == b"v"
    assert list(kv.get_many([memoryview(raw), raw, key])) == [raw]


@pytest.mark.parametrize(
    ("key", "advice"),
    [
        (7, r"not int; use str\(key\)"),
        (np.int64(7), r"use str\(key\)"),
        (UUID(int=7), r"use str\(key\)"),
        (Path("a"), r"use os.fspath\(key\)"),
        (None, "not NoneType$"),
        (("a", 1), "not tuple$"),
    ],
)
def test_keys_of_another_kind(kv: dynakv.Client, key: object, advice: str) -> None:
    uses: list[Use] = [
        lambda kv: kv.get(key),  # type: ignore[arg-type]
        lambda kv: kv.get_many([key]),  # type: ignore[list-item]
        lambda kv: kv.put_many([(key, b"v")]),  # type: ignore[list-item]
    ]
    for use in uses:
        with pytest.raises(dynakv.ArgumentTypeError, match=advice):
            use(kv)


@pytest.mark.parametrize(
    ("use", "advice"),
    [
        (lambda kv: kv.get_many("abc"), r"\[key\]"),
        (lambda kv: kv.get_many(b"abc"), r"\[key\]"),
        (lambda kv: kv.get_many(7), r"\[key\]"),
        (lambda kv: kv.get_many(None), r"\[key\]"),
        (lambda kv: kv.put_many("abc"), "a dict"),
        (lambda kv: kv.put_many(None), "a dict"),
        (lambda kv: kv.put_many(["ab", "cd"]), r"\(key, value\) pair"),
        (lambda kv: kv.put_many([("a", b"b", 1)]), r"\(key, value\) pair"),
        (lambda kv: kv.put_many([7]), r"\(key, value\) pair"),
    ],
)
def test_one_where_many_are_expected(
    cluster: dynakv.LocalCluster, kv: dynakv.Client, use: Use, advice: str
) -> None:
    with pytest.raises(dynakv.ArgumentTypeError, match=advice):
        use(kv)

    async def asynchronous() -> None:
        async with await cluster.client_async() as other:
            with pytest.raises(dynakv.ArgumentTypeError, match=advice):
                await use(other)  # type: ignore[arg-type, misc]

    asyncio.run(asynchronous())


@pytest.mark.parametrize(
    "name",
    [
        "value_bytes_max",
        "in_flight_bytes_max",
        "sibling_count_max",
        "compaction_rate_max",
        "recovery_rate_max",
    ],
)
def test_limits_of_a_node_are_numbers(name: str) -> None:
    for wrong in (-1, 1 << 63):
        with pytest.raises(dynakv.ConfigError, match=f"{name} is {wrong}; use a number"):
            dynakv.NodeConfig(storage="memory", **{name: wrong})
    with pytest.raises(TypeError, match=f"{name} is 'x'; use an int"):
        dynakv.NodeConfig(storage="memory", **{name: "x"})


def test_a_timeout_that_nobody_can_keep_is_told_at_once(kv: dynakv.Client) -> None:
    for timeout in (1e-12, 1e-10, 9e-7):
        with pytest.raises(dynakv.RequestTimeout, match="nothing was sent"):
            kv.get("k", timeout=timeout)
        with pytest.raises(dynakv.RequestTimeout, match="nothing was sent") as caught:
            kv.put("k", b"v", timeout=timeout)
        assert not caught.value.in_doubt


def test_a_bound_on_compactions_lets_them_keep_up() -> None:
    with pytest.raises(dynakv.ConfigError, match=r"must be 0 \(no limit\) or at least 1000000"):
        dynakv.Node(dynakv.NodeConfig(storage="memory", compaction_rate_max=5)).start()
