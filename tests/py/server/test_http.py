"""The HTTP port of a node: metrics, health and status, for the tools that operators have."""

from __future__ import annotations

import http.client
import json
import re
import shutil
import socket
import ssl
import subprocess
from base64 import b64encode
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from urllib.parse import quote

import dynakv
import pytest

from tests.batches import outcomes_of

SAMPLE = re.compile(r'^([a-z_]+)(\{[a-z]+="[^"]*"(?:,[a-z]+="[^"]*")*\})? ([0-9.e+-]+|\+Inf)$')


def ask(address: str, path: str, method: str = "GET") -> tuple[int, str]:
    connection = http.client.HTTPConnection(address, timeout=10)
    connection.request(method, path)
    answer = connection.getresponse()
    text = answer.read().decode()
    connection.close()
    return answer.status, text


def samples(text: str) -> dict[str, float]:
    """Read the values of a page of metrics, and check its form."""
    values: dict[str, float] = {}
    described: set[str] = set()
    for line in text.splitlines():
        if line.startswith("# TYPE "):
            name = line.split()[2]
            assert name not in described, f"{name} is described twice"
            described.add(name)
        elif not line.startswith("# HELP "):
            match = SAMPLE.match(line)
            assert match, line
            base = re.sub("_(bucket|sum|count)$", "", match[1])
            assert {match[1], base} & described, f"{match[1]} is not described"
            values[match[1] + (match[2] or "")] = float(match[3])
    return values


@pytest.fixture(scope="module")
def watched() -> Iterator[dynakv.LocalCluster]:
    with dynakv.LocalCluster(3, storage="memory", http="127.0.0.1:0") as running:
        yield running


def test_metrics_count_what_clients_ask_for(watched: dynakv.LocalCluster) -> None:
    with watched.client(via=0) as kv:
        for number in range(5):
            kv.put(f"k{number}", b"v")
        kv.get("k1")
        kv.delete("k1")
        with pytest.raises(dynakv.ConditionFailed):
            kv.put("k2", b"w", if_absent=True)
    node = watched.nodes[0]
    assert isinstance(node, dynakv.Node)
    status, text = ask(node.http_address, "/metrics")
    assert status == 200
    found = samples(text)
    assert found['dynakv_requests_total{verb="put",outcome="ok"}'] == 5
    assert found['dynakv_requests_total{verb="put",outcome="condition_failed"}'] == 1
    assert found['dynakv_request_duration_seconds_count{verb="put"}'] == 6
    assert found['dynakv_request_duration_seconds_bucket{verb="get",le="+Inf"}'] >= 1
    assert found['dynakv_members{state="alive"}'] == 2
    assert found["dynakv_ready"] == 1
    if promtool := shutil.which("promtool"):
        subprocess.run([promtool, "check", "metrics"], input=text.encode(), check=True)


def test_health_says_why_a_node_is_not_ready(watched: dynakv.LocalCluster) -> None:
    del watched
    config = dynakv.NodeConfig(name="a", storage="memory", n=1, r=1, w=1, http="127.0.0.1:0")
    with dynakv.Node(config) as node:
        assert ask(node.http_address, "/health/live")[0] == 200
        status, reason = ask(node.http_address, "/health/ready")
        assert (status, "not joined a cluster" in reason) == (503, True)
        node.bootstrap()
        node.wait_ready()
        assert ask(node.http_address, "/health/ready") == (200, "ready\n")


def test_status_is_json_and_other_paths_say_what_there_is(watched: dynakv.LocalCluster) -> None:
    node = watched.nodes[1]
    assert isinstance(node, dynakv.Node)
    status = json.loads(ask(node.http_address, "/status")[1])
    assert status["name"] == "n1"
    assert {peer["state"] for peer in status["peers"]} == {"alive"}
    assert ask(node.http_address, "/metrics", "HEAD") == (200, "")
    assert ask(node.http_address, "/metrics", "POST")[0] == 405
    wrong, help_text = ask(node.http_address, "/../etc/passwd")
    assert (wrong, "/metrics" in help_text) == (404, True)


def test_owners_of_a_key_are_those_of_the_layout(watched: dynakv.LocalCluster) -> None:
    node = watched.nodes[1]
    assert isinstance(node, dynakv.Node)
    with watched.client(via=1) as kv:
        layout = kv.layout
    for key in (b"cart", b"a/b?c#d%41", b"\x00\xff", "żółw".encode()):
        status, text = ask(node.http_address, "/owners/default/" + quote(key, safe=""))
        assert status == 200
        expected = {"slot": layout.slot(key), "owners": list(layout.owners(key))}
        assert json.loads(text) == expected
    for path in ("", "default", "default/", "/k", "default/%", "default/%4", "default/%zz"):
        status, text = ask(node.http_address, "/owners/" + path)
        assert (status, "BUCKET/KEY" in text) == (400, True)


