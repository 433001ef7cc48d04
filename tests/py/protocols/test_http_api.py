"""The HTTP API."""

import base64
import select
import socket
import subprocess
import sys
from contextlib import ExitStack
from pathlib import Path

import dynakv
import pytest

from tests.resp_client import host_and_port

httpx = pytest.importorskip("httpx")
CONTEXT = "DynaKV-Context"


@pytest.fixture
def api(served):
    with httpx.Client(base_url=f"http://{served.http_addresses[0]}/v1", trust_env=False) as client:
        yield client


def pages(api, path, name):
    listed = []
    while path:
        page = api.get(path).raise_for_status().json()
        listed += page[name]
        path = page["next"] and page["next"].removeprefix("/v1")
    return listed


def test_a_value_keeps_its_bytes_and_type_and_cannot_run_as_a_page(served, api, key):
    path, html = f"/buckets/{key}/keys/a%2F%FF+", {"Content-Type": "text/html"}
    assert (
        api.put(path, content=b"<script>\xff", headers=html, params={"ttl": 60}).status_code == 204
    )
    got = api.get(path)
    assert (got.content, got.headers["Content-Type"]) == (b"<script>\xff", "text/html")
    assert got.headers["Content-Security-Policy"].startswith("sandbox")
    assert got.headers["X-Content-Type-Options"] == "nosniff"
    assert 50 < int(got.headers["DynaKV-TTL"]) <= 60
    assert api.head(path).content == b""
    with served.client() as kv:
        assert kv.bucket(key)[b"a/\xff+"] == b"<script>\xff"
    assert api.delete(path).status_code == 204
    gone = api.get(path)
    assert (gone.status_code, gone.json()["code"], CONTEXT in gone.headers) == (
        404,
        "not_found",
        True,
    )


@pytest.mark.parametrize("resource", ["keys", "counters"])
def test_a_delete_by_context_removes_the_increments_that_it_saw(served, api, key, resource):
    path = f"/buckets/typed/keys/{key}"
    with served.client() as kv:
        counter = kv.bucket("typed").counter(key)
        counter.add(100)
        seen = {CONTEXT: api.get(f"/buckets/typed/{resource}/{key}").headers[CONTEXT]}
        counter.add(1)
        assert api.delete(path, headers=seen).status_code == 204
        assert counter.get() == 1


@pytest.mark.parametrize("bucket", ["plain", "votes", "typed"])
def test_if_unchanged_fails_after_a_delete(api, key, bucket):
    path = f"/buckets/{bucket}/keys/{key}"

    def put_after(response):
        seen = {CONTEXT: response.headers[CONTEXT]}
        return api.put(path, content=b"new", headers=seen, params={"if_unchanged": "true"})

    written, read, deleted = api.put(path, content=b"old"), api.get(path), api.delete(path)
    statuses = [put_after(each).status_code for each in (written, read, deleted)]
    assert statuses == [412, 412, 204]


def test_a_stored_content_type_cannot_add_a_header(api, key):
    put = {
        "op": "put",
        "bucket": key,
        "key": "k",
        "value": "v",
        "content_type": "a\r\nSet-Cookie: x",
    }
    api.post("/batch", json={"operations": [put]}).raise_for_status()
    headers = api.get(f"/buckets/{key}/keys/k").headers
    assert (headers["Content-Type"], "Set-Cookie" in headers) == ("application/octet-stream", False)


