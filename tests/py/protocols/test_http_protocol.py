"""The HTTP port against RFC 9110 and 9112, and the bounds on one connection."""

import base64
import http.client
import json
import socket
import ssl
from contextlib import closing
from email.utils import parsedate_to_datetime
from urllib.parse import quote

import dynakv
import pytest

from tests.resp_client import host_and_port

HOST = "Host: localhost\r\n"
CHUNKED = HOST + "Transfer-Encoding: chunked\r\n"
DATE = "Sun, 06 Nov 1994 08:49:37 GMT"


def connect(cluster):
    return socket.create_connection(host_and_port(cluster.http_addresses[0]), timeout=30)


def exchange(connection, text):
    """Send the text and end the input; return all that the server sends until it closes."""
    with connection:
        connection.sendall(text.encode("latin-1"))
        if not isinstance(connection, ssl.SSLSocket):
            connection.shutdown(socket.SHUT_WR)
        return connection.makefile("rb").read()


def ask(cluster, method, path, body=None, headers=None):
    with closing(http.client.HTTPConnection(cluster.http_addresses[0], timeout=60)) as connection:
        connection.request(method, path, body, headers or {})
        response = connection.getresponse()
        return response.status, response.headers, response.read()


def batch(cluster, operations):
    body = json.dumps({"operations": operations})
    return json.loads(ask(cluster, "POST", "/v1/batch", body)[2])["results"]


REFUSED = {
    "long trailer": (CHUNKED, "1\r\na\r\n0\r\nA: " + "x" * 70_000 + "\r\n\r\n", 400, "trailer"),
    "many trailers": (CHUNKED, "0\r\n" + "A: b\r\n" * 9000 + "\r\n", 400, "trailer"),
    "many extensions": (CHUNKED, f"1;{'x' * 999}\r\na\r\n" * 70 + "0\r\n\r\n", 400, "extensions"),
    "condition in trailer": (CHUNKED, "0\r\nIf-None-Match: *\r\n\r\n", 400, "trailer"),
    "long chunk": (CHUNKED, "1\r\nab\r\n0\r\n\r\n", 400, "chunk"),
    "signed chunk": (CHUNKED, "+1\r\na\r\n0\r\n\r\n", 400, "chunk"),
    "huge chunk": (CHUNKED, "f" * 16 + "\r\n", 413, "larger"),
    "only gzip": (HOST + "Transfer-Encoding: gzip\r\n", "", 400, "chunked"),
    "gzip in chunks": (HOST + "Transfer-Encoding: gzip, chunked\r\n", "0\r\n\r\n", 501, "chunked"),
    "two framings": (HOST + "Transfer-Encoding: a\r\nContent-Length: 1\r\n", "a", 400, "Length"),
    "no host": ("", "", 400, "Host"),
    "two hosts": (HOST + HOST, "", 400, "twice"),
    "path in host": ("Host: a/.localhost\r\n", "", 400, "Host"),
    "two types": (HOST + "Content-Type: a/b\r\ncontent-type: c/d\r\n", "", 400, "twice"),
    "folded": (HOST + "A: b\r\n c\r\n", "", 400, "another line"),
    "bare line feed": ("Host: localhost\n", "", 400, "CRLF"),
    "expectation": (HOST + "Expect: 100-continue, more\r\n", "", 417, "Expect"),
    "encoding": (HOST + "Content-Encoding: identity\r\nContent-Encoding: br\r\n", "", 415, "br"),
    "partial": (HOST + "Content-Range: bytes 0-0/9\r\n", "", 400, "whole value"),
    "empty match": (HOST + "If-Match:\r\n", "", 400, "if-match"),
    "weak tag": (HOST + 'If-None-Match: *\r\nIf-None-Match: W/"a"\r\n', "", 400, "entity tags"),
    "date": (HOST + f"If-Unmodified-Since: {DATE}\r\n", "", 400, "if-unmodified-since"),
    "ttl": (HOST + "DynaKV-TTL: 5\r\n", "", 400, "dynakv-ttl"),
}


@pytest.mark.slow
@pytest.mark.parametrize("case", REFUSED)
def test_a_write_that_cannot_be_honoured_is_refused(served, key, case):
    fields, body, status, words = REFUSED[case]
    path = f"/v1/buckets/b/keys/{key}"
    document = exchange(connect(served), f"PUT {path} HTTP/1.1\r\n{fields}\r\n{body}")
    assert int(document[9:12]) == status
    assert words in json.loads(document.partition(b"\r\n\r\n")[2])["detail"]
    assert ask(served, "GET", path)[0] == 404


