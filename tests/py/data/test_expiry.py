"""Expiry times reach the client, and survive every rewrite of a value."""

from __future__ import annotations

import asyncio
import json
import pickle
from datetime import UTC, datetime, timedelta, timezone

import dynakv
import pytest
from dynakv.resolvers import max_by

SOON = datetime.now(UTC).replace(microsecond=123_000) + timedelta(hours=1)
LATER = SOON + timedelta(hours=1)


@pytest.fixture
def sim():
    return dynakv.Simulation(3, seed=1, buckets={"lww": {"conflict": "lww"}})


def write_siblings(kv, key, values, **bucket):
    for value, expires_at in values:
        with kv.session() as session:
            session.bucket("default", **bucket).put(key, value, expires_at=expires_at)


def test_a_read_shows_the_expiry(sim):
    kv = sim.client()
    kv.put("short", b"v", ttl=60)
    kv.put("permanent", b"v")
    sim.run_for(20)
    found = kv.get("short")
    (sibling,) = found.siblings
    assert found.expires_at == sibling.expires_at == sibling.written_at + timedelta(seconds=60)
    assert found.ttl == pytest.approx(40, abs=0.5)
    assert "expires_at=" in repr(found)
    again = pickle.loads(pickle.dumps(found))
    assert (again.expires_at, again.ttl) == (found.expires_at, found.ttl)
    for other in (kv.get("permanent"), kv.get("absent")):
        assert (other.expires_at, other.ttl) == (None, None)


@pytest.mark.parametrize("bucket", ["default", "lww"])
def test_updates_keep_the_expiry_exactly_whatever_the_clocks_say(sim, bucket):
    for node in range(3):
        sim.skew(node, 2)
    kv = sim.client().bucket(bucket)
    kv.put("k", b"", ttl=60)
    expires_at = kv.get("k").expires_at
    for _ in range(20):
        assert kv.update("k", lambda old: old + b"x").expires_at == expires_at
        sim.run_for(1)
    assert kv.get("k").expires_at == expires_at
    sim.run_for(45)
    assert not kv.get("k").exists


def test_update_sets_and_removes_the_expiry(sim):
    kv = sim.client()
    assert kv.update("k", lambda _: b"1").expires_at is None
    assert kv.update("k", lambda _: b"2", ttl=timedelta(minutes=1)).ttl == 60
    assert kv.get("k").ttl == pytest.approx(60, abs=0.5)
    kv.update("k", lambda _: b"3", ttl=None)
    assert kv.get("k").expires_at is None


@pytest.mark.parametrize(
    ("times", "expected"), [((SOON, LATER), LATER), ((LATER, SOON), LATER), ((SOON, None), None)]
)
@pytest.mark.parametrize("values", [(b"a", b"b"), (b"same", b"same")])
def test_merged_and_equal_siblings_take_the_latest_expiry(kv, key, values, times, expected):
    write_siblings(kv, key, zip(values, times, strict=True))
    assert kv.get(key).resolve(max_by(bytes)).siblings[0].expires_at == expected
    kv.update(key, lambda value: value, resolver=max_by(bytes))
    assert [each.expires_at for each in kv.get(key).siblings] == [expected]


def test_put_takes_an_expiry_time_in_any_zone(kv, key):
    kv.put_many({key: b"v"}, expires_at=SOON.astimezone(timezone(timedelta(hours=9))))
    assert kv.get(key).expires_at == SOON
    kv.put(key, b"over", expires_at=datetime(1960, 1, 1, tzinfo=UTC))
    assert not kv.get(key).exists
    kv.put(key, b"longest", ttl=100 * 365 * 86400)
    assert kv.update(key, bytes.upper).expires_at == kv.get(key).expires_at


@pytest.mark.parametrize(
    ("arguments", "words"),
    [
        ({"expires_at": datetime(2040, 1, 1)}, "time zone"),
        ({"expires_at": 60}, "use a datetime"),
        ({"expires_at": datetime.max.replace(tzinfo=UTC)}, "100 years"),
        ({"expires_at": SOON, "ttl": 5}, "mutually exclusive"),
    ],
)
def test_bad_expiry_times(kv, key, arguments, words):
    with pytest.raises(dynakv.ConfigError, match=words):
        kv.put(key, b"v", **arguments)


