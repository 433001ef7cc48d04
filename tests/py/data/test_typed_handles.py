"""Expiry, codecs and partial reads of counters, sets and maps, in each kind of client."""

import asyncio
import inspect
from datetime import UTC, datetime, timedelta

import dynakv
import pytest

from tests.batches import outcomes_of

BUCKETS = {"crdt": {"conflict": "crdt"}, "strong": {"conflict": "strong"}}
# With the key, it exceeds what a get can carry, so the owner sends the whole key.
LONG_NAME = "n" * 9000


class Blocking:
    """Runs the coroutines of an asyncio handle, and of the handles that it returns."""

    def __init__(self, handle, runner):
        self._handle, self._runner = handle, runner

    def __getattr__(self, name):
        def call(*arguments, **keywords):
            result = getattr(self._handle, name)(*arguments, **keywords)
            if inspect.iscoroutine(result):
                return self._runner.run(result)
            return Blocking(result, self._runner)

        return call


@pytest.fixture(scope="module")
def cluster():
    with dynakv.LocalCluster(3, storage="memory", buckets=BUCKETS) as running:
        yield running


@pytest.fixture(scope="module", params=["sync", "asyncio", "simulation"])
def client(request, cluster):
    if request.param == "simulation":
        yield dynakv.Simulation(3, seed=1, buckets=BUCKETS).client()
    elif request.param == "sync":
        yield cluster.client()
    else:
        with asyncio.Runner() as runner:
            wrapped = Blocking(runner.run(cluster.client_async()), runner)
            yield wrapped
            wrapped.aclose()


@pytest.fixture(params=["crdt", "strong", "crdt items", "strong items"])
def keys(request, client, key):
    name, _, items = request.param.partition(" ")
    bucket = client.bucket(name, codec=dynakv.json_codec)
    return bucket.collection(key) if items else bucket


def test_a_write_sets_the_expiry_and_returns_its_own_result(keys, key):
    counter, tags, fields = keys.counter(key), keys.set(f"{key}s"), keys.map(f"{key}m")
    assert [counter.add(5, ttl=1000), counter.add()] == [5, 6]
    assert [tags.add("a", "b", ttl=timedelta(seconds=1000)), tags.add("c")] == [2, 1]
    assert [fields.put({"a": "1"}, ttl=1000), fields.put({"b": "2"})] == [1, 1]
    assert [round(each.ttl(), -2) for each in (counter, tags, fields)] == [1000] * 3
    assert [fields.add("n", 7, ttl=5000), tags.add(ttl=5000)] == [7, 0]
    assert [round(each.ttl(), -2) for each in (tags, fields)] == [5000] * 2
    end = datetime.now(UTC).replace(microsecond=0) + timedelta(days=1)
    assert (counter.add(expires_at=end), keys.get(key).expires_at) == (7, end)
    for bad in ({"ttl": 0}, {"ttl": "60"}, {"ttl": 1, "expires_at": end}):
        with pytest.raises(dynakv.ConfigError):
            counter.add(**bad)
    assert counter.get() == 7


@pytest.mark.parametrize("name", ["short", LONG_NAME], ids=["result", "object"])
def test_partial_reads_agree_with_whole_ones(keys, key, name):
    tags, fields = keys.set(f"{key}s"), keys.map(f"{key}m")
    assert [tags.size(), tags.contains(name)] == [0, False]
    assert [fields.size(), fields.contains(name), fields.get(name)] == [0, False, None]
    tags.add(name, "other")
    texts = {f"{name}digits": b"12", f"{name}empty": b"", f"{name}lines": b"\r\n$-1\r\n\xff"}
    fields.put(texts)
    fields.add(name, -1)
    assert [tags.size(), tags.contains(name), tags.contains(f"{name}x")] == [2, True, False]
    assert [fields.size(), fields.contains(name), fields.get(f"{name}x", 9)] == [4, True, 9]
    for field, value in {**texts, name: -1}.items():
        assert fields.get(field, "default") == fields.get()[field] == value
    for wrong in (keys.map(f"{key}s").get, keys.set(f"{key}m").contains):
        with pytest.raises(dynakv.WrongType, match="not a "):
            wrong(name)
    with pytest.raises(dynakv.WrongType):
        keys.set(f"{key}m").size()
    with pytest.raises(dynakv.ArgumentTypeError):
        fields.get(None)


