"""With ``wait=False``, an application starts while its cluster is down."""

import asyncio
import os
from concurrent.futures import ThreadPoolExecutor

import dynakv
import pytest

pytestmark = [pytest.mark.durable, pytest.mark.slow]


@pytest.fixture
def down():
    with dynakv.LocalCluster(1, buckets={"orders": {"conflict": "strong"}}) as cluster:
        cluster.client().put("k", b"v")
        cluster.kill(0)
        yield cluster


def test_requests_fail_until_the_cluster_is_up_and_then_work(down):
    with dynakv.connect(down.addresses, wait=False, timeout=0.05) as kv:
        orders = kv.bucket("orders", conflict="strong")
        assert repr(kv) == "<Client connecting>"
        for request in (
            lambda: kv.get("k"),
            lambda: kv.put("k", b"lost"),
            lambda: kv.delete("k"),
            lambda: kv.update("k", bytes.upper),
            lambda: list(kv.scan()),
            lambda: kv.layout,
            lambda: kv.properties,
            lambda: orders.counter("c").add(),
            lambda: orders.collection("c").transact(lambda tx: tx.get("k")),
            lambda: orders.lock("l").acquire(),
            kv.buckets,
            kv.admin.status,
        ):
            with pytest.raises(dynakv.NoNodesAvailable) as raised:
                request()
            assert not raised.value.in_doubt
        with ThreadPoolExecutor(1) as pool:
            watched = pool.submit(next, kv.watch("k", every=0.01))
            down.restart(0)
            assert watched.result(60).value == b"v"
        assert orders.counter("c").add(timeout=30) == 1


@pytest.mark.parametrize("write", ["put", "delete"])
def test_a_request_that_waits_is_not_sent_to_a_bucket_of_another_kind(down, wait_until, write):
    with (
        dynakv.connect(down.addresses, wait=False, timeout=60) as kv,
        ThreadPoolExecutor(1) as pool,
    ):
        mistyped = kv.bucket("default", conflict="strong")
        arguments = ("k", b"lost") if write == "put" else ("k",)
        waiting = pool.submit(getattr(mistyped, write), *arguments)
        wait_until(lambda: kv._connection.native.in_flight)
        down.restart(0)
        for request in waiting.result, lambda: mistyped.collection("c").put("k", b""):
            with pytest.raises(dynakv.ConfigError, match="conflict='siblings', not 'strong'"):
                request()
        assert kv.get("k").values == [b"v"]


def test_the_arguments_are_checked(down):
    with pytest.raises(dynakv.ArgumentTypeError, match="wait"):
        dynakv.connect(down.addresses, wait=0)
    with dynakv.connect(down.addresses, wait=False, prefer="dc9", timeout=60) as kv:
        with pytest.raises(dynakv.ConfigError, match="conflict is 'strnog'"):
            kv.bucket("orders", conflict="strnog")
        down.restart(0)
        assert len(kv.admin.status()) == 1
        with pytest.raises(dynakv.ConfigError, match="dc9"):
            kv.bucket("orders").get("k")


def test_the_event_loop_runs_while_a_request_waits(down):
    async def main():
        async with dynakv.connect_async(down.addresses, wait=False, timeout=60) as kv:
            orders = kv.bucket("orders", conflict="strong")
            waiting = asyncio.gather(orders.put("k", b"new"), kv.admin.status(), kv.get_value("k"))
            await asyncio.to_thread(down.restart, 0)
            _, statuses, value = await waiting
            return len(statuses), value

    assert asyncio.run(main()) == (1, b"v")


@pytest.mark.posix
@pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")
def test_a_worker_that_is_forked_during_the_outage_connects(down):
    with dynakv.connect(down.addresses, wait=False, timeout=60) as kv:
        if (child := os.fork()) == 0:
            status = 1
            try:
                status = kv["k"] != b"v"
            finally:
                os._exit(status)
        down.restart(0)
        assert os.waitpid(child, 0)[1] == 0
