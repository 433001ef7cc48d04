"""In an eventual database, pipelined commands pass or join each other without changing a reply."""

import random
import secrets

import pytest

from tests.resp_client import encode

APPEND = "return redis.call('append', KEYS[1], ARGV[1])"


def pipelined(resp, commands):
    resp.socket.sendall(b"".join(encode(*each) for each in commands))
    return [resp.read() for _ in commands]


def write_count(served):
    with served.client() as kv:
        return sum(node.counters["writes"] for node in kv.admin.status())


def random_commands(rng, digest):
    """Yield runs of one command, some of which fail for their arguments or the key's type."""
    for _ in range(40):
        key = rng.choice("abc")
        make = rng.choice(
            [
                lambda: ("HSET", rng.randrange(4), rng.choice(["1", "x"])),
                lambda: ("HSET", "odd", 1, *["count"] * rng.randrange(2)),
                lambda: ("HDEL", rng.randrange(4)),
                lambda: ("HINCRBY", rng.randrange(4), 2),
                lambda: ("SADD", *rng.sample(range(6), 2)),
                lambda: ("SREM", rng.randrange(6)),
                lambda: ("INCRBY", rng.choice([1, -1, 2**62, "x"])),
                lambda: ("DEL",),
                lambda: ("DEL",),
                lambda: ("GET",),
                lambda: ("HLEN",),
                lambda: ("SCARD",),
                lambda: ("EVALSHA", digest, 1, rng.randrange(9)),
            ]
        )
        for _ in range(rng.randrange(1, 7)):
            yield rng.choice("abc") if rng.random() < 0.2 else key, make()


def on_key(key, words):
    at = 3 if words[0] == "EVALSHA" else 1
    return (*words[:at], key, *words[at:])


@pytest.mark.parametrize("seed", range(6))
def test_a_pipeline_answers_as_its_commands_do_one_by_one(resp, seed):
    digest = resp.value("SCRIPT", "LOAD", APPEND)
    commands = list(random_commands(random.Random(seed), digest))
    together = pipelined(resp, [on_key(f"piped {key}", words) for key, words in commands])
    assert together == [resp(*on_key(f"single {key}", words)) for key, words in commands]


def test_small_writes_that_wait_for_one_key_take_one_operation(served, resp):
    resp("SET", "first", 1)
    before = write_count(served)
    commands = [("HSET", f"hash{i % 2}", i, "v") for i in range(60)]
    assert pipelined(resp, commands) == [(":", 1)] * 60
    assert write_count(served) - before < 20
    assert resp.value("HLEN", "hash0") == resp.value("HLEN", "hash1") == 30


def test_a_script_is_known_to_the_commands_behind_the_one_that_loads_it(resp):
    script = f"return '{secrets.token_hex()}'"
    digest = resp.value("EVAL", "return redis.sha1hex(ARGV[1])", 0, script)
    commands = [("SET", "a", 1), ("EVAL", script, 1, "a"), ("EVALSHA", digest, 1, "b")]
    _, loaded, found = pipelined(resp, commands)
    assert found == loaded


def test_dbsize_reads_only_the_keys_that_may_not_count(served, resp):
    pipelined(resp, [("SET", i, 1) for i in range(300)])
    pipelined(resp, [("EXPIRE", i, 3600) for i in range(50)])
    pipelined(resp, [("PEXPIREAT", i, 1) for i in range(50, 70)])
    pipelined(resp, [("DEL", i) for i in range(70, 100)])
    with served.client() as kv:
        before = sum(node.counters["gets"] for node in kv.admin.status())
        assert resp.value("DBSIZE") == 250
        assert sum(node.counters["gets"] for node in kv.admin.status()) - before < 100
