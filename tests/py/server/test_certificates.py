"""Certificates from other CAs: chains, key types, key usage, renewal, expiry and host names."""

from __future__ import annotations

import http.client
import os
import shutil
import socket
import ssl
import subprocess
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager

import dynakv
import pytest
from dynakv import _core
from dynakv._server.certificates import certify, hosts_of, make_authority

pytestmark = pytest.mark.skipif(not shutil.which("openssl"), reason="openssl is not installed")

EC = ("ec", "-pkeyopt", "ec_paramgen_curve:P-256")
CA = ("basicConstraints=critical,CA:TRUE", "keyUsage=keyCertSign")
NODE = ("extendedKeyUsage=serverAuth,clientAuth",)
CLIENT = ("extendedKeyUsage=clientAuth",)


def issue(home, issuer=None, extensions=NODE, *, key=EC, days=90):
    """Have openssl make a TLS directory for the name `home.name`, trusting `issuer`."""
    home.mkdir(parents=True, exist_ok=True)
    command = ["openssl", "req", "-x509", "-config", os.devnull, "-nodes", "-newkey", *key]
    command += ["-days", str(days), "-subj", f"/CN={home.name}"]
    command += ["-keyout", home / "tls.key", "-out", home / "tls.crt"]
    for each in ("subjectKeyIdentifier=hash", *extensions):
        command += ["-addext", each]
    if issuer:
        command += ["-CA", issuer / "tls.crt", "-CAkey", issuer / "tls.key"]
        shutil.copy(issuer / "tls.crt", home / "ca.crt")
    subprocess.run(command, check=True, capture_output=True, timeout=60)
    return home


def bundle(target, *homes):
    target.write_text("".join((home / "tls.crt").read_text() for home in homes))


@contextmanager
def serving(tls, **more) -> Iterator[dynakv.Node]:
    config = dynakv.NodeConfig(
        name="n1", storage="memory", n=1, r=1, w=1, tls=tls, log_level="warning", **more
    )
    with dynakv.Node(config) as node:
        node.bootstrap()
        node.wait_ready()
        yield node


def round_trip(node, tls):
    with dynakv.connect(node.address, tls=tls) as kv:
        kv.put("k", b"v", overwrite=True)
        assert kv.get("k").value == b"v"


def refusal(node, tls, **more):
    """Return the error of a client, once it has had time to learn the cause."""
    for timeout in (0.1, 1, 10):
        with pytest.raises(dynakv.NoNodesAvailable) as raised:
            dynakv.connect(node.address, tls=tls, connect_timeout=timeout, **more)
        if "certificate" in str(raised.value):
            break
    return str(raised.value)


def load_as_client(tls):
    """Connect to a port that is reserved, but does not listen."""
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        dynakv.connect(f"127.0.0.1:{reserved.getsockname()[1]}", tls=tls)


def days_left(node):
    return round((node.status().counters["node.certificate_expiry"] - time.time()) / 86400)


@pytest.fixture(scope="module")
def root(tmp_path_factory):
    return issue(tmp_path_factory.mktemp("ca") / "root", None, CA)


@pytest.fixture(scope="module")
def middle(root):
    return issue(root.parent / "middle", root, CA)


@pytest.fixture(scope="module")
def alice(root):
    return issue(root.parent / "alice", root, CLIENT)


@pytest.fixture(scope="module")
def other_keys(root):
    keys = {"RSA": ("rsa:2048",), "ED25519": ("ed25519",), "EC": EC}
    return {name: issue(root.parent / name / "n1", root, key=key) for name, key in keys.items()}


# ------------------------------------------------------------------ files that do not fit


def test_rsa_and_ed25519_keys_work(other_keys):
    with serving(other_keys["RSA"]) as node:
        round_trip(node, other_keys["ED25519"])


