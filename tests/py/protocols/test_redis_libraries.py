"""Unmodified caches, locks, rate limiters and Socket.IO servers work across nodes."""

import asyncio
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

redis = pytest.importorskip("redis")
APPS = Path(__file__).resolve().parents[2] / "redis_apps"


@pytest.fixture(params=["eventual", "strong"])
def kind(request):
    return request.param


@pytest.fixture
def urls(kind, request):
    """Return the URL of an empty database of that kind at each node."""
    cluster, emptied = ("served_strong", "strong") if kind == "strong" else ("served", "resp")
    request.getfixturevalue(emptied)
    return [f"redis://{address}" for address in request.getfixturevalue(cluster).resp_addresses]


@pytest.mark.thorough
def test_django_redis_loses_no_increment(urls, run_python):
    pytest.importorskip("django_redis")
    done = run_python(f"""
from concurrent.futures import ThreadPoolExecutor
from django.conf import settings
backend = "django_redis.cache.RedisCache"
settings.configure(CACHES={{url: {{"BACKEND": backend, "LOCATION": url}} for url in {urls}}})
from django.core.cache import caches

cache = caches["{urls[0]}"]
cache.set_many({{"hits": 0, "page:1": [1], "page:2": [2]}}, timeout=600)
with ThreadPoolExecutor(8) as pool:
    counts = sorted(pool.map(lambda url: caches[url].incr("hits"), {urls} * 50))
assert counts == list(range(1, 201)), counts
assert (cache.get("hits"), cache.ttl("hits") > 0) == (200, True)
with cache.lock("page"):
    assert not caches["{urls[1]}"].lock("page").acquire(blocking=False)
    assert cache.delete_pattern("page:*") == 2
assert cache.keys("*") == ["hits"]
""")
    assert done.returncode == 0, done.stderr


def test_only_the_holder_extends_and_releases_a_lock(urls):
    with redis.Redis.from_url(urls[0]) as one, redis.Redis.from_url(urls[1]) as other:
        held, wanted = one.lock("lock", timeout=600), other.lock("lock", timeout=600)
        assert (held.acquire(blocking=False), wanted.acquire(blocking=False)) == (True, False)
        held.extend(6000)
        assert other.ttl("lock") > 600
        held.reacquire()
        assert 0 < other.ttl("lock") <= 600
        other.pexpire("lock", 1)
        assert wanted.acquire(blocking_timeout=60)
        for late in (held.reacquire, held.release):
            with pytest.raises(redis.exceptions.LockNotOwnedError):
                late()
        wanted.release()
        assert not held.locked()


def test_a_lock_protects_a_counter_with_asyncio(urls):
    async def count(url):
        async with redis.asyncio.from_url(url) as client:
            for _ in range(5):
                async with client.lock("lock", sleep=0.005, blocking_timeout=60):
                    value = int(await client.get("count") or 0) + 1
                    await client.set("count", value)
        return value

    async def main():
        return await asyncio.gather(*map(count, urls))

    assert max(asyncio.run(main())) == 5 * len(urls)


@pytest.mark.slow
@pytest.mark.extended
def test_no_lock_has_two_holders_while_the_proposer_is_killed(failover, wait_until):
    holders, turns, stop = [], [], threading.Event()
    url = f"redis://{failover.survivor}"
    no_retries = {"retry": redis.retry.Retry(redis.backoff.NoBackoff(), 0), "socket_timeout": 60}

    def contend(name):
        while not stop.is_set():
            with client.lock("contended", sleep=0.005, blocking_timeout=60):
                holders.append(name)
                assert not client.lock("held").acquire(blocking=False)
                turns.append(list(holders))
                holders.remove(name)

    def progress():
        goal = len(turns) + 30
        wait_until(lambda: len(turns) > goal or any(it.done() for it in running), timeout_s=90)

    with (
        redis.Redis.from_url(url, **no_retries) as client,
        client.lock("held"),
        ThreadPoolExecutor(4) as pool,
    ):
        running = [pool.submit(contend, name) for name in range(4)]
        try:
            for _ in range(10):
                victim = failover.proposer()
                progress()
                failover.cluster.kill(victim)
                progress()
                failover.cluster.restart(victim)
        finally:
            stop.set()
        for each in running:
            each.result()
    print(len(turns), "acquisitions")
    assert {len(each) for each in turns} == {1}


@pytest.mark.slow
@pytest.mark.parametrize("strategy", ["fixed-window", "moving-window", "sliding-window-counter"])
def test_limits_admits_exactly_the_limit(kind, urls, strategy):
    limits = pytest.importorskip("limits")
    limit = limits.parse("10/year")
    stores = [limits.storage.storage_from_string(url) for url in urls]
    limiters = [limits.strategies.STRATEGIES[strategy](store) for store in stores]
    try:
        if kind == "eventual" and strategy != "fixed-window":
            with pytest.raises(redis.ResponseError, match="--resp-consistency strong"):
                limiters[0].hit(limit, "ann")
            return
        with ThreadPoolExecutor(8) as pool:
            assert sum(pool.map(lambda it: it.hit(limit, "ann"), limiters * 8)) == 10
        assert limiters[0].get_window_stats(limit, "ann").remaining == 0
        assert limiters[0].hit(limit, "bob")
        limiters[1].clear(limit, "ann")
        assert limiters[2].hit(limit, "ann")
    finally:
        for store in stores:
            store.storage.close()


@pytest.mark.thorough
def test_socketio_servers_on_different_nodes_share_events(urls):
    pytest.importorskip("socketio")
    command = [sys.executable, APPS / "socketio_chat.py", *urls[:2]]
    done = subprocess.run(command, capture_output=True, text=True, timeout=120)
    assert done.stdout == "bob: hello\nann: welcome\n", done.stderr
