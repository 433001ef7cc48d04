"""A waiter that has left or lost its rights gets no element and no lock, on any port."""

import base64
import http.client
import itertools
import socket
import ssl
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

import dynakv
import pytest

from tests.resp_client import RespClient, encode, host_and_port, plain

pytestmark = pytest.mark.thorough

BUCKETS = {"locks": {"conflict": "strong"}}
OPTIONS = {"buckets": BUCKETS, "resp": True, "resp_consistency": "strong", "http_api": True}
POPS = [
    "BLPOP list{} 0",
    "BLMOVE list{} taken LEFT LEFT 0",
    "BLMPOP 0 1 list{} LEFT",
    "BZPOPMIN scored{} 0",
]


def count(node, name):
    return node.status().counters[name]


def disconnects(client):
    return client._connection.native.counters()["disconnects"]


def proposer_of(cluster, bucket, key):
    with cluster.client() as kv:
        return int(kv.admin.where(key, bucket=bucket).owners[0].name[1:])


@pytest.fixture(scope="module")
def shared():
    with dynakv.LocalCluster(3, storage="memory", **OPTIONS) as cluster:
        yield cluster


@pytest.fixture
def waiting(wait_until):
    """Return ``waiting(cluster, start)``, which returns once the started request has renewed."""

    def run(cluster, start):
        def writes():
            return sum(count(node, "writes") for node in cluster.nodes)

        before = writes()
        started = start()
        wait_until(lambda: writes() >= before + 2, timeout_s=30)
        return started

    return run


def ask_for_lock(connection, name, **headers):
    connection.request("POST", f"/v1/buckets/locks/locks/{name}?ttl=600&wait=20", headers=headers)
    return connection


def plain_http(cluster, node):
    return http.client.HTTPConnection(*host_and_port(cluster.http_addresses[node]), timeout=30)


def test_no_element_is_popped_for_a_client_that_left_while_the_proposer_hung(wait_until):
    with dynakv.LocalCluster(3, mode="process", **OPTIONS) as cluster, ExitStack() as stack:
        clients = [stack.enter_context(RespClient(each)) for each in cluster.resp_addresses]
        clients[0].value("SET", "k", 1)
        proposer = proposer_of(cluster, "db0", "k")
        healthy = [index for index in range(3) if index != proposer]

        def blocked():
            return [clients[each].value("CLIENT", "LIST").count(b"flags=b") for each in healthy]

        with ExitStack() as waiters:
            for node in healthy:
                for pop in POPS:
                    waiter = waiters.enter_context(RespClient(cluster.resp_addresses[node]))
                    waiter.send(*pop.format(node).split())
            wait_until(lambda: blocked() == [2 * len(POPS)] * 2)
            cluster.pause(proposer)
        # The node that first suspects the proposer pushes before the other one retries its waiters.
        for node, other in (healthy, reversed(healthy)):
            pushes = [("RPUSH", f"list{other}", *range(9)), ("ZADD", f"scored{other}", 1, "m")]
            clients[node].socket.sendall(b"".join(encode(*each) for each in pushes))
        for node in healthy:
            assert [plain(clients[node].read()), plain(clients[node].read())] == [9, 1]
        cluster.resume(proposer)
        wait_until(lambda: blocked() == [0, 0], timeout_s=30)
        for client, node in itertools.product(clients, healthy):
            assert client.value("LLEN", f"list{node}") == 9
            assert client.value("ZCARD", f"scored{node}") == 1


def test_a_client_that_has_only_ended_its_input_gets_a_free_lock(shared):
    for node in range(3):
        connection = ask_for_lock(plain_http(shared, node), f"free{node}")
        connection.sock.shutdown(socket.SHUT_WR)
        assert connection.getresponse().status == 200
        connection.close()


