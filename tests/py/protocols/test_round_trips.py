"""What one interface accepted is equal through the others, in an export and in a backup."""

from __future__ import annotations

import base64
import http.client
import json
import math
import os
import pickle
import tempfile
import time
from contextlib import ExitStack, closing
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from urllib.parse import quote

import dynakv
import pytest
from dynakv._backup import key_restore
from dynakv._common.names import name_bytes, name_from
from hypothesis import HealthCheck, Phase, example, given, note, settings
from hypothesis import strategies as st

from tests.resp_client import RespClient

pytestmark = pytest.mark.thorough

CENTURY_MS = 100 * 365 * 86_400_000
YEAR_9999_MS = 253_402_300_799_999
EPOCH, MILLISECOND = datetime(1970, 1, 1, tzinfo=UTC), timedelta(milliseconds=1)
REDIS = (b"db0", b"db15")
CRDT = (*REDIS, "zähler/ %".encode())
LWW = b"v" * 255
BUCKETS = {name.decode(): {"conflict": "crdt"} for name in CRDT}
BUCKETS[LWW.decode()] = {"conflict": "lww"}
ROUTES = {int: "counters", frozenset: "sets", dict: "maps"}


@dataclass(frozen=True)
class Entry:
    interface: str
    bucket: bytes
    key: bytes
    data: bytes | int | frozenset[bytes] | dict[bytes, bytes | int]
    collection: bytes | None = None
    content_type: bytes = b""
    ttl_ms: int | None = None


# ------------------------------------------------------------------ extreme but accepted entries

AWKWARD = [b"\0", b"\xff", b"caf\xe9", b"caf\\xe9", b"..", b"a/b?c#d%2F+ ", b"\r\n", b" 007 "]
AWKWARD += [b"\x1b[31m", b"\xed\xa0\x80", b"null", b'"', "\ufeff\u2028\u202e🙂".encode(), b"-0"]
CONTENT_TYPES = [b"", b"text/plain; name=caf\xe9", "x/ü".encode(), b"t" * 255, b"\xe9" * 255]
CONTENT_TYPES += [b"application/json", b"application/x-dynakv-import-pending"]
CONTENT_TYPES += [b"application/x-dynakv-" + kind for kind in (b"counter", b"set", b"map")]
NUMBERS = st.sampled_from([0, 2**63 - 1, -(2**63), 2**53 + 1])


def names(longest):
    extreme = st.sampled_from([*AWKWARD, b"\xfe" * longest, b"k" * longest])
    return extreme | st.binary(min_size=1, max_size=8)


@st.composite
def entries(draw):
    interface = draw(st.sampled_from(["python", "redis", "http"]))
    by_redis = interface == "redis"
    others = st.sampled_from([*CRDT, LWW]) | names(255).filter(lambda name: name[-1] != 0xFF)
    bucket = draw(st.sampled_from(REDIS) if by_redis else others)
    collection = None if by_redis or bucket == LWW else draw(st.none() | names(1024))
    values = st.just(b"") | names(300)
    # The JSON of an HTTP request names the fields of a map by text.
    fields = st.text(max_size=4).map(str.encode) if interface == "http" else values
    typed = NUMBERS | st.frozensets(values, min_size=1, max_size=3)
    typed |= st.dictionaries(fields, values | NUMBERS, min_size=1, max_size=3)
    data = draw(values | typed if bucket in CRDT else values)
    has_type = isinstance(data, bytes) and not by_redis
    return Entry(
        interface,
        bucket,
        draw(names(2048 if collection else 4096)),
        data,
        collection,
        draw(st.sampled_from(CONTENT_TYPES)) if has_type else b"",
        draw(st.sampled_from([None, 3_600_001, CENTURY_MS, *[70 * CENTURY_MS] * by_redis])),
    )


# ------------------------------------------------------------------ the three interfaces


def to_json(raw):
    return {"base64": base64.b64encode(raw).decode()}


def from_json(given):
    if isinstance(given, dict):
        return base64.b64decode(given["base64"])
    return given.encode() if isinstance(given, str) else given


def split_fields(data):
    counters = {field: value for field, value in data.items() if isinstance(value, int)}
    return {field: data[field] for field in data.keys() - counters.keys()}, counters


