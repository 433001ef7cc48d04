"""Locks, from Python and from the command line."""

import asyncio
import signal
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import dynakv
import pytest


def test_holders_exclude_each_other_and_their_tokens_rise(bucket, key):
    events = []

    def work(_):
        for _ in range(5):
            with bucket.lock(key) as lock:
                events.append(lock.token)
                lock.extend(20)
                events.append(lock.token)

    with ThreadPoolExecutor(6) as threads:
        list(threads.map(work, range(6)))
    assert events == sorted(events)
    assert len(set(events)) == 30
    assert events[-1] < 1 << 63


def test_a_lock_is_separate_from_the_key_and_collection_of_its_name(bucket, key):
    with bucket.lock(key) as lock:
        assert (key in bucket, list(bucket.collection(key).range())) == (False, [])
        bucket.put(key, 1)
        bucket.collection(key).put("a", 1)
        bucket.collection(key).delete_range()
        assert lock.locked()
    assert (lock.locked(), bucket[key]) == (False, 1)


def test_waiting_and_expiry(new_simulation):
    sim = new_simulation()
    first = sim.client("ann").bucket("strong").lock("l", ttl=10).acquire()
    rival = sim.client("bob").bucket("strong")
    begun = sim.now
    for wait in (0, 2.5):
        with pytest.raises(dynakv.LockTimeout):
            rival.lock("l", wait=wait).acquire()
    assert 2.5 <= sim.now - begun < 2.7
    first.extend(4)
    with rival.lock("l") as second:
        assert 6.5 <= sim.now - begun < 6.8
        assert second.token > first.token
        for late in (first.extend, first.release):
            with pytest.raises(dynakv.LockLost):
                late()
        assert second.locked()


def test_the_end_of_a_block_reports_an_expired_lock(new_simulation):
    sim = new_simulation()
    lock = sim.client().bucket("strong").lock("l", ttl=1)
    with pytest.raises(dynakv.LockLost), lock:
        sim.run_for(2)

    def fail_late():
        with lock:
            sim.run_for(2)
            raise ZeroDivisionError

    with pytest.raises(ZeroDivisionError, match="Releasing the lock also failed"):
        fail_late()


def test_misuse_is_refused(kv, key):
    strong = kv.bucket("strong")
    for misuse, message in [
        (lambda: strong.lock(""), "lock name is empty"),
        (lambda: strong.lock("x" * 1025), "1 to 1024"),
        (lambda: strong.lock(key, ttl=0), "ttl is 0"),
        (lambda: strong.lock(key, wait=-1), "wait is -1"),
        (lambda: strong.lock(key).extend(), "not been acquired"),
        (lambda: strong.lock(key).acquire().acquire(), "not reentrant"),
        (lambda: kv.lock(key).acquire(), "conflict='strong'"),
    ]:
        with pytest.raises(ValueError, match=message):
            misuse()


def test_asyncio(cluster, key):
    tokens = []

    async def work(bucket):
        async with bucket.lock(key, ttl=30, wait=30) as lock:
            tokens.append(lock.token)
            await lock.extend()
            tokens.append(lock.token)

    async def main():
        async with await dynakv.connect_async(cluster.addresses) as kv:
            await asyncio.gather(*(work(kv.bucket("strong")) for _ in range(10)))

    asyncio.run(main())
    assert (tokens, len(set(tokens))) == (sorted(tokens), 10)


def with_async_bucket(cluster, work):
    async def main():
        async with await dynakv.connect_async(cluster.addresses) as kv:
            await work(kv.bucket("strong", timeout=30))

    asyncio.run(main())


def test_tasks_cannot_share_a_handle(cluster, key):
    async def work(bucket):
        lock = bucket.lock(key)
        one, other = await asyncio.gather(lock.acquire(), lock.acquire(), return_exceptions=True)
        assert (one, type(other)) == (lock, dynakv.ConfigError)

    with_async_bucket(cluster, work)


def test_a_cancelled_waiter_does_not_keep_the_lock(cluster, key):
    async def work(bucket):
        holder = await bucket.lock(key).acquire()
        waiter = asyncio.ensure_future(bucket.lock(key, ttl=3600).acquire())
        for _ in range(3):
            assert await holder.locked()
        waiter.cancel()
        await holder.release()
        await bucket.lock(key, wait=20).acquire()

    with_async_bucket(cluster, work)


@pytest.mark.thorough
def test_waiters_do_not_overload_the_node(cluster, key):
    async def work(bucket):
        async def wait_in_vain():
            with pytest.raises(dynakv.LockTimeout):
                await bucket.lock(key, wait=3).acquire()

        async with bucket.lock(key) as holder:
            waiters = asyncio.gather(*(wait_in_vain() for _ in range(1000)))
            while not waiters.done():
                await holder.extend()
                await asyncio.wait([waiters], timeout=0.1)
            await waiters

    with_async_bucket(cluster, work)


def test_a_waiter_follows_a_failover(new_simulation):
    sim = new_simulation()
    bucket = sim.client().bucket("strong", timeout=10)
    bucket.lock("l", ttl=3).acquire()
    sim.at(sim.now + 0.2, lambda: sim.pause(sim.where("l", bucket="strong")[0]))
    bucket.lock("l", wait=30).acquire()
    assert 3 < sim.now < 8


def test_a_handle_that_has_lost_its_lock_can_acquire_it_again(new_simulation):
    sim = new_simulation()
    lock = sim.client().bucket("strong").lock("l", ttl=1).acquire()
    sim.run_for(2)
    with pytest.raises(dynakv.LockLost):
        lock.extend()
    lock.acquire()
    with pytest.raises(dynakv.LockTimeout):
        sim.fork().client().bucket("strong").lock("l", wait=0).acquire()


def test_the_command_gets_the_token_and_its_exit_code_is_passed_on(run_cli, kv, key, tmp_path):
    file = tmp_path / "token"
    script = "import os, sys; print(os.getenv('DYNAKV_LOCK_TOKEN'), file=open(sys.argv[1], 'w'))"
    run_cli("lock", key, "--", sys.executable, "-c", f"{script}; sys.exit(7)", file, exits=7)
    assert "cannot run" in run_cli("lock", key, "--", tmp_path / "absent", exits=127).output
    kv.admin.buckets()
    with kv.bucket("locks").lock(key, wait=0) as lock:
        assert lock.token > int(file.read_text()) > 0
        run_cli("lock", key, "--wait", "0", "--", "rm", file, exits=4)
    run_cli("lock", key, "--bucket", "default", "--", "rm", file, exits=2)
    assert file.exists()


@pytest.mark.extended
@pytest.mark.parametrize("ending", ["lost", "terminated", "killed"])
def test_the_command_does_not_outlive_its_lock(cluster, kv, key, ending):
    kv.admin.create_bucket(key, conflict="strong")
    script = "echo running; exec cat"
    if ending != "killed":
        script = f"sh -c '{script}'; true"
    arguments = ["lock", "l", "--bucket", key, "--ttl", "4", "--at", cluster.addresses[0]]
    with subprocess.Popen(
        [sys.executable, "-m", "dynakv", *arguments, "--", "sh", "-c", script],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
    ) as runner:
        assert runner.stdout.readline() == b"running\n"
        if ending == "lost":
            kv.admin.clear_bucket(key)
        else:
            runner.send_signal(signal.SIGTERM if ending == "terminated" else signal.SIGKILL)
        assert runner.stdout.read() == b""
        assert runner.wait() == {"lost": 4, "terminated": 143, "killed": -9}[ending]
    assert kv.bucket(key).lock("l").locked() == (ending == "killed")
