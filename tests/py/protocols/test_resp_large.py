"""Long commands and scripts on large keys of a strong database."""

import select
from contextlib import ExitStack

import dynakv
import pytest

from tests.resp_client import RespClient

pytestmark = pytest.mark.slow


def fill_sorted_set(client, count):
    for first in range(0, count, 5000):
        client.value("ZADD", "z", *(word for i in range(first, first + 5000) for word in (i, i)))


def test_ranks_follow_writes_and_rollbacks(strong):
    fill_sorted_set(strong, 5000)
    assert strong.value("ZRANK", "z", 4000) == 4000
    script = "for i = 1, 700 do redis.call('zadd', 'z', 1000.5, 'x' .. i) end "
    assert strong("EVAL", script + "os.exit()", 0)[0] == "-"
    assert strong.value("ZRANGE", "z", 2000, 2001) == [b"2000", b"2001"]
    read = "return redis.call('zrange', 'z', 2000, 2000)"
    assert strong.value("EVAL", script + read, 0) == [b"1300"]
    assert strong.value("ZREVRANK", "z", 500) == 5199
    assert strong.value("ZCOUNT", "z", "(1000", 3000) == 2700
    assert strong.value("ZREVRANGEBYSCORE", "z", 4000, 0, "LIMIT", 3700, 1) == [b"1000"]


def test_a_trim_that_copies_keeps_the_expiry(strong):
    fill_sorted_set(strong, 5000)
    strong.value("EXPIRE", "z", 1000)
    assert strong.value("ZREMRANGEBYRANK", "z", 1, -2) == 4998
    assert strong.value("ZRANGE", "z", 0, -1) == [b"0", b"4999"]
    assert strong.value("TTL", "z") > 0


@pytest.mark.extended
def test_a_trim_is_refused_only_if_both_parts_exceed_the_limit(strong):
    fill_sorted_set(strong, 140_000)
    assert b"use smaller ranges" in strong("ZREMRANGEBYSCORE", "z", 0, 70_000)[1]
    assert strong.value("ZCARD", "z") == 140_000
    assert strong.value("ZREMRANGEBYSCORE", "z", 0, "(65000") == 65_000
    assert strong.value("ZREMRANGEBYSCORE", "z", 0, "(139999") == 74_999
    assert strong.value("ZRANGE", "z", 0, -1) == [b"139999"]


@pytest.fixture
def endless_script():
    """Yield a node, the client of a script that runs there, and a client of another database."""
    with (
        dynakv.LocalCluster(1, storage="memory", resp=True, resp_consistency="strong") as cluster,
        RespClient(cluster.resp_addresses[0]) as busy,
        RespClient(cluster.resp_addresses[0]) as other,
    ):
        other.value("SELECT", 1)
        assert [each.value("INCR", "n") for each in (busy, other)] == [1, 1]
        before = cluster.nodes[0].metrics()["writes"]
        busy.send("EVAL", "redis.call('incr', 'n') while true do end", 0)
        cluster.wait_until(lambda: cluster.nodes[0].metrics()["writes"] > before)
        yield cluster, busy, other


def test_another_database_runs_scripts_during_a_long_one(endless_script):
    cluster, busy, other = endless_script
    assert other.value("EVAL", "return redis.call('incr', 'n')", 0) == 2
    assert select.select([busy.socket], [], [], 0)[0] == []
    cluster.kill(0)


def test_a_long_read_ends_before_the_scripts_of_five_other_databases():
    settings = {"resp": True, "resp_consistency": "strong"}
    with dynakv.LocalCluster(1, storage="memory", **settings) as cluster, ExitStack() as stack:
        reader, *busy = (stack.enter_context(RespClient(*cluster.resp_addresses)) for _ in range(6))
        for database, client in enumerate([reader, *busy]):
            client.value("SELECT", database)
            client.value("RPUSH", "list", *range(5000))
        before = cluster.nodes[0].metrics()["writes"]
        for client in busy:
            client.send("EVAL", "redis.call('incr', 'n') while true do end", 0)
        cluster.wait_until(lambda: cluster.nodes[0].metrics()["writes"] >= before + len(busy))
        assert len(reader.value("LRANGE", "list", 0, -1)) == 5000
        assert select.select([client.socket for client in busy], [], [], 0)[0] == []
        cluster.kill(0)


def test_the_layout_can_change_during_a_long_script(endless_script):
    cluster, _, other = endless_script
    other.value("SELECT", 2)
    assert other.value("EVAL", "return redis.call('incr', 'n')", 0) == 1
    cluster.kill(0)


def test_the_time_limit_ends_a_script_within_a_command():
    options = {"resp": True, "resp_consistency": "strong", "script_timeout": 0.02}
    with (
        dynakv.LocalCluster(1, storage="memory", **options) as cluster,
        RespClient(cluster.resp_addresses[0]) as client,
    ):
        client.value("SADD", "a", *range(2000))
        client.value("SADD", "b", *range(2000, 4000))
        # If it ran on, the command would reach its own limit, and fail with another error.
        script = "redis.call('set', 'k', 1) redis.pcall('sdiff', 'a', unpack(ARGV))"
        assert b"time limit of 20 ms" in client("EVAL", script, 0, *["b"] * 7000)[1]
        assert client.value("GET", "k") is None
