"""The Redis protocol and the HTTP API of a server with several shards."""

import json
import subprocess
import sys
from contextlib import ExitStack, contextmanager

import dynakv
import pytest

from tests.resp_client import RespClient

httpx = pytest.importorskip("httpx")
pytest.importorskip("typer")

SHARDS = 3
KEYS = [f"key{i}" for i in range(60)]


@contextmanager
def serve(directory):
    """Yield each shard's addresses. With one replica, every shard must forward most keys."""
    command = [sys.executable, "-m", "dynakv", "serve", "--name", "a", "--data-dir", directory]
    command += ["-n", "1", "--shards", str(SHARDS), "--listen", "127.0.0.1:0", "--json"]
    command += ["--resp", "127.0.0.1:0", "--http", "127.0.0.1:0", "--http-api"]
    command += ["--resp-consistency", "eventual"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        try:
            shards, text = [], ""
            while len(shards) < SHARDS:
                line = process.stdout.readline()
                assert line, f"the server exited with {process.wait()}"
                text += line
                if line == "}\n":
                    shards.append(json.loads(text))
                    text = ""
            yield shards
        finally:
            process.terminate()
    assert process.returncode == 0


@pytest.fixture(scope="module")
def shards(tmp_path_factory):
    with serve(tmp_path_factory.mktemp("shards")) as addresses:
        yield addresses


@pytest.fixture
def redis(shards):
    """Yield a connection to each shard, and an empty database."""
    with ExitStack() as stack:
        clients = [stack.enter_context(RespClient(shard["resp"])) for shard in shards]
        assert clients[0]("FLUSHALL") == ("+", b"OK")
        yield clients


@pytest.fixture
def apis(shards):
    with ExitStack() as stack:
        urls = [f"http://{shard['http']}/v1" for shard in shards]
        yield [stack.enter_context(httpx.Client(base_url=url, trust_env=False)) for url in urls]


def test_every_redis_port_serves_the_keys_of_all_shards(shards, redis):
    assert len({shard["resp"] for shard in shards}) == SHARDS
    for number, client in enumerate(redis):
        for key in KEYS:
            assert client("APPEND", key, str(number)) == (":", number + 1)
    with dynakv.connect(shards[0]["address"]) as kv:
        owners = {kv.layout.owners(key.encode(), b"db0")[0] for key in KEYS}
    assert len(owners) == SHARDS
    for client in redis:
        assert client("MGET", *KEYS) == ("*", [("$", b"012")] * len(KEYS))
        assert client("DBSIZE") == (":", len(KEYS))
    assert redis[1]("DEL", *KEYS) == (":", len(KEYS))
    assert redis[2]("EXISTS", *KEYS) == (":", 0)


def test_a_redis_scan_continues_at_another_shard(redis):
    assert redis[0]("MSET", *(word for key in KEYS for word in (key, "v"))) == ("+", b"OK")
    found, cursor, pages = set(), b"0", 0
    while pages == 0 or cursor != b"0":
        (_, cursor), (_, keys) = redis[pages % SHARDS]("SCAN", cursor, "COUNT", 7)[1]
        found |= {key.decode() for _, key in keys}
        pages += 1
    assert pages > SHARDS
    assert found == set(KEYS)


def test_a_context_from_one_http_port_holds_at_another(apis):
    for key in KEYS[:12]:
        path = f"/buckets/contexts/keys/{key}"
        assert apis[0].put(path, content=b"first").status_code == 204
        context = {"DynaKV-Context": apis[1].get(path).headers["DynaKV-Context"]}
        assert apis[2].put(path, content=b"second", headers=context).status_code == 204
        got = apis[0].get(path)
        assert (got.status_code, got.content) == (200, b"second")


def test_an_http_listing_continues_at_another_shard(apis):
    for key in KEYS:
        apis[0].put(f"/buckets/listed/keys/{key}", content=b"v").raise_for_status()
    found, path, pages = [], "/buckets/listed/keys?limit=7", 0
    while path:
        page = apis[pages % SHARDS].get(path).raise_for_status().json()
        found += page["keys"]
        path = page["next"] and page["next"].removeprefix("/v1")
        pages += 1
    assert pages > SHARDS
    assert sorted(found) == sorted(KEYS)


def are_connected(statuses):
    links = [peer.connected for status in statuses if status.ready for peer in status.peers]
    return links == [True] * (SHARDS * (SHARDS - 1))


@pytest.mark.extended
def test_both_protocols_serve_their_data_after_a_restart(tmp_path, wait_until):
    with serve(tmp_path) as before, RespClient(before[0]["resp"]) as client:
        for key in KEYS:
            assert client("HSET", key, "field", key) == (":", 1)
        url = f"http://{before[1]['http']}/v1/buckets/kept/keys/k"
        httpx.put(url, content=b"v", trust_env=False).raise_for_status()
    with serve(tmp_path) as after, RespClient(after[2]["resp"]) as client:
        with dynakv.connect(after[0]["address"]) as kv:
            wait_until(lambda: are_connected(kv.admin.status()), timeout_s=30)
        assert [client("HGET", key, "field") for key in KEYS] == [("$", k.encode()) for k in KEYS]
        url = f"http://{after[0]['http']}/v1/buckets/kept/keys/k"
        assert httpx.get(url, trust_env=False).content == b"v"