@pytest.mark.parametrize("path", ["keys/k", "collections/ann/items/k"])
def test_siblings_and_conditions(api, key, path):
    path = f"/buckets/{key}/{path}"
    first = api.put(path, content=b"a", headers={"If-None-Match": "*"})
    assert api.put(path, content=b"x", headers={"If-None-Match": "*"}).status_code == 412
    api.put(path, content=b"\xff")
    stale = {CONTEXT: first.headers[CONTEXT]}
    assert api.put(path, content=b"x", headers=stale, params={"if_unchanged": 1}).status_code == 412
    conflict = api.get(path)
    assert conflict.status_code == 409
    assert sorted(str(each["value"]) for each in conflict.json()["siblings"]) == [
        "a",
        "{'base64': '/w=='}",
    ]
    seen = {CONTEXT: conflict.headers[CONTEXT]}
    assert api.put(f"{path}2", content=b"x", headers=seen).json()["code"] == "context_mismatch"
    api.put(path, content=b"merged", headers=seen)
    assert api.get(path, params={"r": "all"}).content == b"merged"
    api.put(path, content=b"last", params={"overwrite": "true", "w": 3, "sloppy": "false"})
    assert api.get(path).content == b"last"


def test_listings_are_paged(served, api, key):
    names = [f"k{i:02}" for i in range(40)]
    with served.client() as kv:
        kv.bucket(key).put_many(dict.fromkeys([*names, "other"], b"v"))
        kv.bucket(key).delete("k00")
        kv.bucket(key).collection("ann").put_many(dict.fromkeys(names, b"v"))
    keys = pages(api, f"/buckets/{key}/keys?prefix=k&limit=7", "keys")
    assert sorted(keys) == names[1:]
    assert pages(api, f"/buckets/{key}/keys?prefix=k&after={keys[9]}", "keys") == keys[10:]
    assert {key, "typed", "votes"} <= set(pages(api, "/buckets?limit=2", "buckets"))
    for query, expected in {
        "": names,
        "reverse=true": names[::-1],
        "start=k05&stop=k15": names[5:15],
        "prefix=k1&after=k12": names[13:20],
        "prefix=k1&after=k12&reverse=1": ["k11", "k10"],
        "start=z&stop=a": [],
    }.items():
        items = pages(api, f"/buckets/{key}/collections/ann/items?limit=6&{query}", "items")
        assert [item["key"] for item in items] == expected, query


@pytest.mark.parametrize("place", ["", "collections/ann/"])
def test_counters_sets_and_maps(api, key, place):
    counter, tags, ann = (
        f"/buckets/typed/{place}{it}/{key}{it}" for it in ("counters", "sets", "maps")
    )
    assert [api.get(each).json()["value"] for each in (counter, tags, ann)] == [0, [], {}]
    assert api.post(counter, json={"add": 2**63 - 1}).json() == {"value": 2**63 - 1}
    assert api.post(counter, json={"add": 1}).json()["code"] == "overflow"
    api.post(tags, json={"add": ["a", "b"], "ttl": 60})
    changed = api.post(tags, json={"add": [{"base64": "/w=="}], "remove": ["a", "z"]})
    assert changed.json() == {"added": 1, "removed": 1}
    assert api.get(tags).json() == {
        "value": ["b", {"base64": "/w=="}],
        "ttl": pytest.approx(55, 0.1),
    }
    assert api.post(ann, json={"put": {"city": "Oslo"}, "add": {"n": 2}}).json()["counters"] == {
        "n": 2
    }
    assert api.get(ann).json() == {"value": {"city": "Oslo", "n": 2}, "ttl": None}
    assert api.get(tags.replace("/sets/", "/maps/")).json()["code"] == "wrong_type"
    assert (api.delete(counter).status_code, api.get(counter).json()["value"]) == (204, 0)


def test_a_batch_has_an_outcome_for_each_operation(api, key):
    def operation(verb, name, **members):
        return {"op": verb, "bucket": key, "key": name, **members}

    operations = [
        operation("put", "a", value="1"),
        operation("put", "a", value="2", if_absent=True),
        operation("get", "a"),
        operation("get", "a", collection="ann"),
        operation("delete", "a"),
        operation("get", ""),
    ]
    results = api.post("/batch", json={"operations": operations}).json()["results"]
    assert [each["status"] for each in results] == [204, 412, 200, 404, 204, 400]
    assert results[2]["value"] == "1"
    refused = api.post("/batch", json={"operations": [operations[0], operation("put", "b")]})
    assert "operation 1" in refused.json()["detail"]
    assert api.get(f"/buckets/{key}/keys/a").status_code == 404


