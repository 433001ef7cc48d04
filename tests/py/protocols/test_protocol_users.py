"""TLS, users and bucket rights on the Redis protocol and the HTTP API."""

import shlex
import ssl

import dynakv
import pytest

from tests.resp_client import RespClient, host_and_port

redis = pytest.importorskip("redis")
httpx = pytest.importorskip("httpx")


@pytest.fixture(scope="module")
def guarded():
    with dynakv.LocalCluster(
        1, storage="memory", tls=True, resp=True, resp_consistency="eventual", http_api=True
    ) as cluster:
        admin = cluster.client().admin
        admin.grant("client", "admin")
        admin.grant("shop", "write", buckets="db0")
        admin.grant("shop", "read", buckets="db1")
        yield cluster, admin, admin.new_password("shop")


def connect(cluster, **arguments):
    host, port = host_and_port(cluster.resp_addresses[0])
    tls = {"ssl": True, "ssl_ca_certs": f"{cluster.tls}/ca.crt", "ssl_check_hostname": False}
    return redis.Redis(host, port, retry=None, **tls, **arguments)


@pytest.mark.parametrize("protocol", [2, 3])
def test_a_redis_user_has_only_its_rights(guarded, protocol):
    cluster, _, password = guarded
    with connect(cluster, username="shop", password=password, protocol=protocol) as client:
        assert client.set("k", "v")
        with pytest.raises(redis.exceptions.NoPermissionError, match="db1"):
            client.copy("k", "k", destination_db=1)
        with pytest.raises(redis.exceptions.NoPermissionError):
            client.client_list()
    with connect(cluster, username="shop", password=password, db=1, protocol=protocol) as client:
        assert client.get("k") is None
        for denied in (lambda: client.set("k", "v"), client.flushall):
            with pytest.raises(redis.exceptions.NoPermissionError):
                denied()
    assert "db1" not in cluster.layout().buckets
    for login in ({}, {"username": "shop", "password": "wrong"}):
        with (
            connect(cluster, protocol=protocol, **login) as it,
            pytest.raises(redis.AuthenticationError),
        ):
            it.get("k")


@pytest.mark.parametrize("protocol", [2, 3])
def test_a_sentinel_takes_the_same_tls_and_password(guarded, protocol):
    cluster, _, password = guarded
    options = {"ssl": True, "ssl_ca_certs": f"{cluster.tls}/ca.crt", "ssl_check_hostname": False}
    options |= {"username": "shop", "password": password, "protocol": protocol}
    sentinel = redis.Sentinel(
        [host_and_port(cluster.resp_addresses[0])], sentinel_kwargs=options, **options
    )
    with sentinel.sentinels[0], sentinel.master_for("mymaster") as client:
        assert client.set("k", "v")
    with connect(cluster, protocol=2) as anonymous, pytest.raises(redis.AuthenticationError):
        anonymous.sentinel_masters()


def test_hot_and_slow_keys_are_shown_only_to_their_readers(guarded):
    cluster, admin, password = guarded
    admin.grant("payroll", "script", buckets="db7")
    admin.create_bucket("db7", conflict="strong", single_partition=True)
    logins = {"payroll": admin.new_password("payroll"), "shop": password}
    with connect(cluster, username="payroll", password=logins["payroll"], db=7) as payroll:
        for user, secret in logins.items():
            payroll.eval("for i = 1, 2e7 do end", 1, "salary:ann")
            with (
                connect(cluster, username=user, password=secret) as client,
                dynakv.connect(cluster.addresses, tls=cluster.tls, auth=(user, secret)) as kv,
            ):
                activity = kv.admin.activity(timeout=30)
                shown = (
                    "salary" in str(client.slowlog_get()),
                    "salary" in str(activity),
                    bool(activity.databases),
                )
            assert set(shown) == {user == "payroll"}
    admin.drop_bucket("db7")


