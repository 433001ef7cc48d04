"""One connection of the Redis protocol cannot take a node's time or memory from the others."""

import fnmatch
import os
import random
import socket
from contextlib import ExitStack, suppress
from pathlib import Path

import dynakv
import pytest

from tests.resp_client import RespClient, encode

OK, PONG = ("+", b"OK"), ("+", b"PONG")


@pytest.fixture
def alone():
    """Yield a node that needs no disk and no peer, so nothing else interrupts a command."""
    with dynakv.LocalCluster(
        1, storage="memory", resp=True, resp_consistency="eventual"
    ) as cluster:
        yield cluster


@pytest.fixture
def connect(alone):
    with ExitStack() as stack:
        yield lambda: stack.enter_context(RespClient(alone.resp_addresses[0]))


def info(client):
    lines = client("INFO")[1].decode().splitlines()
    return dict(line.split(":", 1) for line in lines if ":" in line)


LONG_COMMANDS = {
    "keys": [("KEYS", "*" + "a" * 1000 + "b")] * 3,
    "sinter": [("SINTERCARD", 200, *["set"] * 200)],
    "exists": [("EXISTS", *["absent"] * 100_000)],
    "config": [("CONFIG", "GET", *["?" * 1000] * 1000)],
    "exec": [("COMMAND", "COUNT"), *[("SCARD", "set")] * 200],
}


@pytest.mark.slow
@pytest.mark.parametrize("name", LONG_COMMANDS)
def test_other_clients_are_served_during_a_long_command(connect, name):
    busy, other = connect(), connect()
    busy("SADD", "set", *range(3000))
    busy("MSET", *(word for i in range(400) for word in ("a" * 4000 + str(i), "v")))
    for command in [("MULTI",), ("SET", "phase", "begun"), *LONG_COMMANDS[name]]:
        assert busy(*command)[0] == "+"
    busy("SET", "phase", "ended")
    busy.socket.sendall(encode("EXEC"))
    seen = []
    while not seen or seen[-1] != b"ended":
        seen.append(other("GET", "phase")[1])
    assert seen.count(b"begun") > 1
    assert all(kind != "-" for kind, _ in busy.read()[1])


def test_long_patterns_match_as_fnmatch_does(connect):
    client, rng = connect(), random.Random(1)
    members = ["".join(rng.choices("ab", [9, 1], k=rng.randint(0, 200))) for _ in range(60)]
    client("SADD", "set", *members)
    for member in members:
        pattern = "".join(rng.choices([c, "?", "[a-b]", "*"], [70, 20, 8, 2])[0] for c in member)
        expected = {each.encode() for each in members if fnmatch.fnmatchcase(each, pattern)}
        page = client("SSCAN", "set", 0, "MATCH", pattern)[1][1][1]
        assert {each for _, each in page} == expected, pattern


@pytest.mark.parametrize(
    "command", [("SRANDMEMBER", "set", -100), ("HMGET", "hash", *["f"] * 100)], ids=lambda c: c[0]
)
def test_large_replies_wait_for_their_reader_outside_memory(alone, connect, command):
    client, value = connect(), b"x" * 100_000
    client("SADD", "set", value)
    client("HSET", "hash", "f", value)
    client.socket.sendall(encode(*command) * 24)
    for _ in range(24):
        assert alone.nodes[0].status().counters["in_flight_bytes"] < 80 << 20
        assert client.read() == ("*", [("$", value)] * 100)


def test_the_reply_of_exec_counts_towards_the_budget():
    options = {
        "storage": "memory",
        "resp": True,
        "resp_consistency": "eventual",
        "in_flight_bytes_max": 64 << 20,
    }
    with dynakv.LocalCluster(1, **options) as cluster:
        with RespClient(cluster.resp_addresses[0]) as client:
            client("SET", "large", b"x" * 1_000_000)
            for command in [("MULTI",), *[("GET", "large")] * 60, ("SET", "last", 1)]:
                client(*command)
            with pytest.raises(ConnectionError):
                client("EXEC")
        with RespClient(cluster.resp_addresses[0]) as client:
            assert client("EXISTS", "last") == (":", 0)


def test_a_full_reply_of_exec_hides_no_write(connect):
    client, value = connect(), b"x" * 1_000_000
    client("MSET", "large", value, "taken", value, "kept", value)
    batch = [*[("GET", "large")] * 67, ("GETDEL", "taken"), ("GETDEL", "kept")]
    for command in [("MULTI",), *batch]:
        client(*command)
    *_, taken, kept = client("EXEC")[1]
    assert taken == ("$", value)
    assert kept == ("-", b"ERR not run: the reply exceeds 64 MiB")
    assert [client("EXISTS", key)[1] for key in ("taken", "kept")] == [0, 1]