def as_redis_shows(data):
    if isinstance(data, dict):
        return {field: as_redis_shows(value) for field, value in data.items()}
    return b"%d" % data if isinstance(data, int) else data


class Interfaces:
    """A new node, and a client of each kind."""

    def __init__(self, stack: ExitStack, **settings) -> None:
        settings = {
            "storage": "memory",
            "resp": True,
            "resp_consistency": "eventual",
            "http_api": True,
        } | settings
        self.cluster = stack.enter_context(dynakv.LocalCluster(1, **settings))
        self.at = ("--at", self.cluster.addresses[0], "--timeout", 30)
        self.kv = self.cluster.client(options=dynakv.RequestOptions(timeout=30))
        self._redis = stack.enter_context(RespClient(self.cluster.resp_addresses[0]))
        connection = http.client.HTTPConnection(self.cluster.http_addresses[0], timeout=30)
        self._http = stack.enter_context(closing(connection))

    def keys(self, entry):
        codec = dynakv.Codec("raw", name_from(entry.content_type), bytes, bytes)
        bucket = self.kv.bucket(name_from(entry.bucket), codec=codec)
        return bucket if entry.collection is None else bucket.collection(entry.collection)

    def redis(self, *words):
        kind, reply = self._redis(*words)
        assert kind != "-", reply
        return [each for _, each in reply] if isinstance(reply, list) else reply

    def http(self, method, path, body=None, headers=None):
        self._http.request(method, f"/v1/{path}", body, headers or {})
        response = self._http.getresponse()
        content = response.read()
        assert response.status < 300, content
        return response, content

    def path(self, entry):
        plain = "items" if entry.collection else "keys"
        parts = ["collections", entry.collection] if entry.collection else []
        parts = ["buckets", entry.bucket, *parts, ROUTES.get(type(entry.data), plain), entry.key]
        return "/".join(quote(part, safe="").replace(".", "%2E") for part in parts)

    def write_python(self, entry):
        keys, data = self.keys(entry), entry.data
        ttl = entry.ttl_ms and entry.ttl_ms / 1000
        if isinstance(data, bytes):
            keys.put(entry.key, data, ttl=ttl)
            return
        if isinstance(data, int):
            keys.counter(entry.key).add(data)
        elif isinstance(data, frozenset):
            keys.set(entry.key).add(*data)
        else:
            for field, value in data.items():
                fields = keys.map(entry.key)
                fields.add(field, value) if isinstance(value, int) else fields.put({field: value})
        keys.counter(entry.key).expire(ttl)

    def write_redis(self, entry):
        key, data = entry.key, entry.data
        self.redis("SELECT", entry.bucket[2:])
        if isinstance(data, dict):
            for field, value in data.items():
                self.redis("HINCRBY" if isinstance(value, int) else "HSET", key, field, value)
        elif isinstance(data, frozenset):
            self.redis("SADD", key, *data)
        else:
            self.redis("INCRBY" if isinstance(data, int) else "SET", key, data)
        if entry.ttl_ms:
            self.redis("PEXPIRE", key, entry.ttl_ms)

    def write_http(self, entry):
        data, ttl = entry.data, entry.ttl_ms and entry.ttl_ms / 1000
        if isinstance(data, bytes):
            headers = {"Content-Type": entry.content_type} if entry.content_type else {}
            self.http("PUT", self.path(entry) + (f"?ttl={ttl}" if ttl else ""), data, headers)
            return
        body = {"add": list(map(to_json, data)) if isinstance(data, frozenset) else data}
        if isinstance(data, dict):
            texts, counters = split_fields(data)
            body["put"] = {field.decode(): to_json(value) for field, value in texts.items()}
            body["add"] = {field.decode(): value for field, value in counters.items()}
        text = json.dumps(body | {"ttl": ttl})
        self.http("POST", self.path(entry), text, {"Content-Type": "application/json"})

    def check_python(self, entry):
        """Return the expiry in Unix milliseconds."""
        found = self.keys(entry).get(entry.key)
        assert found.data == entry.data
        assert [name_bytes(each.content_type) for each in found.siblings] == [entry.content_type]
        return found.expires_at and (found.expires_at - EPOCH) // MILLISECOND

    def check_redis(self, entry, expiry):
        self.redis("SELECT", entry.bucket[2:])
        if isinstance(entry.data, dict):
            flat = self.redis("HGETALL", entry.key)
            data = dict(zip(flat[::2], flat[1::2], strict=True))
        elif isinstance(entry.data, frozenset):
            data = frozenset(self.redis("SMEMBERS", entry.key))
        else:
            data = self.redis("GET", entry.key)
        assert data == as_redis_shows(entry.data)
        assert self.redis("PEXPIRETIME", entry.key) == (expiry or -1)

    def check_http(self, entry, expiry):
        before = time.time()
        response, data = self.http("GET", self.path(entry))
        if isinstance(entry.data, bytes):
            ttl = response.getheader("DynaKV-TTL")
            shown = response.getheader("Content-Type").encode("latin-1")
            assert shown.startswith(entry.content_type)  # text may get a charset
            get = {"op": "get", "bucket": to_json(entry.bucket), "key": to_json(entry.key)}
            get |= {"collection": to_json(entry.collection)} if entry.collection else {}
            body, headers = json.dumps({"operations": [get]}), {"Content-Type": "application/json"}
            (result,) = json.loads(self.http("POST", "batch", body, headers)[1])["results"]
            assert from_json(result["value"]) == entry.data
            assert from_json(result.get("content_type", "")) == entry.content_type
        else:
            document = json.loads(data)
            ttl, data = document["ttl"], document["value"]
            if isinstance(data, list):
                data = frozenset(map(from_json, data))
            elif isinstance(data, dict):
                pairs = [*data.items(), *document.get("binary_fields", ())]
                data = {from_json(field): from_json(value) for field, value in pairs}
        assert data == entry.data
        assert (ttl is None) == (expiry is None)
        assert not expiry or before - 1 <= expiry / 1000 - float(ttl) + 0.001 <= time.time() + 1

    def check(self, stored):
        """Compare the entries through each interface that reaches them; return their expiries."""
        expiries = [self.check_python(entry) for entry in stored]
        for entry, expiry in zip(stored, expiries, strict=True):
            self.check_http(entry, expiry)
            if entry.bucket in REDIS and entry.collection is None:
                self.check_redis(entry, expiry)
        listed = set(map(name_bytes, self.kv.buckets())) - set(map(str.encode, BUCKETS))
        assert listed == {entry.bucket for entry in stored} - set(map(str.encode, BUCKETS))
        return expiries


