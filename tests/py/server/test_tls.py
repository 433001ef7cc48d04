"""A cluster behind TLS: who is let in, and the certificates that `dynakv certs` makes."""

from __future__ import annotations

import asyncio
import json
import os
import re
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import dynakv
import pytest
from dynakv._server.certificates import certify, make_authority

from tests.batches import outcomes_of


@pytest.fixture(scope="module")
def guarded() -> Iterator[dynakv.LocalCluster]:
    with dynakv.LocalCluster(3, storage="memory", tls=True) as running:
        yield running


def test_a_guarded_cluster_is_used_like_any_other(guarded: dynakv.LocalCluster) -> None:
    with guarded.client() as kv:
        kv.put("cart", b"milk" * 100_000)
        assert kv.get("cart").value == b"milk" * 100_000

    async def read() -> bytes | None:
        async with await dynakv.connect_async(guarded.addresses, tls=guarded.tls) as kv:
            return (await kv.get("cart")).value

    assert asyncio.run(read()) == b"milk" * 100_000


def test_who_has_no_certificate_of_the_authority_is_told_so(
    guarded: dynakv.LocalCluster, tmp_path: Path
) -> None:
    with pytest.raises(dynakv.AuthError, match="requires TLS; connect with tls="):
        dynakv.connect(guarded.addresses, connect_timeout=1)
    stranger = certify(make_authority(tmp_path / "other"), "mallory", is_node=False)
    with pytest.raises(dynakv.NoNodesAvailable, match="certificate"):
        dynakv.connect(guarded.addresses, connect_timeout=1, tls=stranger)


def test_a_kept_cluster_keeps_its_authority(tmp_path: Path) -> None:
    with dynakv.LocalCluster(1, data_dir=tmp_path, tls=True, mode="process") as first:
        first.client().put("k", b"v")
        certificate = first.tls
    with dynakv.LocalCluster(1, data_dir=tmp_path, tls=True) as second:
        assert certificate is not None
        assert dynakv.connect(second.addresses, tls=certificate).get("k").value == b"v"


@pytest.mark.parametrize("tls", ["nowhere", 7])
def test_a_certificate_that_cannot_be_used_is_refused(tls: Any, tmp_path: Path) -> None:
    given = tmp_path / tls if isinstance(tls, str) else tls
    with pytest.raises(dynakv.ConfigError, match="tls"):
        dynakv.connect("127.0.0.1:1", tls=given)
    with pytest.raises(dynakv.ConfigError, match="tls"):
        dynakv.Node(dynakv.NodeConfig(storage="memory", tls=given)).start()


def test_a_cluster_never_leaves_out_a_certificate_that_it_was_given(tmp_path: Path) -> None:
    given = dynakv.NodeConfig(storage="memory", tls=tmp_path)
    with pytest.raises(dynakv.ConfigError, match="tls=True"):
        dynakv.LocalCluster(3, config=given)
    with pytest.raises(dynakv.ArgumentTypeError, match="use True"):
        dynakv.LocalCluster(3, storage="memory", tls=str(tmp_path))  # type: ignore[arg-type]


def test_doctor_looks_at_a_certificate(tmp_path: Path) -> None:
    doctor = pytest.importorskip("dynakv.cli._machine._doctor")
    authority = make_authority(tmp_path / "ca")

    def state(directory: Path) -> str:
        found = doctor.examine(tmp_path, "127.0.0.1:0", str(directory))
        return str({each.name: each.state for each in found}["certificate"])

    assert state(Path(certify(authority, "n1", is_node=True))) == "ok"
    assert state(Path(certify(authority, "n2", is_node=True, days=5))) == "warn"
    assert state(tmp_path / "nowhere") == "fail"


def test_an_authority_is_never_replaced(tmp_path: Path) -> None:
    authority = make_authority(tmp_path / "ca")
    before = (authority / "ca.key").read_text()
    with pytest.raises(dynakv.ConfigError, match="already"):
        make_authority(authority)
    assert (authority / "ca.key").read_text() == before
    for path in authority.iterdir():
        assert path.stat().st_mode & 0o077 == 0, path


@pytest.mark.parametrize("name", ["", ".", "..", "a/b", "a b", "a,DNS:b", "x" * 65, "é"])
def test_names_that_cannot_be_certified(name: str, tmp_path: Path) -> None:
    authority = make_authority(tmp_path)
    with pytest.raises(dynakv.ConfigError):
        certify(authority, name, is_node=True)
    assert sorted(os.listdir(authority)) == ["ca.crt", "ca.key"]


def test_from_the_first_certificate_to_a_status(tmp_path: Path) -> None:
    """The commands of the README, with the addresses of this test."""
    testing = pytest.importorskip("typer.testing")
    from dynakv.cli._app import app

    def run(*arguments: str) -> str:
        result = testing.CliRunner().invoke(app, list(arguments))
        assert result.exit_code == 0, result.output
        return str(result.stdout)

    certs = str(tmp_path / "certs")
    assert "ca.key" in run("certs", "init", certs)
    made = json.loads(run("certs", "node", certs, "n1", "--json"))["directories"]
    assert "valid for 9 days" in run("certs", "client", certs, "alice", "--days", "9")
    config = dynakv.NodeConfig(name="n1", storage="memory", n=1, r=1, w=1, tls=made[0])
    with dynakv.Node(config) as node:
        node.bootstrap()
        node.wait_ready()
        shown = run("--tls", f"{certs}/alice", "status", "--at", node.address)
        assert re.search(r"n1\s.*alive|n1\s.*ready", shown), shown


