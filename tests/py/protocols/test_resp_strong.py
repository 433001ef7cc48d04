"""Strong Redis databases: their creation, atomicity, large keys and bounds."""

import collections
import threading
from concurrent.futures import ThreadPoolExecutor

import dynakv
import pytest

from tests.resp_client import RespClient, encode, plain

OK = ("+", b"OK")


def stored_records(cluster):
    """Return the number of live records of database 0."""
    with cluster.client() as kv:
        return kv.admin.bucket_stats()["db0"].keys


def scan_all(clients, *command, between=lambda: None):
    cursor, found = b"0", []
    for page in range(100_000):
        client = clients[page % len(clients)]
        cursor, names = client.value(*command, cursor, "COUNT", 17)
        assert int(cursor) < 2**53
        found += names
        between()
        if cursor == b"0":
            return found
    raise AssertionError("the scan does not end")


def test_the_first_write_creates_the_database_and_an_existing_bucket_keeps_its_kind():
    buckets = {"db1": {"conflict": "crdt"}}
    with (
        dynakv.LocalCluster(
            1, storage="memory", resp=True, resp_consistency="strong", buckets=buckets
        ) as cluster,
        RespClient(cluster.resp_addresses[0]) as client,
    ):
        assert (client.value("GET", "k"), client.value("LRANGE", "k", 0, -1)) == (None, [])
        assert (client("WATCH", "k"), client("FLUSHALL")) == (OK, OK)
        assert "db0" not in cluster.layout().buckets
        assert [client(*each) for each in (["MULTI"], ["RPUSH", "k", "a"], ["EXEC"])][2] == (
            "*",
            [(":", 1)],
        )
        properties = cluster.client().admin.buckets()["db0"]
        assert (properties.conflict, properties.single_partition) == ("strong", True)
        assert client("COPY", "k", "k", "DB", 1)[1].startswith(b"ERR 'rpush' needs a strong")
        client("SELECT", 1)
        assert b"--resp-consistency strong" in client("RPUSH", "k", "a")[1]


@pytest.mark.parametrize(
    "command",
    [
        ("LPUSH", "k", "a"),
        ("BLPOP", "k", 0),
        ("ZCARD", "k"),
        ("WATCH", "k"),
        ("EVAL", "return 1", 2, "a", "b"),
        ("EVAL", "redis.call('set', KEYS[1], 1) redis.pcall('get', 'other')", 1, "k"),
        ("EVAL", "redis.call('set', KEYS[1], 1) redis.pcall('lpush', KEYS[1], 1)", 1, "k"),
    ],
)
def test_an_eventual_database_names_the_option_that_a_command_needs(resp, command):
    kind, text = resp(*command)
    assert (kind, b"--resp-consistency strong" in text, resp("DBSIZE")) == ("-", True, (":", 0))


def test_transactions_are_isolated(connect_strong):
    connect_strong().value("MSET", "a", 100, "b", 100)
    stop = threading.Event()

    def transfer(client):
        while not stop.is_set():
            client.socket.sendall(b"MULTI\r\nDECR a\r\nINCR b\r\nEXEC\r\n")
            assert sum(plain([client.read() for _ in range(4)][-1])) == 200

    with ThreadPoolExecutor(2) as pool:
        running = [pool.submit(transfer, connect_strong(node)) for node in (1, 2)]
        reader = connect_strong(3)
        seen = {tuple(map(int, reader.value("MGET", "a", "b"))) for _ in range(300)}
        stop.set()
    assert [each.result() for each in running] == [None, None]
    assert {sum(each) for each in seen} == {200}


@pytest.mark.parametrize(
    ("before", "change"),
    [
        ([], [("SET", "k", 1)]),
        ([], [("SET", "k", 1), ("DEL", "k")]),
        ([], [("EVAL", "redis.call('lpush', 'k', 1) redis.call('lpop', 'k')", 0)]),
        ([("SET", "k", 1)], [("SET", "k", 1)]),
        ([("SET", "k", 1)], [("FLUSHDB",)]),
        ([("HSET", "k", *range(200))], [("HSET", "k", 0, "other")]),
    ],
)
def test_a_change_of_a_watched_key_aborts_the_transaction(connect_strong, before, change):
    watcher, other = connect_strong(0), connect_strong(1)
    for is_changed in (True, False):
        for command in [("FLUSHDB",), *before]:
            other.value(*command)
        watcher.value("WATCH", "k")
        for command in change if is_changed else [("SET", "unrelated", 1), ("DEL", "unrelated")]:
            other.value(*command)
        replies = [watcher.value(*each) for each in (["MULTI"], ["INCR", "done"], ["EXEC"])]
        assert replies[2] == (None if is_changed else [1])


