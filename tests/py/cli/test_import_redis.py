"""dynakv import from a running Redis."""

import json
import shutil
import socket
import subprocess
import sys
from pathlib import Path

import dynakv
import pytest

from tests.redis_data import add_elements, dump, fill
from tests.resp_client import RespClient, redis_server

pytest.importorskip("redis")
RedisSource = pytest.importorskip("dynakv._import.redis_source").RedisSource
pytestmark = [
    pytest.mark.thorough,
    pytest.mark.skipif(not shutil.which("redis-server"), reason="needs redis-server"),
]

PASSWORD = "s3cret"
MINUTE_MS = 60_000


@pytest.fixture(scope="module")
def address(tmp_path_factory):
    with redis_server(tmp_path_factory.mktemp("redis"), "--requirepass", PASSWORD) as address:
        yield address


@pytest.fixture
def source(address):
    with RespClient(address) as client:
        client.value("AUTH", PASSWORD)
        client.value("FLUSHALL")
        client.value("ACL", "SETUSER", "reader", "on", f">{PASSWORD}", "~*", "+@read", "+select")
        yield client


@pytest.fixture
def target():
    buckets = {"db5": {"conflict": "crdt"}}
    with dynakv.LocalCluster(1, storage="memory", resp=True, buckets=buckets) as cluster:
        yield cluster


@pytest.fixture
def copy(target):
    with RespClient(target.resp_addresses[0]) as client:
        yield client


@pytest.fixture
def load(run_cli, address, target):
    """Return a function that imports as a user who can only read."""

    def run(*options, url=f"redis://reader:{PASSWORD}@{address}", exits=0):
        done = run_cli("import", url, "--at", target.addresses[0], *options, exits=exits)
        assert PASSWORD not in done.stdout + done.stderr
        return json.loads(done.stdout) if "--json" in options else done.stdout + done.stderr

    return run


def test_a_database_is_copied_and_the_import_can_be_repeated(source, copy, load, address):
    for client in (source, copy):
        client.value("SELECT", 3)
    count, url = fill(source), f"redis://:{PASSWORD}@{address}/3"
    printed = load(url=url)
    assert f"copied and verified {count} keys" in printed
    assert f"{count} keys in bucket 'db" in printed
    assert dump(copy, MINUTE_MS) == dump(source, MINUTE_MS)
    assert load("--json", url=url) == {
        "written": 0,
        "there_already": count,
        "not_copied": [],
        "buckets": {},
    }
    source.value("LSET", "RPUSH:2500", 2000, "newer")
    source.value("PERSIST", "SADD:3")
    report = load("--json", url=url, exits=1)
    assert [each["key"] for each in report["not_copied"]] == ["RPUSH:2500", "SADD:3"]
    assert load("--json", "--overwrite", url=url)["written"] == 2
    assert dump(copy, MINUTE_MS) == dump(source, MINUTE_MS)


def test_what_cannot_be_copied_is_listed(source, copy, load):
    too_large = b"x" * ((8 << 20) + 1)
    source.value("XGROUP", "CREATE", "stream", "group", "$", "MKSTREAM")
    source.value("MSET", "good", 1, "", 1, "k" * 4097, 1, "string", too_large)
    add_elements(source, "list", "RPUSH", 3000)
    source.value("RPUSH", "list", too_large)
    source.value("HSET", "hash", "field", too_large)
    printed = load(exits=1)
    assert "not copied: stream: its type stream with consumer groups is not supported" in printed
    assert printed.count("not copied: ") == 6
    assert copy.value("KEYS", "*") == [b"good"]


@pytest.mark.extended
def test_other_kinds_of_bucket(source, copy, load, target):
    source.value("SET", "string", 1, "EX", 100_000)
    assert load("--json", "--bucket", "plain")["written"] == 1
    assert target.client().bucket("plain")["string"] == b"1"
    source.value("PERSIST", "string")
    add_elements(source, "hash", "HSET", 1500)
    source.value("RPUSH", "list", 1)
    assert "has a list, which bucket 'db5' cannot hold" in load("--bucket", "db5", exits=2)
    copy.value("SELECT", 5)
    assert dump(copy) == {}
    source.value("DEL", "list")
    expected = dump(source)
    add_elements(source, "set", "SADD", 10_001)
    assert "not copied: set: it is too large" in load("--bucket", "db5", exits=1)
    assert dump(copy) == expected