@pytest.mark.parametrize(
    ("key", "certificate"), [("RSA", "EC"), ("ED25519", "EC"), ("EC", "RSA"), ("EC", "EC")]
)
def test_a_key_of_another_certificate_is_refused(key, certificate, other_keys, alice, tmp_path):
    home = shutil.copytree(other_keys[certificate], tmp_path / "n1")
    shutil.copy((alice if key == "EC" else other_keys[key]) / "tls.key", home)
    cause = rf"tls.key: the private key \({key}\) does not match .* \({certificate}\)"
    with pytest.raises(dynakv.ConfigError, match=cause):
        load_as_client(home)
    with pytest.raises(dynakv.ConfigError, match=cause), serving(home):
        pass


def test_a_key_that_tls_cannot_use_is_refused(root, tmp_path):
    home = issue(tmp_path / "n1", root, key=("ec", "-pkeyopt", "ec_paramgen_curve:secp256k1"))
    with pytest.raises(dynakv.ConfigError, match=r"does not work with TLS 1\.3"):
        load_as_client(home)


def test_unreadable_files_are_refused_with_the_cause(alice, tmp_path):
    def converted(*command):
        return subprocess.run(["openssl", *command], check=True, capture_output=True).stdout

    key, certificate = alice / "tls.key", alice / "tls.crt"
    for number, (file, content, cause) in enumerate(
        [
            (
                "tls.key",
                converted("pkey", "-in", key, "-aes256", "-passout", "pass:1234"),
                "passph",
            ),
            ("tls.key", certificate.read_bytes(), "no private key"),
            ("tls.crt", converted("x509", "-in", certificate, "-outform", "DER"), "PEM format"),
            ("tls.crt", certificate.read_bytes() + certificate.read_bytes()[:200], "malformed"),
            ("ca.crt", b"", "no certificate"),
        ]
    ):
        home = shutil.copytree(alice, tmp_path / str(number))
        (home / file).write_bytes(content)
        with pytest.raises(dynakv.ConfigError, match=f"{file}: .*{cause}"):
            load_as_client(home)


def test_a_renewal_to_another_algorithm_keeps_the_old_pair_until_both_files_are_there(
    root, other_keys, alice, tmp_path, capfd
):
    home = issue(tmp_path / "n1", root, days=20)
    with serving(home) as node:
        shutil.copy(other_keys["RSA"] / "tls.key", home)
        round_trip(node, alice)
        assert days_left(node) == 20
        shutil.copy(other_keys["RSA"] / "tls.crt", home)
        round_trip(node, alice)
        assert days_left(node) == 90
    assert capfd.readouterr().err.count("the old certificates stay in use") == 1


@pytest.mark.parametrize(
    ("name", "extensions", "cause"),
    [
        ("n2", NODE, "not for a node named n1"),
        ("n1", (), "serverAuth"),
        ("n1", ("extendedKeyUsage=serverAuth",), "clientAuth"),
    ],
)
def test_a_renewal_that_peers_would_reject_is_not_used(
    name, extensions, cause, root, alice, tmp_path, capfd
):
    home = issue(tmp_path / "n1", root, days=20)
    with serving(home) as node:
        shutil.copytree(issue(tmp_path / "new" / name, root, extensions), home, dirs_exist_ok=True)
        round_trip(node, alice)
        assert days_left(node) == 20
    assert cause in capfd.readouterr().err


def test_a_renewal_that_lacks_its_intermediate_ca_waits_for_it(
    root, middle, alice, tmp_path, capfd
):
    home = issue(tmp_path / "n1", root, days=20)
    renewed = issue(tmp_path / "new/n1", middle)
    with serving(home) as node:
        for file in ("tls.crt", "tls.key"):
            shutil.copy(renewed / file, home)
        round_trip(node, alice)
        assert days_left(node) == 20
        bundle(home / "tls.crt", renewed, middle)
        round_trip(node, alice)
        assert days_left(node) == 90
    assert "tls.crt does not chain to a certificate authority" in capfd.readouterr().err


# ------------------------------------------------------------------ chains


def test_an_intermediate_ca_is_trusted_without_its_root_and_siblings(root, middle, tmp_path):
    with serving(issue(tmp_path / "n1", middle)) as node:
        round_trip(node, issue(tmp_path / "bob", middle, CLIENT))
        sibling = issue(tmp_path / "sibling", root, CA)
        for issuer in (root, sibling):
            eve = issue(tmp_path / "eve", issuer, CLIENT)
            bundle(eve / "tls.crt", eve, issuer)
            bundle(eve / "ca.crt", middle)
            assert "unknown certificate authority" in refusal(node, eve)