# ------------------------------------------------------------------ users


@pytest.fixture
def shop(tmp_path: Path) -> Iterator[tuple[dynakv.LocalCluster, dynakv.Client]]:
    """Yield a cluster with an admin, and a client that may write carts and read votes."""
    with dynakv.LocalCluster(3, data_dir=tmp_path / "data", tls=True) as running:
        admin = running.client().admin
        admin.grant("client", "admin")
        admin.grant("shop", "write", buckets="cart*")
        admin.grant("shop", "read", buckets="votes")
        authority = tmp_path / "data" / "certificates"
        certificate = certify(authority, "shop", is_node=False)
        with dynakv.connect(running.addresses, tls=certificate) as client:
            yield running, client


def test_users_do_what_was_granted_and_nothing_else(
    shop: tuple[dynakv.LocalCluster, dynakv.Client],
) -> None:
    _, client = shop
    carts = client.bucket("carts")
    carts.put("42", b"milk")
    assert carts["42"] == b"milk"
    assert [found.key for found in carts.scan()] == [b"42"]
    votes = client.bucket("votes")
    assert not votes.get("x").exists
    assert len(client.admin.status()) == 3
    denied = (
        lambda: votes.put("x", b"1"),
        lambda: votes.delete("x"),
        lambda: client.get("k"),
        lambda: list(client.scan()),
        client.buckets,
        lambda: client.admin.grant("shop", "admin"),
        lambda: client.admin.create_bucket("mine", w="all"),
        lambda: client.admin.merkle(7),
    )
    for ask in denied:
        with pytest.raises(dynakv.AuthError, match="an admin can allow it"):
            ask()
    assert all(
        isinstance(each, dynakv.AuthError) for each in outcomes_of(client.admin.backup).values()
    )


def test_rights_outlive_a_restart_and_end_when_they_are_taken_away(
    shop: tuple[dynakv.LocalCluster, dynakv.Client], wait_until: Callable[..., None]
) -> None:
    running, client = shop
    for node in range(3):
        running.restart(node)
    running.wait_until("ready")
    admin = running.client().admin
    assert set(admin.users()) == {"client", "shop"}
    with pytest.raises(dynakv.ConfigError, match="admin"):
        admin.remove_user("client")
    admin.remove_user("shop")

    def is_refused() -> bool:
        try:
            client.bucket("carts").put("42", b"eggs")
        except dynakv.AuthError:
            return True
        return False

    wait_until(is_refused)


@pytest.mark.extended
def test_a_user_with_a_password_needs_no_certificate(
    shop: tuple[dynakv.LocalCluster, dynakv.Client],
    tmp_path: Path,
    wait_until: Callable[..., None],
) -> None:
    running, _ = shop
    assert running.tls is not None
    (tmp_path / "ca.crt").write_bytes((Path(running.tls) / "ca.crt").read_bytes())

    def log_in(user: str, password: str) -> dynakv.Client:
        login = (user, password)
        return dynakv.connect(running.addresses, connect_timeout=2, tls=tmp_path, auth=login)

    with pytest.raises(dynakv.NoNodesAvailable, match="requires a certificate"):
        log_in("shop", "no user has a password yet")
    admin = running.client().admin
    with pytest.raises(dynakv.ConfigError, match="no user eve"):
        admin.new_password("eve")
    password = admin.new_password("shop")
    for user, wrong in (("shop", password[1:]), ("client", password), ("eve", password)):
        with pytest.raises(dynakv.AuthError, match="wrong user or password"):
            log_in(user, wrong)
    with log_in("shop", password) as client:
        client.bucket("carts").put("42", b"milk")
        with pytest.raises(dynakv.AuthError, match="shop may not write"):
            client.bucket("votes").put("x", b"1")
        admin.new_password("shop")

        def is_refused() -> bool:
            try:
                client.bucket("carts").get("42")
            except dynakv.AuthError:
                return True
            return False

        wait_until(is_refused)


@pytest.mark.parametrize(
    "auth", ["shop:secret", ("shop",), ("shop", 7), ("", "x"), ("x" * 256, "")]
)
def test_a_login_is_a_pair_of_texts(auth: Any, tmp_path: Path) -> None:
    with pytest.raises(dynakv.ConfigError, match="auth"):
        dynakv.connect("127.0.0.1:1", tls=tmp_path, auth=auth)


def test_a_password_is_never_sent_in_the_clear(kv: dynakv.Client) -> None:
    with pytest.raises(dynakv.ConfigError, match="only sent over TLS"):
        dynakv.connect("127.0.0.1:1", auth=("shop", "secret"))


def test_users_need_certificates(kv: dynakv.Client) -> None:
    with pytest.raises(dynakv.ConfigError, match="TLS"):
        kv.admin.grant("alice", "admin")
    for user, right, buckets in (("", "admin", "*"), ("a", "own", "*"), ("a", "read", "a*b")):
        with pytest.raises(dynakv.ConfigError):
            kv.admin.grant(user, right, buckets=buckets)  # type: ignore[arg-type]