@pytest.mark.parametrize("node", range(3))
def test_an_http_client_that_has_left_gets_no_lock(shared, waiting, wait_until, node):
    with shared.client() as kv:
        lock = kv.bucket("locks").lock("http", ttl=600).acquire()
        served = count(shared.nodes[node], "node.http_api_requests")
        waiting(shared, lambda: ask_for_lock(plain_http(shared, node), "http")).close()
        wait_until(lambda: count(shared.nodes[node], "node.http_api_requests") > served)
        lock.release()
        assert not lock.locked()


@pytest.mark.parametrize("node", range(3))
def test_a_native_client_that_has_left_gets_no_lock(shared, waiting, wait_until, node):
    with shared.client(via=node) as kv, ThreadPoolExecutor() as pool:
        lock = kv.bucket("locks").lock(f"native{node}", ttl=600).acquire()
        connections = count(shared.nodes[node], "node.connections")
        with shared.client(via=node) as other:
            rival = other.bucket("locks").lock(f"native{node}", ttl=600, wait=20)
            asked = waiting(shared, lambda: pool.submit(rival.acquire))
        assert isinstance(asked.exception(), dynakv.DynakvError)
        wait_until(lambda: count(shared.nodes[node], "node.connections") <= connections)
        lock.release()
        assert not lock.locked()


def test_a_waiter_whose_node_has_failed_gets_no_lock(waiting, wait_until):
    with dynakv.LocalCluster(3, storage="memory", **OPTIONS) as cluster:
        kv = cluster.client()
        writes = [count(node, "writes") for node in cluster.nodes]
        lock = kv.bucket("locks").lock("l", ttl=600).acquire()
        proposer = next(i for i in range(3) if count(cluster.nodes[i], "writes") > writes[i])
        victim = (proposer + 1) % 3
        connection = waiting(cluster, lambda: ask_for_lock(plain_http(cluster, victim), "l"))
        cluster.kill(victim)
        wait_until(lambda: not all(it.connected for it in cluster.nodes[proposer].status().peers))
        lock.release()
        assert not lock.locked()
        connection.close()


class Guarded:
    """A cluster with TLS, and the user `app`."""

    def __init__(self, cluster, stack):
        self.cluster, self._stack = cluster, stack
        self.kv = stack.enter_context(cluster.client())
        self.admin = self.kv.admin
        self.admin.grant("app", "read", buckets="*")
        self.admin.grant("app", "write", buckets="*")
        self.password = self.admin.new_password("app")
        self._follow()

    def change(self, kind):
        if kind == "grant":
            self.admin.revoke("app", "write")
        elif kind == "password":
            self.admin.new_password("app")
        else:
            self.admin.remove_user("app")
        self._follow()

    def _follow(self):
        version, nodes = self.admin.layout().version, self.cluster.nodes
        self.cluster.wait_until(lambda: all(it.status().layout_version >= version for it in nodes))

    def trust(self, certificate=None):
        context = ssl.create_default_context(cafile=f"{self.cluster.tls}/ca.crt")
        context.check_hostname = False
        if certificate:
            context.load_cert_chain(f"{certificate}/tls.crt", f"{certificate}/tls.key")
        return context

    def redis(self, node=0, certificate=None):
        address = self.cluster.resp_addresses[node]
        client = self._stack.enter_context(RespClient(address, tls=self.trust(certificate)))
        client.value(*(["PING"] if certificate else ["AUTH", "app", self.password]))
        return client

    def http(self, node=0):
        address = host_and_port(self.cluster.http_addresses[node])
        connection = http.client.HTTPSConnection(*address, timeout=30, context=self.trust())
        self._stack.callback(connection.close)
        login = base64.b64encode(f"app:{self.password}".encode()).decode()
        return connection, {"Authorization": f"Basic {login}"}


@pytest.fixture(scope="module")
def guarded_cluster():
    with dynakv.LocalCluster(3, storage="memory", tls=True, **OPTIONS) as cluster:
        cluster.client().admin.grant("client", "admin")
        yield cluster


@pytest.fixture
def guarded(guarded_cluster):
    with ExitStack() as stack:
        yield Guarded(guarded_cluster, stack)


