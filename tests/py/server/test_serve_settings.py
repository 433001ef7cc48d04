"""Each setting of a configuration file has its effect on a node that ``dynakv serve`` runs."""

from __future__ import annotations

import http.client
import json
import shutil

import dynakv
import pytest

redis = pytest.importorskip("redis")

VALUE = b"v" * 2000


def ask(address, method, path, body=None):
    connection = http.client.HTTPConnection(address, timeout=60)
    try:
        connection.request(method, path, body)
        response = connection.getresponse()
        return response.status, response.read()
    finally:
        connection.close()


def redis_at(machines, name):
    return redis.Redis.from_url(f"redis://{machines.resp(name)}", socket_timeout=60)


@pytest.mark.filterwarnings("ignore::dynakv.SiblingsWarning")
def test_the_settings_of_a_single_node(machines):
    machines.configure(
        "a",
        n=1,
        advertise=f"localhost:{machines.port('a')}",
        http=machines.http("a"),
        resp=machines.resp("a"),
        resp_consistency="strong",
        script_timeout=0,
        value_bytes_max=5000,
        sibling_count_max=2,
        backup_dir="snapshots",
        log_format="json",
        conflict="lww",
        buckets={"carts": {"conflict": "siblings"}},
    )
    machines.start("a")
    with machines.connect("a") as kv:
        assert kv.layout.members[0].address == f"localhost:{machines.port('a')}"
        kv.put("large", b"v" * 5000)
        with pytest.raises(dynakv.ValueTooLarge):
            kv.put("larger", b"v" * 5001)
        for value in (b"one", b"two"):
            with machines.connect("a") as other:
                other.put("k", value)
                other.bucket("carts").put("k", value)
        with pytest.raises(dynakv.TooManySiblings):
            kv.bucket("carts").put("k", b"three")
        assert list(kv.get("k").values) == [b"two"]
        assert sorted(kv.bucket("carts").get("k").values) == [b"one", b"two"]
        kv.admin.backup("monday")
    assert (machines.directory / "snapshots" / "monday" / "db").is_dir()
    assert ask(machines.http("a"), "GET", "/health/ready")[0] == 200
    assert ask(machines.http("a"), "GET", "/v1/buckets/default/keys/large")[0] == 404
    with redis_at(machines, "a") as client:
        assert client.rpush("list", VALUE) == 1
        with pytest.raises(redis.ResponseError, match="script"):
            client.eval("return 1", 0)
    lines = [json.loads(line) for line in machines.log("a").splitlines() if line.startswith("{")]
    assert {line["node"] for line in lines} == {"a"}


@pytest.mark.extended
@pytest.mark.parametrize(("storage", "kept"), [("rocksdb", [VALUE]), ("memory", [])])
def test_storage_and_log_level(machines, storage, kept):
    machines.configure("a", n=1, storage=storage, log_level="error")
    machines.start("a")
    with machines.connect("a") as kv:
        kv.put("k", VALUE)
    machines.kill("a")
    machines.start("a")
    with machines.connect("a") as kv:
        assert list(kv.get("k").values) == kept
    assert machines.log("a").count("listening on") == 1  # printed, and not logged


@pytest.mark.extended
@pytest.mark.parametrize("sloppy", [True, False])
def test_quorums(machines, sloppy):
    machines.form("a", "b", "c", n=2, r=1, w=2, sloppy=sloppy)
    machines.wait_until_whole("a")
    with machines.connect("a") as kv:
        key = next(
            f"k{i}" for i in range(100) if set(kv.layout.owners(f"k{i}".encode())) == {"a", "c"}
        )
        assert sorted(kv.put(key, VALUE).acked) == ["a", "c"]
        machines.kill("c")
        assert kv.get(key, sloppy=False).value == VALUE
        if sloppy:
            kv.put(key, b"new")
            machines.wait(lambda: any(node.hints_pending for node in kv.admin.status()))
        else:
            with pytest.raises(dynakv.QuorumError):
                kv.put(key, b"new")


@pytest.mark.extended
@pytest.mark.parametrize("is_changed", [False, True])
def test_the_settings_of_storage_and_memory(machines, is_changed):
    changes = {"durability": "os", "custom_memtable": False, "in_flight_bytes_max": 34 << 20}
    settings = changes if is_changed else {}
    machines.configure(
        "a",
        n=1,
        resp=machines.resp("a"),
        resp_consistency="eventual",
        value_bytes_max=16 << 20,
        **settings,
    )
    machines.start("a")
    with machines.connect("a") as kv:
        for number in range(100):
            kv.put(f"k{number}", VALUE)
        [node] = kv.admin.status()
    assert (node.counters["node.syncs"] < 100) == is_changed
    assert "slow put" not in machines.log("a")
    store = machines.directory / "a" / "db"
    assert ("SlotMemtableFactory" in max(store.glob("OPTIONS-*")).read_text()) != is_changed
    with redis_at(machines, "a") as client:
        try:  # the port holds a quarter of in_flight_bytes_max
            is_stored = client.set("large", b"v" * (12 << 20))
        except redis.RedisError:
            is_stored = False
    assert is_stored != is_changed


@pytest.mark.extended
def test_slow_request(machines):
    machines.form("a", "b", n=2, slow_request=1e-6)  # less than a round trip
    with machines.connect("a") as kv:
        kv.put("k", VALUE)
    machines.wait(lambda: "slow put in bucket default" in machines.log("a") + machines.log("b"))


