"""Nodes answer as Sentinels, and send their clients away when they cannot serve them."""

import http.client
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, suppress

import dynakv
import pytest

from tests.resp_client import RespClient, host_and_port, plain

redis = pytest.importorskip("redis")
STRONG = {"conflict": "strong", "single_partition": True}


def master_at(address, name="mymaster"):
    with suppress(ConnectionError), RespClient(address) as client:
        return b":".join(client.value("SENTINEL", "GET-MASTER-ADDR-BY-NAME", name) or []).decode()


def health(cluster, page, node=0):
    with closing(http.client.HTTPConnection(cluster.http_addresses[node], timeout=30)) as probe:
        probe.request("GET", f"/health/{page}")
        return probe.getresponse().status


def three_nodes(resp_master="agreed", storage="memory", **buckets):
    settings = {
        "resp": True,
        "resp_consistency": "eventual",
        "http_api": True,
        "resp_master": resp_master,
    }
    return dynakv.LocalCluster(3, storage=storage, buckets=buckets, **settings)


def owners_of_db0(cluster):
    return [int(name[1:]) for name in cluster.layout().owners(b"k", b"db0")]


def all_name(cluster, nodes, master):
    addresses = cluster.resp_addresses
    return lambda: {master_at(addresses[node]) for node in nodes} == {addresses[master]}


@pytest.mark.parametrize("protocol", [2, 3])
def test_a_node_names_a_master_and_lists_the_other_sentinels(served_strong, protocol):
    first, *others = map(host_and_port, served_strong.resp_addresses)
    sentinel = redis.Sentinel(
        [first], min_other_sentinels=3, sentinel_kwargs={"protocol": protocol}
    )
    with sentinel.sentinels[0] as asked:
        assert sentinel.discover_master("mymaster") == host_and_port(
            master_at(served_strong.resp_addresses[1])
        )
        assert sentinel.discover_slaves("mymaster") == []
        listed = asked.execute_command("SENTINEL SENTINELS", "mymaster")
        assert {(it["ip"], it["port"]) for it in listed} == set(others)


@pytest.mark.parametrize("fault", ["killed", pytest.param("cut off", marks=pytest.mark.thorough)])
def test_subscribers_learn_of_each_change_of_the_master(fault, wait_until):
    def await_switch(before, after):
        event = f"mymaster {addresses[before]} {addresses[after]}".replace(":", " ").encode()
        for subscriber in subscribers:
            while plain(subscriber.read())[-2:] != [b"+switch-master", event]:
                pass

    with three_nodes(storage="rocksdb", db0=STRONG) as cluster, ExitStack() as stack:
        addresses, (first, *others) = cluster.resp_addresses, owners_of_db0(cluster)
        wait_until(all_name(cluster, range(3), first))
        subscribers = [stack.enter_context(RespClient(addresses[it])) for it in others]
        subscribers[0].value("SUBSCRIBE", "+switch-master")
        subscribers[1].value("PSUBSCRIBE", "*")
        cluster.kill(first) if fault == "killed" else cluster.partition([first], others)
        await_switch(first, others[0])
        cluster.restart(first) if fault == "killed" else cluster.heal()
        addresses = cluster.resp_addresses
        await_switch(others[0], first)


