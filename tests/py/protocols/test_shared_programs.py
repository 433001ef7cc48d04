"""Commands that arrive together share a program, and each connection keeps its own outcome."""

from contextlib import ExitStack

import dynakv
import pytest

from tests.resp_client import RespClient, plain

COUNT = 150  # more than two programs hold


@pytest.fixture
def node():
    with dynakv.LocalCluster(1, n=1, storage="memory", resp=True, resp_consistency="strong") as it:
        yield it


@pytest.fixture
def clients(node):
    with ExitStack() as stack:
        made = [stack.enter_context(RespClient(node.resp_addresses[0])) for _ in range(COUNT)]
        for client in made:
            client.value("SET", "text", "abc")
        yield made


def together(node, clients, commands):
    node.pause(0)
    for client, command in zip(clients, commands, strict=False):
        client.send(*command.split())
    node.resume(0)
    return [client.read() for client in clients[: len(commands)]]


def test_each_write_runs_once_and_has_its_own_error(node, clients):
    def requests():
        return node.client().admin.status()[0].counters["writes"]

    before = requests()
    replies = together(node, clients, ["INCR text", "INCR n"] * (COUNT // 2))
    assert {kind for kind, _ in replies[::2]} == {"-"}
    assert sorted(map(plain, replies[1::2])) == list(range(1, COUNT // 2 + 1))
    assert requests() - before < COUNT


def test_databases_and_versions_of_the_protocol_stay_apart(node, clients):
    clients[1]("HELLO", 3)
    clients[2].value("SELECT", 1)
    clients[2].value("SET", "other", "1")
    replies = together(node, clients, ["GET other"] * 4)
    assert (replies[0], replies[1][0], plain(replies[2])) == (replies[3], "_", b"1")
    assert replies[0] == ("$", None)


def test_a_blocked_client_ends_a_program_and_nothing_is_lost(node, clients, wait_until):
    clients[-1].send("BLPOP", "jobs", 0)
    wait_until(lambda: b"blocked_clients:1" in clients[0].value("INFO", "clients"))
    together(node, clients, [f"RPUSH jobs {number}" for number in range(100)])
    jobs = [plain(clients[-1].read())[1], *clients[0].value("LRANGE", "jobs", 0, -1)]
    assert sorted(map(int, jobs)) == list(range(100))


def test_large_replies_reach_their_own_clients(node, clients):
    values = [bytes([number]) * 900_000 for number in range(8)]
    for number, value in enumerate(values):
        clients[0].value("SET", number, value)
    assert list(map(plain, together(node, clients, [f"GET {it}" for it in range(8)]))) == values


@pytest.mark.parametrize("place", [0, 5, 10])
def test_a_command_beyond_a_limit_fails_alone(node, clients, place):
    clients[0].value("SADD", "set", "m" * 100_000)
    commands = ["GET text"] * 10
    commands.insert(place, "SRANDMEMBER set -10000")
    replies = together(node, clients, commands)
    assert replies.pop(place)[0] == "-"
    assert set(map(plain, replies)) == {b"abc"}