# ------------------------------------------------------------------ the tests

KNOWN = [
    Entry("http", b"caf\xe9", b"k", b"odd", None, b"text/plain; name=caf\xe9"),
    Entry("python", b"caf\\xe9", b"k", b"5", None, b"application/x-dynakv-counter"),
    Entry("http", b"\xfe" * 255, b"\xfe" * 2048, b"", b"\xff" * 1024, b"\xe9" * 255, CENTURY_MS),
    Entry("http", b"db0", b"plain", b"[1]", None, b"application/x-dynakv-set"),
    Entry("redis", b"db0", b"far", b"v", ttl_ms=70 * CENTURY_MS),
    Entry("redis", b"db15", b"far", {b"": -(2**63), b"\xff": b"7"}, ttl_ms=70 * CENTURY_MS),
]


@pytest.fixture(autouse=True)
def no_wait_for_slow_writers(monkeypatch):
    monkeypatch.setattr(key_restore, "SETTLE_S", 0.0)


@pytest.mark.filterwarnings("ignore:Generating overly large repr")
@settings(
    max_examples=8,
    phases=[Phase.explicit, Phase.generate],  # shrinking would start hundreds of nodes
    suppress_health_check=list(HealthCheck),
)
@given(
    st.lists(
        entries(), min_size=30, max_size=30, unique_by=lambda it: (it.bucket, it.collection, it.key)
    )
)
@example(KNOWN)
def test_what_was_accepted_is_equal_everywhere(run_cli, stored):
    note("replay: pytest tests/py/protocols/test_round_trips.py (the examples are fixed)")
    with ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory())
        source = Interfaces(stack, buckets=BUCKETS)
        before = math.floor(time.time() * 1000)
        for entry in stored:
            getattr(source, f"write_{entry.interface}")(entry)
        expiries = source.check(stored)
        for entry, expiry in zip(stored, expiries, strict=True):
            assert (expiry is None) == (entry.ttl_ms is None)
            assert not expiry or before - 1 <= expiry - entry.ttl_ms <= time.time() * 1000 + 1

        imported = Interfaces(stack, buckets=BUCKETS)
        exported = run_cli("export", *source.at).stdout_bytes
        for counted in ("written", "there_already"):
            counts = json.loads(run_cli("import", "--json", *imported.at, stdin=exported).stdout)
            assert counts[counted] == len(stored)
            assert imported.check(stored) == expiries

        restored = Interfaces(stack)
        source.kv.admin.backup_to(folder, timeout=30)
        assert restored.kv.admin.restore(folder, timeout=30).restored == len(stored)
        assert restored.check(stored) == expiries


