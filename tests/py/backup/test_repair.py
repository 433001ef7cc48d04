"""Restores of exact keys and into another bucket, copies of buckets, and the largest keys."""

import asyncio
import itertools
import json

import dynakv
import pytest

POLICIES = {
    "siblings": {"conflict": "siblings"},
    "lww": {"conflict": "lww"},
    "crdt": {"conflict": "crdt"},
    "strong": {"conflict": "strong"},
    "single": {"conflict": "strong", "single_partition": True},
}
TYPED = ("crdt", "strong", "single")


def values(bucket):
    found = {each.key.decode(): each.values for each in bucket.scan()}
    for name in bucket.collections():
        found |= {
            f"{name.decode()}/{it.key.decode()}": it.values for it in bucket.collection(name).scan()
        }
    return found


@pytest.fixture(params=["backup", "snapshot"])
def saved(request, new_cluster, tmp_path):
    """Return a client, its address and a backup, since which every key has changed."""
    cluster, kv = new_cluster(storage="rocksdb", data_dir=tmp_path / "data")
    users = kv.bucket("users")
    for value in (b"old", b"new"):
        if value == b"new":
            users.put("annette", b"old")
            place = tmp_path / "safe"
            if request.param == "backup":
                kv.admin.backup_to(place)
            else:
                (place,) = kv.admin.backup().values()
            users.delete("annette")
        for name in ("ann", "anna"):
            users.put(name, value)
            users.collection(name).put("1", value)
    return kv, cluster.addresses[0], place


def test_an_exact_key_spares_its_namesakes(saved, run_cli):
    kv, at, place = saved
    command = ["restore", place, "--at", at, "--bucket", "users", "--overwrite"]
    before = values(kv.bucket("users"))
    lines = run_cli(*command, "--prefix", "ann", "--dry-run").stdout.splitlines()
    assert lines[1:6] == [f"  users/{it}" for it in ("ann", "ann/1", "anna", "anna/1", "annette")]
    data = json.loads(run_cli(*command, "--key", "ann", "--dry-run", "--json").stdout)
    assert data["changed_keys"] == [{"bucket": "users", "key": "ann"}]
    assert data["changed_items"] == [{"bucket": "users", "collection": "ann", "key": "1"}]
    assert values(kv.bucket("users")) == before
    run_cli(*command, "--key", "ann")
    assert values(kv.bucket("users")) == before | {"ann": [b"old"], "ann/1": [b"old"]}
    command += ["--key", "annette", "--key", "an"]
    foretold = run_cli(*command, "--dry-run")
    assert "users/annette" in foretold.stdout
    assert "no key or collection an" in foretold.stderr
    failed = run_cli(*command, exits=2)
    assert "no key or collection an. Of the other keys, 1 were written" in failed.stderr
    assert kv.bucket("users").get("annette").value == b"old"


def test_a_bucket_is_restored_beside_the_live_one(saved):
    kv, _, place = saved
    before = values(kv.bucket("users"))
    assert kv.admin.restore(place, buckets="users", into="old", dry_run=True).restored == 5
    assert values(kv.bucket("old")) == {}
    kv.bucket("old").put("ann", b"mine")
    report = kv.admin.restore(place, buckets="users", into="old")
    assert (report.restored, report.skipped_keys, report.users) == (4, ((b"old", b"ann"),), "none")
    assert kv.admin.restore(place, buckets="users", into="old", keys="ann", overwrite=True) == 2
    assert values(kv.bucket("old")) == {name: [b"old"] for name in (*before, "annette")}
    assert values(kv.bucket("users")) == before


def test_into_restores_no_defaults_and_no_other_bucket(new_cluster, tmp_path):
    _, kv = new_cluster(conflict="lww", sloppy=False, buckets={"other": {"conflict": "crdt"}})
    kv.bucket("users").put("ann", b"1")
    kv.admin.backup_to(tmp_path / "safe")
    _, empty = new_cluster()
    defaults = empty.properties
    assert empty.admin.restore(tmp_path / "safe", buckets="users", into="old").restored == 1
    assert (empty.properties, list(empty.layout.buckets)) == (defaults, ["old"])
    assert empty.bucket("old").properties.conflict == "lww"


