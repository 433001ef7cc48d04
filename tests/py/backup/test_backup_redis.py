"""The keys of strong Redis databases in backups, snapshots and exports."""

import json
import tracemalloc
from contextlib import ExitStack
from pathlib import Path

import dynakv
import pytest
from dynakv._backup import containers
from dynakv._backup.container_loader import ContainerLoader, Loaded
from dynakv._backup.requests import Requests

from tests.redis_data import add_elements, dump, fill
from tests.resp_client import RespClient

pytestmark = pytest.mark.thorough

DATABASE = {"db0": {"conflict": "strong", "single_partition": True}}


@pytest.fixture
def new_database(new_cluster):
    """Return ``new_database(**settings)``: an address, a client and a Redis client."""
    with ExitStack() as stack:

        def start(**settings):
            cluster, kv = new_cluster(**{"resp": True, "buckets": DATABASE} | settings)
            redis = stack.enter_context(RespClient(cluster.resp_addresses[0]))
            return cluster.addresses[0], kv, redis

        yield start


@pytest.mark.parametrize("kind", ["backup", "snapshot"])
def test_every_type_is_restored(new_database, tmp_path, kind):
    _, kv, redis = new_database(storage="rocksdb", data_dir=tmp_path / "data")
    count = fill(redis)
    source = kv.admin.backup().values() if kind == "snapshot" else tmp_path / "safe"
    totals = set()
    noting = {"on_progress": lambda _stage, _done, total: totals.add(total)}
    if kind == "backup":
        assert kv.admin.backup_to(source, "monday", **noting).keys == count
        assert dynakv.BackupStore(source).verify("monday").state == "complete"
    _, other, copy = new_database(buckets={})
    assert other.admin.restore(source, dry_run=True).restored == count
    assert other.admin.restore(source, **noting).restored == count
    assert totals <= {None, count}
    assert dump(copy) == dump(redis)
    assert list(other.bucket("db0").collections()) == []
    for key, last in (("emptied", "7-7"), ("XADD:100", "200-0")):
        assert b"equal or smaller" in copy("XADD", key, last, "a", 1)[1]
    assert other.bucket("db0").map("HSET:3").get("visits") == -5

    copy.value("LSET", "RPUSH:2500", -1, "newer")
    copy.value("PERSIST", "SADD:3")
    copy.value("SET", "ZADD:2500", "newer")
    copy.value("DEL", "counter")
    add_elements(copy, "counter", "RPUSH", 50)
    changed = dump(copy)
    again = other.admin.restore(source)
    assert (again.unchanged, again.skipped, dump(copy)) == (count - 4, 4, changed)
    again = other.admin.restore(source, overwrite=True)
    assert (again.unchanged, again.restored, dump(copy)) == (count - 4, 4, dump(redis))


@pytest.mark.extended
def test_a_snapshot_omits_what_was_flushed_but_not_yet_erased(new_database, tmp_path):
    _, kv, redis = new_database(storage="rocksdb", data_dir=tmp_path / "data")
    add_elements(redis, "set", "SADD", 3000)
    redis.value("MSET", *(word for n in range(30_000) for word in (f"key{n}", 1)))
    redis.value("FLUSHDB")
    redis.value("SET", "kept", 1)
    snapshots = kv.admin.backup().values()
    assert new_database()[1].admin.restore(snapshots).restored == 1


def test_a_large_key_is_saved_in_one_state(new_database, tmp_path):
    _, kv, redis = new_database()
    add_elements(redis, "queue", "RPUSH", 7000)
    states = []

    def rotate(*_):
        redis.value("LMOVE", "queue", "queue", "RIGHT", "LEFT")
        states.append(dump(redis))

    kv.admin.backup_to(tmp_path, on_progress=rotate)
    _, other, copy = new_database()
    other.admin.restore(tmp_path)
    assert dump(copy) in states[:-3]


def load_lists(kv, lists):
    outcomes = {}
    requests = Requests(kv._connection, 30)
    loader = ContainerLoader(requests, b"db0", outcomes.__setitem__, overwrite=False)
    for key, elements in lists:
        loader.add(containers.Content(key, "list", 0, [(each, b"") for each in elements]))
    loader.flush()
    return list(outcomes.values())


def test_keys_of_one_large_element_are_not_held_together(new_database):
    _, kv, _ = new_database()
    tracemalloc.start()
    try:
        outcomes = load_lists(kv, ((b"%d" % n, [bytes(1 << 20)]) for n in range(24)))
        assert tracemalloc.get_traced_memory()[1] < 12 << 20
    finally:
        tracemalloc.stop()
    assert outcomes == [Loaded.WRITTEN] * 24


