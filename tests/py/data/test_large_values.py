"""Values up to the default limit work in every kind of bucket and on every interface."""

import base64
import os
from pathlib import Path

import dynakv
import pytest

from tests.resp_client import RespClient, encode, plain

LIMIT = 8 << 20
SIBLING_BYTES = 5 << 20
VALUE = os.urandom(LIMIT)
BUCKETS = {
    "siblings": {"conflict": "siblings"},
    "lww": {"conflict": "lww"},
    "strong": {"conflict": "strong"},
    "db0": {"conflict": "crdt"},
    "db1": {"conflict": "strong", "single_partition": True},
}
PATIENT = dynakv.RequestOptions(timeout=60)


def new_cluster(size, **fields):
    fields = {
        "storage": "memory",
        "resp": True,
        "resp_consistency": "eventual",
        "buckets": BUCKETS,
    } | fields
    return dynakv.LocalCluster(size, **fields)


@pytest.fixture(scope="module")
def large():
    with new_cluster(2, n=2, http_api=True) as cluster:
        yield cluster


@pytest.mark.slow
@pytest.mark.parametrize("name", BUCKETS)
def test_python_and_http(large, name):
    httpx = pytest.importorskip("httpx")
    with large.client(options=PATIENT) as kv:
        kv.bucket(name).put("native", VALUE)
        with pytest.raises(dynakv.ValueTooLarge, match="value_bytes_max"):
            kv.bucket(name).put("refused", VALUE + b"!")
        base = f"http://{large.http_addresses[1]}/v1"
        with httpx.Client(base_url=base, trust_env=False, timeout=60) as api:
            assert api.get(f"/buckets/{name}/keys/native?timeout=25").content == VALUE
            assert api.put(f"/buckets/{name}/keys/http?timeout=25", content=VALUE).is_success
            assert api.put(f"/buckets/{name}/keys/no", content=VALUE + b"!").status_code == 413
        assert kv.bucket(name).get("http").value == VALUE


@pytest.mark.parametrize("database", [0, 1])
def test_redis_strings(large, database):
    with (
        RespClient(large.resp_addresses[0], timeout=60) as client,
        RespClient(large.resp_addresses[1], timeout=60) as other,
    ):
        client.value("SELECT", database)
        other.value("SUBSCRIBE", "result")
        for command in [("MULTI",), ("SETEX", "k", 600, VALUE), ("PUBLISH", "result", VALUE)]:
            client.value(*command)
        assert client.value("EXEC")[0] == b"OK"
        assert plain(other.read())[2] == VALUE
        assert b"value_bytes_max" in client("APPEND", "k", "!")[1]
        client.value("RENAME", "k", "renamed")
        assert client.value("GETSET", "renamed", "small") == VALUE


@pytest.mark.extended
def test_redis_elements_and_scripts(large):
    with RespClient(large.resp_addresses[0], timeout=60) as client:
        client.value("SELECT", 1)
        client.value("RPUSH", "list", VALUE)
        assert client.value("BLMOVE", "list", "moved", "LEFT", "LEFT", 0) == VALUE
        client.value("HSET", "hash", "field", VALUE)
        assert client.value("HGETALL", "hash") == [b"field", VALUE]
        client.value("XADD", "stream", "1-0", "result", VALUE[:-100])
        assert client.value("XRANGE", "stream", "-", "+") == [[b"1-0", [b"result", VALUE[:-100]]]]
        script = "redis.call('set', KEYS[1], ARGV[1]) return redis.call('publish', 'c', ARGV[1])"
        for database in (0, 1):
            client.value("SELECT", database)
            client.value("EVAL", script, 1, "scripted", VALUE)
            assert client.value("COPY", "scripted", "copy", "DB", 1 - database) == 1


@pytest.mark.extended
def test_an_http_batch_and_a_transaction_carry_the_largest_value(large):
    httpx = pytest.importorskip("httpx")
    value = {"base64": base64.b64encode(VALUE).decode()}
    base = f"http://{large.http_addresses[0]}/v1"
    with httpx.Client(base_url=base, trust_env=False, timeout=60) as api:
        put = {"op": "put", "key": "json", "value": value}
        batch = api.post("/batch?timeout=25", json={"operations": [put | {"bucket": "lww"}]})
        assert batch.json()["results"][0]["status"] < 300
        assert api.post("/buckets/db1/transaction?timeout=25", json={"writes": [put]}).is_success
        for name in ("lww", "db1"):
            assert api.get(f"/buckets/{name}/keys/json").content == VALUE