@pytest.mark.thorough
def test_a_master_that_leaves_sends_its_clients_to_its_successor(wait_until):
    def count_until_closed():
        with suppress(ConnectionError), RespClient(addresses[leaver]) as client:
            while True:
                counts.append(client.value("INCR", "visits"))

    counts = []
    with (
        ThreadPoolExecutor(1) as pool,
        dynakv.LocalCluster(4, resp=True, buckets={"db0": STRONG}) as cluster,
    ):
        addresses, (leaver, witness, _) = cluster.resp_addresses, owners_of_db0(cluster)
        admin = cluster.client().admin
        wait_until(all_name(cluster, range(4), leaver))
        with RespClient(addresses[witness]) as subscriber:
            subscriber.value("SUBSCRIBE", "+switch-master")
            counting = pool.submit(count_until_closed)
            wait_until(lambda: counts)
            planned = admin.plan(leave=[f"n{leaver}"], timeout=30)
            admin.commit(planned)
            successor = int(planned.after.owners(b"k", b"db0")[0][1:])
            while not plain(subscriber.read())[-1].endswith(
                addresses[successor].replace(":", " ").encode()
            ):
                pass
        counting.result(60)
        wait_until(all_name(cluster, set(range(4)) - {leaver}, successor), timeout_s=60)
        with RespClient(addresses[successor]) as client:
            # No command was in doubt when the connection closed.
            assert [*counts, client.value("INCR", "visits")] == list(range(1, len(counts) + 2))


@pytest.mark.thorough
def test_a_leaver_serves_again_when_it_replaces_a_dead_member(wait_until):
    def has_quorum(address):
        with suppress(ConnectionError), RespClient(address) as client:
            return client("SENTINEL", "CKQUORUM", "mymaster")[1].startswith(b"OK")

    def interrupts_a_leave():
        """False if the leaver finished before the other member died."""
        with dynakv.LocalCluster(4, resp=True, buckets={"db0": STRONG}) as cluster:
            leaver, victim, _ = owners_of_db0(cluster)
            address, admin = cluster.resp_addresses[leaver], cluster.client().admin
            with RespClient(address) as client:
                client.value("INCR", "visits")
            admin.commit(admin.plan(leave=[f"n{leaver}"], timeout=30))
            wait_until(lambda: not has_quorum(address))
            cluster.kill(victim)
            if cluster.layout().stage == "settled" or not cluster.running[leaver]:
                return False
            admin.commit(admin.plan(dead=[f"n{victim}"], timeout=3), timeout=60)
            cluster.wait_until("rebalanced")
            wait_until(lambda: has_quorum(address))
            with RespClient(address) as client:
                assert client.value("INCR", "visits") == 2
        return True

    assert any(interrupts_a_leave() for _ in range(5))


@pytest.mark.thorough
def test_a_node_names_itself_rather_than_wait_for_slow_peers(wait_until):
    with three_nodes(db0=STRONG) as cluster:
        first, second, last = owners_of_db0(cluster)
        # The node's own question leaves only after the time that it allows itself for an answer.
        for peer in (first, second):
            cluster.delay(last, peer, 0.35)
        assert all_name(cluster, [last], last)()
        cluster.heal()
        wait_until(all_name(cluster, [last], first))


@pytest.mark.thorough
def test_a_node_names_a_master_that_only_the_others_reach(wait_until):
    with three_nodes(db0=STRONG) as cluster:
        first, second, _ = owners_of_db0(cluster)
        cluster.partition([first], [second])
        status = cluster.nodes[second].status
        wait_until(lambda: any(peer.state != "alive" for peer in status().peers), timeout_s=60)
        assert all_name(cluster, [second, *range(3)], first)()


@pytest.mark.thorough
def test_a_node_that_is_cut_off_calls_no_client_away_from_the_master(wait_until):
    with three_nodes(db0=STRONG) as cluster:
        first, second, last = owners_of_db0(cluster)
        wait_until(all_name(cluster, range(3), first))
        with RespClient(cluster.resp_addresses[last]) as subscriber:
            subscriber.value("SUBSCRIBE", "+switch-master")
            cluster.partition([last], [first, second])
            with pytest.raises(ConnectionError):
                subscriber.read()


