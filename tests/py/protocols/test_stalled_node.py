"""A node that resumes does not run the writes that their clients have abandoned."""

import http.client
import json
import os
import select
import socket
import ssl
from contextlib import ExitStack, suppress

import dynakv
import pytest

from tests.resp_client import RespClient, encode, host_and_port

pytestmark = pytest.mark.slow

STALL_S = 1.2
# More than the buffer of a socket that is not read, so the close stays behind in the client.
LARGE = b"x" * 1_000_000


class Served:
    """One node, and sockets to its ports."""

    def __init__(self, cluster, stack):
        self.cluster, self._stack, self._tls = cluster, stack, None
        if cluster.tls:
            self._tls = ssl.create_default_context(cafile=f"{cluster.tls}/ca.crt")
            self._tls.load_cert_chain(f"{cluster.tls}/tls.crt", f"{cluster.tls}/tls.key")
            self._tls.check_hostname = False

    def redis(self):
        return self._stack.enter_context(RespClient(self.cluster.resp_addresses[0], tls=self._tls))

    def http(self):
        link = socket.create_connection(host_and_port(self.cluster.http_addresses[0]), 30)
        return self._stack.enter_context(self._tls.wrap_socket(link) if self._tls else link)

    def resume_after_timeout_of(self, waiting):
        waiting.settimeout(STALL_S)
        with pytest.raises(TimeoutError):
            waiting.recv(1)
        waiting.settimeout(30)
        self.cluster.resume(0)

    def keys_after_all_input(self):
        """Return the keys once the node has read the input of the connections that were closed."""
        node = self.cluster.client()
        self._stack.close()

        def has_no_connection():
            return node.admin.status()[0].counters["node.resp_connections"] == 0

        self.cluster.wait_until(has_no_connection)
        return sorted(each.key for each in node.bucket("db0").scan())


@pytest.fixture
def serve():
    with ExitStack() as clusters, ExitStack() as sockets:

        def start(**settings):
            cluster = dynakv.LocalCluster(1, resp=True, http_api=True, **settings)
            served = Served(clusters.enter_context(cluster), sockets)
            served.redis().value("SET", "first", 1)
            return served

        yield start


@pytest.fixture
def one_processor():
    """A thread that is woken then tends to run before the one that has woken it."""
    allowed = os.sched_getaffinity(0)
    os.sched_setaffinity(0, {min(allowed)})
    yield
    os.sched_setaffinity(0, allowed)


def abandon(link, data):
    """Send as much as the system takes, and close."""
    link.settimeout(0.1)
    with suppress(TimeoutError):
        link.sendall(data)
    socket.socket.shutdown(link, socket.SHUT_WR)


def put(key, query="", value=b"v"):
    head = f"PUT /v1/buckets/db0/keys/{key}?{query} HTTP/1.1\r\nHost: localhost\r\n"
    return f"{head}Content-Length: {len(value)}\r\n\r\n".encode() + value


def response_of(link):
    with http.client.HTTPResponse(link) as response:
        response.begin()
        return response.status, response.read()


SETTINGS = {
    "strong": {"mode": "process"},
    "eventual": {"mode": "process", "resp_consistency": "eventual"},
    "tls": {"mode": "process", "tls": True},
    "thread": {"storage": "memory"},
}


@pytest.mark.parametrize("settings", SETTINGS.values(), ids=SETTINGS)
def test_redis_commands_of_closed_connections_are_dropped(serve, settings):
    served = serve(**settings)
    inputs = [
        encode("SET", "single", 1),
        encode("SET", "large", LARGE),
        encode("MULTI") + encode("SET", "transaction", 1) + encode("EXEC"),
        b"".join(encode("SET", f"pipelined{number}", LARGE[:500]) for number in range(2000)),
    ]
    waiting, *leaving = (served.redis() for _ in range(len(inputs) + 1))
    for client in (waiting, *leaving):
        client.value("PING")
    served.cluster.pause(0)
    if not served.cluster.tls:  # these wait in the accept queue
        inputs += [encode("SET", f"unaccepted{number}", 1) for number in range(100)]
        leaving += [served.redis() for _ in range(100)]
    for client, data in zip(leaving, inputs, strict=True):
        abandon(client.socket, data)
    waiting.send("SET", "patient", 1)
    served.resume_after_timeout_of(waiting.socket)
    assert waiting.read() == ("+", b"OK")
    assert served.keys_after_all_input() == [b"first", b"patient"]


@pytest.mark.parametrize("mode", ["thread", "process"])
def test_a_node_reads_nothing_once_pause_has_returned(serve, one_processor, mode):
    served = serve(mode=mode)
    client = served.redis()
    for _ in range(50):
        served.cluster.pause(0)
        client.send("PING")
        assert not select.select([client.socket], [], [], 0.01)[0]
        served.cluster.resume(0)
        assert client.read() == ("+", b"PONG")


def test_commands_that_were_read_before_the_stall_are_dropped(serve):
    served = serve(mode="process")
    waiting, leaving = served.redis(), served.redis()
    leaving.socket.sendall(encode("BLPOP", "empty", 0) + encode("SET", "behind", 1))
    served.cluster.wait_until(lambda: b"blocked_clients:1" in waiting.value("INFO", "clients"))
    served.cluster.pause(0)
    abandon(leaving.socket, b"")
    waiting.send("PING")
    served.resume_after_timeout_of(waiting.socket)
    assert waiting.read() == ("+", b"PONG")
    assert served.keys_after_all_input() == [b"first"]


def test_a_half_close_is_served_by_an_idle_node_and_after_a_stall(serve):
    served = serve(mode="process")

    def count_and_half_close(client):
        client.socket.sendall(encode("INCR", "n") * 500)
        client.socket.shutdown(socket.SHUT_WR)
        return [client.read() for _ in range(500)][-1]

    idle = served.redis()
    served.resume_after_timeout_of(idle.socket)
    assert count_and_half_close(idle) == (":", 500)
    waiting = served.redis()
    served.cluster.pause(0)
    waiting.send("PING")
    served.resume_after_timeout_of(waiting.socket)
    assert waiting.read() == ("+", b"PONG")
    assert count_and_half_close(waiting) == (":", 1000)


@pytest.mark.parametrize("settings", SETTINGS.values(), ids=SETTINGS)
def test_http_writes_that_were_closed_or_have_timed_out_are_refused(serve, settings):
    served = serve(**settings)
    inputs = [
        put("single"),
        put("large", value=LARGE[:900_000]),
        b"".join(put(f"pipelined{number}") for number in range(1000)),
    ]
    waiting, late, *leaving = (served.http() for _ in range(len(inputs) + 2))
    for link in (waiting, late, *leaving):
        link.sendall(put("first"))
        assert response_of(link)[0] == 204
    served.cluster.pause(0)
    if not served.cluster.tls:
        inputs.append(put("unaccepted"))
        leaving.append(served.http())
    for link, data in zip(leaving, inputs, strict=True):
        abandon(link, data)
    late.sendall(put("late", "timeout=1"))
    waiting.sendall(put("patient", "timeout=25"))
    served.resume_after_timeout_of(waiting)
    assert response_of(waiting)[0] == 204
    status, body = response_of(late)
    assert (status, json.loads(body)["in_doubt"]) == (504, False)
    late.sendall(put("repeated", "timeout=1"))
    assert response_of(late)[0] == 204
    for link in leaving:
        link.settimeout(30)
        with suppress(OSError):
            while link.recv(65536):
                pass
    assert served.keys_after_all_input() == [b"first", b"patient", b"repeated"]
