"""Random commands get the same replies from Redis as from random nodes of a cluster."""

import os
import random
import re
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
    "B": [0, 1, 7, 9, 30, 200, -1, "x"],
    "W": ["i5", "u8", "i64", "u63", "u1", "u64", "i0", "x"],
    "G": [0, 3, "#1", "#0", 61, -1],
    "H": ["WRAP", "sat", "fail", "no"],
    "X": ["bit", "BYTE", "no"],
    "E": ["left", "RIGHT", "right", "LEFT", "up"],
    "S": ["0", "1", "1", "2.5", "-3", "0.1", "1e300", "inf", "-inf", "nan", "x", ""],
    "R": ["0", "1", "(1", "2.5", "(2.5", "-inf", "+inf", "(inf", "-inf", "inf", "20", "x"],
    "Q": ["-", "+", "-", "+", "[m", "(m", "[", "(", "[m2", "(m30", "(\xff", "m"],
    "Z": ["NX", "XX", "GT", "LT", "CH", "INCR"],
    "A": ["and", "OR", "xor", "not", "no"],
    "J": [1, 2, 2, 3, 0, "x"],
    "MM": ["min", "MAX", "max", "MIN", "sum", "no"],
    "WS": ["WITHSCORES", "withscores", "rev", "no"],
    # Lists and sorted sets mostly have keys of their own, so that they can grow.
    "KL": ["l1", "l1", "l1", "l2", "l2", "a"],
    "KZ": ["z1", "z1", "z1", "z2", "z2", "s1", "a"],
    "KA": ["l1", "l2", "z1", "z2", "s1", "h1", "x1", "a"],  # not lex, whose scores must stay equal
    "EL": ["m", "n", "1", "2", "m7", "m12", "m30", "", "x" * 1500, "y" * 1100 + "z"],
    "IX": [0, 1, 2, 5, 17, 33, 60, -1, -2, -7, -35, -100, 100, "x"],
    "KX": ["x1", "x1", "x1", "x2", "a"],
    "ID": ["0", "0-1", "3", "5-2", "9", "40-1", "7-", "x", "18446744073709551615-5"],
    "IN": ["0-*", "1-*", "5-*", "9-*", "9-*", "9-*", "9-*", "40-1", "0-0", "5", "x", "-*"],
    "IR": ["-", "+", "-", "+", "5", "(5-0", "9-3", "(9-20", "9", "(0-0", "x"],
    "TR": ["maxlen", "MINID", "limit", "no"],
    "BY": ["nosort", "*", "h1->*", "h*->m", "#"],
}
# These stand for several words: enough for a key to get a record for each element.
MANY = {
    "ELEMENTS": lambda rng: [f"m{rng.randrange(60)}" for _ in range(rng.choice([8, 40]))],
    "NUMBERS": lambda rng: [rng.randrange(50) for _ in range(40)],
    "PAIRS": lambda rng: [
        w for _ in range(30) for w in (rng.randrange(9), f"m{rng.randrange(60)}")
    ],
    "FIELDS": lambda rng: [
        w for _ in range(30) for w in (f"m{rng.randrange(60)}", rng.randrange(9))
    ],
    "ZEROS": lambda rng: [w for _ in range(20) for w in (0, f"m{rng.randrange(60)}")],
}
SCRIPTS = {
    "GETSET": "local v = redis.call('get', KEYS[1]) redis.call('set', KEYS[1], ARGV[1]) return v",
    "PCALL": "redis.call('sadd', KEYS[1], ARGV[1]) return {redis.pcall('incr', KEYS[1]), .5, true}",
    "FAILS": "redis.call('set', KEYS[1], ARGV[1]) return redis.call('hget', KEYS[1], 'f')",
    "ENCODE": "return {cjson.encode(ARGV), cmsgpack.unpack(cmsgpack.pack(ARGV)), bit.tohex(#ARGV)}",
    "READ3": "redis.setresp(3) return redis.call('hgetall', KEYS[1]).map[ARGV[1]]",
    "MOVE": "return redis.call('zadd', KEYS[2], 1, redis.call('lmove', KEYS[1], KEYS[1], 'left', "
    "'right') or 'none')",
}
TEMPLATES = """
    set K V|set K V|set K V O|set K V O O|set K V exat T|set K V pxat U O|set K V ex 0|get K|get K
    setnx K V|setex K -1 V|psetex K x V|mget K K K|mset K V K V|mset K V K|msetnx K V K V|getdel K
    getex K|getex K O|getex K exat T|getex K pxat U|getset K V|strlen K|getrange K I I|substr K I I
    setrange K I V|append K V|incr K|decr K|incrby K N|decrby K N|incrbyfloat K F|del K K|unlink K
    exists K K K|touch K K|type K|keys P|dbsize|rename K K|renamenx K K|copy K K|copy K K replace
    copy K K db D|copy K K db D O|expireat K T|pexpireat K U|expireat K T C|pexpireat K U C C
    expire K -5|pexpire K 0 C|expire K 9223372036854775807|expiretime K|pexpiretime K|persist K
    scan 0 count 1000 match P|scan 0 count 1000 type Y|scan x|scan 0 count 0|hset K M V
    hset K M V M V|hset K M V M|hmset K M V|hsetnx K M V|hget K M|hmget K M M|hgetall K|hdel K M M
    hexists K M|hlen K|hkeys K|hvals K|hstrlen K M|hincrby K M N|hincrbyfloat K M F
    hscan K 0 count 100|hscan K 0 match P count 100|hrandfield K 100|hrandfield K 0 O|hrandfield K x
    sadd K M|sadd K M M M|srem K M M|smembers K|sismember K M|smismember K M M|scard K
    sscan K 0 match P count 100|srandmember K 100|srandmember K 0|spop K 100|spop K 0|spop K -1
    smove K K M|sunion K K|sinter K K|sdiff K K K|sunionstore K K K|sinterstore K K K
    sdiffstore K K K|sintercard 2 K K|sintercard 1 K limit I|sintercard I K|ping|ping V|ping V V
    echo V|select D|get|get K K|nonsense M|exec|discard|flushdb O|move K D|setbit K B 1|setbit K B B
    getbit K B|bitcount K|bitcount K I I|bitcount K I I X|bitcount K I|bitpos K B|bitpos K 1 I
    bitpos K 0 I I|bitpos K L I I X|bitfield K get W G|bitfield_ro K get W G|bitfield K set W G N
    bitfield K overflow H incrby W G N get W G|bitfield K overflow H set W G N|eval GETSET 1 K V
    eval PCALL 1 K M|eval FAILS 1 K V|eval ENCODE 0 M M|eval_ro READ3 1 K M|eval_ro GETSET 1 K V
    eval ENCODE I|evalsha M 0|eval V 0|script exists M|script load ENCODE|publish M V
    pubsub numsub M|pubsub channels
"""
STRONG_TEMPLATES = """
    lpush KL EL|rpush KL EL EL|rpush KL ELEMENTS|lpush KL ELEMENTS|lpushx KL EL|rpushx KL EL EL
    lpop KL|rpop KL|lpop KL I|rpop KL 3|lpop KL 1 1|llen KL|lindex KL IX|lset KL IX EL
    lrange KL IX IX|lrange KL 0 -1|lrange KL 0 -1|ltrim KL IX IX|ltrim KL 1 -2
    linsert KL before EL EL|linsert KL AFTER EL EL|linsert KL E EL EL|lrem KL I EL|lrem KL I EL
    lpos KL EL|lpos KL EL rank I|lpos KL EL rank I count I maxlen IX|lpos KL EL count 0
    lmove KL KL E E|rpoplpush KL KL|lmpop J KL KL E|lmpop 2 KL KL E count I|lmpop 1 KL left count
    blpop KL KL 0.001|brpop KL -1|brpop KL 0.001|blmove KL KL E E 0.001|brpoplpush KL KL 0.001
    blmpop 0.001 2 KL KL E count I|blpop KL x|rpush l2 NUMBERS|sort KA|sort KA alpha desc limit I I
    sort_ro KA alpha get # get BY|rpush ln ELEMENTS|ltrim ln 0 40|sort ln by nosort desc limit I I
    sort KZ by nosort store l2 alpha|sort_ro KL store l2|sort KA alpha store KL|sort ln by BY get BY
    zadd KZ S EL|zadd KZ S EL S EL|zadd KZ Z S EL|zadd KZ Z Z S EL|zadd KZ PAIRS|zadd KZ Z PAIRS
    zadd KZ 1|zincrby KZ S EL|zrem KZ EL EL|zrem KZ ELEMENTS|zcard KZ|zscore KZ EL|zmscore KZ EL EL
    zrank KZ EL|zrevrank KZ EL|zcount KZ R R|zrange KZ IX IX|zrange KZ IX IX WS
    zrevrange KZ IX IX WS|zrange KZ 0 -1 withscores|zrange KZ R R byscore WS
    zrange KZ R R byscore rev limit I I|zrange KZ 0 1 limit I I|zrangebyscore KZ R R WS limit I I
    zrevrangebyscore KZ R R WS|zrangestore KZ KZ IX IX|zrangestore KZ KZ R R byscore
    zremrangebyrank KZ IX IX|zremrangebyscore KZ R R|zpopmin KZ|zpopmax KZ|zpopmin KZ I|zpopmax KZ 3
    zpopmin KZ 1 1|bzpopmin KZ KZ 0.001|bzpopmax KZ 0.001|zmpop J KZ KZ MM|zmpop 1 KZ MM count I
    bzmpop 0.001 1 KZ MM|zrandmember KZ 200|zrandmember KZ 0 WS|zscan KZ 0 count 1000 match P
    zadd lex ZEROS|zadd lex 0 EL|zrangebylex lex Q Q|zrevrangebylex lex Q Q limit I I
    zlexcount lex Q Q|zremrangebylex lex Q Q|zrange lex Q Q bylex WS|zrangestore z2 lex Q Q bylex
    zunion J KZ KZ WS|zinter 2 KZ KZ weights J J aggregate MM withscores|zdiff J KZ KZ WS
    zunion 2 KZ KZ weights S J aggregate MM withscores|zintercard J KZ KZ|zintercard 2 KZ KZ limit I
    zunionstore KZ 2 KZ KZ|zinterstore KZ J KZ KZ|zdiffstore KZ 2 KZ KZ|sadd s1 ELEMENTS
    srem s1 ELEMENTS|smembers s1|sinter s1 K|sdiff s1 K s1|sunionstore K s1 K|hset h1 FIELDS
    hdel h1 ELEMENTS|hgetall h1|hincrby h1 EL 1|hset h1 EL EL|sadd s1 EL|type KA|rename KA KA
    copy KA KA replace|copy KA KA db D|move KA D|expireat KA T|pexpiretime KA|object refcount KA
    object encoding l1|bitop A K K|bitop A K K K|lcs K K|lcs K K len
    lcs K K idx minmatchlen I withmatchlen|watch K KL|unwatch|eval MOVE 2 KL KZ
    xadd KX IN M V|xadd KX 9-* M V M EL|xadd KX 9-* M EL|xadd KX TR IX IN M V|xadd KX IN M V M
    xadd KX nomkstream maxlen = 50 9-* M V|xtrim KX TR IX|xtrim KX minid = ID|xlen KX|xdel KX ID ID
    xrange KX IR IR|xrevrange KX IR IR count I|xread count I streams KX KX ID ID|xread streams KX
    xread block 1 streams KX $|xread block I|xtrim KX maxlen 1 limit 1
"""