@pytest.mark.thorough
def test_each_datacenter_has_a_master_of_its_own(wait_until):
    settings = {"zones": ["dc1/r1", "dc2/r1"], "buckets": {"db0": STRONG | {"n": 4}}}
    with dynakv.LocalCluster(
        4, storage="memory", resp=True, resp_consistency="eventual", **settings
    ) as cluster:
        for datacenter in (0, 1):
            nodes = [node for node in owners_of_db0(cluster) if node % 2 == datacenter]
            wait_until(all_name(cluster, nodes, nodes[0]))
            with redis.Redis(*host_and_port(cluster.resp_addresses[nodes[0]])) as asked:
                listed = asked.execute_command("SENTINEL SENTINELS", "mymaster")
            neighbour = host_and_port(cluster.resp_addresses[nodes[1]])
            assert [(it["ip"], it["port"]) for it in listed] == [neighbour]


def test_any_reader_hears_of_a_master_and_only_an_admin_can_name_one():
    with dynakv.LocalCluster(
        1, storage="memory", resp=True, resp_consistency="eventual", tls=True
    ) as cluster:
        admin = cluster.client().admin
        admin.grant("client", "admin")
        admin.grant("operator", "admin")
        admin.grant("shop", "write", buckets="db0")
        admin.grant("shop", "script", buckets="db0")
        admin.grant("jobs", "read", buckets="db1")
        admin.grant("stranger", "read", buckets="carts")

        def login(user):
            tls = {
                "ssl": True,
                "ssl_ca_certs": f"{cluster.tls}/ca.crt",
                "ssl_check_hostname": False,
            }
            address, password = host_and_port(cluster.resp_addresses[0]), admin.new_password(user)
            return redis.Redis(*address, username=user, password=password, **tls)

        with login("stranger") as stranger, pytest.raises(redis.exceptions.NoPermissionError):
            stranger.execute_command("SUBSCRIBE", "+switch-master")
        with login("jobs") as jobs, jobs.pubsub() as events, login("shop") as shop:
            events.subscribe("+switch-master")
            events.psubscribe("*")
            kinds = [events.get_message(timeout=60)["type"] for _ in range(2)]
            assert kinds == ["subscribe", "psubscribe"]
            assert shop.publish("news", "of database 0") == 0
            with pytest.raises(redis.exceptions.NoPermissionError):
                shop.publish("+switch-master", "forged")
            with pytest.raises(redis.ResponseError, match="cannot name a master"):
                shop.eval("redis.call('publish', '+switch-master', 'forged')", 0)
        with login("operator") as operator:
            assert operator.publish("+switch-master", "by hand") == 0


def test_a_setting_makes_each_node_name_itself():
    with three_nodes("self", db0=STRONG) as cluster:
        assert [master_at(it) for it in cluster.resp_addresses] == list(cluster.resp_addresses)


