"""Random commands get the same replies from Redis as from random nodes of a cluster."""

import os
import random
from contextlib import ExitStack

import pytest

from tests.resp_client import RespClient, redis_server

WORDS = {
    "K": ["a", "b", "c", "d", "long:key", "b\r\n"],
    "V": ["", "x", "hello", "1", "-7", "007", "1.5", "1e3", " 1", "9223372036854775807", b"\xff\0"],
    "M": ["", "m", "n", "1", "2", b"\xff"],
    "N": [0, 1, 2, -1, -3, 5, 40, "x", "1.0", 2**63 - 1, -(2**63), 2**63],
    "I": [0, 1, 2, 3, -1, -2, -100, 100, "x"],
    "F": ["0.5", "-1.25", "3", "1e2", "0x10", "inf", "nan", "", " 1", "x"],
    # Far enough ahead that nothing expires by itself, and that rounding cannot differ.
    "T": [4_000_000_000, 4_100_000_000, 0, -1, "x"],
    "U": [4_000_000_000_000, 4_000_000_000_499, 4_100_000_000_500, 1, 0, "x"],
    "P": ["*", "?", "[a-c]", "[^a]*", "l*:*y", "\\a", "[", "*b*", "", "[c-a]", "m"],
    "D": [0, 0, 0, 1, 16, -1, "x"],
    "C": ["NX", "xx", "GT", "lt", "no"],
    "O": ["NX", "XX", "GET", "KEEPTTL", "PERSIST", "EX"],
    "Y": ["string", "hash", "SET", "list"],
    "L": [0, 1, 100],
}
TEMPLATES = """
    set K V|set K V|set K V O|set K V O O|set K V exat T|set K V pxat U O|set K V ex 0|get K|get K
    setnx K V|setex K -1 V|psetex K x V|mget K K K|mset K V K V|mset K V K|msetnx K V K V|getdel K
    getex K|getex K O|getex K exat T|getex K pxat U|getset K V|strlen K|getrange K I I|substr K I I
    setrange K I V|append K V|incr K|decr K|incrby K N|decrby K N|incrbyfloat K F
    del K K|unlink K|exists K K K|touch K K|type K|keys P|dbsize|rename K K|renamenx K K|copy K K
    copy K K replace|copy K K db D|copy K K db D O|expireat K T|pexpireat K U|expireat K T C
    pexpireat K U C C|expire K -5|pexpire K 0 C|expire K 9223372036854775807|expiretime K
    pexpiretime K|persist K|scan 0 count 1000 match P|scan 0 count 1000 type Y|scan x|scan 0 count 0
    hset K M V|hset K M V M V|hset K M V M|hmset K M V|hsetnx K M V|hget K M|hmget K M M|hgetall K
    hdel K M M|hexists K M|hlen K|hkeys K|hvals K|hstrlen K M|hincrby K M N|hincrbyfloat K M F
    hscan K 0 count 100|hscan K 0 match P count 100|hrandfield K 100|hrandfield K 0 O|hrandfield K x
    sadd K M|sadd K M M M|srem K M M|smembers K|sismember K M|smismember K M M|scard K
    sscan K 0 match P count 100|srandmember K 100|srandmember K 0|spop K 100|spop K 0|spop K -1
    smove K K M|sunion K K|sinter K K|sdiff K K K|sunionstore K K K|sinterstore K K K
    sdiffstore K K K|sintercard 2 K K|sintercard 1 K limit I|sintercard I K
    ping|ping V|ping V V|echo V|select D|get|get K K|nonsense M|exec|discard|flushdb O
"""
COMMANDS = [
    each.split() for line in TEMPLATES.splitlines() for each in line.split("|") if each.strip()
]
UNORDERED = {"keys", "hkeys", "hvals", "hrandfield", "smembers", "srandmember", "spop"}
UNORDERED |= {"sunion", "sinter", "sdiff"}


def draw(rng):
    return [rng.choice(WORDS[word]) if word in WORDS else word for word in rng.choice(COMMANDS)]


def normalized(command, reply):
    """Sort what Redis returns in no particular order."""
    name, (kind, content) = command[0], reply
    if name == "nonsense":
        return kind, content[:60] if command[1] == "m" else content[:40]
    if not isinstance(content, list):
        return reply
    if name.endswith("scan"):
        return content[0], normalized(["hgetall" if name == "hscan" else "keys"], content[1])
    if name == "hgetall":
        return kind, sorted(zip(content[::2], content[1::2], strict=True))
    return (kind, sorted(content)) if name in UNORDERED else reply


def in_batch(client, commands):
    queued = [client("multi"), *(normalized(each, client(*each)) for each in commands)]
    kind, replies = client("exec")
    if kind != "*":
        return queued, replies
    return queued, [normalized(*pair) for pair in zip(commands, replies, strict=True)]


@pytest.mark.slow
@pytest.mark.parametrize("protocol", [2, 3])
def test_replies_equal_those_of_redis(served, resp, program, tmp_path, protocol):
    program("redis-server")
    seed = int(os.environ.get("DYNAKV_SEED", protocol))
    count = int(os.environ.get("DYNAKV_COMMANDS", "6000"))
    print(f"replay: DYNAKV_SEED={seed} DYNAKV_COMMANDS={count} pytest {__file__}")
    rng = random.Random(seed)
    with ExitStack() as stack:
        redis = stack.enter_context(RespClient(stack.enter_context(redis_server(tmp_path))))
        nodes = [stack.enter_context(RespClient(each)) for each in served.resp_addresses]
        for client in (redis, *nodes):
            client("hello", protocol)
        differences = []
        for _ in range(count):
            command, node = draw(rng), rng.choice(nodes)
            if rng.random() < 0.02:
                command = [draw(rng) for _ in range(3)]
                command = [each for each in command if each[0] not in ("exec", "discard", "select")]
                expected, got = in_batch(redis, command), in_batch(node, command)
            else:
                expected, got = (normalized(command, each(*command)) for each in (redis, node))
            if command and command[0] == "select":
                for other in nodes:
                    other(*command)
            if got != expected:
                differences.append((command, expected, got))
    assert differences[:5] == []


def test_flags_and_key_positions_equal_those_of_redis(resp, program, tmp_path):
    program("redis-server")
    reported = {b"write", b"readonly", b"noscript", b"no_auth", b"movablekeys"}

    def described(client, name):
        fields = client("COMMAND", "INFO", name)[1][0][1]
        _, arity, (_, flags), *keys, _, _, _, (_, subcommands) = fields
        return arity, {flag for _, flag in flags} & reported, keys, bool(subcommands)

    with redis_server(tmp_path) as address, RespClient(address) as redis:
        for _, name in resp("COMMAND", "LIST")[1]:
            *expected, has_subcommands = described(redis, name)
            # Redis flags each subcommand instead.
            assert has_subcommands or list(described(resp, name)[:3]) == expected, name
        for count in (1, 2):
            asked = ("COMMAND", "GETKEYS", "SINTERCARD", count, "a", "b")
            assert resp(*asked) == redis(*asked)
