"""Each request option against each operation and interface, as docs/guides/consistency.md says.

The clusters have two datacenters with two owners each, and the second is unreachable. So an
operation fails with "quorum", the buckets' default, if and only if that option reaches it.
"""

import asyncio
import inspect
import itertools
import json
import re
import typing
import urllib.error
import urllib.request
from collections.abc import AsyncIterator, Iterator
from urllib.parse import urlencode

import dynakv
import pytest

# A third node in each datacenter is a fallback, and coordinates reads of keys that it does not own.
ZONES = [f"dc{datacenter}/r{rack}" for datacenter in (1, 2) for rack in (1, 2, 3)]
KINDS = {"plain": "siblings", "lww": "lww", "crdt": "crdt"}
CLUSTER = {
    "n": 4,
    "r": "quorum",
    "w": "quorum",
    "sloppy": False,
    "zones": ZONES,
    "buckets": {name: {"conflict": kind} for name, kind in KINDS.items()},
}
LOCAL = {"r": "local_quorum", "w": "local_quorum"}
_numbers = itertools.count()


@pytest.fixture(autouse=True)
def watches_do_not_wait(monkeypatch):
    """A watch raises the error of its read where it would report that it waits."""

    def raise_instead(_):
        raise

    monkeypatch.setattr("dynakv._data.watch.log_warning", raise_instead)


def first(results):
    return anext(results) if isinstance(results, AsyncIterator) else next(results)


def last_write(handle, outcome):
    """Return an operation's outcome, and then the details of its write."""

    async def later():
        await outcome
        return handle.last_write

    return later() if inspect.isawaitable(outcome) else handle.last_write


def typed_write(kind, method, *arguments):
    def run(bucket, key, **options):
        handle = getattr(bucket, kind)(f"{key} {kind}")
        return last_write(handle, getattr(handle, method)(*arguments, **options))

    return run


def put_if_absent(bucket, key, **options):
    return bucket.put(key + "?", b"", if_absent=True, **options)


def patch(bucket, key, **options):
    records = bucket.with_options()
    records._become(bucket, dynakv.json_codec)
    return records.patch(key, {"new": 1}, **options)


def typed_read(kind, method, *arguments):
    return lambda b, k, **o: getattr(getattr(b, kind)(f"{k} {kind}"), method)(*arguments, **o)


# By name: the buckets, what applies, and the call. "r" and "w" are the quorums, "s" means that
# fallbacks count towards the last of them, and "e" that the result has a trace.
OPERATIONS = {
    "get": ("plain lww crdt", "rse", lambda b, k, **o: b.get(k, **o)),
    "get_value": ("plain", "rs", lambda b, k, **o: b.get_value(k, **o)),
    "get_many": ("plain lww", "rse", lambda b, k, **o: b.get_many([k], **o)),
    "watch": ("plain", "rse", lambda b, k, **o: first(b.watch(k, **o))),
    "put": ("plain lww", "wse", lambda b, k, **o: b.put(k, b"new", **o)),
    "put crdt": ("crdt", "rwse", lambda b, k, **o: b.put(k, b"new", **o)),
    "put overwrite": ("plain lww", "rwse", lambda b, k, **o: b.put(k, b"", overwrite=True, **o)),
    "put if_absent": ("plain", "rwe", put_if_absent),
    "put if_absent lww": ("lww", "rwse", put_if_absent),
    "put_many": ("plain", "wse", lambda b, k, **o: b.put_many({k + "?": b""}, **o)),
    "put_many overwrite": (
        "plain",
        "rwse",
        lambda b, k, **o: b.put_many({k: b""}, overwrite=True, **o),
    ),
    "update": ("plain", "rw", lambda b, k, **o: b.update(k, lambda _: b"new", **o)),
    "update lww": ("lww", "rws", lambda b, k, **o: b.update(k, lambda _: b"new", **o)),
    "patch": ("plain", "rw", patch),
    "touch": ("crdt", "rws", lambda b, k, **o: b.touch(k, 600, **o)),
    "delete": ("plain lww crdt", "rwse", lambda b, k, **o: b.delete(k, **o)),
    "delete_many": ("plain", "rwse", lambda b, k, **o: b.delete_many([k], **o)),
    "scan": ("plain lww", "re", lambda b, k, **o: b.scan(k, **o)),
    "find": ("plain", "re", lambda b, k, **o: b.find("key", k, **o)),
    "collections": ("plain", "r", lambda b, k, **o: b.collections(**o)),
    "range": ("plain crdt", "re", lambda b, k, **o: b.collection(k).range(**o)),
    "scan items": ("plain", "re", lambda b, k, **o: b.collection(k).scan(**o)),
    "delete_range": ("plain crdt", "rws", lambda b, k, **o: b.collection(k).delete_range(**o)),
    "delete item": ("plain", "rwse", lambda b, k, **o: b.collection(k).delete("item", **o)),
    "counter add": ("crdt", "rwse", typed_write("counter", "add", 1)),
    "counter expire": ("crdt", "rwse", typed_write("counter", "expire", 600)),
    "counter delete": ("crdt", "rwse", typed_write("counter", "delete")),
    "counter get": ("crdt", "rs", typed_read("counter", "get")),
    "counter ttl": ("crdt", "rs", typed_read("counter", "ttl")),
    "set add": ("crdt", "rwse", typed_write("set", "add", "new")),
    "set remove": ("crdt", "rwse", typed_write("set", "remove", "old")),
    "set get": ("crdt", "rs", typed_read("set", "get")),
    "set contains": ("crdt", "rs", typed_read("set", "contains", "old")),
    "set size": ("crdt", "rs", typed_read("set", "size")),
    "map put": ("crdt", "rwse", typed_write("map", "put", {"new": "1"})),
    "map add": ("crdt", "rwse", typed_write("map", "add", "visits")),
    "map remove": ("crdt", "rwse", typed_write("map", "remove", "old")),
    "map get": ("crdt", "rs", typed_read("map", "get", "old")),
    "map contains": ("crdt", "rs", typed_read("map", "contains", "old")),
    "map size": ("crdt", "rs", typed_read("map", "size")),
}
CASES = [(name, bucket) for name, each in OPERATIONS.items() for bucket in each[0].split()]