def test_a_pipeline_takes_effect_in_order_whatever_its_replies(strong):
    big = b"x" * 300_000
    commands = [("SET", "big", big)]
    for i in range(400):
        commands += [("RPUSH", "l", i), ("LMOVE", "l", "m", "LEFT", "RIGHT"), ("INCR", "l")]
        commands += [("DEL", "l"), ("GET", "big") if i % 50 == 0 else ("EVALSHA", "none", 0)]
    strong.socket.sendall(b"".join(encode(*each) for each in commands))
    replies = [plain(strong.read()) for _ in commands]
    missing = b"NOSCRIPT No matching script. Please use EVAL."
    assert replies[1:] == [
        each for i in range(400) for each in (1, b"%d" % i, 1, 1, missing if i % 50 else big)
    ]


def test_hashes_and_sets_have_no_limit_on_their_entries(strong):
    for start in range(0, 12_000, 4000):
        strong.value("SADD", "s", *range(start, start + 4000))
        strong.value("HSET", "h", *(word for i in range(start, start + 4000) for word in (i, i)))
    assert (strong.value("SCARD", "s"), strong.value("HGET", "h", 11_999)) == (12_000, b"11999")
    popped = strong.value("SPOP", "s", 50) + [strong.value("SPOP", "s") for _ in range(50)]
    assert len(set(popped)) == 100
    assert sorted(map(int, popped + strong.value("SMEMBERS", "s"))) == list(range(12_000))


def test_long_keys_and_members_work(strong):
    key, members = "k" * 4096, [b"job" * 3000 + b"%d" % i for i in range(40)]
    assert strong.value("ZADD", key, *(w for i, m in enumerate(members) for w in (i, m))) == 40
    assert (strong.value("ZRANK", key, members[7]), strong.value("ZREM", key, members[0])) == (7, 1)
    assert strong.value("ZRANGE", key, 0, -1) == members[1:]
    for invalid in ("", key + "k"):
        assert b"1 to 4096 bytes" in strong("RPUSH", invalid, *members)[1]
    assert strong.value("KEYS", "*") == [key.encode()]


def test_a_scan_of_few_large_fields_has_pages(strong):
    value = bytes(1 << 20)
    for number in range(12):
        strong.value("HSET", "few", number, value)
    cursor, first = strong.value("HSCAN", "few", 0)
    assert cursor != b"0"
    cursor, rest = strong.value("HSCAN", "few", cursor)
    assert (cursor, sorted(map(int, (first + rest)[::2]))) == (b"0", list(range(12)))
    assert set((first + rest)[1::2]) == {value}


def test_a_scan_finds_every_key_that_stays_through_any_node(connect_strong):
    clients = [connect_strong(node) for node in range(4)]
    staying = {b"a long common prefix:%d" % i for i in range(500)}
    clients[0].value("MSET", *(word for key in staying for word in (key, 1)))
    clients[0].value("SADD", "set", *staying)
    churn = iter(range(10**6))

    def change():
        number = next(churn)
        clients[0].value("MSET", f"a long common prefix:{number}x", 1, f"z{number}", 1)
        clients[0].value("DEL", f"a long common prefix:{number - 2}x")
        clients[0].value("SADD", "set", number)

    assert staying <= set(scan_all(clients, "SCAN", between=change))
    assert staying <= set(scan_all(clients, "SSCAN", "set", between=change))


def test_randomkey_does_not_favour_a_key_that_is_alone_in_its_branch(strong):
    strong.value("MSET", *(word for i in range(500) for word in (f"a:{i}", 1)), "y", 1, "z", 1)
    drawn = collections.Counter(strong.value("RANDOMKEY") for _ in range(400))
    # No key has a chance above 1/64, so one is drawn 50 times in fewer than 1 of 10**20 runs.
    assert max(drawn.values()) < 50


@pytest.mark.slow
def test_deleted_flushed_and_expired_keys_leave_the_disks(wait_until):
    with (
        dynakv.LocalCluster(1, storage="memory", resp=True, resp_consistency="strong") as cluster,
        RespClient(cluster.resp_addresses[0]) as client,
    ):
        for command in (("FLUSHDB",), ("DEL", "l"), ("SET", "l", 1, "PX", 1), ("PEXPIRE", "l", 50)):
            client.value("RPUSH", "l", *range(3000))
            assert stored_records(cluster) > 3000
            client.value(*command)
            wait_until(lambda: stored_records(cluster) <= 1, timeout_s=120, what=command[0])