@pytest.mark.parametrize("first", ["root", "middle", "n1"])
@pytest.mark.parametrize("middle_in", ["tls.crt", "ca.crt"])
def test_the_earliest_expiry_in_the_chain_is_reported(first, middle_in, tmp_path):
    days = {"root": 300, "middle": 200, "n1": 100, first: 9}
    root = issue(tmp_path / "root", None, CA, days=days["root"])
    middle = issue(tmp_path / "middle", root, CA, days=days["middle"])
    home = issue(tmp_path / "n1", middle, days=days["n1"])
    retired = issue(tmp_path / "retired", None, CA, days=1)
    bundle(home / "ca.crt", retired, root, *[middle] * (middle_in == "ca.crt"))
    bundle(home / "tls.crt", home, *[middle] * (middle_in == "tls.crt"))
    with serving(home) as node:
        round_trip(node, home)
        assert days_left(node) == 9
    doctor = pytest.importorskip("dynakv.cli._machine._doctor")
    (finding,) = doctor.check_certificate(str(home))
    assert finding.state == "warn"
    assert ("n1/tls.crt is" if first == "n1" else f'"CN={first}"') in finding.detail


def test_an_expired_ca_is_named(tmp_path):
    home = certify(make_authority(tmp_path, days=-1), "n1", is_node=True)
    with pytest.raises(dynakv.ConfigError, match=r"CA certificate .*ca.crt has expired"):
        load_as_client(home)


# ------------------------------------------------------------------ key usage


def test_a_node_does_not_start_with_a_certificate_without_key_usage(root, tmp_path):
    home = issue(tmp_path / "n1", root, ())
    with pytest.raises(dynakv.ConfigError, match="must list serverAuth"), serving(home):
        pass


def test_a_client_certificate_needs_no_key_usage(root, tmp_path):
    with serving(issue(tmp_path / "n1", root)) as node:
        round_trip(node, issue(tmp_path / "reports", root, ()))


@pytest.mark.parametrize("extensions", [(), ("extendedKeyUsage=anyExtendedKeyUsage",), CLIENT])
def test_no_password_is_sent_to_a_server_without_server_auth(extensions, root, alice, tmp_path):
    home = issue(tmp_path / "n1", root, extensions)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(home / "tls.crt", home / "tls.key")
    with socket.create_server(("127.0.0.1", 0)) as server, ThreadPoolExecutor(1) as pool:
        server.settimeout(30)
        address = f"127.0.0.1:{server.getsockname()[1]}"
        client = pool.submit(
            dynakv.connect, address, tls=alice, auth=("shop", "secret"), connect_timeout=0.5
        )
        with server.accept()[0] as plain, pytest.raises(ssl.SSLError, match="UNSUPPORTED_CERT"):
            context.wrap_socket(plain, server_side=True).close()
        assert isinstance(client.exception(), dynakv.NoNodesAvailable)


@pytest.mark.parametrize(
    ("extensions", "cause"),
    [
        (("extendedKeyUsage=serverAuth",), "must list clientAuth"),
        (("subjectAltName=DNS:*.example", *NODE), "wildcards do not match"),
    ],
)
def test_a_node_that_peers_would_reject_says_why(extensions, cause, root, tmp_path, capfd):
    home = issue(tmp_path / ("store" if "wildcards" in cause else "n1"), root, extensions)
    with serving(home) as node, pytest.raises(dynakv.RequestTimeout, match=cause):
        node.wait_ready(0.01, 1)
    assert cause in capfd.readouterr().err


# ------------------------------------------------------------------ failed handshakes