def test_changes_during_the_copy_are_copied_too(source, copy, load, monkeypatch):
    source.value("MSET", "changed", 1, "deleted", 1, "retyped", 1, "expired", 1, "early", 1)
    add_elements(source, "queue", "RPUSH", 5000)
    pages, passes = RedisSource.pages, []

    def pages_that_change(self):
        passes.append(None)
        for page in pages(self):
            if len(passes) == 2:  # the keys of the first copy are listed, but not read
                source.value("DEL", "early")
                source.value("SADD", "early", 1)
            yield page
        if len(passes) == 2:
            source.value("MSET", "changed", 2, "new", 1)
            source.value("DEL", "deleted", "retyped")
            source.value("SADD", "retyped", 1)
            source.value("PEXPIREAT", "expired", 1)
            source.value("LPOP", "queue")

    monkeypatch.setattr(RedisSource, "pages", pages_that_change)
    assert load("--json") == {
        "written": 5,
        "there_already": 0,
        "not_copied": [],
        "buckets": {"db0": 5},
    }
    assert dump(copy) == dump(source)


def test_a_key_that_keeps_changing_is_never_copied_in_a_mixed_state(
    source, copy, load, monkeypatch
):
    add_elements(source, "queue", "RPUSH", 3000)
    ask = RedisSource._ask_about

    def rotate(self, command):
        source.value("LMOVE", "queue", "queue", "LEFT", "RIGHT")
        return ask(self, command)

    monkeypatch.setattr(RedisSource, "_ask_about", rotate)
    assert "not copied: queue: it kept changing" in load(exits=1)
    assert dump(copy) == {}


def test_errors_do_not_show_the_password(source, load, address, monkeypatch):
    assert "needs another password" in load(url=f"redis://:{PASSWORD}x@{address}", exits=1)
    assert "needs another password" in load(url=f"redis://{address}", exits=1)
    for url in (
        f"redis://:{PASSWORD}/x@{address}",
        f"redis://:{PASSWORD}#@{address}",
        f"redis://:{PASSWORD}@{address}/zero",
        f"valkey://:{PASSWORD}@{address}",
    ):
        assert "the URL is malformed" in load(url=url, exits=2)
    assert "parameter" in load(url=f"redis://{address}?{PASSWORD}=1", exits=2)
    assert "only to files" in load("--ttl", 5, exits=2)
    with socket.socket() as unused:
        unused.bind(("127.0.0.1", 0))
        url = f"redis://:{PASSWORD}@127.0.0.1:{unused.getsockname()[1]}"
        assert "Nothing was imported" in load(url=url, exits=1)
    monkeypatch.setenv("REDISCLI_AUTH", PASSWORD)
    assert "copied and verified 0 keys" in load(url=f"redis://{address}")


@pytest.mark.extended
@pytest.mark.skipif(not shutil.which("openssl"), reason="needs openssl")
def test_tls(load, copy, tmp_path):
    key, certificate = str(tmp_path / "key"), str(tmp_path / "certificate")
    request = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=test"
    names = ["-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", certificate]
    subprocess.run([*request.split(), *names], check=True, capture_output=True)
    with socket.socket() as holder:
        holder.bind(("127.0.0.1", 0))
        port = str(holder.getsockname()[1])
    tls = ["--tls-port", port, "--tls-cert-file", certificate, "--tls-key-file", key]
    with redis_server(tmp_path, *tls, "--tls-auth-clients", "no") as plain, RespClient(plain) as it:
        it.value("SET", "k", 1)
        assert "CERTIFICATE_VERIFY_FAILED" in load(url=f"rediss://127.0.0.1:{port}", exits=1)
        load(url=f"rediss://127.0.0.1:{port}?ssl_ca_certs={certificate}")
    assert copy.value("GET", "k") == b"1"


def test_an_rdb_file_is_refused(source, load):
    source.value("SAVE")
    file = Path(source.value("CONFIG", "GET", "dir")[1].decode(), "dump.rdb")
    assert "if the file is text" in load(url=file, exits=2)


@pytest.mark.parametrize("denied", [(), ("--rename-command", "HELLO", "")])
def test_a_node_of_a_redis_cluster_is_refused_with_any_rights(load, tmp_path, free_ports, denied):
    options = "--cluster-enabled", "yes", "--cluster-port", str(*free_ports(1)), *denied
    with redis_server(tmp_path, *options) as address, RespClient(address) as node:
        node.value("ACL", "SETUSER", "reader", "on", f">{PASSWORD}", "~*", "+@read", "+select")
        for slots in ((), (0, 16383)):
            if slots:
                node.value("CLUSTER", "ADDSLOTSRANGE", *slots)
            for user in ("", f"reader:{PASSWORD}@"):
                assert "a Redis Cluster" in load(url=f"redis://{user}{address}", exits=2)


def test_a_replica_whose_link_cannot_be_checked_is_refused(load, tmp_path, free_ports):
    options = "--replicaof", "127.0.0.1", str(*free_ports(1))
    with redis_server(tmp_path, *options) as address, RespClient(address) as node:
        node.value("ACL", "SETUSER", "reader", "on", f">{PASSWORD}", "~*", "+@read", "+select")
        assert "lost its primary" in load(url=f"redis://{address}", exits=2)
        url = f"redis://reader:{PASSWORD}@{address}"
        assert "is a replica" in load(url=url, exits=2)
        assert "copied and verified" in load("--as-written", url=url)