@pytest.mark.parametrize(
    "arguments",
    [
        {"keys": "k"},
        {"into": "b"},
        {"into": "b", "buckets": ["a", "c"]},
        {"keys": "k", "prefix": "k", "buckets": "a"},
        {"keys": [""], "buckets": "a"},
        {"keys": 7, "buckets": "a"},
        {"into": "", "buckets": "a"},
    ],
)
def test_an_unclear_selection_is_refused_before_the_backup_is_read(kv, arguments):
    with pytest.raises(dynakv.ConfigError, match=r"key|bucket") as refused:
        kv.admin.restore("no such place", **arguments)
    assert "no such place" not in str(refused.value)


@pytest.mark.parametrize(("source", "target"), list(itertools.product(POLICIES, [None, *POLICIES])))
def test_a_copy_keeps_everything_unless_a_loss_is_accepted(new_cluster, source, target):
    _, kv = new_cluster(
        buckets={"a": POLICIES[source], **({"b": POLICIES[target]} if target else {})}
    )
    target, a, b = target or source, kv.bucket("a"), kv.bucket("b")
    for keys in (a, a.collection("c"))[: 1 if source == "lww" else 2]:
        keys.put("deleted", b"1")
        keys.delete("deleted")
        keys.put("brief", b"\xff", ttl=1000)
        if source in TYPED:
            keys.counter("counter").add(5)
            keys.set("set").add("x", "y")
            keys.map("map").put({"x": "1"})
    for value in (b"first", b"last"):
        kv.session().bucket("a").put("fork", value)
    loses_types = source in TYPED and target not in TYPED
    loses_siblings, loses_keys = (
        source == "siblings" != target,
        loses_types or target == "lww" != source,
    )
    if loses_siblings or loses_keys:
        with pytest.raises(dynakv.ConfigError, match="Nothing was written; --partial"):
            kv.admin.copy_bucket("a", "b")
        assert values(b) == {}
    said = " ".join(kv.admin.copy_bucket("a", "b", partial=loses_siblings or loses_keys).missing)
    assert ("only the last sibling of 1 key: fork" in said) == loses_siblings
    assert ("cannot hold" in said) == loses_keys
    assert b.properties.conflict == POLICIES[target]["conflict"]
    forks = [b"first", b"last"] if source == target == "siblings" else [b"last"]
    assert sorted(b.get("fork").values) == forks
    for old, new in ((a, b), (a.collection("c"), b.collection("c")))[
        : 1 if "lww" in (source, target) else 2
    ]:
        assert not new.get("deleted").exists
        assert (new.get("brief").value, new.get("brief").expires_at) == (
            b"\xff",
            old.get("brief").expires_at,
        )
        if source in TYPED:
            assert new.get("counter").data == (b"5" if loses_types else 5)
            for name in ("set", "map"):
                assert new.get(name).data == (None if loses_types else old.get(name).data)


def test_redis_containers_are_copied_only_into_a_single_partition(new_cluster, run_cli):
    redis = pytest.importorskip("redis")
    cluster, kv = new_cluster(
        resp=True, resp_consistency="strong", buckets={"typed": {"conflict": "crdt"}}
    )
    host, _, port = cluster.resp_addresses[0].rpartition(":")
    with redis.Redis(host, int(port)) as client:
        client.rpush("jobs", *[b"x" * 100] * 3000)
        client.set("plain", "1")
    assert kv.admin.largest_keys(1, bucket="db0")[0][:2] == (b"jobs", 300_000)
    assert kv.admin.copy_bucket("db0", "db1").restored == 2
    with redis.Redis(host, int(port), db=1) as client:
        assert client.llen("jobs") == 3000
    command = "bucket", "copy", "db0", "typed", "--at", cluster.addresses[0]
    assert "cannot hold 1 key: jobs" in run_cli(*command, exits=2).stderr
    assert values(kv.bucket("typed")) == {}
    assert "cannot hold 1 key: jobs" in run_cli(*command, "--partial").stderr
    assert values(kv.bucket("typed")) == {"plain": [b"1"]}