def test_wrong_questions_get_the_replies_of_redis(strong):
    assert strong("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "other") == ("*", b"-1")
    for word in ("MASTER", "SENTINELS", "REPLICAS", "CKQUORUM"):
        assert strong("SENTINEL", word, "mymaster")[0] != "-"
        assert strong("SENTINEL", word, "other") == ("-", b"ERR No such master with that name")
        assert b"wrong number" in strong("SENTINEL", word)[1]
    assert b"does not support" in strong("SENTINEL", "FAILOVER", "mymaster")[1]


@pytest.mark.parametrize(
    ("given", "told"), [("db.example:1", "db.example:1"), ("[::1]:7", "::1:7")]
)
def test_the_name_and_the_address_are_settings(given, told):
    settings = {
        "resp": True,
        "resp_consistency": "eventual",
        "resp_service_name": "jobs",
        "resp_advertise": given,
    }
    with dynakv.LocalCluster(1, n=1, storage="memory", **settings) as cluster:
        assert [master_at(cluster.resp_addresses[0], it) for it in ("jobs", "mymaster")] == [
            told,
            "",
        ]


@pytest.mark.parametrize(
    "setting",
    [
        {"resp_advertise": "0.0.0.0:1"},
        {"resp_advertise": "h:0"},
        {"resp_service_name": ""},
        {"resp_master": "n0"},
    ],
)
def test_unusable_settings_are_refused(setting):
    with pytest.raises(dynakv.ConfigError, match=next(iter(setting))):
        dynakv.NodeConfig(storage="memory", **setting)


@pytest.mark.parametrize("naming", ["agreed", pytest.param("self", marks=pytest.mark.thorough)])
def test_a_cut_off_node_answers_then_closes_and_retries_nothing_later(naming, wait_until):
    with three_nodes(naming, db0=STRONG) as cluster, ExitStack() as stack:
        own, *others = cluster.resp_addresses
        idle, writer, waiter, subscriber = (stack.enter_context(RespClient(own)) for _ in range(4))
        writer.value("SET", "k", "first")
        subscriber.value("SUBSCRIBE", "news")
        waiter.send("BLPOP", "jobs", 0)
        cluster.partition([0], [1, 2])
        assert writer("APPEND", "k", "+stale")[1].startswith((b"INDOUBT", b"TRYAGAIN"))
        for client in (idle, writer, waiter, subscriber):
            with pytest.raises(ConnectionError):
                client.read()
        assert master_at(own) in others
        assert (health(cluster, "ready"), health(cluster, "live"), health(cluster, "ready", 1)) == (
            503,
            200,
            200,
        )
        moved = stack.enter_context(RespClient(master_at(own)))
        moved.value("SET", "k", "second")
        cluster.heal()
        is_back = all_name(cluster, [0], 0 if naming == "self" else owners_of_db0(cluster)[0])
        wait_until(lambda: is_back() and health(cluster, "ready") == 200, timeout_s=60)
        assert stack.enter_context(RespClient(own)).value("GET", "k") == b"second"


@pytest.mark.slow
def test_a_lone_node_goes_on_serving_what_needs_no_other():
    with three_nodes(db0=STRONG, db1={"conflict": "crdt", "w": 1}) as cluster:
        own = cluster.resp_addresses[0]
        with RespClient(own) as strong, RespClient(own) as eventual:
            eventual.value("SELECT", 1)
            assert health(cluster, "redis") == 200
            cluster.kill(1)
            cluster.kill(2)
            with pytest.raises(ConnectionError):
                strong.read()
            assert (eventual.value("SET", "k", "v"), health(cluster, "ready")) == (b"OK", 200)
            assert health(cluster, "redis") == 503


def test_a_database_that_no_node_can_serve_sends_no_client_to_a_dead_node(wait_until):
    with three_nodes(db0=STRONG, db1=STRONG | {"n": 1}) as cluster:
        owner = int(cluster.layout().owners(b"k", b"db1")[0][1:])
        other = cluster.resp_addresses[owner - 1]
        cluster.kill(owner)
        with RespClient(other) as client:
            wait_until(lambda: client("SENTINEL", "CKQUORUM", "mymaster")[0] == "-", timeout_s=60)
        survivors = [node for node in owners_of_db0(cluster) if node != owner]
        wait_until(all_name(cluster, survivors, survivors[0]))


@pytest.mark.slow
def test_a_graceful_stop_loses_no_popped_element(wait_until):
    def consume(address):
        with suppress(ConnectionError), RespClient(address) as client:
            while True:
                popped.append(int(client.value("BLPOP", "jobs", 0)[1]))

    popped, count = [], 20_000
    with ThreadPoolExecutor(16) as pool, three_nodes(db0=STRONG) as cluster:
        first, own, last = owners_of_db0(cluster)
        with RespClient(cluster.resp_addresses[last]) as observer:
            observer.value("RPUSH", "jobs", *range(count))
            cluster.delay(own, first, 0.02)
            consumers = [pool.submit(consume, cluster.resp_addresses[own]) for _ in range(16)]
            wait_until(lambda: len(popped) > 100, timeout_s=60)
            cluster.nodes[own].stop()
            for consumer in consumers:
                consumer.result()
            left = map(int, plain(observer("LRANGE", "jobs", 0, -1)))
    assert sorted([*popped, *left]) == list(range(count))