def commands_in(templates):
    return [each.split() for each in re.split(r"[|\n]", templates) if each.strip()]


NOT_QUEUED = {"exec", "discard", "select", "watch", "dbsize"}
UNORDERED = {"keys", "hkeys", "hvals", "hrandfield", "smembers", "srandmember", "spop"}
UNORDERED |= {"sunion", "sinter", "sdiff", "zrandmember"}


def draw(rng, commands):
    command = []
    for word in rng.choice(commands):
        if word in MANY:
            command += MANY[word](rng)
        else:
            command.append(rng.choice(WORDS[word]) if word in WORDS else SCRIPTS.get(word, word))
    return command


def normalized(command, reply):
    """Sort what Redis returns in no particular order."""
    name, (kind, content) = command[0], reply
    if name == "nonsense":
        return kind, content[:60] if command[1] == "m" else content[:40]
    if not isinstance(content, list):
        return reply
    if name.endswith("scan"):
        return content[0], normalized(["hgetall" if name[0] in "hz" else "keys"], content[1])
    if name == "hgetall":
        return kind, sorted(zip(content[::2], content[1::2], strict=True))
    return (kind, sorted(content)) if name in UNORDERED else reply


def in_batch(client, commands):
    queued = [client("multi"), *(normalized(each, client(*each)) for each in commands)]
    _, replies = client("exec")
    if not isinstance(replies, list):
        return queued, replies
    return queued, [normalized(*pair) for pair in zip(commands, replies, strict=True)]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("kind", "protocol"),
    [
        ("eventual", 2),
        ("strong", 3),
        pytest.param("eventual", 3, marks=pytest.mark.thorough),
        pytest.param("strong", 2, marks=pytest.mark.thorough),
    ],
)
def test_replies_equal_those_of_redis(request, program, tmp_path, kind, protocol):
    program("redis-server")
    is_strong = kind == "strong"
    request.getfixturevalue("strong" if is_strong else "resp")
    served = request.getfixturevalue("served_strong" if is_strong else "served")
    commands = commands_in(TEMPLATES + (STRONG_TEMPLATES * 2 if is_strong else ""))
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
            command, node = draw(rng, commands), rng.choice(nodes)
            if command[0] in ("watch", "unwatch", "exec", "discard"):
                node = nodes[0]
            if rng.random() < 0.03:
                command = [draw(rng, commands) for _ in range(3)]
                command = [each for each in command if each[0] not in NOT_QUEUED]
                expected, got = in_batch(redis, command), in_batch(nodes[0], command)
            else:
                expected, got = (normalized(command, each(*command)) for each in (redis, node))
            if command == ["dbsize"]:  # Redis also counts keys that have expired
                expected = ":", len(redis.value("keys", "*"))
            if command and command[0] == "select":
                for other in nodes:
                    other(*command)
            if got != expected:
                differences.append((command, expected, got))
                print(*(str(each)[:300] for each in differences[-1]), sep="\n    ")
                for client in (redis, nodes[0]):
                    client("unwatch")
                    client("flushall")
    assert len(differences) == 0