@pytest.mark.parametrize("http_api", [False, True])
def test_values_are_shown_only_with_the_data_api(*, http_api: bool) -> None:
    buckets = {name: {"conflict": name} for name in ("siblings", "lww", "crdt", "strong")}
    with dynakv.LocalCluster(
        1, storage="memory", http="127.0.0.1:0", http_api=http_api, buckets=buckets
    ) as running:
        kv, address = running.client(), running.http_addresses[0]
        for name in buckets:
            kv.bucket(name).put("k", b'"swordfish"')
        kv.bucket("crdt").set("members").add("swordfish")
        for place in (*(f"{name}/k" for name in buckets), "crdt/members"):
            status, text = ask(address, f"/versions/{place}")
            assert (status, "swordfish" in text) == (200, http_api), place
        (sibling,) = json.loads(ask(address, "/versions/lww/k")[1])["siblings"]
        assert sibling["text"] == ('"swordfish"' if http_api else None)
        assert ("swordfish" in ask(address, "/v1/buckets/lww/keys/k")[1]) == http_api
        for path in ("/", "/status", "/metrics", "/databases", "/owners/lww/k"):
            assert "swordfish" not in ask(address, path)[1]


def test_a_read_of_a_key_is_explained(watched: dynakv.LocalCluster) -> None:
    node = watched.nodes[1]
    assert isinstance(node, dynakv.Node)
    for number in range(2):
        with watched.client(via=number) as kv:
            kv.put("basket", f'"{number}"'.encode())
    status, text = ask(node.http_address, "/versions/default/basket")
    found = json.loads(text)
    assert status == 200
    assert [each["bytes"] for each in found["siblings"]] == [3, 3]
    events = found["request"]["events"]
    assert events[0]["what"] == "received"
    assert events[-1]["what"] == "replied"
    assert json.loads(ask(node.http_address, "/versions/default/none")[1])["siblings"] == []
    status, text = ask(node.http_address, "/versions/default")
    assert (status, "/versions/BUCKET/KEY" in text) == (400, True)
    for path in (f"/versions/{'b' * 300}/k", f"/versions/default/{'k' * 5000}"):
        assert ask(node.http_address, path)[0] == 400


def test_a_crowd_at_the_port_does_not_hold_up_the_node(watched: dynakv.LocalCluster) -> None:
    node = watched.nodes[2]
    assert isinstance(node, dynakv.Node)
    host, _, port = node.http_address.rpartition(":")
    crowd = [socket.create_connection((host, int(port)), timeout=10) for _ in range(100)]
    with watched.client(via=2) as kv:
        kv.put("k", b"v", overwrite=True)
    for each in crowd:
        each.close()


def test_the_port_is_guarded_like_the_other(tmp_path: Path) -> None:
    with dynakv.LocalCluster(1, storage="memory", tls=True, http="127.0.0.1:0") as guarded:
        node = guarded.nodes[0]
        assert isinstance(node, dynakv.Node)
        assert ask(node.http_address, "/metrics")[0] == 400

        def look(path: str, login: str = "", *, certificate: bool = False) -> tuple[int, str]:
            context = ssl.create_default_context(cafile=f"{guarded.tls}/ca.crt")
            context.check_hostname = False  # the name in it is the node's
            if certificate:
                context.load_cert_chain(f"{guarded.tls}/tls.crt", f"{guarded.tls}/tls.key")
            host, _, port = node.http_address.rpartition(":")
            basic = f"Basic {b64encode(login.encode()).decode()}"
            headers = {"Authorization": basic} if login else {}
            with closing(
                http.client.HTTPSConnection(host, int(port), timeout=10, context=context)
            ) as connection:
                connection.request("GET", path, headers=headers)
                answer = connection.getresponse()
                return answer.status, answer.read().decode()

        assert look("/health/ready", certificate=True) == (200, "ready\n")
        with pytest.raises(OSError, match="certificate required"):
            look("/health/ready")
        admin = guarded.client().admin
        admin.grant("client", "admin")
        admin.grant("shop", "read", buckets="carts")
        login = f"shop:{admin.new_password('shop')}"
        seen = {
            path: [look(path)[0], look(path, "shop:guess")[0], look(path, login)[0]]
            for path in ("/", "/metrics", "/status", "/owners/carts/42", "/owners/votes/1")
        }
        assert seen.pop("/owners/votes/1") == [401, 401, 403]
        assert set(map(tuple, seen.values())) == {(401, 401, 200)}
        assert look("/health/live")[0] == 200, "a probe has neither"
        assert look("/owners/votes/1", certificate=True)[0] == 200


# ------------------------------------------------------------------ the page