@pytest.mark.parametrize(
    ("method", "path", "arguments", "status", "words"),
    [
        ("GET", "/buckets/b/keys/k?ttl=1", {}, 400, "unknown parameter"),
        ("GET", "/buckets/b/keys/k?r=9", {}, 400, "9"),
        ("GET", "/buckets/b%FF/keys/k", {}, 400, "0xff"),
        ("GET", "/buckets/b/keys/a/b", {}, 404, "%2F"),
        ("GET", "/buckets/b/keys?limit=0", {}, 400, "limit"),
        ("GET", "/buckets/b/counters/k", {}, 400, "crdt"),
        ("GET", "/buckets/votes/collections/p/items", {}, 400, "lww"),
        ("POST", "/buckets/b/keys/k", {}, 405, "GET, PUT, DELETE"),
        ("PUT", "/buckets/b/keys/k?ttl=nan", {}, 400, "ttl"),
        ("PUT", "/buckets/b/keys/k", {"headers": {CONTEXT: "!"}}, 400, "malformed"),
        ("PUT", "/buckets/b/keys/k", {"headers": {"If-Match": '"1"'}}, 400, "entity tags"),
        ("PUT", "/buckets/b/keys/k", {"content": b"v" * (9 << 20)}, 413, "value_bytes_max"),
        ("PUT", "/buckets/b/keys/k", {"headers": {"Origin": "http://evil.test"}}, 403, "origins"),
        ("PUT", "/buckets/b/keys/k", {"headers": {"Host": "evil.test"}}, 403, "Host"),
        ("POST", "/batch", {"content": b"[" * 100_000}, 400, "nested"),
        ("POST", "/batch", {"content": b'{"a": \xff}'}, 400, "valid JSON"),
        ("POST", "/buckets/typed/counters/k", {"json": {"add": 1.5}}, 400, "integer"),
        ("POST", "/buckets/typed/sets/k", {"json": {"ad": []}}, 400, "unknown member"),
    ],
)
def test_bad_requests_get_a_problem_document(api, method, path, arguments, status, words):
    answer = api.request(method, path, **arguments)
    assert (answer.status_code, answer.headers["Content-Type"]) == (
        status,
        "application/problem+json",
    )
    assert (answer.json()["status"], answer.json()["in_doubt"]) == (status, False)
    assert words in answer.json()["detail"]
    assert api.get("/buckets/b/keys/k").status_code == 404


def test_bodies_are_judged_by_their_header_and_may_be_chunked(served, key):
    def exchange(*parts):
        address = host_and_port(served.http_addresses[0])
        with socket.create_connection(address, timeout=30) as connection:
            return [(connection.sendall(part), connection.recv(9999))[1][9:12] for part in parts]

    put = f"PUT /v1/buckets/{key}/keys/k HTTP/1.1\r\nHost: localhost\r\n".encode()
    assert exchange(put + b"Content-Length: 99999999999\r\n\r\n") == [b"413"]
    assert exchange(put + b"A: " + b"a" * 20_000) == [b"400"]
    chunked = put + b"Transfer-Encoding: chunked\r\nExpect: 100-continue\r\n\r\n"
    assert exchange(chunked, b"1\r\na\r\n2\r\nbc\r\n0\r\n\r\n") == [b"100", b"204"]
    with served.client() as kv:
        assert kv.bucket(key)["k"] == b"abc"


def test_a_missed_quorum_says_whether_the_write_is_in_doubt():
    with dynakv.LocalCluster(3, storage="memory", http_api=True) as cluster:
        url = f"http://{cluster.http_addresses[0]}/v1/buckets/b/keys/k?timeout=0.3"
        cluster.pause(1)
        cluster.pause(2)
        write, read = httpx.put(url, trust_env=False), httpx.get(url, trust_env=False)
    assert (write.status_code, write.json()["in_doubt"]) == (504, True)
    assert (read.status_code, read.json()["in_doubt"]) == (504, False)