@pytest.mark.parametrize("ttl", [0, -1, "60"])
def test_update_checks_its_ttl_before_it_calls_the_function(kv, key, ttl):
    with pytest.raises(dynakv.ConfigError, match="ttl"):
        kv.update(key, pytest.fail, ttl=ttl)


@pytest.mark.parametrize("bucket", ["default", "lww"])
def test_watch_sees_expiry_and_deletes(sim, bucket):
    sim.crash(2)  # so that no tombstone is reaped, which would change the context
    sim.run_for(10)
    kv = sim.client().bucket(bucket)
    kv.put("k", b"1", ttl=1)
    began, watch = sim.now, kv.watch("k")
    assert next(watch).value == b"1"
    assert not next(watch).exists
    assert sim.now - began < 2
    kv.put("k", b"2")
    assert next(watch).value == b"2"
    kv.delete("k")
    assert not next(watch).exists


def test_the_async_client_keeps_and_watches_expiry(cluster, key):
    async def main():
        async with asyncio.timeout(30), await dynakv.connect_async(cluster.addresses) as kv:
            await kv.put(key, b"a", expires_at=SOON)
            await kv.update(key, bytes.upper)
            watch = kv.watch(key, every=0.01)
            found = await anext(watch)
            assert (found.value, found.expires_at) == (b"A", SOON)
            await kv.update(key, bytes.lower, ttl=0.05)
            while (await anext(watch)).exists:
                pass

    asyncio.run(main())


def test_get_and_scan_show_the_expiry(run_cli, kv, key):
    kv.bucket(key).put("k", b"v", expires_at=SOON)
    plain = run_cli("get", "k", "--bucket", key)
    assert plain.stdout == "v"
    assert f"expires at {SOON:%Y-%m-%d %H:%M:%S}" in plain.stderr
    assert f"{SOON:%H:%M:%S}" in run_cli("get", "k", "--bucket", key, "--siblings").stdout
    data = json.loads(run_cli("get", "k", "--bucket", key, "--json").stdout)
    assert data["expires_at"] == data["siblings"][0]["expires_at"] == SOON.isoformat()
    assert 0 < data["ttl"] <= 3601
    (listed,) = json.loads(run_cli("scan", "--bucket", key, "--json").stdout)["keys"]
    assert listed["values"] == [{"value": "v", "expires_at": SOON.isoformat()}]


@pytest.mark.parametrize("pick", [1, 2, None])
def test_the_resolve_command_keeps_expiry_and_content_type(run_cli, kv, key, pick):
    write_siblings(kv, key, [(1, SOON), (2, LATER)], codec=dynakv.json_codec)
    expected = kv.get(key).siblings[pick - 1].expires_at if pick else LATER
    run_cli("resolve", key, *(("--pick", pick) if pick else ("--value", 3)))
    (left,) = kv.get(key).siblings
    assert (left.expires_at, left.content_type) == (expected, "application/json")


def test_export_and_import_keep_each_siblings_expiry(run_cli, kv, key):
    for value, expires_at in [(b"a", SOON), (b"b", LATER), (b"c", None)]:
        kv.session().bucket(key).put("k", value, expires_at=expires_at)
    lines = run_cli("export", "--bucket", key).stdout.replace(f'"{key}"', f'"{key}-copy"')
    run_cli("import", stdin=lines)
    copied = {each.raw: each.expires_at for each in kv.bucket(f"{key}-copy").get("k").siblings}
    assert copied == {b"a": SOON, b"b": LATER, b"c": None}


def test_import_skips_what_has_expired_and_applies_ttls(run_cli, kv, key):
    rows = "key,value,Expires At,TTL\nold,v,2001-01-01T00:00Z,\nown,v,,500\nnone,v,,-1\nbare,v,,\n"
    done = run_cli("import", "--bucket", key, "--ttl", 9000, "--json", stdin=rows)
    assert json.loads(done.stdout)["expired"] == 1
    ttls = {found.key: found.ttl for found in kv.bucket(key).scan()}
    assert ttls == pytest.approx({b"own": 500, b"none": None, b"bare": 9000}, abs=100)