def test_the_page_needs_nothing_from_elsewhere_and_names_what_there_is(
    watched: dynakv.LocalCluster,
) -> None:
    node = watched.nodes[0]
    assert isinstance(node, dynakv.Node)
    status, page = ask(node.http_address, "/")
    assert status == 200
    assert set(re.findall(r"https?://[^'\"]+", page)) == {"http://www.w3.org/2000/svg"}
    assert "innerHTML" not in page
    counters = json.loads(ask(node.http_address, "/status")[1])["counters"]
    table = page.partition("const WORK = [")[2].partition("\n];")[0]
    named = re.findall(r"^  \['(\w+)'", table, re.MULTILINE)
    assert len(named) > 5
    assert set(named) <= set(counters)


def test_the_status_lists_a_bounded_number_of_buckets() -> None:
    buckets = {"locks": {"conflict": "strong"}}
    with dynakv.LocalCluster(1, storage="memory", http="127.0.0.1:0", buckets=buckets) as running:
        kv, address = running.client(), running.http_addresses[0]
        kv.bucket('"odd\n').put_many({"a": b"1", "b": b"2"})
        status = json.loads(ask(address, "/status")[1])
        shown = [(each["conflict"], each["n"], each["keys"]) for each in status["buckets"]]
        assert (shown, status["more_buckets"]) == ([("siblings", 1, 2), ("strong", 1, 0)], False)
        for number in range(60):
            kv.bucket(f"b{number}").put("k", b"v")
        status = json.loads(ask(address, "/status")[1])
        sizes = {each["name"]: each["keys"] for each in status["buckets"]}
        assert (len(sizes), sizes["locks"], status["more_buckets"]) == (26, None, True)


@pytest.mark.slow
def test_the_page_and_the_status_command_share_their_verdict(wait_until):
    with dynakv.LocalCluster(3, storage="memory", http="127.0.0.1:0") as running:
        kv = running.client(via=0)

        def both_say(verdict, finding=""):
            outcomes_of(kv.put_many, {f"k{it}": b"v" for it in range(20)}, w="all", timeout=2)
            health = json.loads(ask(running.http_addresses[0], "/status")[1])["health"]
            is_named = finding in " ".join(health["findings"])
            return (
                is_named
                and health["verdict"] == verdict
                and verdict in kv.admin.status()._repr_html_()
            )

        wait_until(lambda: both_say("The cluster is healthy"))
        for other in (0, 1):
            running.delay(2, other, 0.3)
        wait_until(lambda: both_say("The cluster needs attention", "avoid n2 (slow)"), timeout_s=60)
        running.kill(2)
        wait_until(lambda: both_say("The cluster is degraded", "Unreachable: n2"))


@pytest.mark.slow
@pytest.mark.parametrize("http_api", [False, True])
def test_the_page_shows_the_cluster_in_a_browser(tmp_path: Path, *, http_api: bool) -> None:
    browser = shutil.which("chromium")
    if browser is None:
        pytest.skip("chromium is not installed; .ci/run installs it")
    with dynakv.LocalCluster(3, http="127.0.0.1:0", resp=True, http_api=http_api) as running:
        with running.client(via=0) as kv:
            for number in range(20):
                kv.put(f"k{number}", b"v")
            with running.client(via=1) as other:
                other.bucket("default").put("k1", b"unseen")
            running.kill(2)
            kv.put("later", b"v", timeout=10)
        node = running.nodes[0]
        assert isinstance(node, dynakv.Node)
        shown = subprocess.run(
            [
                browser,
                "--headless",
                "--no-sandbox",
                "--disable-gpu",
                "--enable-logging=stderr",
                f"--user-data-dir={tmp_path}",
                "--virtual-time-budget=4000",
                "--dump-dom",
                f"http://{node.http_address}/#key=k1",
            ],
            capture_output=True,
            text=True,
            timeout=60,
            check=True,
        )
    assert "CONSOLE" not in shown.stderr, shown.stderr
    text = re.sub("<[^>]+>", " ", shown.stdout.partition("<script>")[0])
    body = " ".join(text.rpartition("}")[2].split())
    assert body.startswith("The cluster is degraded 2 of 3 members up. Unreachable: n2 (")
    assert re.search(r"put [\d.]+ – – 21 ", body)
    assert "Redis commands 0 per second 0 connections" in body
    assert ("HTTP API requests off" in body) != http_api
    assert re.search(r"default siblings 3, quorum, quorum 21 [\d.,]+ (Ki)?B", body)
    assert "polyline" in shown.stdout
    owners = shown.stdout.partition('<tbody id="owners">')[2].partition("</table>")[0]
    assert sorted(re.findall(r"<th>(\w+)</th>", owners)) == ["n0", "n1", "n2"]
    assert "The key has 2 siblings" in text
    assert (
        ("unseen (6 bytes)" in text) if http_api else ("6 bytes" in text and "unseen" not in text)
    )
    assert re.search(r"after\s[\d.]+ ms\s+n0\s+replied", text)