CHANGES = ["grant", "password", "user"]


@pytest.mark.parametrize("kind", CHANGES)
def test_redis_connections_after_a_change_of_their_user(guarded, wait_until, kind):
    other, nodes = guarded.redis(certificate=guarded.cluster.tls), guarded.cluster.nodes
    other.value("SET", "list", "creates the database")
    other.value("DEL", "list")
    waiters = [guarded.redis(node) for node in range(3)]
    idle, subscriber = guarded.redis(1), guarded.redis(2)
    subscriber.value("SUBSCRIBE", "news")
    for waiter in waiters:
        waiter.send("BLPOP", "list", 0)
    wait_until(lambda: all(count(node, "node.resp_blocked_clients") == 1 for node in nodes))
    guarded.change(kind)
    other.value("RPUSH", "list", "a", "b", "c")
    if kind == "grant":
        assert [each.read()[1][:6] for each in waiters] == [b"NOPERM"] * 3
        assert [each.value("LLEN", "list") for each in (*waiters, idle)] == [3] * 4
        assert other.value("PUBLISH", "news", "hello") == 1
        assert plain(subscriber.read())[2] == b"hello"
    else:
        for each in (*waiters, idle, subscriber):
            with pytest.raises(ConnectionError):
                each.read()
        assert other.value("PUBSUB", "NUMSUB", "news") == [b"news", 0]
    assert other.value("LLEN", "list") == 3


@pytest.mark.parametrize("kind", CHANGES)
def test_http_connections_after_a_change_of_their_user(guarded, waiting, kind):
    lock = guarded.kv.bucket("locks").lock(f"http-{kind}", ttl=600).acquire()
    (idle, login), (waiter, _) = guarded.http(0), guarded.http(1)
    idle.request("GET", "/v1/buckets", headers=login)
    assert idle.getresponse().read()
    waiting(guarded.cluster, lambda: ask_for_lock(waiter, f"http-{kind}", **login))
    guarded.change(kind)
    lock.release()
    response = waiter.getresponse()
    assert (response.status, response.will_close) == (403, kind != "grant")
    assert not lock.locked()
    if kind == "grant":
        idle.request("GET", "/v1/buckets", headers=login)
        assert idle.getresponse().status == 200
    else:
        assert idle.sock.recv(1) == b""


@pytest.mark.parametrize("kind", CHANGES)
def test_native_connections_after_a_change_of_their_user(guarded, waiting, wait_until, kind):
    lock = guarded.kv.bucket("locks").lock(f"native-{kind}", ttl=600).acquire()
    login = ("app", guarded.password)
    with guarded.cluster.client(auth=login) as app, ThreadPoolExecutor() as pool:
        rival = app.bucket("locks").lock(f"native-{kind}", ttl=600, wait=20)
        asked = waiting(guarded.cluster, lambda: pool.submit(rival.acquire))
        guarded.change(kind)
        lock.release()
        assert isinstance(asked.exception(), dynakv.AuthError)
        assert not lock.locked()
        if kind == "grant":
            assert not app.get("absent").values
            assert disconnects(app) == 0
            return
        wait_until(lambda: disconnects(app) == 3)
        for timeout in (20, 0.01):
            with pytest.raises(dynakv.AuthError, match="wrong user or password"):
                app.get("absent", timeout=timeout)


def test_the_connection_of_a_removed_certificate_user_is_closed(guarded, run_cli):
    authority = guarded.cluster.data_dir / "certificates"
    run_cli("certs", "client", authority, "app")
    client = guarded.redis(certificate=authority / "app")
    guarded.change("password")
    assert client.value("PING") == b"PONG"
    guarded.change("user")
    with pytest.raises(ConnectionError):
        client.read()


def test_an_admin_that_changes_its_own_password_gets_the_new_one(guarded):
    guarded.admin.grant("boss", "admin")
    with guarded.cluster.client(auth=("boss", guarded.admin.new_password("boss"))) as boss:
        assert boss.admin.new_password("boss")
