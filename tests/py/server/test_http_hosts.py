"""Without TLS, the HTTP port refuses host names that a web page could have pointed at it."""

from __future__ import annotations

import http.client
import socket
from contextlib import closing

import dynakv
import pytest

PAGES = ("/", "/status", "/metrics", "/owners/default/card", "/versions/default/card")


@pytest.fixture(scope="module")
def node():
    config = dynakv.NodeConfig(name="n1", storage="memory", n=1, http="127.0.0.1:0", http_api=True)
    with dynakv.Node(config) as running:
        running.bootstrap()
        running.wait_ready()
        with dynakv.connect(running.address) as kv:
            kv.put("card", b"secret")
        yield running


def ask(node, path, host):
    port = int(node.http_address.rpartition(":")[2])
    with closing(http.client.HTTPConnection("127.0.0.1", port, timeout=10)) as connection:
        connection.request("GET", path, headers={"Host": host})
        answer = connection.getresponse()
        return answer.status, answer.read().decode()


@pytest.mark.parametrize(
    "host",
    ["127.0.0.1:9", "[::1]:7480", "10.0.0.1", "LOCALHOST.:80", "a.localhost", socket.gethostname()],
)
def test_addresses_and_local_names_are_served(node, host):
    status, text = ask(node, "/versions/default/card", host)
    assert (status, "secret" in text) == (200, True)


@pytest.mark.parametrize(
    "host",
    [
        "a.example:7480",
        "127.0.0.1.example",
        "localhost.example",
        "xlocalhost",
        "localhost:1@a",
        ".",
    ],
)
def test_other_names_get_only_the_health_checks(node, host):
    for path in PAGES:
        status, text = ask(node, path, host)
        assert (status, "Host header" in text, "secret" in text) == (403, True, False)
    assert ask(node, "/health/ready", host) == (200, "ready\n")