# Their replies on large keys depend on chance or on cursors, or their cost is quadratic.
ONLY_FOR_SMALL_KEYS = re.compile(
    ".*scan|.*rand.*|spop|lcs|select|flushdb|dbsize|.*watch|exec|discard"
)
READ_WHOLE = {
    b"string": ["get"],
    b"set": ["smembers"],
    b"hash": ["hgetall"],
    b"list": ["lrange", 0, -1],
    b"zset": ["zrange", 0, -1, "withscores"],
    b"stream": ["xrange", "-", "+"],
}


def sized_elements(rng, total_bytes):
    """Return the elements of a run by their short names: from a byte to 100 KB, most alike."""
    typical, elements = 100_000 ** rng.uniform(0.5, 1), {}
    while total_bytes > 0:
        size = int(typical if rng.random() < 0.9 else 100_000 ** rng.random())
        name = f"m{len(elements)}"
        elements[name] = name.ljust(size, "-")
        total_bytes -= size + 500
    return elements


def filling(names, *, is_strong):
    """Return commands that give all elements to a key of each type, and a key to each element."""
    commands = [
        ["sadd", "s1", *names],
        ["hset", "h1", *(word for name in names for word in (name[1:], name))],
        ["mset", *(word for name in names for word in (f"k{name}", name))],
    ]
    if is_strong:
        commands += [["rpush", "l1", *names], ["copy", "l1", "l2"], ["copy", "s1", "a", "db", 1]]
        commands += [["zadd", "z1", *(word for name in names for word in (name[1:], name))]]
        commands += [["xadd", "x1", "9-*", "f", name] for name in names[:400]]
    return commands