def test_a_renamed_key_keeps_its_elements(strong):
    strong.value("RPUSH", "a", *range(1000))
    strong.value("RPUSH", "b", *range(2000))
    strong.value("RENAME", "a", "b")
    for i in range(30):  # each proposal collects some garbage
        strong.value("SET", "a", i)
    assert list(map(int, strong.value("LRANGE", "b", 0, -1))) == list(range(1000))


def test_a_set_with_many_removals_is_compacted_without_loss(strong):
    strong.value("ZADD", "z", *(word for i in range(50) for word in (i, i)))
    commands = [c for i in range(50, 1500) for c in (("ZADD", "z", i, i), ("ZPOPMIN", "z"))]
    strong.socket.sendall(b"".join(encode(*each) for each in commands))
    assert [int(plain(strong.read())[0]) for _ in range(1450) if strong.read()] == list(range(1450))
    assert list(map(int, strong.value("ZRANGE", "z", 0, -1))) == list(range(1450, 1500))


@pytest.mark.slow
def test_an_operation_beyond_the_limits_fails_whole(strong):
    element = b"x" * 1_000_000
    strong.value("RPUSH", "l", *[element] * 9)
    for command in ("MULTI", "INCR n", "COPY l a", "COPY l b", "COPY l c", "COPY l d"):
        strong.value(*command.split())
    assert b"can change 131072 records or 32 MiB" in strong("EXEC")[1]
    assert b"can have 16 MiB" in strong("RPUSH", "l", *[element] * 17)[1]
    assert (
        b"exceeds 16,777,216"
        in strong(
            "EVAL",
            "redis.call('set', 'k', ARGV[1]) return redis.pcall('lcs', 'k', 'k')",
            0,
            element,
        )[1]
    )
    assert (strong.value("KEYS", "*"), strong.value("LLEN", "l")) == ([b"k", b"l"], 9)


@pytest.mark.extended
def test_an_operation_stays_beyond_the_limits_when_its_last_write_shrinks(strong):
    # 60,002 tombstones of about 640 bytes pass the limit of bytes, but not that of records.
    for start in range(0, 70_000, 5000):
        strong.value(
            "ZADD", "z", *(w for i in range(start, start + 5000) for w in (i, f"{i:0600}"))
        )
    for command in (
        ["MULTI"],
        ["ZADD", "z", -1, "x" * 1000],
        ["ZREMRANGEBYSCORE", "z", "-inf", 29_999],
    ):
        strong.value(*command)
    assert b"can change 131072 records or 32 MiB" in strong("EXEC")[1]
    assert strong.value("ZCOUNT", "z", 0, "inf") == 70_000


@pytest.mark.slow
def test_the_replies_of_a_pipeline_leave_before_its_end(strong):
    value = b"x" * 1_000_000
    strong.value("SET", "k", value)
    strong.socket.sendall(encode("GET", "k") * 200)
    assert all(strong.read() == ("$", value) for _ in range(200))


def test_a_large_receipt_does_not_stay_in_the_head(served_strong, strong, wait_until):
    strong.value("EVAL", "redis.call('set', 'k', 1) return string.rep('x', 2e6)", 0)
    with served_strong.client() as kv:
        wait_until(lambda: kv.admin.bucket_stats()["db0"].bytes < 2_000_000, timeout_s=8)


@pytest.mark.extended
def test_work_that_grows_with_the_arguments_is_bounded(strong):
    strong.value("SADD", "a", *range(30))
    strong.value("SADD", "b", *range(30, 60))
    assert b"examine 1048576 records" in strong("SDIFF", "a", *["b"] * 199_000)[1]


@pytest.mark.extended
def test_too_many_awaited_keys_and_too_large_elements_are_refused(strong):
    assert b"4,096 keys" in strong("BLPOP", *range(4097), 0)[1]
    pushes = "return redis.call('rpush', 'l', string.rep('x', 9e6))"
    assert b"value_bytes_max" in strong("EVAL", pushes, 0)[1]
    assert b"value_bytes_max" in strong("XADD", "x", "*", *["f", "v" * 4_200_000] * 2)[1]
    assert strong.value("EXISTS", "l", "x") == 0


def test_python_and_redis_share_sets_and_maps_of_any_form(served_strong, strong):
    with served_strong.client() as kv:
        database = kv.bucket("db0")
        database.map("h").add("visits", 2)
        assert strong.value("HSET", "h", *range(200)) == 100
        assert (database.map("h").add("visits", 3), strong.value("HGET", "h", "visits")) == (
            5,
            b"5",
        )
        assert (database.map("h").get("visits"), database.map("h").size()) == (5, 101)
        assert database.map("h").get()[b"198"] == b"199"
        database.put("h", b"plain")
        assert (strong.value("GET", "h"), strong.value("DBSIZE")) == (b"plain", 1)