@pytest.mark.slow
@pytest.mark.parametrize(
    ("line", "status"),
    [
        ("GET HTTP://localhost:1/v1/buckets?limit=1 HTTP/1.1", 200),
        ("GET http://localhost HTTP/1.1", 200),
        ("GET http://other.test/v1/buckets HTTP/1.1", 403),
        ("GET https://localhost/v1/buckets HTTP/1.1", 421),
        ("GET http://a@localhost/ HTTP/1.1", 400),
        ("GET status HTTP/1.1", 400),
        ("GET /v1/buckets/b/keys/a#b HTTP/1.1", 400),
        ("\r\nGET /status HTTP/1.2", 200),
        ("GET /status HTTP/2.0", 505),
        ("get /status HTTP/1.1", 501),
        pytest.param(f"GET /{'a' * 50_000} HTTP/1.1", 414, id="long"),
    ],
)
def test_request_lines(served, line, status):
    assert int(exchange(connect(served), f"{line}\r\n{HOST}\r\n")[9:12]) == status


def test_responses_have_a_date_and_head_has_no_content(served):
    assert parsedate_to_datetime(ask(served, "GET", "/status")[1]["Date"]).year >= 2024
    assert ask(served, "DELETE", "/status")[1]["Allow"] == "GET, HEAD"
    assert ask(served, "PUT", "/v1/buckets")[1]["Allow"] == "GET, HEAD"
    refused = exchange(connect(served), f"HEAD / HTTP/1.1\r\n{HOST}{HOST}\r\n")
    assert (refused[9:12], refused[-4:]) == (b"400", b"\r\n\r\n")


def test_connection_options_and_http_10(served):
    get = f"GET /v1/buckets/b/keys/none HTTP/1.1\r\n{HOST}"
    closing_get = get + "Connection: te\r\nConnection: close\r\n\r\n"
    assert exchange(connect(served), f"{get}\r\n{closing_get}{get}\r\n").count(b"HTTP/1.1 404") == 2
    put = "PUT /v1/buckets/b/keys/none HTTP/1.0\r\n"
    assert b" 100 " not in exchange(
        connect(served), put + "Expect: 100-continue\r\nContent-Length: 1\r\n\r\n"
    )
    assert exchange(connect(served), f"{put}{CHUNKED}\r\n0\r\n\r\n")[9:12] == b"400"


@pytest.mark.parametrize("path", ["/v1/buckets/b/keys/c", "/v1/buckets", "/", "/versions/b/c"])
def test_reads_honour_their_conditions(served, path):
    ask(served, "PUT", "/v1/buckets/b/keys/c?overwrite=1", b"v")
    for name, value, status in [
        ("If-None-Match", "*", 304),
        ("If-None-Match", 'W/"a", "b"', 200),
        ("If-Match", "*", 200),
        ("If-Match", '"a"', 412),
        ("If-Unmodified-Since", DATE, 400),
        ("If-Modified-Since", DATE, 200),
    ]:
        assert ask(served, "GET", path, headers={name: value})[0] == status, (name, value)


@pytest.mark.parametrize("name", ["If-None-Match", "If-Match", "DynaKV-Context"])
def test_a_post_refuses_conditions(served, key, name):
    counter = f"/v1/buckets/typed/counters/{key}"
    assert ask(served, "POST", counter, '{"add": 1}', {name: "*"})[0] == 400
    assert ask(served, "POST", "/v1/batch", '{"operations": []}', {name: "*"})[0] == 400
    assert json.loads(ask(served, "GET", counter)[2])["value"] == 0


@pytest.mark.parametrize(
    ("body", "words"),
    [('{"operations": [' + "0," * 70_000 + "0]}", "elements"), ("{}\0x", "zero")],
    ids=["wide", "cut"],
)
def test_excessive_json_is_refused(served, body, words):
    assert words in json.loads(ask(served, "POST", "/v1/batch", body)[2])["detail"]


def test_text_has_its_charset_and_odd_types_survive(served, key):
    path = f"/v1/buckets/{key}/keys/"
    with served.client() as kv:
        kv.bucket(key, codec=dynakv.str_codec).put("text", "café")
    assert ask(served, "GET", path + "text")[1]["Content-Type"] == "text/plain; charset=utf-8"
    for name, kind in {"latin": "text/plain", "odd": "text/caf\xe9"}.items():
        ask(served, "PUT", path + name, b"caf\xe9", {"Content-Type": kind})
        assert ask(served, "GET", path + name)[1]["Content-Type"] == kind
    [odd] = batch(served, [{"op": "get", "bucket": key, "key": "odd"}])
    assert base64.b64decode(odd["content_type"]["base64"]) == b"text/caf\xe9"


def test_bytes_are_a_string_exactly_if_they_are_utf8(served, key):
    good = ["\0\x7f", "\x80\u07ff", "\u0800\ud7ff\ue000", "\U00010000\U0010ffff"]
    bad = [b"\xc1\xbf", b"\xe0\x9f\xbf", b"\xed\xa0\x80", b"\xf0\x8f\xbf\xbf", b"\xf4\x90\x80\x80"]
    bad += [b"\xe2\x82", b"\xe2\x82a", b"\x80"]
    values = good + [{"base64": base64.b64encode(each).decode()} for each in bad]
    names = [{"bucket": key, "key": value} for value in values]
    batch(served, [{"op": "put", "value": name["key"], **name} for name in names])
    assert [it["value"] for it in batch(served, [{"op": "get", **n} for n in names])] == values


