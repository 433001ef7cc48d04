"""Data that release 0.2.0 has damaged opens, and a recount makes its counts and elements agree."""

import asyncio
import json
import subprocess
import sys

import dynakv
import pytest

from tests.releases import miscounted
from tests.resp_client import RespClient

pytestmark = pytest.mark.slow

LENGTHS = {"hash": "HLEN", "list": "LLEN", "set": "SCARD", "stream": "XLEN", "zset": "ZCARD"}
READS = {
    "hash": ("HKEYS",),
    "list": ("LRANGE", 0, -1),
    "set": ("SMEMBERS",),
    "stream": ("XRANGE", "-", "+"),
    "zset": ("ZRANGE", 0, -1),
}


@pytest.fixture
def damaged(tmp_path):
    miscounted.extract(tmp_path)
    with miscounted.open_cluster(tmp_path) as cluster:
        yield cluster


@pytest.fixture
def redis(damaged):
    with RespClient(damaged.resp_addresses[0], timeout=60) as client:
        yield client


def elements(redis, kind, key):
    name, *arguments = READS[kind]
    return redis.value(name, key, *arguments)


def recount(cluster, *words, exits=0):
    command = [sys.executable, "-m", "dynakv", "bucket", "recount", *words, "--timeout", "60"]
    done = subprocess.run([*command, "--at", cluster.addresses[0]], capture_output=True, text=True)
    assert done.returncode == exits, done.stderr
    return done.stdout


def test_every_reply_ends_and_none_invents_an_element(redis):
    for kind in miscounted.KEYS:
        assert len(elements(redis, kind, f"whole {kind}")) == 1000
    assert 0 < len(elements(redis, "hash", "hash")) < 1000
    assert redis.value("RPOP", "list") == b"pushed later"
    for command in ("LRANGE list 0 -1", "RPOP list", "LINDEX list 999", "BZPOPMIN zset 1"):
        kind, text = redis(*command.split())
        assert (kind, text[:4], text[-21:]) == ("-", b"ERR ", b"dynakv bucket recount"), command
    assert redis.value("LLEN", "list") == 1000


@pytest.mark.thorough
def test_a_recount_lists_the_keys_and_keeps_what_is_left(damaged, redis, wait_until):
    admin = damaged.client().admin
    found = json.loads(recount(damaged, "--dry-run", "--json", exits=1))["db0"]
    assert [each["key"] for each in found["miscounted"]] == list(miscounted.KEYS)
    assert found["keys_counted"] == redis.value("DBSIZE") == 11
    assert found["keys_found"] == len(redis.value("KEYS", "*")) > 11
    assert found["abandoned"] == 1

    printed = recount(damaged)
    for kind, each in zip(miscounted.KEYS, found["miscounted"], strict=True):
        assert f"{kind}: {each['type']}, {each['found']} of {each['counted']:,} elements" in printed
        assert len(elements(redis, kind, kind)) == redis.value(LENGTHS[kind], kind) == each["found"]
        assert len(elements(redis, kind, f"whole {kind}")) == 1000
    *kept, last = elements(redis, "list", "list")
    assert (kept, last) == (miscounted.ELEMENTS[: len(kept)], b"pushed later")
    assert redis.value("DBSIZE") == found["keys_found"]
    wait_until(lambda: not admin.recount("db0", dry_run=True, timeout=60).abandoned, timeout_s=60)
    assert "all counts agree" in recount(damaged, "db0", "--dry-run")


def test_a_flush_removes_keys_that_were_not_counted(redis):
    redis.value("DEL", "last", *miscounted.KEYS, *(f"whole {key}" for key in miscounted.KEYS))
    assert (redis.value("DBSIZE"), bool(redis.value("KEYS", "*"))) == (0, True)
    redis.value("FLUSHDB")
    assert redis.value("KEYS", "*") == []


def test_a_recount_of_sound_data_finds_nothing(served_strong, strong):
    strong.value("RPUSH", "list", *range(5000))
    strong.value("ZADD", "zset", *(word for i in range(3000) for word in (i, i)))
    strong.value("MSET", *(word for i in range(5000) for word in (i, i)))

    async def through_asyncio():
        async with dynakv.connect_async(served_strong.addresses[3]) as client:
            with pytest.raises(dynakv.ConfigError, match="keeps no counts"):
                await client.admin.recount("default")
            return await client.admin.recount("db0", timeout=60)

    report = asyncio.run(through_asyncio())
    assert (report.keys_counted, report.keys_found, report.miscounted) == (5002, 5002, ())