@pytest.mark.extended
@pytest.mark.parametrize("database", [0, 1])
def test_a_pipeline_reads_more_than_the_port_may_hold(large, database):
    with RespClient(large.resp_addresses[0], timeout=60) as client:
        client.value("SELECT", database)
        client.value("SET", "page", VALUE)
        client.socket.sendall(encode("GET", "page") * 64)
        replies = (client.read()[1] for _ in range(64))
        assert [reply[:200] for reply in replies if reply != VALUE] == []
        assert client.value("EXISTS", *["page"] * 64) == 64
        assert client.value("MGET", *["page"] * 7) == [VALUE] * 7
        assert b"64 MiB" in client("MGET", *["page"] * 64)[1]


@pytest.mark.parametrize("limit", [100_000, pytest.param(15 << 20, marks=pytest.mark.extended)])
def test_an_eventual_database_follows_the_setting(limit):
    with (
        new_cluster(1, value_bytes_max=limit) as cluster,
        RespClient(cluster.resp_addresses[0]) as client,
    ):
        client.value("SET", "k", bytes(limit), "EX", 600)
        assert b"value_bytes_max" in client("APPEND", "k", "!")[1]
        assert client.value("STRLEN", "k") == limit


def test_a_key_holds_20_mib_of_siblings():
    with new_cluster(1) as cluster, cluster.client(options=PATIENT) as kv:
        for number in range(4):
            kv.session().put("k", bytes([number]) * SIBLING_BYTES)
        with pytest.raises(dynakv.TooManySiblings):
            kv.session().put("k", b"!")
        assert len(kv.get("k").values) == 4


@pytest.mark.extended
@pytest.mark.parametrize("loss", ["hints", "disk"])
def test_a_replica_that_missed_large_values_gets_them(loss):
    with new_cluster(3, storage="rocksdb", mode="process") as cluster:
        kv = cluster.client(options=PATIENT)
        if loss == "hints":
            cluster.kill(2)
        for name in BUCKETS:
            kv.bucket(name).put("k", VALUE)
        for number in range(4):
            kv.session().put("k", bytes([number]) * SIBLING_BYTES)
        if loss == "disk":
            cluster.wait_until("converged", timeout=120)
            cluster.kill(2)
            cluster.wipe(2)
        cluster.restart(2)
        cluster.wait_until("converged", timeout=180)
        cluster.kill(0)
        for name in ("strong", "db1"):
            assert kv.bucket(name).get("k").value == VALUE
        cluster.kill(1)
        for name in ("siblings", "lww", "db0"):
            assert kv.bucket(name).get("k", r=1).value == VALUE
        assert len(kv.get("k", r=1).values) == 4


@pytest.mark.thorough
def test_a_node_returns_the_memory_of_large_values_that_were_deleted(wait_until):
    def resident():
        status = Path(f"/proc/{cluster.nodes[0].pid}/status").read_text()
        return int(status.partition("VmRSS:")[2].split()[0]) << 10

    with new_cluster(1, mode="process") as cluster, cluster.client(options=PATIENT) as kv:
        before = resident()
        for number in range(24):
            kv.put(f"k{number}", VALUE)
        for number in range(23):
            kv.delete(f"k{number}")
        wait_until(lambda: resident() < before + 8 * LIMIT, what="the memory is returned")


@pytest.mark.extended
def test_the_join_of_three_full_objects_is_backed_up_and_restored(tmp_path):
    with new_cluster(3, storage="rocksdb", mode="process") as cluster:
        kv = cluster.client(options=PATIENT)
        for name in BUCKETS:
            kv.bucket(name).put("k", VALUE)
        cluster.partition([0], [1, 2])
        cluster.partition([1], [2])
        once = dynakv.RetryPolicy(attempts=1)  # or a slow put moves to another side
        for node in range(3):
            with cluster.client(via=node, options=PATIENT, retry=once) as side:
                for number in range(4):
                    side.session().put("k", bytes([node, number]) + VALUE[2:SIBLING_BYTES], w=1)
        cluster.heal()
        cluster.wait_until("converged", timeout=300)
        assert len(kv.get("k").values) == 12
        kv.admin.backup_to(tmp_path / "safe", "large", timeout=120)
        for node in cluster.nodes:
            status = Path(f"/proc/{node.pid}/status").read_text()
            peak = int(status.partition("VmHWM:")[2].split()[0]) << 10
            print(f"{node.name}: peak {peak >> 20} MiB")
            assert peak < 1 << 30
    with new_cluster(1) as cluster, cluster.client(options=PATIENT) as kv:
        kv.admin.restore(tmp_path / "safe", timeout=120)
        assert all(kv.bucket(name).get("k").value == VALUE for name in BUCKETS)
        assert len(kv.get("k").values) == 12