def new_key(writer, name):
    """Return a key that has a value, items and, in a crdt bucket, a key of each type beside it."""
    key, bucket = f"k{next(_numbers)}.", writer.bucket(name, w="local_quorum")
    bucket.put(key, b'{"key":"%s"}' % key.encode())
    if name != "lww":
        bucket.collection(key).put("item", b"old")
    if name == "crdt":
        bucket.counter(f"{key} counter").add(1)
        bucket.set(f"{key} set").add("old")
        bucket.map(f"{key} map").put({"old": "1"})
    return key


def results_of(outcome):
    """Return the results of a call as a list."""
    if isinstance(outcome, dynakv.KeyDict):
        return list(outcome.values())
    return list(outcome) if isinstance(outcome, (list, Iterator)) else [outcome]


def check_quorums(applies, succeeds, takes="rws", sizes=("quorum", "each_quorum", "all", 3)):
    """Check what `applies`, as far as the interface `takes` these options."""
    local = {name: LOCAL[name] for name in "rw" if name in takes}
    assert succeeds(local)
    for name, size in itertools.product(local, sizes):
        assert succeeds(local | {name: size}) == (name not in applies), (name, size)
    last = "w" if "w" in applies else "r"
    if "s" in takes:
        assert succeeds(local | {last: 3, "sloppy": True}) == ("s" in applies)


def check_python(name, bucket, writer, call):
    _, applies, operation = OPERATIONS[name]

    def run(options):
        try:
            return results_of(call(operation, new_key(writer, bucket), options))
        except dynakv.BatchError as error:
            raise error.__cause__ from None

    def succeeds(options):
        try:
            run(options)
        except dynakv.QuorumError:
            return False
        return True

    check_quorums(applies, succeeds)
    for explain in (False, True):
        results = run(LOCAL | {"explain": explain, "read_repair": "blocking"})
        traced = {getattr(each, "explain", None) is not None for each in results}
        assert traced == {explain and "e" in applies}
    with pytest.raises(dynakv.RequestTimeout):
        run(LOCAL | {"timeout": 1e-7})


def test_every_method_with_options_is_covered():
    covered = {word for name in OPERATIONS for word in name.split()}
    elsewhere = {"with_options", "bucket", "buckets", "lock", "transact"}
    for cls in (dynakv.Client, dynakv.Collection, dynakv.Counter, dynakv.Set, dynakv.Map):
        for name, method in inspect.getmembers(cls, inspect.isfunction):
            if not name.startswith("_") and "options" in inspect.signature(method).parameters:
                assert name in covered | elsewhere
    options = set(typing.get_type_hints(dynakv.RequestOptions))
    assert options == {"r", "w", "sloppy", "timeout", "read_repair", "explain"}