@pytest.mark.parametrize("length", [1, 3000])
@pytest.mark.parametrize("outcome", [Loaded.WRITTEN, Loaded.DIFFERENT])
def test_a_repeated_write_is_told_from_that_of_a_client(new_database, monkeypatch, length, outcome):
    _, kv, redis = new_database()
    transact = Requests.transact

    def overtake(self, requests):
        part = requests[0][1].part
        if part and part.is_last and outcome is Loaded.WRITTEN:
            transact(self, requests).wait()  # its reply is lost
        elif part and part.is_last:
            redis.value("RPUSH", "queue", "newer")
        return transact(self, requests)

    monkeypatch.setattr(Requests, "transact", overtake)
    assert load_lists(kv, [(b"queue", [b"job"] * length)]) == [outcome]


def test_a_key_that_lacks_a_part_is_not_restored(new_database, tmp_path):
    _, kv, redis = new_database()
    add_elements(redis, "queue", "RPUSH", 7000)
    redis.value("SET", "z", 1)
    kv.admin.backup_to(tmp_path, "monday")
    sorted((tmp_path / "monday" / "chunks").iterdir())[2].unlink()
    _, other, copy = new_database()
    report = other.admin.restore(tmp_path, partial=True)
    assert "'queue' in 'db0'" in report.missing[-1]
    assert copy.value("KEYS", "*") == [b"z"]


@pytest.mark.extended
def test_tombstones_do_not_end_a_key(new_database, run_cli):
    at, _, redis = new_database(anti_entropy=False)
    add_elements(redis, "set", "SADD", 14_000)
    _, first = redis.value("SSCAN", "set", 0, "COUNT", 5000)
    assert redis.value("SREM", "set", *first) > 2048
    exported = run_cli("export", "--at", at).stdout_bytes
    assert json.loads(run_cli("import", "--at", at, "--json", stdin=exported).stdout) == {
        "written": 0,
        "there_already": 1,
        "left_alone": 0,
        "buckets": {},
    }


@pytest.mark.parametrize("is_killed", [False, True])
def test_an_interrupted_write_leaves_nothing(new_database, monkeypatch, wait_until, is_killed):
    _, kv, redis = new_database()
    keys = containers.Containers(Requests(kv._connection, 30), b"db0")

    def records():
        return kv.admin.bucket_stats()["db0"].keys

    def elements():
        yield from ((b"%d" % n, b"") for n in range(2 * 2048 + 1))
        assert (redis.value("KEYS", "*"), redis.value("DBSIZE")) == ([], 0)
        if is_killed:
            monkeypatch.setattr(keys, "_write", lambda _: True)
        else:
            assert records() > 2048
        raise KeyboardInterrupt

    monkeypatch.setattr(containers, "UPLOAD_TTL_MS", 1 if is_killed else 3_600_000)
    with pytest.raises(KeyboardInterrupt):
        keys.write(containers.Content(b"k", "list", 0, elements()), 0, lambda: True)
    wait_until(lambda: records() <= 1, timeout_s=120)


def test_a_repeated_part_is_applied_once_and_a_concurrent_write_wins(new_database, monkeypatch):
    _, kv, redis = new_database()
    keys = containers.Containers(Requests(kv._connection, 30), b"db0")
    write = keys._write
    monkeypatch.setattr(keys, "_write", lambda it: write(it) and (it.part.is_last or write(it)))
    content = containers.Content(b"k", "list", 0, [(b"x", b"")] * 5000)
    assert keys.write(content, 0, lambda: True)
    assert redis.value("LLEN", "k") == 5000
    assert not keys.write(content._replace(key=b"new"), 0, lambda: redis.value("SET", "new", 1))
    assert redis.value("GET", "new") == b"1"


def test_every_type_is_exported_and_imported(new_database, run_cli, tmp_path):
    at, _, redis = new_database()
    count = fill(redis)
    file = tmp_path / "all.jsonl"
    run_cli("export", file, "--at", at)
    whole = file.read_bytes()
    lines = whole.splitlines(keepends=True)
    cut = next(n for n, line in enumerate(lines) if b'"offset"' in line) + 1
    Path(f"{file}.partial").write_bytes(b"".join(lines[:cut]))
    run_cli("export", file, "--continue", "--at", at)
    assert file.read_bytes() == whole

    target, _, copy = new_database()
    for broken in (lines[:cut], lines[cut:], lines[:cut] + lines[cut + 1 :]):
        refused = run_cli("import", "--at", target, stdin=b"".join(broken), exits=2)
        assert "is missing or out of order" in refused.stderr
    assert dump(copy) == {}

    def load(*options):
        return json.loads(run_cli("import", file, "--at", target, "--json", *options).stdout)

    assert (load()["written"], dump(copy)) == (count, dump(redis))
    copy.value("ZADD", "ZADD:2500", 0.5, 17)
    assert load() == {"written": 0, "there_already": count - 1, "left_alone": 1, "buckets": {}}
    load("--overwrite")
    assert dump(copy) == dump(redis)


