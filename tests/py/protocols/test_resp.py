"""The Redis protocol: ordering, concurrency, its relation to buckets, and its limits."""

import socket
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress

import dynakv
import pytest

from tests.resp_client import RespClient, encode

OK = ("+", b"OK")


def counter(cluster, name):
    return sum(node.status().counters[f"node.{name}"] for node in cluster.nodes)


def test_python_sees_the_same_data(served, resp):
    resp("MSET", "text", "hi", "number", "41")
    resp("SADD", "tags", "a")
    resp("HINCRBY", "ann", "visits", 2)
    with served.client() as kv:
        db = kv.bucket("db0")
        assert (db["text"], db.counter("number").add()) == (b"hi", 42)
        assert (db.set("tags").get(), db.map("ann").get()) == ({b"a"}, {b"visits": 2})
    assert resp("GET", "number") == ("$", b"42")


def test_a_bucket_with_other_data_is_not_taken_over():
    with dynakv.LocalCluster(
        1, storage="memory", resp=True, resp_consistency="eventual"
    ) as cluster:
        cluster.client().bucket("db0").put("mine", b"v")
        with RespClient(cluster.resp_addresses[0]) as client:
            assert b"conflict='siblings'" in client("SET", "k", "v")[1]
            assert [client("SELECT", 1), client("GET", "k")] == [OK, ("$", None)]
            assert "db1" not in cluster.layout().buckets
            assert client("SET", "k", "v") == OK


def test_concurrent_first_writes_all_succeed_with_a_node_down():
    def write(number):
        with RespClient(cluster.resp_addresses[number % 2]) as client:
            return client("SELECT", number % 3), client("INCR", "n")[0]

    with dynakv.LocalCluster(
        3, storage="memory", resp=True, resp_consistency="eventual"
    ) as cluster:
        cluster.kill(2)
        with ThreadPoolExecutor(12) as pool:
            assert list(pool.map(write, range(12))) == [(OK, ":")] * 12


def test_a_pipeline_keeps_the_order_of_replies_and_of_each_key(resp):
    commands = [("APPEND" if i % 3 else "INCR", f"k{i % 3}", *[i][: i % 3]) for i in range(600)]
    resp.socket.sendall(b"".join(encode(*each) for each in commands) + encode("GET", "k1"))
    replies = [resp.read() for _ in commands]
    assert replies[::3] == [(":", i + 1) for i in range(200)]
    assert resp.read() == ("$", "".join(map(str, range(1, 600, 3))).encode())


def test_concurrent_clients_of_all_nodes_lose_no_change(served, resp):
    resp("SADD", "jobs", *range(80))

    def work(number):
        with RespClient(served.resp_addresses[number % 4]) as client:
            won = client("SET", "leader", number, "NX") == OK
            steps = [("INCR", "n"), ("APPEND", "log", "x"), ("SPOP", "jobs")]
            return won, [[client(*step)[1] for step in steps] for _ in range(10)]

    with ThreadPoolExecutor(8) as pool:
        wins, rounds = zip(*pool.map(work, range(8)), strict=True)
    counts, lengths, jobs = zip(*(each for own in rounds for each in own), strict=True)
    assert sum(wins) == 1
    assert sorted(counts) == sorted(lengths) == list(range(1, 81))
    assert sorted(map(int, jobs)) == list(range(80))


def test_a_scan_continues_at_any_node_and_lists_each_key_once(served, resp):
    keys = {b"key:%d" % i for i in range(500)}
    resp("MSET", *(word for key in keys for word in (key, "v")))
    listed, cursor, calls = [], b"0", 0
    while calls == 0 or cursor != b"0":
        with RespClient(served.resp_addresses[calls % 4]) as client:
            (_, cursor), (_, page) = client("SCAN", cursor, "COUNT", 20)[1]
        assert int(cursor) < 2**53
        listed += [key for _, key in page]
        calls += 1
    assert (sorted(listed), resp("DBSIZE")) == (sorted(keys), (":", 500))
    assert 10 < calls < 50
    assert resp("RANDOMKEY")[1] in keys


