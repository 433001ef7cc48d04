"""scan and range list everything that a program asks for, and find the siblings of items."""

import asyncio
import copy
import json
import pickle

import dynakv
import pytest

from tests.batches import outcomes_of

pytest.importorskip("typer")

from dynakv.cli._requests import _scan


def test_only_a_terminal_has_a_default_limit(run_cli, kv, key, monkeypatch):
    data = {str(number): b"v" for number in range(1100)}
    kv.bucket(key).put_many(data)
    kv.bucket(key).collection("c").put_many(data)
    for command, field in (["scan"], "keys"), (["range", "c"], "items"):
        words = *command, "--bucket", key
        assert run_cli(*words, "-0").stdout.count("\0") == 1100
        assert len(json.loads(run_cli(*words, "--json").stdout)[field]) == 1100
        assert "--after" in run_cli(*words, "--limit", 5).stderr
    monkeypatch.setattr("sys.stdout.isatty", lambda: True)
    assert (_scan.limit_of(None), _scan.limit_of(2000)) == (1000, 2000)


@pytest.fixture
def forked(kv, key):
    for value in b"1", b"2":
        bucket = kv.session().bucket(key)
        for keys in bucket, bucket.collection("ann"), bucket.collection("bob"):
            keys.put("fork", value, w="all")
    kv.bucket(key).collection("ann").put("single", b"v")
    return kv.session().bucket(key)


def test_the_search_for_siblings_covers_collections(forked, cluster):
    names = [(it.collection, it.key) for it in forked.scan(siblings=True)]
    assert names[0] == (None, b"fork")
    assert sorted(names[1:]) == [(b"ann", b"fork"), (b"bob", b"fork")]

    async def search():
        async with await cluster.client_async() as client:
            found = client.bucket(forked.name).scan(siblings=True)
            return [(it.collection, it.key) async for it in found]

    assert asyncio.run(search()) == names


def test_the_session_sees_only_the_items_that_it_was_given(forked):
    (found,) = forked.scan("an", siblings=True)
    for twin in pickle.loads(pickle.dumps(found)), copy.deepcopy(found):
        assert (twin.collection, twin.key) == (b"ann", b"fork")
    for name, count in ("ann", 1), ("bob", 3):
        forked.collection(name).put("fork", b"3", w="all")
        assert len(forked.collection(name).get("fork").values) == count


def test_the_command_names_the_collection(forked, run_cli):
    command = "scan", "--siblings", "--bucket", forked.name
    assert sorted(run_cli(*command).stdout.splitlines()) == ["ann\tfork", "bob\tfork", "fork"]
    (item,) = json.loads(run_cli(*command, "b", "--json").stdout)["keys"]
    assert (item["collection"], item["key"]) == ("bob", "fork")
    assert "use --json" in run_cli(*command, "-0", exits=2).stderr
    assert "raise --limit" in run_cli(*command, "--limit", 2).stderr


@pytest.mark.thorough
def test_a_command_that_scans_fails_while_writes_are_only_in_hints(run_cli, wait_until):
    with dynakv.LocalCluster(5, storage="memory") as cluster:
        cluster.partition([0, 1], [2, 3, 4])
        kv, at = cluster.client(via=0), ("--at", cluster.addresses[2], "--timeout")
        data = {f"k{number}": b"v" for number in range(60)}
        wait_until(
            lambda: all(isinstance(it, dynakv.PutResult) for it in outcomes_of(kv.put_many, data)),
            timeout_s=60,
        )
        assert "--partial" in run_cli("export", *at, 1, exits=1).stderr
        assert "waiting in hints" in run_cli("scan", "-r", 1, *at, 1, exits=1).stderr
        cluster.heal()
        assert len(run_cli("export", *at, 60).stdout.splitlines()) >= 60
        assert "60 keys" in run_cli("del", "--prefix", "k", "--yes", *at, 60).output