@pytest.mark.extended
def test_tls(machines):
    machines.run("a", "certs", "init", "ca")
    machines.run("a", "certs", "node", "ca", "a")
    machines.run("a", "certs", "client", "ca", "app")
    machines.configure("a", n=1, tls="ca/a")
    machines.start("a")
    with machines.connect("a", tls=machines.directory / "ca/app") as kv:
        kv.put("k", VALUE)
    with pytest.raises(dynakv.AuthError, match="requires TLS"):
        dynakv.connect(machines.address("a"), connect_timeout=1)


@pytest.mark.extended
@pytest.mark.parametrize(("insecure", "error"), [(False, "insecure"), (True, "cannot listen")])
def test_only_insecure_gets_as_far_as_binding_another_address(machines, insecure, error):
    unassigned = f"192.0.2.1:{machines.port('a')}"  # RFC 5737
    machines.configure("a", n=1, listen=unassigned, insecure=insecure)
    machines.launch("a")
    assert machines.exit_code("a") == (1 if insecure else 2)
    assert error in machines.log("a")


@pytest.mark.extended
@pytest.mark.parametrize(("read_repair", "repairs"), [("off", 0), ("blocking", 1)])
def test_read_repair_without_anti_entropy(machines, read_repair, repairs):
    machines.form("a", "b", "c", read_repair=read_repair, anti_entropy=False)
    machines.wait_until_whole("a")
    with machines.connect("a") as kv:
        coordinator, informed, stale = kv.layout.owners(b"k")
        machines.kill(stale)
        kv.put("k", VALUE)
    machines.kill(coordinator)  # with the hint
    machines.start(stale)
    with machines.connect(informed) as kv:

        def statuses():
            return kv.admin.status()

        machines.wait(lambda: sum(bool(node.connected) for node in statuses()) == 2)
        assert kv.get("k").value == VALUE
        assert sum(node.counters.get("read_repairs", 0) for node in statuses()) == repairs
        assert {peer.equal_ago for node in statuses() for peer in node.peers} == {None}


@pytest.mark.extended
@pytest.mark.parametrize("accepts", [False, True])
def test_accept_backup(machines, accepts):
    machines.form("a", "b", n=2, accept_backup=accepts)
    with machines.connect("a") as kv:
        kv.put("k", VALUE)
        machines.kill("b")
        shutil.copytree(machines.directory / "b", machines.directory / "backup")
        machines.start("b")
        machines.wait_until_whole("a")
        kv.delete("k")
        machines.wait(lambda: not kv.admin.explain_tombstone("k").holders)
    machines.lose_disk("b")
    shutil.copytree(machines.directory / "backup", machines.directory / "b")
    machines.launch("b")
    machines.wait_for_log("b", "is ready" if accepts else "start the node with an empty directory")


@pytest.mark.extended
def test_a_node_without_rejoin_is_refused(machines):
    machines.form("a", "b", n=2, rejoin=False)
    machines.lose_disk("b")
    machines.launch("b")
    with machines.connect("a") as kv:

        def seconds_silent():
            return max(peer.silent_for for node in kv.admin.status() for peer in node.peers)

        machines.wait_for_log("b", "belongs to a node with another ID")
        machines.wait(lambda: seconds_silent() > 10)
        refused = sum(node.counters.get("node.handshakes_refused", 0) for node in kv.admin.status())
        assert refused < 20 * seconds_silent(), "it dials without a pause"
    assert "is ready" not in machines.log("b")


@pytest.mark.parametrize(
    "consistency", ["eventual", pytest.param("strong", marks=pytest.mark.extended)]
)
def test_a_spare_node_serves_its_redis_and_http_clients(machines, consistency):
    for name, own in (("a", {"n": 1}), ("spare", {"contacts": ["a"]})):
        ports = {"http": machines.http(name), "resp": machines.resp(name)}
        machines.configure(name, http_api=True, resp_consistency=consistency, **ports, **own)
    machines.start("a", "spare")
    with redis_at(machines, "spare") as spare, redis_at(machines, "a") as member:
        assert spare.keys() == []
        assert spare.set("k", VALUE)
        assert spare.hset("h", mapping={str(i): VALUE for i in range(50)}) == 50
        assert (member.get("k"), len(spare.hgetall("h"))) == (VALUE, 50)
        assert (sorted(spare.scan_iter()), spare.dbsize()) == ([b"h", b"k"], 2)
        assert spare.flushdb()
        assert member.keys() == []
        with spare.pubsub() as subscriber:
            subscriber.subscribe("news")
            assert subscriber.get_message(timeout=60)["type"] == "subscribe"
            machines.wait(lambda: member.publish("news", "text") == 1)
            assert subscriber.get_message(timeout=60)["data"] == b"text"
    web = machines.http("spare")
    assert ask(web, "PUT", "/v1/buckets/web/keys/page", VALUE)[0] < 300
    assert b"page" in ask(web, "GET", "/v1/buckets/web/keys")[1]
    with machines.connect("a") as kv:
        kv.bucket("web").collection("chat").put("first", VALUE)
    assert b"first" in ask(web, "GET", "/v1/buckets/web/collections/chat/items")[1]
    machines.kill("a")
    assert ask(web, "GET", "/v1/buckets/web/keys")[0] == 503