def test_a_copy_replaces_nothing_unless_asked_and_refuses_a_mistyped_source(new_cluster):
    cluster, kv = new_cluster(3)
    kv.bucket("a").put_many({f"k{i}": b"a" for i in range(700)})
    kv.bucket("b").put("k1", b"b")
    assert len(kv.admin.copy_bucket("a", "b", dry_run=True).changed_keys) == 100
    assert (kv.admin.copy_bucket("a", "b").restored, kv.bucket("b").get("k1").value) == (699, b"b")

    async def again():
        async with await cluster.client_async() as client:
            assert len(await client.admin.largest_keys(3, bucket="b")) == 3
            return await client.admin.copy_bucket("a", "b", overwrite=True)

    assert (asyncio.run(again()).restored, values(kv.bucket("b"))) == (1, values(kv.bucket("a")))
    for names, words in ((("aa", "c"), "has no bucket 'aa'"), (("a", "a"), "into itself")):
        with pytest.raises(dynakv.ConfigError, match=words):
            kv.admin.copy_bucket(*names)


def test_the_largest_keys_count_siblings_and_collections(new_cluster, run_cli):
    cluster, kv = new_cluster()
    kv.put_many({f"k{i}": bytes(i) for i in range(600)})
    kv.session().put("k400", b"x" * 400)
    kv.collection("log").put_many({str(i): bytes(10) for i in range(700)})
    assert kv.admin.largest_keys(3) == [
        (b"log", 7000, 700),
        (b"k400", 800, None),
        (b"k599", 599, None),
    ]
    shown = run_cli("scan", "k1", "--largest", "1", "--at", cluster.addresses[0]).stdout
    assert shown.split() == ["bytes", "key", "199", "k199"]


def test_empty_results_give_a_hint(new_cluster, run_cli):
    cluster, kv = new_cluster()
    kv.bucket("inbox").collection("ann").put("1", b"hello")

    def hint(*command, exits=0):
        done = run_cli(*command, "--at", cluster.addresses[0], exits=exits)
        assert not done.stdout
        return done.stderr.partition("hint: ")[2]

    assert "dynakv collections" in hint("scan", "--bucket", "inbox")
    assert "did you mean 'inbox'?" in hint("scan", "--bucket", "inbx")
    assert "did you mean 'inbox'?" in hint("get", "k", "--bucket", "inbx", exits=1)
    assert not hint("get", "k", "--bucket", "inbox", exits=1)


def test_a_restore_leaves_out_users_only_if_asked(new_cluster, tmp_path):
    _, old = new_cluster(tls=True)
    old.admin.grant("client", "admin")
    old.put("k", b"secret")
    old.admin.backup_to(tmp_path)
    _, kv = new_cluster()
    with pytest.raises(dynakv.ConfigError, match=r"no TLS.*--no-users"):
        kv.admin.restore(tmp_path)
    assert "k" not in kv
    assert kv.admin.restore(tmp_path, users=False).users == "not restored"
    assert kv["k"] == b"secret"


def test_the_buckets_of_a_single_node_get_the_replicas_of_a_larger_cluster(new_cluster, tmp_path):
    _, old = new_cluster(1, buckets=POLICIES)
    for name in POLICIES:
        old.bucket(name).put("k", b"v")
    old.admin.backup_to(tmp_path)
    _, kv = new_cluster(3)
    assert kv.admin.restore(tmp_path).restored == len(POLICIES)
    assert {(it.n, it.r, it.w) for it in kv.admin.buckets().values()} == {(3, "quorum", "quorum")}
