"""Scripts in both kinds of database. tests/cpp/adapters/lua/ has the language and the sandbox."""

import hashlib
from concurrent.futures import ThreadPoolExecutor

import dynakv
import pytest

from tests.resp_client import RespClient

INCREMENT = "return redis.call('set', KEYS[1], (redis.call('get', KEYS[1]) or 0) + 1)"


@pytest.fixture(params=["eventual", "strong"])
def addresses(request):
    is_strong = request.param == "strong"
    request.getfixturevalue("strong" if is_strong else "resp")
    return request.getfixturevalue("served_strong" if is_strong else "served").resp_addresses


def test_a_script_is_atomic_and_known_to_every_node(addresses):
    with RespClient(addresses[0]) as first:
        first.value("SCRIPT", "FLUSH")
        first.value("EVAL", INCREMENT, 1, "n")
        digest = hashlib.sha1(INCREMENT.encode()).hexdigest()

        def count(address):
            with RespClient(address) as client:
                for _ in range(50):
                    client.value("EVALSHA", digest.upper(), 1, "n")

        with ThreadPoolExecutor(4) as pool:
            list(pool.map(count, addresses))
        assert first.value("GET", "n") == b"201"
    with RespClient(addresses[1]) as other:
        other.value("SCRIPT", "FLUSH")
        assert other("EVALSHA", digest, 1, "n")[1].startswith(b"NOSCRIPT")


@pytest.mark.parametrize(
    "rest",
    [
        "while true do pcall(function() while true do end end) end",
        "local t = {} for i = 1, 1e9 do t[i] = string.rep('x', 1e6) .. i end",
        "os.execute('true')",
        "string.rep = nil",
    ],
)
def test_an_aborted_script_has_no_effects(addresses, rest):
    with RespClient(addresses[0]) as client, RespClient(addresses[1]) as subscriber:
        subscriber.value("SUBSCRIBE", "c")
        writes = "redis.call('set', KEYS[1], 1) redis.call('publish', 'c', 'aborted') "
        assert client("EVAL", writes + rest, 1, "k")[0] == "-"
        assert client.value("DBSIZE") == 0
        client.value("EVAL", "redis.call('publish', 'c', redis.call('incr', KEYS[1]))", 1, "k")
        assert subscriber.read()[1][2] == ("$", b"1")


def test_an_aborted_flush_deletes_nothing(strong):
    strong.value("RPUSH", "l", *range(100))
    script = "redis.call('set', 'k', 1) redis.call('flushdb') redis.call('rpush', 'l', 1) os.exit()"
    assert strong("EVAL", script, 0)[0] == "-"
    for i in range(5):
        strong.value("SET", "other", i)
    assert (strong.value("DBSIZE"), len(strong.value("LRANGE", "l", 0, -1))) == (2, 100)


def test_scripts_can_be_turned_off():
    with (
        dynakv.LocalCluster(
            1, storage="memory", resp=True, resp_consistency="eventual", script_timeout=0
        ) as cluster,
        RespClient(cluster.resp_addresses[0]) as client,
    ):
        assert b"script_timeout = 0" in client("EVAL", "return 1", 0)[1]