def contents(client):
    """Return all keys of the databases that the commands use."""
    found = {}
    for database in (1, 0):
        client.value("select", database)
        keys = client.value("keys", "*")
        found[database] = dict(zip(keys, client.value("mget", "none", *keys)[1:], strict=True))
        for key in [key for key in keys if found[database][key] is None]:
            name, *arguments = READ_WHOLE[client.value("type", key)]
            found[database][key] = normalized([name], client(name, key, *arguments))
    return found


@pytest.mark.slow
@pytest.mark.parametrize(
    ("kind", "seed"),
    [
        pytest.param(kind, seed, marks=[pytest.mark.extended] * (seed > in_ci))
        for kind, in_ci, count in (("strong", 2, 30), ("eventual", 1, 10))
        for seed in range(1, count + 1)
    ],
)
def test_replies_equal_those_of_redis_at_real_sizes(request, program, tmp_path, kind, seed):
    program("redis-server")
    is_strong = kind == "strong"
    request.getfixturevalue("strong" if is_strong else "resp")
    served = request.getfixturevalue("served_strong" if is_strong else "served")
    seed = int(os.environ.get("DYNAKV_SEED", seed))
    print(f"replay: DYNAKV_SEED={seed} pytest '{request.node.nodeid}'")
    rng = random.Random(seed)
    templates = commands_in(TEMPLATES + (STRONG_TEMPLATES * 4 if is_strong else ""))
    templates = [each for each in templates if not ONLY_FOR_SMALL_KEYS.fullmatch(each[0])]
    elements = sized_elements(rng, 3_000_000 if is_strong else 900_000)
    commands = filling(list(elements), is_strong=is_strong)
    commands += [draw(rng, templates) for _ in range(150)]
    elements["hello"] = rng.choice(list(elements.values()))
    with ExitStack() as stack:
        redis = stack.enter_context(RespClient(stack.enter_context(redis_server(tmp_path))))
        nodes = [stack.enter_context(RespClient(each)) for each in served.resp_addresses]
        for command in commands:
            words = [elements.get(word, word) for word in command]
            got, expected = (normalized(words, each(*words)) for each in (rng.choice(nodes), redis))
            is_same = got == expected  # pytest would take minutes to show the difference
            assert is_same, f"{command[:8]}: {str(got)[:200]}, not {str(expected)[:200]}"
        for step in ("commands", "flush"):
            is_same = contents(nodes[0]) == contents(redis)
            assert is_same, f"after the {step}"
            assert nodes[0]("flushdb") == redis("flushdb")


@pytest.mark.slow
def test_flags_and_key_positions_equal_those_of_redis(resp, program, tmp_path):
    program("redis-server")
    reported = {b"write", b"readonly", b"noscript", b"no_auth", b"movablekeys"}

    def described(client, name):
        fields = client("COMMAND", "INFO", name)[1][0][1]
        _, arity, (_, flags), *keys, _, _, _, (_, subcommands) = fields
        return arity, {flag for _, flag in flags} & reported, keys, bool(subcommands)

    with redis_server(tmp_path) as address, RespClient(address) as redis:
        for _, name in resp("COMMAND", "LIST")[1]:
            if name in (b"ssubscribe", b"sunsubscribe", b"spublish"):
                continue  # Redis reports their channels as keys, for its cluster mode
            if name == b"sentinel":
                continue  # Redis has it only in its Sentinel mode
            *expected, has_subcommands = described(redis, name)
            # Redis flags each subcommand instead.
            assert has_subcommands or list(described(resp, name)[:3]) == expected, name
        for count in (1, 2):
            asked = ("COMMAND", "GETKEYS", "SINTERCARD", count, "a", "b")
            assert resp(*asked) == redis(*asked)