def test_scripts_need_their_own_right(guarded):
    cluster, admin, password = guarded
    with connect(cluster, username="shop", password=password) as client:
        for denied in (lambda: client.eval("return 1", 0), lambda: client.script_load("return 1")):
            with pytest.raises(redis.exceptions.NoPermissionError, match="grant shop script"):
                denied()
    admin.grant("worker", "script", buckets="db0")
    with connect(cluster, username="worker", password=admin.new_password("worker")) as client:
        assert client.eval("return redis.call('incr', KEYS[1])", 1, "scripted") == 1
        for denied in (client.script_flush, client.client_list):
            with pytest.raises(redis.exceptions.NoPermissionError):
                denied()


@pytest.mark.parametrize(
    ("right", "denied"),
    [
        (
            "write",
            [
                "CLIENT UNBLOCK 1",
                "CLIENT KILL ID 1",
                "CONFIG RESETSTAT",
                "SLOWLOG RESET",
                "PUBSUB SHARDCHANNELS",
            ],
        ),
        ("read", ["SPUBLISH news x", "SCRIPT KILL"]),
        (None, ["SUBSCRIBE news", "PSUBSCRIBE *", "SSUBSCRIBE news", "PUBSUB NUMPAT"]),
    ],
)
def test_commands_without_keys_need_their_rights(guarded, right, denied):
    cluster, _, password = guarded
    database = {"write": 0, "read": 1, None: 2}[right]
    with connect(cluster, username="shop", password=password, db=database) as client:
        assert client.execute_command("SLOWLOG", "LEN") >= 0
        for command in denied:
            with pytest.raises(redis.exceptions.NoPermissionError):
                client.execute_command(*command.split())


def test_flushall_deletes_nothing_if_a_forbidden_database_appears_before_exec():
    with dynakv.LocalCluster(
        1, storage="memory", tls=True, resp=True, resp_consistency="strong"
    ) as cluster:
        admin = cluster.client().admin
        admin.grant("client", "admin")
        admin.grant("shop", "write", buckets="db0")
        files = {"ssl_certfile": f"{cluster.tls}/tls.crt", "ssl_keyfile": f"{cluster.tls}/tls.key"}
        login = {"username": "shop", "password": admin.new_password("shop")}
        with (
            connect(cluster, single_connection_client=True, **login) as shop,
            connect(cluster, db=1, **files) as other,
        ):
            shop.set("k", "v")
            shop.execute_command("MULTI")
            shop.execute_command("FLUSHALL")
            other.set("k", "v")
            (reply,) = shop.execute_command("EXEC")
            assert isinstance(reply, redis.exceptions.NoPermissionError)
            assert shop.get("k") == other.get("k") == b"v"


def test_a_missing_right_fails_the_whole_transaction(guarded):
    cluster, _, password = guarded
    with connect(cluster, username="shop", password=password) as client:
        with pytest.raises(redis.exceptions.NoPermissionError):
            client.pipeline().set("partial", 1).eval("return 1", 0).execute()
        assert client.get("partial") is None


def test_a_message_reaches_only_readers_of_the_publishers_database(guarded):
    cluster, _, password = guarded
    files = {"ssl_certfile": f"{cluster.tls}/tls.crt", "ssl_keyfile": f"{cluster.tls}/tls.key"}
    with (
        connect(cluster, username="shop", password=password, db=1) as shop,
        shop.pubsub() as subscriber,
        connect(cluster, **files) as readable,
        connect(cluster, db=7, **files) as private,
    ):
        subscriber.subscribe("news")
        assert subscriber.get_message(timeout=30)["type"] == "subscribe"
        assert (private.publish("news", "secret"), readable.publish("news", "open")) == (0, 1)
        assert subscriber.get_message(timeout=30)["data"] == b"open"
        for denied in (lambda: shop.publish("news", "x"), shop.pubsub_channels):
            with pytest.raises(redis.exceptions.NoPermissionError):
                denied()