def test_a_handle_uses_only_its_own_codec(keys, key):
    tags, fields = (
        keys.set(f"{key}s", codec=dynakv.json_codec),
        keys.map(f"{key}m", codec=dynakv.json_codec),
    )
    assert [tags.add(1, "1", None), tags.remove(None), tags.contains(1)] == [3, 1, True]
    assert (tags.get(), keys.set(f"{key}s").get()) == ({1, "1"}, {b"1", b'"1"'})
    fields.put({"list": [1], "null": None})
    fields.add("visits")
    assert fields.get() == {"list": [1], "null": None, "visits": 1}
    assert [fields.get(each, "absent") for each in ("list", "null", "x")] == [[1], None, "absent"]
    assert keys.map(f"{key}m", codec=dynakv.str_codec).get("visits") == 1
    with pytest.raises(dynakv.ArgumentTypeError, match="hashable"):
        tags.add(2, (3, 4))
    assert tags.size() == 2
    keys.map(f"{key}m").put({"broken": "{"})
    with pytest.raises(dynakv.ConfigError, match="is not JSON"):
        fields.get("broken")
    with pytest.raises(dynakv.ArgumentTypeError, match="codec"):
        keys.set(key, codec="json")


def test_a_map_with_a_codec_refuses_a_field_that_it_could_not_return(keys, key):
    fields = keys.map(key, codec=dynakv.json_codec)
    fields.put({"é".encode(): 1})
    for write in (lambda: fields.put({"a": 1, b"\xff": 1}), lambda: fields.add(b"\xff")):
        with pytest.raises(dynakv.ConfigError, match="is not UTF-8; use a handle without codec"):
            write()
    assert fields.get() == {"é": 1}
    keys.map(key).add(b"\xff")
    with pytest.raises(dynakv.ConfigError, match="is not UTF-8; use a handle without codec"):
        fields.get()
    assert [fields.get(b"\xff"), fields.remove(b"\xff"), fields.get()] == [1, 1, {"é": 1}]


def test_delete_many_removes_keys_of_any_type(keys, key):
    keys.put(key, "value")
    keys.set(f"{key}s").add("m")
    keys.put(f"{key}kept", 1)
    outcomes = outcomes_of(keys.delete_many, [key, f"{key}s", key, "absent", "k" * 5000])
    assert [type(each) for each in outcomes.values()] == [dynakv.PutResult] * 3 + [
        dynakv.KeyTooLarge
    ]
    assert outcomes[key].key == key.encode()
    found = keys.get_many([key, f"{key}s", f"{key}kept"])
    assert [each.exists for each in found.values()] == [False, False, True]


def test_a_partial_read_needs_a_bucket_of_data_types_and_shows_a_session_nothing(client, key):
    other = client.session()
    other.put(key, b"unseen")
    for attempt in (client.set(key).size, client.map(f"{key}absent").size):
        with pytest.raises(dynakv.ConfigError, match="conflict='siblings'"):
            attempt()
    client.put(key, b"mine")
    assert sorted(client.get(key).values) == [b"mine", b"unseen"]


def test_in_asks_the_owner(kv, key):
    tags, fields = kv.bucket("crdt").set(key), kv.bucket("crdt").map(f"{key}m")
    tags.add("a")
    fields.put({"a": ""})
    assert ["a" in tags, "b" in tags, "a" in fields, "b" in fields] == [True, False] * 2


@pytest.mark.parametrize("bucket", ["crdt", "strong"])
@pytest.mark.parametrize("in_collection", [False, True])
def test_partial_reads_and_deletes_do_not_transfer_the_key(bucket, in_collection):
    sim = dynakv.Simulation(3, seed=1, buckets=BUCKETS, anti_entropy=False)
    keys = sim.client().bucket(bucket)
    keys = keys.collection("c") if in_collection else keys
    tags, fields = keys.set("s"), keys.map("m")
    tags.add(*(f"{i:01000}" for i in range(100)), w="all")
    fields.put({"large": b"x" * 100_000, "small": "1"}, w="all")
    sim.client("writer").put("plain", b"x" * 100_000, w="all")

    def cost(call):
        before = sim.bytes_sent
        call()
        return sim.bytes_sent - before

    assert min(cost(tags.get), cost(fields.get)) > 100_000
    sim.run_for(1)
    calls = [tags.size, fields.size, lambda: tags.contains("a"), lambda: fields.get("small")]
    calls += [lambda: fields.contains("large"), lambda: sim.client().delete_many(["plain"])]
    assert max(map(cost, calls)) < 5000
    assert [each.verb for each in sim.history].count("get") == 2
