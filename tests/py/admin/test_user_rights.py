"""Granting and revoking rights, logins, and the last admin."""

from __future__ import annotations

import asyncio
import json

import dynakv
import pytest
from dynakv._server.certificates import certify

from tests.batches import outcomes_of


@pytest.fixture
def guarded():
    with dynakv.LocalCluster(1, storage="memory", tls=True) as running:
        running.client().admin.grant("client", "admin")
        yield running


@pytest.fixture
def admin(guarded):
    return guarded.client().admin


def connect_as(cluster, user):
    certificate = certify(cluster.data_dir / "certificates", user, is_node=False)
    return dynakv.connect(cluster.addresses, tls=certificate)


def test_the_last_admin_cannot_be_removed(guarded, admin):
    for remove in (lambda: admin.remove_user("client"), lambda: admin.revoke("client", "admin")):
        with pytest.raises(dynakv.ConfigError, match="last admin"):
            remove()
    with connect_as(guarded, "eve") as eve, pytest.raises(dynakv.AuthError):
        eve.get("k")


def test_an_admin_can_leave_after_another_client_has_added_one(guarded):
    with (
        dynakv.connect(guarded.addresses, tls=guarded.tls) as outdated,
        dynakv.connect(guarded.addresses, tls=guarded.tls) as other,
    ):
        other.admin.grant("alice", "admin")
        outdated.admin.remove_user("client")
        assert list(other.admin.users()) == ["alice"]


def test_a_login_gets_nothing_from_the_certificate_beside_it(guarded, admin):
    admin.grant("shop", "write", buckets="cart*")
    login = ("shop", admin.new_password("shop"))
    with dynakv.connect(guarded.addresses, tls=guarded.tls, auth=login) as shop:
        shop.bucket("carts").put("k", b"v")
        for denied in (lambda: shop.get("k"), lambda: shop.admin.grant("shop", "admin")):
            with pytest.raises(dynakv.AuthError, match="shop may not"):
                denied()


def test_each_key_of_a_batch_gets_the_auth_error(guarded, admin):
    admin.grant("shop", "read", buckets="carts")
    keys = [f"k{number}" for number in range(300)]
    with connect_as(guarded, "shop") as shop:
        found = outcomes_of(shop.bucket("salaries").get_many, keys)
        assert len(found) == len(keys)
        assert {type(each) for each in found.values()} == {dynakv.AuthError}
        assert not any(each.exists for each in shop.bucket("carts").get_many(keys).values())


def test_revoke_removes_one_right_also_on_open_connections(guarded, admin):
    for right, buckets in [("read", "*"), ("write", "cart*"), ("write", "carol"), ("write", "log")]:
        admin.grant("shop", right, buckets=buckets)
    login = ("shop", admin.new_password("shop"))
    with dynakv.connect(guarded.addresses, tls=guarded.tls, auth=login) as shop:
        shop.bucket("carts").put("k", b"v")
        admin.revoke("shop", "write", buckets="car*")
        assert admin.users()["shop"] == (("read", "*"), ("write", "log"))
        with pytest.raises(dynakv.AuthError):
            shop.bucket("carts").put("k", b"w")
        assert shop.bucket("carts").get("k").value == b"v"
    admin.revoke("shop", "write")
    admin.revoke("shop", "read")
    assert "shop" not in admin.users()


@pytest.mark.parametrize(
    ("user", "right", "buckets", "cause"),
    [
        ("shpo", "write", "*", "no user 'shpo'"),
        ("shop", "read", "*", r"its grants are: write on cart\*"),
        ("shop", "write", "carts", r"its grants are: write on cart\*"),
        ("shop", "own", "*", "not a valid right"),
        ("shop", "write", 7, "bucket"),
    ],
)
def test_a_revoke_without_effect_is_an_error(user, right, buckets, cause, admin):
    version = admin.grant("shop", "write", buckets="cart*").version
    with pytest.raises(dynakv.ConfigError, match=cause):
        admin.revoke(user, right, buckets=buckets)
    assert admin.layout().version == version


def test_revoke_with_asyncio(guarded, admin):
    admin.grant("shop", "write")

    async def revoke():
        async with await dynakv.connect_async(guarded.addresses, tls=guarded.tls) as kv:
            await kv.admin.revoke("shop", "write")

    asyncio.run(revoke())
    assert list(admin.users()) == ["client"]


def test_the_commands_print_what_a_user_really_has(guarded):
    testing = pytest.importorskip("typer.testing")
    from dynakv.cli._app import app

    def user(*words, code=0):
        command = ["--tls", guarded.tls, "user", *words, "--at", guarded.addresses[0]]
        result = testing.CliRunner().invoke(app, command)
        assert result.exit_code == code, result.output
        return result.stdout.strip()

    assert user("grant", "shop", "write") == "shop has: write on all buckets"
    assert user("grant", "shop", "read") == "shop has: write on all buckets, read on all buckets"
    left = json.loads(user("revoke", "shop", "write", "--json"))["grants"]
    assert left == [{"right": "read", "buckets": "*"}]
    user("revoke", "shop", "write", code=2)
    assert "removed" in user("revoke", "shop", "read")
    assert user("remove", "shpo") == "there is no user shpo; nothing was changed"
    user("remove", "client", code=2)