@pytest.fixture(scope="module")
def sim():
    sim = dynakv.Simulation(6, seed=1, distance=0.04, **CLUSTER)
    clients = [sim.client(name, "dc1") for name in ("writer", "reader")]
    clients[0].admin.create_index("plain", "key")
    sim.run_for(5)
    sim.partition([0, 1, 2, *clients], [3, 4, 5])
    sim.run_for(15)
    return sim


@pytest.fixture(scope="module")
def cluster():
    with dynakv.LocalCluster(6, storage="memory", http_api=True, **CLUSTER) as cluster:
        cluster.client().admin.create_index("plain", "key")
        for node in (3, 4, 5):
            cluster.kill(node)
        yield cluster


@pytest.fixture(scope="module")
def writer(cluster):
    return cluster.client(prefer="dc1", options=dynakv.RequestOptions(timeout=30))


@pytest.mark.parametrize(("name", "bucket"), CASES)
def test_the_simulated_client(sim, name, bucket):
    handle = sim.client("reader").bucket(bucket)
    check_python(name, bucket, sim.client("writer"), lambda run, key, o: run(handle, key, **o))


@pytest.mark.extended
@pytest.mark.parametrize(("name", "bucket"), CASES)
def test_the_blocking_client_with_options_on_its_handle(cluster, writer, name, bucket):
    with cluster.client(prefer="dc1", retry=dynakv.RetryPolicy(attempts=1)) as kv:
        check_python(name, bucket, writer, lambda run, key, o: run(kv.bucket(bucket, **o), key))


@pytest.mark.parametrize(("name", "bucket"), CASES)
def test_the_async_client(cluster, writer, name, bucket):
    async def connect():
        return await cluster.client_async(prefer="dc1", retry=dynakv.RetryPolicy(attempts=1))

    async def call(run, key, options):
        outcome = run(kv.bucket(bucket), key, **options)
        if isinstance(outcome, AsyncIterator):
            return [each async for each in outcome]
        return await outcome

    with asyncio.Runner() as runner:
        kv = runner.run(connect())
        try:
            check_python(name, bucket, writer, lambda *given: runner.run(call(*given)))
        finally:
            runner.run(kv.aclose())


def in_ci(rows, *names):
    """Mark the other rows as extended; each refusal takes the time of its retries."""
    extended = pytest.mark.extended
    return [pytest.param(*row, marks=() if row[0] in names else extended) for row in rows]


# The words of a command, its bucket, the options that it takes, and those that apply.
COMMANDS = [
    ("get KEY", "plain", "rs", "rs"),
    ("explain get KEY", "plain", "rs", "rs"),
    ("put KEY v", "plain", "rws", "ws"),
    ("put KEY v --overwrite", "plain", "rws", "rws"),
    ("put KEY? v --if-absent", "plain", "rws", "rw"),
    ("explain put KEY v", "plain", "rws", "rws"),
    ("del KEY", "plain", "rws", "rws"),
    ("del --prefix KEY --yes", "plain", "rws", "rws"),
    ("scan KEY", "plain", "r", "r"),
    ("range KEY", "plain", "r", "r"),
    ("collections", "plain", "r", "r"),
    ("expire KEY 600", "crdt", "ws", "ws"),
    ("counter add KEY_counter", "crdt", "ws", "ws"),
    ("counter get KEY_counter", "crdt", "rs", "rs"),
    ("set add KEY_set new", "crdt", "ws", "ws"),
    ("set remove KEY_set old", "crdt", "ws", "ws"),
    ("set get KEY_set", "crdt", "rs", "rs"),
    ("map put KEY_map new 1", "crdt", "ws", "ws"),
    ("map add KEY_map visits", "crdt", "ws", "ws"),
    ("map remove KEY_map old", "crdt", "ws", "ws"),
    ("map get KEY_map", "crdt", "rs", "rs"),
]


@pytest.fixture
def slow_links(cluster):
    """Return a function after which no request among the nodes succeeds within 10 ms."""

    def delay():
        for pair in itertools.combinations(range(3), 2):
            cluster.delay(*pair, 0.05)

    yield delay
    cluster.heal()


@pytest.mark.parametrize(
    ("command", "bucket", "takes", "applies"), in_ci(COMMANDS, "del KEY", "scan KEY")
)
def test_the_command_line(cluster, writer, slow_links, command, bucket, takes, applies):
    runner = pytest.importorskip("typer.testing").CliRunner()
    from dynakv.cli._app import app

    def run(options, key=None):
        key = key or new_key(writer, bucket)
        words = [word.replace("KEY", key).replace("_", " ") for word in command.split()]
        words += ["--bucket", bucket, "--at", cluster.addresses[0], "--json"]
        for name, value in options.items():
            words += {"sloppy": ["--sloppy"], "timeout": ["--timeout", str(value)]}.get(
                name, [f"-{name}", str(value)]
            )
        return runner.invoke(app, words, catch_exceptions=False)

    def succeeds(options):
        done = run(options)
        assert done.exit_code in (0, 3), done.output
        return done.exit_code == 0

    check_quorums(applies, succeeds, takes, sizes=["quorum"])
    key = new_key(writer, bucket)
    slow_links()
    local = {name: LOCAL[name] for name in "rw" if name in takes}
    assert run(local | {"timeout": 0.01}, key).exit_code in (1, 3)