def test_both_sides_name_the_cause_and_the_log_is_rate_limited(root, tmp_path, capfd, wait_until):
    stranger = issue(tmp_path / "stranger", issue(tmp_path / "foreign", None, CA), CLIENT)
    server_only = issue(tmp_path / "bob", root, ("extendedKeyUsage=serverAuth",))
    with serving(issue(tmp_path / "n1", root)) as node:
        assert '"CN=n1", issued by "CN=root", does not chain' in refusal(node, stranger)
        bundle(stranger / "ca.crt", root)
        assert "unknown certificate authority" in refusal(node, stranger)
        for _ in range(3):
            assert "must list clientAuth" in refusal(node, server_only)
        wait_until(lambda: node.status().counters["node.handshakes_failed"] >= 5)
    log = capfd.readouterr().err
    assert log.count("handshake from 127.0.0.1:") == 3, log
    assert '"CN=stranger", issued by "CN=foreign", does not chain' in log
    assert log.count('"CN=bob" is not valid for this purpose') == 1


def test_a_connected_client_names_the_cause_when_it_cannot_reconnect(
    root, middle, alice, tmp_path, free_ports, wait_until
):
    listen = f"127.0.0.1:{free_ports(1)[0]}"
    home = issue(tmp_path / "n1", root)
    with serving(home, listen=listen):
        kv = dynakv.connect(listen, tls=alice)
    bundle(home / "ca.crt", middle)

    def names_the_cause():
        with pytest.raises(dynakv.DynakvError) as raised:
            kv.get("k", timeout=0.1)
        return "unknown certificate authority" in str(raised.value)

    with kv, serving(home, listen=listen):
        wait_until(names_the_cause)


# ------------------------------------------------------------------ dynakv certs


def certs(*arguments):
    testing = pytest.importorskip("typer.testing")
    from dynakv.cli._app import app

    return testing.CliRunner().invoke(app, ["certs", *map(str, arguments)])


def test_https_clients_verify_a_node_by_its_hosts(tmp_path):
    certs("init", tmp_path)
    hosts = ["localhost", "*.db.example", "127.0.0.1", "::1"]
    made = certs("node", tmp_path, "n1", *(f"--host={host}" for host in hosts))
    assert "hosts " + ", ".join(hosts) in " ".join(made.stdout.split()), made.output
    assert certs("node", tmp_path, "n1").exit_code == 0  # a renewal keeps them
    home = tmp_path / "n1"
    context = ssl.create_default_context(cafile=home / "ca.crt")
    context.load_cert_chain(home / "tls.crt", home / "tls.key")
    with serving(home, http="127.0.0.1:0") as node:
        port = int(node.http_address.rpartition(":")[2])

        def status(host):
            plain = socket.create_connection(("127.0.0.1", port), timeout=10)
            with closing(http.client.HTTPConnection(host, port)) as connection:
                connection.sock = context.wrap_socket(plain, server_hostname=host)
                connection.request("GET", "/metrics")
                return connection.getresponse().status

        for host in ("n1", "localhost", "a.db.example", "127.0.0.1", "::1"):
            assert status(host) == 200
        with pytest.raises(ssl.SSLCertVerificationError):
            status("127.0.0.2")
        round_trip(node, home)
    certs("node", tmp_path, "n1", "--host", "[::1]")
    assert hosts_of(home) == ["::1"]


@pytest.mark.parametrize(
    "host",
    ["", "a,DNS:b", "db:7480", "https://db", "10.0.0.256", "a..b", "-a", "a.*", "é", "x" * 64],
)
def test_a_bad_host_is_refused_and_nothing_is_written(host, tmp_path):
    with pytest.raises(dynakv.ConfigError, match="neither a host name nor an IP address"):
        certify(make_authority(tmp_path), "n1", is_node=True, hosts=["db", host])
    assert not (tmp_path / "n1").exists()


def test_certs_signs_with_an_own_intermediate_ca_and_reports_its_expiry(root, tmp_path):
    own = issue(tmp_path / "own", root, CA, key=("ed25519",), days=30)
    (own / "tls.crt").replace(own / "ca.crt")
    (own / "tls.key").replace(own / "ca.key")
    made = certs("node", own, "n1")
    assert "valid for 30 days" in " ".join(made.stdout.split()), made.output
    assert "CN=own" in _core.first_certificate_to_expire(bytes(own / "n1"))
    with serving(own / "n1") as node:
        round_trip(node, certify(own, "bob", is_node=False))