def test_expiry_is_counted_down_and_kept_by_changes(resp):
    resp("SET", "k", "1", "EX", 1000)
    for change in [("INCR", "k"), ("APPEND", "k", "0"), ("SET", "k", "5", "KEEPTTL")]:
        resp(*change)
        assert 900 < resp("TTL", "k")[1] <= 1000
        assert 900_000 < resp("PTTL", "k")[1] <= 1_000_000
    assert [resp("SET", "k", "v"), resp("TTL", "k"), resp("TTL", "no")] == [
        OK,
        (":", -1),
        (":", -2),
    ]


def test_command_describes_every_command_and_refusals_say_why(resp):
    described = {row[0][1]: row[1][1] for _, row in resp("COMMAND")[1]}
    assert resp("COMMAND", "COUNT") == (":", len(described))
    assert (described[b"get"], described[b"mset"]) == (2, -3)
    assert resp("COMMAND", "GETKEYS", "MSET", "a", 1, "b", 2)[1] == [("$", b"a"), ("$", b"b")]
    assert b"streams are not supported" in resp("XACK", "k", "v")[1]
    assert b"not supported" in resp("CONFIG", "SET", "maxmemory", "1")[1]
    assert resp("CONFIG", "SET", "hash-max-listpack-entries", "7") == OK
    assert resp("CONFIG", "GET", "hash-max-listpack-e*")[1][1] == ("$", b"7")
    assert b"\r" not in resp(b"no\r\n+OK", b"\r\n")[1]


def test_inline_commands_and_commands_before_a_half_close_are_answered(resp):
    resp.socket.sendall(b"\r\n*-1\r\nSET k \"a b\\x41\\n\"\nGET 'k'\r\n")
    resp.socket.shutdown(socket.SHUT_WR)
    assert [resp.read(), resp.read()] == [OK, ("$", b"a bA\n")]
    with pytest.raises(ConnectionError):
        resp.read()


def test_commands_still_run_after_their_client_has_gone(served, resp, wait_until):
    with RespClient(served.resp_addresses[0]) as hasty:
        hasty.socket.sendall(encode("INCR", "n") * 100)
    wait_until(lambda: resp("GET", "n") == ("$", b"100"))


@pytest.mark.parametrize(
    ("sent", "words"),
    [
        (b"*3000000000\r\n", b"invalid multibulk length"),
        (b"*1\r\n$2000000000\r\n", b"invalid bulk length"),
        (b"*1\r\n*1\r\n*1\r\n", b"expected '$', got '*'"),
        (b"*1\r\n$1\r\nabc\r\n", b"expected CRLF"),
        (b'set "k v\r\n', b"unbalanced quotes"),
        (b"x" * 70_000, b"too big inline request"),
    ],
    ids=lambda each: each[:20].decode(),
)
def test_malformed_input_is_named_and_ends_the_connection(resp, sent, words):
    resp.socket.sendall(encode("PING") + sent)
    assert resp.read() == ("+", b"PONG")
    assert words in resp.read()[1]
    with pytest.raises(ConnectionError):
        resp.read()


def test_oversized_commands_are_refused_at_their_header(resp):
    resp.socket.sendall(b"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$9000000\r\n")
    assert b"value_bytes_max" in resp.read()[1]
    resp.socket.sendall(b"v" * 9_000_000 + b"\r\n")
    assert resp("EXISTS", "k") == (":", 0)
    assert b"10,000 entries" in resp("SADD", "s", *range(10_001))[1]
    assert resp("MSET", "k", "v", "k" * 5000, "v")[0] == "-"
    assert resp("EXISTS", "k", "s") == (":", 0)
    resp.socket.sendall(b"*9000000\r\n")
    assert b"too many arguments" in resp.read()[1]


