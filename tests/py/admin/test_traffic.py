"""An operator finds out who sends what."""

import json
import re
import socket
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

import dynakv
import pytest

from tests.resp_client import RespClient, encode, host_and_port

pytestmark = pytest.mark.slow

LARGE = bytes(1 << 20)


def metrics_of(cluster, name):
    sums = {}
    for address in cluster.http_addresses:
        with urllib.request.urlopen(f"http://{address}/metrics") as answer:
            for labels, value in re.findall(
                rf"^{name}{{(.*)}} (\d+)$", answer.read().decode(), re.M
            ):
                sums[labels] = sums.get(labels, 0) + int(value)
    return sums


def test_users_are_named_to_all_but_keys_only_to_their_readers():
    with dynakv.LocalCluster(3, storage="memory", tls=True) as cluster:
        kv = cluster.client()
        kv.admin.grant("client", "admin")
        kv.admin.grant("reports", "write", buckets="files")
        reports = cluster.client(auth=("reports", kv.admin.new_password("reports")))
        kv.bucket("secrets").put("plan", LARGE)
        for _ in range(5):
            reports.bucket("files").put("dump", LARGE, overwrite=True)
        kv.bucket("carts").get_many([f"cart{i}" for i in range(100)])
        seen, limited = kv.admin.activity(), reports.admin.activity()
    assert [each.name for each in limited.users] == ["reports", "client"]
    assert [each.name for each in limited.buckets] == ["files", "secrets", "carts"]
    assert [each.key for each in seen.large_keys] == [b"dump", b"plan"]
    assert [each.key for each in limited.large_keys] == [b"dump"]


def test_requests_of_all_protocols_count_once_with_their_bytes(run_cli):
    with dynakv.LocalCluster(3, storage="memory", http_api=True) as cluster:
        small = cluster.client().bucket('a"\x1b')
        small.put("k", b"value", w="all")
        for _ in range(100):
            small.get("k")
        url = f"http://{cluster.http_addresses[0]}/v1/buckets/files/keys/dump"
        urllib.request.urlopen(urllib.request.Request(url, LARGE, method="PUT")).close()
        urllib.request.urlopen(url).close()

        def top(*words):
            return run_cli("top", "--count=1", "--every=0.05", "--at", cluster.addresses[0], *words)

        (user,) = json.loads(top("--json").output)["users"]
        assert user["user"] == "(anonymous)"
        assert re.search(r"files +dump", shown := top().output)
        assert "\x1b" not in shown
        assert metrics_of(cluster, "dynakv_requests_total")['verb="get",outcome="ok"'] == 101
        assert sum(node.counters["gets"] for node in cluster.client().admin.status()) == 101
        assert sorted(metrics_of(cluster, "dynakv_bucket_requests_total").values()) == [2, 101]
        for direction in "received", "sent":
            count = metrics_of(cluster, f"dynakv_bucket_{direction}_bytes_total")['bucket="files"']
            assert len(LARGE) <= count < len(LARGE) + 100


def test_writers_of_large_values_take_turns_and_lose_nothing():
    value = bytes(range(256)) * (24 << 10)
    with dynakv.LocalCluster(1, storage="memory") as cluster, ThreadPoolExecutor(8) as pool:
        writers = [cluster.client(timeout=60) for _ in range(8)]
        list(pool.map(lambda i: writers[i % 8].put(f"file{i}", value), range(24)))
        assert all(writers[0].get_value(f"file{i}") == value for i in range(24))
        assert writers[0].admin.status()[0].counters["node.uploads_delayed"] > 0


def set_through_redis(cluster, key, value):
    with RespClient(cluster.resp_addresses[0]) as redis:
        assert redis.value("SET", key, value) == b"OK"


def mset_through_redis(cluster, key, value):
    parts = {f"{key}.{at}": value[at : at + (1 << 20)] for at in range(0, len(value), 1 << 20)}
    with RespClient(cluster.resp_addresses[0]) as redis:
        assert redis.value("MSET", *(word for pair in parts.items() for word in pair)) == b"OK"


def put_through_http(cluster, key, value):
    url = f"http://{cluster.http_addresses[0]}/v1/buckets/files/keys/{key}"
    urllib.request.urlopen(urllib.request.Request(url, value, method="PUT")).close()


def put_in_chunks_through_http(cluster, key, value):
    put_through_http(cluster, key, (value[at : at + 8192] for at in range(0, len(value), 8192)))


@pytest.mark.parametrize(
    "write", [set_through_redis, mset_through_redis, put_through_http, put_in_chunks_through_http]
)
def test_more_large_writers_than_fit_into_a_port_s_memory_all_succeed(write):
    value = bytes(range(256)) * (24 << 10)
    with (
        dynakv.LocalCluster(
            1, memory="512MiB", resp=True, resp_consistency="eventual", http_api=True
        ) as cluster,
        ThreadPoolExecutor(16) as pool,
    ):
        list(pool.map(lambda i: write(cluster, f"file{i}", value), range(16)))
        assert cluster.client().admin.status()[0].counters["node.uploads_delayed"] > 0


def redis_uploads(value):
    stalled = b"*3\r\n$3\r\nSET\r\n$1\r\ns\r\n$%d\r\n" % (7 << 20)
    return "resp_addresses", stalled, encode("MSET", "key", value, *"abcdef")


def http_uploads(value):
    head = b"PUT /v1/buckets/db0/keys/key HTTP/1.1\r\nHost: localhost\r\n"
    chunks = b"Transfer-Encoding: chunked\r\n\r\n%x\r\n%b\r\n0\r\n\r\n" % (len(value), value)
    return "http_addresses", head + b"Content-Length: %d\r\n\r\n" % (7 << 20), head + chunks


@pytest.mark.parametrize("uploads", [redis_uploads, http_uploads])
@pytest.mark.parametrize("waits", [False, True])
def test_a_write_whose_client_left_during_a_long_wait_is_dropped(uploads, waits):
    """The client may have written a newer value since."""
    value = bytes(700 << 10)
    port, stalled, whole = uploads(value)
    with (
        dynakv.LocalCluster(1, resp=True, resp_consistency="eventual", http_api=True) as cluster,
        ExitStack() as stack,
    ):

        def send(request):
            address = host_and_port(getattr(cluster, port)[0])
            connection = stack.enter_context(socket.create_connection(address, timeout=60))
            connection.sendall(request)
            return connection

        kv = cluster.client()
        # Each holds a turn for 80 ms, and they go before a request of unknown size.
        for _ in range(30 if waits else 0):
            send(stalled)
        leaver = send(whole)
        leaver.shutdown(socket.SHUT_WR)
        assert bool(leaver.makefile("rb").read()) is not waits
        assert kv.bucket("db0").get_value("key") == (None if waits else value)