BATCH = {"operations": [{"op": "delete", "bucket": "plain", "key": "KEY"}]}
# The request, its body, and the options that apply. The OpenAPI document says which it takes.
ROUTES = [
    ("GET buckets/plain/keys/KEY", None, "rs"),
    ("PUT buckets/plain/keys/KEY", "", "ws"),
    ("PUT buckets/plain/keys/KEY?overwrite=true", "", "rws"),
    ("DELETE buckets/plain/keys/KEY", None, "rws"),
    ("GET buckets/plain/collections/KEY/items/item", None, "rs"),
    ("PUT buckets/plain/collections/KEY/items/item?overwrite=true", "", "rws"),
    ("DELETE buckets/plain/collections/KEY/items/item", None, "rws"),
    ("GET buckets/plain/collections/KEY/items", None, "r"),
    ("DELETE buckets/plain/collections/KEY/items", None, "rws"),
    ("GET buckets/crdt/counters/KEY%20counter", None, "rs"),
    ("POST buckets/crdt/counters/KEY%20counter", {"add": 1}, "rws"),
    ("POST buckets/crdt/sets/KEY%20set", {"remove": ["old"]}, "rws"),
    ("DELETE buckets/crdt/maps/KEY%20map", None, "rws"),
    ("GET buckets", None, "r"),
    ("GET buckets/plain/keys?prefix=KEY", None, "r"),
    ("GET buckets/plain/collections", None, "r"),
    ("POST batch", BATCH, "rws"),
]


@pytest.mark.parametrize(
    ("route", "body", "applies"),
    in_ci(ROUTES, "DELETE buckets/plain/keys/KEY", "GET buckets/plain/collections"),
)
def test_the_http_api(cluster, writer, slow_links, route, body, applies):
    method, path = route.split()
    bucket = "crdt" if "crdt" in path else "plain"

    def run(options, key=None):
        key = key or new_key(writer, bucket)
        query = ("&" if "?" in path else "?") + urlencode(options)
        url = f"http://{cluster.http_addresses[0]}/v1/{path.replace('KEY', key)}{query}"
        content = None if body is None else json.dumps(body).replace("KEY", key).encode()
        try:
            with urllib.request.urlopen(urllib.request.Request(url, content, method=method)) as got:
                return json.load(got)["results"][0] if path == "batch" else {"status": got.status}
        except urllib.error.HTTPError as error:
            return json.load(error)

    def succeeds(options):
        answer = run(options)
        assert answer["status"] < 300 or answer["code"].startswith("quorum_"), answer
        return answer["status"] < 300

    taken = re.search(r"\[(.*)]", run({"unknown": 1})["detail"])[1].split()
    takes = "".join(name[0] for name in ("r", "w", "sloppy") if name in taken)
    assert set(applies) <= set(takes)
    check_quorums(applies, succeeds, takes, sizes=["quorum"])
    if "timeout" in taken:
        key = new_key(writer, bucket)
        slow_links()
        local = {name: LOCAL[name] for name in "rw" if name in takes}
        assert "timeout" in run(local | {"timeout": 0.01}, key)["code"]


def test_local_quorums_replace_values_without_waiting_for_the_other_datacenter():
    sim = dynakv.Simulation(6, seed=1, distance=0.2, **CLUSTER)
    writer, kv = sim.client("writer", "dc1"), sim.client("app", "dc1").bucket("plain")
    sim.run_for(5)
    for options in (LOCAL, {"w": "local_quorum"}):
        replaced, deleted = new_key(writer, "plain"), new_key(writer, "plain")
        begun = sim.now
        kv.put(replaced, b"new", overwrite=True, **options)
        kv.delete(deleted, **options)
        with pytest.raises(dynakv.ConditionFailed):
            kv.put(replaced, b"newer", if_absent=True, **options)
        assert sim.now - begun < 0.2
        assert [kv.get(key, r="all").values for key in (replaced, deleted)] == [[b"new"], []]