@pytest.mark.extended
def test_bodies_in_flight_are_bounded():
    # Larger bodies wait in their sockets for a turn.
    head = "PUT /v1/buckets/b/keys/k{}?timeout=25 HTTP/1.0\r\nContent-Length: 250000\r\n\r\n"
    options = {"storage": "memory", "http_api": True, "in_flight_bytes_max": 40 << 20}
    with dynakv.LocalCluster(3, **options) as cluster, ExitStack() as stack:
        address = cluster.http_addresses[0]
        # Writes wait only until the node suspects its peers, and a client is slow to create.
        probe = stack.enter_context(httpx.Client(base_url=f"http://{address}", trust_env=False))
        cluster.pause(1)
        cluster.pause(2)
        connections = []
        for number in range(48):
            connection = stack.enter_context(socket.create_connection(host_and_port(address), 30))
            connection.sendall(head.format(number).encode() + b"v" * 250_000)
            connections.append(connection)
            probe.get("/health/live")
        answered = select.select(connections, [], [], 30)[0]
        assert any(b"bodies are in flight" in each.recv(9999) for each in answered)


def test_without_the_flag_the_port_is_read_only():
    with dynakv.LocalCluster(1, storage="memory", http="127.0.0.1:0") as cluster:
        url = f"http://{cluster.http_addresses[0]}/v1/buckets/b/keys/k"
        assert httpx.delete(url, trust_env=False).status_code == 405
        assert httpx.get(url, trust_env=False).status_code == 404
    with pytest.raises(dynakv.ConfigError, match="needs an HTTP port"):
        dynakv.NodeConfig(storage="memory", http_api=True)


def test_python_can_use_its_contexts(served, api, key):
    text = api.put(f"/buckets/{key}/keys/k", content=b"a").headers[CONTEXT]
    context = dynakv.Context.from_bytes(base64.urlsafe_b64decode(text + "=="))
    with served.client() as kv:
        kv.bucket(key).put("k", b"b", context=context)
    assert api.get(f"/buckets/{key}/keys/k").content == b"b"


@pytest.mark.slow
@pytest.mark.extended
def test_responses_conform_to_the_openapi_document(tmp_path):
    pytest.importorskip("schemathesis")
    checks = "not_a_server_error,status_code_conformance,content_type_conformance"
    checks += ",response_headers_conformance,response_schema_conformance,unsupported_method"
    # A request may state a timeout of a millisecond, and 504 is then a correct answer.
    (tmp_path / "schemathesis.toml").write_text(
        '[checks.not_a_server_error]\nexpected-statuses = ["2xx", "3xx", "4xx", "504"]\n'
    )
    with dynakv.LocalCluster(1, storage="memory", conflict="crdt", http_api=True) as cluster:
        url = f"http://{cluster.http_addresses[0]}/v1/openapi.json"
        command = [sys.executable, "-c", "from schemathesis.cli import schemathesis as s; s()"]
        command += ["run", url, "--checks", checks, "--max-examples", "30", "--seed", "1"]
        command += ["--phases", "fuzzing"]
        done = subprocess.run(
            command, cwd=Path(tmp_path), capture_output=True, text=True, timeout=280
        )
    assert done.returncode == 0, done.stdout[-6000:] + done.stderr


@pytest.mark.parametrize(
    ("character", "shown"), [("é", "é"), ("\x9b", r"\xc2\x9b"), ("\u202e", r"\xe2\x80\xae")]
)
def test_an_error_quotes_letters_and_escapes_control_characters(api, character, shown):
    answer = api.get("/buckets/b/keys/k", params={f"a{character}b": "1"})
    assert answer.status_code == 400
    assert f"a{shown}b" in answer.json()["detail"]