def test_keys_that_need_missing_commands_are_copied_with_a_warning(source, copy, load):
    source.value("MSET", "text", "HYLLA is a word, and no HyperLogLog")
    source.value("ZADD", "times", 1_700_000_000_000, "a")
    assert "warning" not in load()
    source.value("PFADD", "sparse", "ann")
    source.value("PFADD", "dense", *range(5000))
    source.value("GEOADD", "cities", 10.75, 59.91, "Oslo", -70.67, -33.45, "Santiago")
    for _ in range(2):
        geospatial, hyperloglog = sorted(load("--json")["warnings"])
        assert geospatial.startswith("1 key (cities): ")
        assert hyperloglog.startswith("2 keys (dense, sparse): a HyperLogLog")
    assert dump(copy) == dump(source)


def test_fields_lose_their_expiry_only_if_that_is_accepted(source, copy, load, address):
    for key, count in (("small", 2), ("large", 1500), ("permanent", 2)):
        add_elements(source, key, "HSET", count)
    if source("HEXPIRE", "small", 3600, "FIELDS", 1, 1)[0] == "-":
        pytest.skip("needs Redis 7.4")
    source.value("HEXPIRE", "large", 3600, "FIELDS", 1, 1400)
    assert "--as-written" in load(url=f"redis://:{PASSWORD}@{address}", exits=2)
    assert copy.value("EXISTS", "small", "permanent") == 0
    # Without the right to INFO, the import finds them only while it copies.
    assert "warning: 2 keys (large, small): fields with their own expiry" in load(exits=1)
    load("--as-written")


def test_a_database_that_redis_clients_cannot_use_gets_a_warning(source, copy, load, target):
    source.value("SET", "k", "v")
    assert "warning" not in load("--bucket", "db15") + load("--bucket", "plain")
    assert (copy("SELECT", 15)[0], copy("SELECT", 16)[0]) == ("+", "-")
    for name in ("db16", "db01"):
        assert f"warning: Redis clients cannot select {name}" in load("--bucket", name)
        assert target.client().bucket(name)["k"] == b"v"
    target.client().admin.create_bucket("db7", conflict="lww")
    assert "warning: Redis clients cannot write to db7" in load("--bucket", "db7")


@pytest.mark.parametrize("database", [0, 5])
def test_keys_that_the_source_no_longer_has_are_kept_with_a_warning(source, copy, load, database):
    options = "--bucket", f"db{database}"
    source.value("MSET", "kept", 1, "deleted here too", 1)
    source.value("SADD", "jobs", "charge the card")
    assert "warning" not in load(*options)
    source.value("DEL", "jobs", "deleted here too")
    copy.value("SELECT", database)
    copy.value("DEL", "deleted here too")
    for more in ((), ("--overwrite",)):
        assert "warning: 1 key (jobs): not in the source" in load(*options, *more)
    assert copy.value("SMEMBERS", "jobs") == [b"charge the card"]


@pytest.mark.parametrize("rights", ["+memory", "-memory"])
def test_large_elements_are_read_a_few_at_a_time(source, copy, load, monkeypatch, rights):
    module = sys.modules[RedisSource.__module__]
    limit, element = 100_000, b"x" * 1000
    for each in (module, sys.modules["dynakv._import.redis_copy"]):
        monkeypatch.setattr(each, "BATCH_BYTES", limit, raising=False)
    source.value("ACL", "SETUSER", "reader", rights)
    for number in range(200):
        source.value("HSET", f"page:{number}", "body", element * 3)
    for kind in ("RPUSH", "SADD", "HSET", "ZADD"):
        add_elements(source, kind, kind, 450, element)
    add_elements(source, "small at first", "RPUSH", 1200)
    add_elements(source, "small at first", "RPUSH", 450, element)
    for _ in range(150):
        source.value("XADD", "stream", "*", "body", element * 3)
    ask, sizes = RedisSource._ask, []

    def measure(self, *arguments, **options):
        replies = ask(self, *arguments, **options)
        sizes.append(len(repr(replies)))
        return replies

    monkeypatch.setattr(RedisSource, "_ask", measure)
    try:
        assert load("--json")["written"] == 206
    finally:
        source.value("ACL", "SETUSER", "reader", "+memory")
    assert max(sizes) < 3.5 * limit
    assert load("--json")["there_already"] == 206
    assert copy.value("LINDEX", "small at first", -1) == b"449" + element
    assert copy.value("XLEN", "stream") == 150