def test_errors_name_a_bucket_as_it_was_written(served):
    body = ask(served, "GET", f"/v1/buckets/{quote('żółw')}/collections/p/sets/k")[2]
    assert "bucket 'żółw'" in json.loads(body)["detail"]


def test_the_longest_names_can_be_listed(served, key):
    with served.client() as kv:
        kv.bucket(key).put_many({b"\xff" * 4095 + bytes([last]): b"v" for last in range(3)})
    path, count = f"/v1/buckets/{key}/keys?limit=1&prefix={'%FF' * 4095}", 0
    while path:
        page = json.loads(ask(served, "GET", path)[2])
        path, count = page["next"], count + len(page["keys"])
    assert count == 3


@pytest.mark.parametrize("listing", ["", "/{}/keys", "/{}/collections/p/items"])
def test_a_link_is_not_a_position(served, key, listing):
    with served.client() as kv:
        for place in (kv.bucket(key), kv.bucket(key).collection("p")):
            place.put_many({"a": b"", "b": b"", "c": b""})
    path = f"/v1/buckets{listing.format(key)}?limit=1"
    link = json.loads(ask(served, "GET", path)[2])["next"]
    status, _, body = ask(served, "GET", f"{path}&after={quote(link, safe='')}")
    assert (status, b"next" in body) == (400, True)


@pytest.fixture(scope="module")
def small():
    """Yield a node whose HTTP port may hold 10 MiB, with a value of 1 MB."""
    options = {"storage": "memory", "http_api": True, "in_flight_bytes_max": 40 << 20}
    with dynakv.LocalCluster(1, **options) as cluster:
        cluster.client().bucket("b").put("large", b"v" * 1_000_000)
        yield cluster


def test_a_large_batch_reports_all_its_writes(small):
    operations = []
    for number in range(40):
        operations.append({"op": "put", "bucket": "b", "key": f"k{number}", "value": "v"})
        operations.append({"op": "get", "bucket": "b", "key": "large"})
    results = batch(small, operations)
    assert {each["status"] for each in results} == {200, 204, 503}
    for operation, result in zip(operations[::2], results[::2], strict=True):
        found = ask(small, "GET", f"/v1/buckets/b/keys/{operation['key']}")[0]
        assert (result["status"], found) in {(204, 200), (503, 404)}


def test_pipelined_requests_wait_for_a_slow_reader(small):
    with connect(small) as slow:
        slow.sendall(f"GET /v1/buckets/b/keys/large HTTP/1.1\r\n{HOST}\r\n".encode() * 60)
        slow.shutdown(socket.SHUT_WR)
        for _ in range(100):
            assert ask(small, "GET", "/v1/buckets/b/keys/none")[0] == 404
        assert slow.makefile("rb").read().count(b"HTTP/1.1 200") == 60


@pytest.mark.extended
def test_only_a_client_with_credentials_keeps_its_connection():
    with dynakv.LocalCluster(1, storage="memory", tls=True, http_api=True) as cluster:
        admin = cluster.client().admin
        admin.grant("client", "admin")
        admin.grant("shop", "read")
        login = base64.b64encode(f"shop:{admin.new_password('shop')}".encode()).decode()
        trust = ssl.create_default_context(cafile=f"{cluster.tls}/ca.crt")
        trust.check_hostname = False

        def statuses(line, fields=""):
            text = f"{line} HTTP/1.1\r\n{HOST}{fields}\r\n"
            text += f"GET /health/live HTTP/1.1\r\n{HOST}Connection: close\r\n\r\n"
            received = exchange(trust.wrap_socket(connect(cluster)), text)
            return [int(part[:3]) for part in received.split(b"HTTP/1.1 ")[1:]]

        assert statuses("GET /v1/buckets", f"Authorization: bAsIc  {login}\r\n") == [200, 200]
        assert statuses("GET /health/live") == [200]
        assert statuses("GET /v1/buckets") == [401]
        announced = "Content-Length: 999999\r\nExpect: 100-continue\r\n"
        assert statuses("PUT /v1/buckets/b/keys/k", announced) == [401]
        for path in ("/v1/buckets", "/metrics"):
            assert statuses(f"GET {path}", "Authorization: Basic c2hvcDp4\r\n") == [401]
        trust.load_cert_chain(f"{cluster.tls}/tls.crt", f"{cluster.tls}/tls.key")
        assert statuses("GET /health/live") == [200, 200]
        assert statuses("GET /v1/buckets", "Authorization: Bearer a\r\n") == [401]
        metrics = exchange(trust.wrap_socket(connect(cluster)), "GET /metrics HTTP/1.0\r\n\r\n")
        assert b"\ndynakv_logins_failed_total 3\n" in metrics