@pytest.mark.slow
def test_tryagain_in_exec_means_that_the_batch_changed_nothing():
    buckets = {
        "db0": {"conflict": "crdt", "n": 2, "r": 1, "w": 1},
        "db1": {"conflict": "crdt", "n": 2, "r": 2, "w": 2},
    }
    with dynakv.LocalCluster(
        2, storage="memory", resp=True, resp_consistency="eventual", buckets=buckets
    ) as cluster:
        cluster.kill(1)
        write, failing = [("SELECT", 0), ("INCR", "n")], [("SELECT", 1), ("GET", "k")]
        with RespClient(cluster.resp_addresses[0]) as client:
            errors = []
            for batch in (write + failing, failing + write):
                for command in [("MULTI",), *batch]:
                    client(*command)
                errors.append([text.split()[0] for kind, text in client("EXEC")[1] if kind == "-"])
            assert errors == [[b"INDOUBT"], [b"TRYAGAIN"] * 3]
            assert [client("SELECT", 0), client("GET", "n")] == [OK, ("$", b"1")]


def test_a_pipeline_is_read_while_its_replies_wait(connect):
    client, value = connect(), b"x" * 1_000_000
    client("SET", "large", value)
    client.socket.sendall(encode("GET", "large") * 80 + encode("SET", "other", value) * 20)
    assert all(client.read() == ("$", value) for _ in range(80))
    assert [client.read() for _ in range(20)] == [OK] * 20


def test_the_system_does_not_time_out_a_client_that_reads_late(connect):
    client, timeouts = connect(), []
    assert client("PING") == PONG
    for entry in Path("/proc/self/fd").iterdir():
        if not entry.is_socket():
            continue
        with suppress(OSError), socket.socket(fileno=os.dup(int(entry.name))) as accepted:
            if accepted.getpeername() == client.socket.getsockname():
                timeouts.append(accepted.getsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT))
    assert set(timeouts) == {0}


def test_a_failed_login_is_counted_and_delays_only_its_connection(alone, connect, wait_until):
    def failures():
        return alone.nodes[0].status().counters["node.logins_failed"]

    guesser, other = connect(), connect()
    guesser.socket.sendall((encode("AUTH", "ann", "x") + encode("HELLO", 2, "AUTH", "a", "x")) * 50)
    wait_until(lambda: failures() >= 2)
    assert other("PING") == PONG
    assert failures() < 100
    assert [guesser.read()[1].split()[0] for _ in range(2)] == [b"WRONGPASS"] * 2


def test_client_list_takes_the_filters_of_redis(connect):
    client, other = connect(), connect()
    own, others = client("CLIENT", "ID")[1], other("CLIENT", "ID")[1]

    def listed(*words):
        return [
            int(line.split()[0][3:]) for line in client("CLIENT", "LIST", *words)[1].splitlines()
        ]

    assert listed() == listed("TYPE", "normal") == [own, others]
    assert (listed("TYPE", "pubsub"), listed("ID", others, 999)) == ([], [others])
    assert client("CLIENT", "LIST", "TYPE", "odd") == ("-", b"ERR Unknown client type 'odd'")
    assert client("CLIENT", "LIST", "ID", "x") == ("-", b"ERR Invalid client ID")
    assert client("CLIENT", "LIST", "ID") == ("-", b"ERR syntax error")


def test_commands_that_ask_for_what_holds_anyway_are_accepted(connect):
    client = connect()
    for line in ("UNWATCH", "READONLY", "READWRITE", "CLIENT REPLY ON", "CLIENT TRACKING OFF"):
        assert client(*line.split()) == OK
    for line in ("WATCH k", "CLIENT REPLY OFF", "CLIENT TRACKING ON"):
        assert client(*line.split())[0] == "-"
    assert client("ROLE") == ("*", [("$", b"master"), (":", 0), ("*", [])])


def test_info_has_the_fields_that_dashboards_read(connect):
    client = connect()
    client("SET", "k", "v")
    client("MGET", "k", "absent", "k")
    client("KEYS", "*")
    fields = info(client)
    assert (fields["keyspace_hits"], fields["keyspace_misses"]) == ("2", "1")
    assert fields["os"].split() == [
        getattr(os.uname(), it) for it in ("sysname", "release", "machine")
    ]
    used, resident, peak = (int(fields[f"used_memory{it}"]) for it in ("", "_rss", "_peak"))
    assert 1 << 20 < used <= resident <= peak
    assert float(fields["mem_fragmentation_ratio"]) == pytest.approx(resident / used, abs=0.01)