@pytest.mark.extended
def test_other_buckets_take_only_what_they_can_hold(new_database, run_cli):
    at, _, redis = new_database()
    target, other, _ = new_database(buckets={"db0": {"conflict": "crdt"}})
    for kind, count, message in [
        ("RPUSH", 1, "a list can only be a plain key of a strong Redis database"),
        ("ZADD", 1, "a sorted set can only be"),
        ("SADD", 10_001, "more than 10,000 entries needs a bucket"),
        ("SADD", 3000, ""),
    ]:
        redis.value("DEL", "k")
        add_elements(redis, "k", kind, count)
        exported = run_cli("export", "--at", at).stdout_bytes
        exits = 2 if kind != "SADD" else 1 if message else 0
        done = run_cli("import", "--as-written", "--at", target, stdin=exported, exits=exits)
        assert message in done.stderr
        assert other.bucket("db0").set("k").size() == (0 if message else count)


@pytest.mark.parametrize(
    ("kind", "elements", "exits"),
    [
        ("list", [], 2),
        ("list", [1], 2),
        ("list", "ab", 2),
        ("list", ["x" * (8 << 20) + "x"], 1),
        ("sorted-set", [["a", "nan"]], 2),
        ("sorted-set", [["a", True]], 2),
        ("sorted-set", ["ab"], 2),
        ("map", [["a", 1 << 63]], 1),
    ],
    ids=range(8),
)
def test_malformed_elements_are_refused(new_database, run_cli, kind, elements, exits):
    at, _, redis = new_database()
    bad = {"key": "k", "elements": elements, "content_type": f"application/x-dynakv-{kind}"}
    lines = '{"key": "good", "value": "1"}\n' + json.dumps(bad)
    refused = run_cli("import", "--bucket", "db0", "--at", at, stdin=lines, exits=exits)
    assert "line 2, key k:" in refused.stderr
    assert redis.value("DBSIZE") == 0


def stream_lines(*parts):
    """Return the export of a stream. A number is an entry, and text is the last ID."""
    total, offset, lines = sum(map(len, parts)), 0, []
    for part in parts:
        elements = [[n, None] if isinstance(n, str) else [f"{n}-0", [["f", "v"]]] for n in part]
        record = {"key": "k", "content_type": "application/x-dynakv-stream", "elements": elements}
        lines.append(json.dumps(record | {"offset": offset, "total": total}))
        offset += len(part)
    return "\n".join(lines)


@pytest.mark.extended
def test_stream_ids_are_checked_before_the_first_write(new_database, run_cli):
    at, _, redis = new_database()
    for parts, message in [
        ([[2, 1]], "1-0 follows 2-0"),
        ([[1, 2], [2]], "2-0 follows 2-0"),
        ([[0]], "above 0-0"),
        ([[2, "1-0"]], "1-0 follows 2-0"),
        ([["1-0"], [2]], "must be the final element"),
    ]:
        lines = '{"key": "good", "value": "1"}\n' + stream_lines(*parts)
        refused = run_cli("import", "--bucket", "db0", "--at", at, stdin=lines, exits=2)
        assert "line 2, key k:" in refused.stderr
        assert message in refused.stderr
        assert redis.value("DBSIZE") == 0


@pytest.mark.extended
def test_the_last_id_of_a_stream_is_optional(new_database, run_cli):
    at, _, redis = new_database()
    for outcome in ("written", "there_already"):
        lines = stream_lines([9], [10])
        done = run_cli("import", "--bucket", "db0", "--json", "--at", at, stdin=lines)
        assert json.loads(done.stdout)[outcome] == 1
    assert redis.value("XADD", "k", "10-*", "f", "v") == b"10-1"


@pytest.mark.extended
@pytest.mark.parametrize("kind", ["RPUSH", "ZADD"])
def test_a_key_may_have_any_size(new_database, run_cli, tmp_path, kind):
    at, kv, redis = new_database()
    add_elements(redis, "k", kind, 300_000 if kind == "RPUSH" else 200_000)
    assert kv.bucket("db0").get("k")._is_too_large
    kv.admin.backup_to(tmp_path / "safe")
    run_cli("export", tmp_path / "file", "--at", at)
    target, other, _ = new_database()
    assert other.admin.restore(tmp_path / "safe").restored == 1
    assert "1 were already present" in run_cli("import", tmp_path / "file", "--at", target).stdout