@pytest.mark.parametrize("command", ["PEXPIRE", "PEXPIREAT"])
def test_the_latest_expiry_of_redis_is_refused_or_survives_an_export(run_cli, command):
    with ExitStack() as stack:
        node = Interfaces(stack)
        node.redis("SET", "k", "v")
        for number in (YEAR_9999_MS, 2**62):
            node._redis(command, "k", number)
            expiry = node.kv.bucket("db0").get("k").expires_at
            exported = run_cli("export", *node.at).stdout_bytes
            run_cli("import", "--overwrite", *node.at, stdin=exported)
            assert node.kv.bucket("db0").get("k").expires_at == expiry


@pytest.mark.extended
def test_commands_take_and_show_names_that_are_not_utf_8(run_cli, tmp_path):
    odd, name = KNOWN[0], os.fsdecode(KNOWN[0].bucket)
    with ExitStack() as stack:
        node = Interfaces(stack, storage="rocksdb", data_dir=tmp_path / "data")
        for entry in KNOWN[:3]:
            node.write_http(entry)

        def run(*words, exits=0):
            return run_cli(*words, *node.at, exits=exits).output

        listed = node.kv.buckets()
        assert pickle.loads(pickle.dumps(listed)) == listed
        assert set(node.kv.admin.bucket_stats()) == set(listed)
        assert "caf\\xe9" in run("bucket", "list")
        assert len(json.loads(run("bucket", "list", "--json"))["stats"]) == 3
        assert run("scan", "--bucket", name).split()[0] == "k"
        assert "odd" in run("get", "k", "--bucket", name)
        assert "name=caf\\\\xe9" in run("get", "k", "--bucket", name, "--json")
        run("where", "k", "--bucket", name)
        assert "not UTF-8" in run("bucket", "set", name, "--r", "1", exits=2)
        assert "0xff" in run("scan", "--bucket", os.fsdecode(b"caf\xff"), exits=2)

        run("export", tmp_path / "whole")
        whole = (tmp_path / "whole").read_bytes()
        (tmp_path / "resumed.partial").write_bytes(whole[:-1000])
        run("export", tmp_path / "resumed", "--continue")
        assert (tmp_path / "resumed").read_bytes() == whole

        snapshots = list(node.kv.admin.backup().values())
        assert dynakv.verify(snapshots).uneven == []
        run("backup", "--to", tmp_path / "backups")
        run_cli("backups", "verify", tmp_path / "backups")
        for source in (tmp_path / "backups", *snapshots):
            run("bucket", "clear", name, "--yes")
            assert not node.keys(odd).get("k").exists
            run("restore", source, "--bucket", name)
            node.check(KNOWN[:3])


def test_errors_name_buckets_and_keys_as_they_were_written(kv):
    name = "bücher " + "x" * 200
    with pytest.raises(dynakv.ConfigError, match=f"bucket '{name}' has conflict"):
        kv.bucket(name).collection("ann").counter("k").add()
    kv.bucket("typed").set("größe").add("m")
    with pytest.raises(dynakv.WrongType, match="key 'größe' holds"):
        kv.bucket("typed").counter("größe").get()