def test_an_http_request_runs_nothing(served, resp):
    with RespClient(served.resp_addresses[0]) as browser:
        browser.socket.sendall(b"POST / HTTP/1.1\r\nHost: a\r\n\r\nSET k v\r\n")
        with pytest.raises(ConnectionError):
            browser.read()
    assert resp("EXISTS", "k") == (":", 0)


def test_clients_that_do_not_read_are_evicted_and_others_are_served(wait_until):
    options = {
        "storage": "memory",
        "resp": True,
        "resp_consistency": "eventual",
        "in_flight_bytes_max": 64 << 20,
    }
    with dynakv.LocalCluster(1, **options) as cluster, ExitStack() as stack:
        polite, deaf, slow = (
            stack.enter_context(RespClient(cluster.resp_addresses[0])) for _ in range(3)
        )
        polite("SET", "large", b"x" * 100_000)
        slow.socket.sendall(b"*2\r\n$4\r\nECHO\r\n$1000000\r\nx")
        with suppress(ConnectionError):
            deaf.socket.sendall(encode("GET", "large") * 5000)
        wait_until(lambda: counter(cluster, "resp_connections_evicted") == 1)
        assert polite("STRLEN", "large") == (":", 100_000)
        slow.socket.sendall(b"x" * 999_999 + b"\r\n")
        assert len(slow.read()[1]) == 1_000_000


def test_every_shard_has_its_own_port():
    config = dynakv.NodeConfig(storage="memory", resp="127.0.0.1:6379")
    assert [each.resp for each in config.for_shards(2)] == ["127.0.0.1:6379", "127.0.0.1:6380"]


def test_other_interfaces_need_tls():
    config = dynakv.NodeConfig(storage="memory", resp="0.0.0.0:0")
    with pytest.raises(dynakv.ConfigError, match="without TLS"):
        dynakv.Node(config).start()


def test_status_names_the_ports(served, run_cli):
    text = run_cli("status", "--at", served.addresses[0]).output
    assert f"Redis protocol: n0 on port {served.resp_addresses[0].rpartition(':')[2]}," in text
    assert "HTTP API: n0 on port" in text


@pytest.mark.slow
@pytest.mark.extended
def test_the_connection_beyond_the_limit_is_told_so():
    import resource

    hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    if hard < 12_000:
        pytest.skip("not permitted: 12,000 file descriptors")
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    with (
        dynakv.LocalCluster(1, mode="process", resp=True, resp_consistency="eventual") as cluster,
        ExitStack() as stack,
    ):
        for _ in range(10_000):
            assert stack.enter_context(RespClient(cluster.resp_addresses[0]))("PING")[0] == "+"
        with RespClient(cluster.resp_addresses[0]) as late:
            assert late.read() == ("-", b"ERR max number of clients reached")


@pytest.mark.slow
def test_without_a_majority_only_what_writes_nothing_is_answered():
    buckets = {"db0": {"conflict": "crdt", "n": 2, "r": 1, "w": 1}}
    with (
        dynakv.LocalCluster(
            2, storage="memory", resp=True, resp_consistency="eventual", buckets=buckets
        ) as cluster,
        RespClient(cluster.resp_addresses[0]) as client,
    ):
        cluster.kill(1)
        assert client("SET", "k", "v") == ("+", b"OK")
        assert client("GETEX", "k") == ("$", b"v")
        assert client("GETDEL", "absent")[1] is None
        for command in (("GETDEL", "k"), ("SETNX", "k", "w")):
            assert client(*command)[1].startswith(b"TRYAGAIN")
        assert client("GET", "k") == ("$", b"v")


def test_a_command_looks_at_no_more_than_it_needs(resp):
    assert resp("CONFIG", "RESETSTAT") == ("+", b"OK")
    assert resp("GETRANGE", "absent", "x", "y")[1].startswith(b"ERR value is not an integer")
    assert b"keyspace_hits:0\r\nkeyspace_misses:0\r\n" in resp("INFO")[1]
    assert resp("RENAME", "absent", "") == ("-", b"ERR no such key")
    assert resp("SMOVE", "absent", "", "m") == (":", 0)