def test_a_certificate_is_a_login_and_plain_text_is_refused(guarded):
    cluster = guarded[0]
    files = {"ssl_certfile": f"{cluster.tls}/tls.crt", "ssl_keyfile": f"{cluster.tls}/tls.key"}
    with connect(cluster, db=5, **files) as client:
        assert client.incr("n") == 1
    with RespClient(cluster.resp_addresses[0]) as plain:
        assert plain("GET", "some key") == ("-", b"ERR use TLS")


def test_a_new_password_ends_open_connections(guarded):
    cluster, admin, _ = guarded
    admin.grant("temporary", "read")
    with connect(cluster, username="temporary", password=admin.new_password("temporary")) as client:
        assert client.get("absent") is None
        admin.new_password("temporary")
        with pytest.raises(redis.ConnectionError):
            client.get("absent")


@pytest.mark.parametrize(
    ("user", "bucket"), [("ann", "carts"), ("-o'neil", "my $carts"), ("a b", "-" + "c" * 200)]
)
def test_the_advice_of_a_refusal_grants_only_what_was_refused(guarded, run_cli, user, bucket):
    cluster, admin, _ = guarded
    admin.grant(user, "read", buckets="other")
    with cluster.client(auth=(user, admin.new_password(user))) as kv:
        with pytest.raises(dynakv.AuthError) as refused:
            kv.bucket(bucket).collection("c").put("k", b"v")
        first, second, *rest = shlex.split(str(refused.value).partition("with: dynakv ")[2])
        run_cli("--tls", cluster.tls, first, second, "--at", cluster.addresses[0], *rest)
        assert set(admin.users()[user]) == {("read", "other"), ("write", bucket)}
        for unnameable in ("cart*", "line\nbreak"):
            with pytest.raises(dynakv.AuthError, match="ask an admin"):
                kv.bucket(unnameable).put("k", b"v")


def test_a_reader_is_advised_to_get_the_right_that_a_script_needs(guarded):
    cluster, _, password = guarded
    with (
        connect(cluster, username="shop", password=password, db=1) as client,
        pytest.raises(redis.exceptions.NoPermissionError, match=r"shop script --buckets db1$"),
    ):
        client.eval("return 1", 0)


def test_an_http_user_has_only_its_rights(guarded):
    cluster, _, password = guarded
    trust = ssl.create_default_context(cafile=f"{cluster.tls}/ca.crt")
    trust.check_hostname = False
    base = f"https://{cluster.http_addresses[0]}/v1"
    with httpx.Client(base_url=base, verify=trust, trust_env=False) as api:
        assert api.get("/buckets/db1/keys/k").status_code == 401
        failures = cluster.nodes[0].status().counters["node.logins_failed"]
        assert api.get("/buckets/db1/keys/k", auth=("shop", "wrong")).status_code == 401
        assert cluster.nodes[0].status().counters["node.logins_failed"] == failures + 1
        api.auth = ("shop", password)
        assert api.get("/buckets/db1/keys/k").status_code == 404
        assert api.get("/buckets/db1/collections/p/items").status_code == 200
        assert api.put("/buckets/db1/keys/k").status_code == 403
        assert api.delete("/buckets/db1/collections/p/items").status_code == 403
        assert api.get("/buckets/b/collections").status_code == 403
        for path in ("", "/b/keys", "/b/keys/k", "/b/sets/k", "/b/collections/p/items"):
            assert api.get(f"/buckets{path}").status_code == 403
        operations = [{"op": "get", "bucket": name, "key": "k"} for name in ("db1", "b")]
        results = api.post("/batch", json={"operations": operations}).json()["results"]
        assert [each["status"] for each in results] == [404, 403]


def test_an_application_needs_no_admin_right_for_a_bucket_that_exists(guarded):
    cluster, admin, password = guarded
    admin.create_bucket("db0", conflict="crdt", exist_ok=True)
    with cluster.client(auth=("shop", password)) as kv:
        kv.admin.create_bucket("db0", conflict="crdt", exist_ok=True)
        with pytest.raises(dynakv.AuthError):
            kv.admin.create_bucket("other", exist_ok=True)
