"""TIME and COMMAND GETKEYS."""

import itertools

import pytest

from tests.resp_client import RespClient, encode, plain, redis_server

STAMPS = "local t = {} for i = 1, ARGV[1] do t[i] = redis.call('TIME') end return t"


@pytest.mark.parametrize("kind", ["resp", "strong"])
def test_no_two_replies_of_time_are_equal(request, kind):
    client = request.getfixturevalue(kind)
    commands = [("EVAL", STAMPS, 1, "k", 1)] * 300 + [("EVAL", STAMPS, 1, "k", 300)]
    client.socket.sendall(b"".join(encode(*each) for each in commands + [("TIME",)] * 300))
    pairs = [pair for _ in commands for pair in plain(client.read())]
    pairs += [plain(client.read()) for _ in range(300)]
    assert all(0 <= int(fraction) < 1_000_000 for _, fraction in pairs)
    stamps = [int(whole) * 1_000_000 + int(fraction) for whole, fraction in pairs]
    assert stamps[:600] == sorted(set(stamps[:600]))
    assert stamps[600:] == sorted(set(stamps[600:]))


SUBCOMMANDS = {
    "client",
    "command",
    "config",
    "function",
    "latency",
    "pubsub",
    "script",
    "sentinel",
    "slowlog",
}
OPTIONS = {
    "xread": ["STREAMS", "count", "1", "k"],
    "sort": ["STORE", "by", "GET", "limit", "k"],
    "sort_ro": ["STORE", "k"],
    "object": ["ENCODING", "freq", "idletime", "refcount", "help", "k"],
    "memory": ["USAGE", "samples", "stats", "doctor", "k"],
}


def argument_lists(name):
    """Yield every short combination of the command's keywords, or of key counts and names."""
    if name in OPTIONS:
        for length in range(1, 5 if len(OPTIONS[name]) > 4 else 6):
            for words in itertools.product(OPTIONS[name], repeat=length):
                # Redis 7.0 takes a destination that is named like an option for that option.
                if any(a == "STORE" and b != "k" for a, b in itertools.pairwise(words[1:])):
                    continue
                yield [f"k{i}" if word == "k" else word for i, word in enumerate(words)]
        return
    for length in range(1, 7):
        names = [f"k{i}" for i in range(length)]
        yield names
        for at, number in itertools.product(range(min(length, 2)), (-1, 0, 1, 2, 9)):
            yield [*names[:at], number, *names[at + 1 :]]


@pytest.mark.slow
def test_getkeys_answers_as_redis_does_for_every_command(strong, program, tmp_path):
    program("redis-server")
    names = [each.decode() for each in strong.value("COMMAND", "LIST")]
    assert len(names) > 150
    with redis_server(tmp_path) as address, RespClient(address) as redis:
        for name in sorted(set(names) - SUBCOMMANDS):
            asked = [("COMMAND", "GETKEYS", name, *each) for each in argument_lists(name)]
            for client in (strong, redis):
                client.socket.sendall(b"".join(encode(*each) for each in asked))
            replies = [(each[2:], strong.read(), redis.read()) for each in asked]
            assert [each for each in replies if each[1] != each[2]][:5] == []