def test_listings_with_a_larger_quorum_see_the_other_datacenter():
    sim = dynakv.Simulation(6, seed=1, distance=0.04, **CLUSTER | {"r": 1, "buckets": {}})
    writer, kv = sim.client("writer", "dc1"), sim.client("app", "dc2")
    sim.run_for(5)
    keys = {new_key(writer, "recent").encode() for _ in range(3)}  # not yet in dc2
    assert {each.key for each in kv.bucket("recent").scan(r="each_quorum")} == keys
    key = new_key(writer, "recent").encode()
    assert key in kv.bucket("recent").collections(r="all")
    writer.bucket("newest").put(key, b"", w="local_quorum")
    assert "newest" in kv.buckets(r="all")


def test_an_r_above_n_means_all_owners_where_it_was_accepted(sim):
    healthy = dynakv.Simulation(3, seed=1).client()
    healthy.put("k", b"", overwrite=True, r=5)
    healthy.put("other", b"", if_absent=True, r=5)
    assert healthy.buckets(r=5) == ["default"]
    with pytest.raises(dynakv.QuorumError):
        sim.client("reader").put("k", b"", overwrite=True, r=5, w="local_quorum")


@pytest.mark.parametrize("name", ["plain", "lww"])
def test_a_write_with_a_context_reads_only_for_a_condition(sim, name):
    bucket = sim.client("reader").bucket(name, r="all", w="local_quorum")
    key = new_key(sim.client("writer"), name)
    context = bucket.get(key, r="local_quorum").context
    with pytest.raises(dynakv.QuorumError):
        bucket.delete(key, if_context=context)
    bucket.delete(key, context=context)
    assert not bucket.get(key, r="local_quorum").exists


def test_a_condition_in_a_crdt_bucket_needs_a_majority(sim):
    bucket = sim.client("reader").bucket("crdt", sloppy=True, **LOCAL)
    with pytest.raises(dynakv.QuorumError):
        bucket.put("absent", b"", if_absent=True)


@pytest.mark.parametrize("mode", ["off", "background", "blocking"])
def test_read_repair(mode):
    opposite = "background" if mode == "off" else "off"
    sim = dynakv.Simulation(3, seed=1, anti_entropy=False, read_repair=opposite)
    writer, reader = sim.client("writer", via=0), sim.client("reader", via=1)
    sim.run_for(1)
    sim.partition(0, 2)  # so node 2 gets neither the writes nor their hints

    def repairs():
        sim.run_for(0.1)
        return sum(node.counters["read_repairs"] for node in sim.nodes)

    for name in ("get", "get_value", "get_many", "watch", "scan", "range", "scan items"):
        key, before = new_key(writer, "plain"), repairs()
        results_of(OPERATIONS[name][2](reader.bucket("plain"), key, r="all", read_repair=mode))
        assert (repairs() > before) == (mode != "off"), name


def test_a_node_counts_a_local_quorum_also_for_keys_that_it_does_not_own(sim):
    keys = [new_key(sim.client("writer"), "default") for _ in range(12)]
    for node in range(3):
        bucket = sim.client(f"via {node}", via=node).bucket("default", r="local_quorum")
        sim.partition(f"via {node}", [other for other in range(6) if other != node])
        assert {each.key.decode() for each in bucket.scan()} >= set(keys)
        for key in keys:
            assert [each.key for each in bucket.collection(key).range()] == [b"item"]


def test_only_the_timeout_applies_to_a_strong_bucket():
    buckets = {"crdt": {"conflict": "strong"}}
    sim = dynakv.Simulation(3, seed=1, buckets=buckets)
    writer, bucket = sim.client("writer"), sim.client("app").bucket("crdt")
    writer.admin.create_index("crdt", "key")
    calls = {name: each[2] for name, each in OPERATIONS.items()} | {
        "lock": lambda b, k, **o: b.lock(k, wait=0, **o).acquire(),
        "transact": lambda b, k, **o: b.collection(k).transact(lambda tx: tx.put("a", b""), **o),
    }
    sim.crash(2)
    for call in calls.values():
        key = new_key(writer, "crdt")
        with pytest.raises((dynakv.RequestTimeout, dynakv.BatchError)) as raised:
            results_of(call(bucket, key, timeout=1e-7))
        assert isinstance(raised.value.__cause__ or raised.value, dynakv.RequestTimeout)
        results_of(call(bucket, key, r="all", w="all", sloppy=True, read_repair="off"))
    sim.crash(1)
    for call in calls.values():
        with pytest.raises(dynakv.DynakvError):
            results_of(call(bucket, key, r=1, w=1, sloppy=True))
