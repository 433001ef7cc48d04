"""Calls that users of other stores try first: each works, warns, or shows the right call."""

import asyncio
import traceback

import dynakv
import pytest


@pytest.mark.parametrize(
    ("guess", "advice"),
    [
        (lambda kv: kv.set("k", b"v"), r"put\(key, value"),
        (lambda kv: kv.set("k", value=b"v", ex=5), "ttl="),
        (lambda kv: kv.get("k", None), r"get_value\(key, default\)"),
        (lambda kv: kv.get("k", default=b""), "get_value"),
        (lambda kv: kv.ping(), r"call get\("),
        (lambda kv: kv.bucket("b").keys(), r"scan\(prefix\)"),
        (lambda kv: type(kv)("localhost"), "dynakv.connect"),
        (lambda kv: kv.lock("l").acquire(blocking=False), "wait=0"),
        (lambda _: dynakv.connect(host="localhost"), "HOST:PORT"),
    ],
)
def test_an_error_shows_the_right_call(cluster, kv, guess, advice):
    async def main():
        async with cluster.client_async() as client:
            await guess(client)

    for attempt in lambda: guess(kv), lambda: asyncio.run(main()):
        with pytest.raises((TypeError, AttributeError), match=advice):
            attempt()


def test_a_program_can_still_add_a_missing_method(kv):
    assert not hasattr(kv, "ping")
    kv.ping = lambda: "pong"
    assert kv.ping() == "pong"


def test_connect_takes_request_options(cluster, key):
    with dynakv.connect(cluster.addresses, timeout=1e-9, read_repair="off", r=1) as kv:
        with pytest.raises(dynakv.RequestTimeout):
            kv.get(key)
        assert len(kv.get(key, timeout=20).answered) == 1


def test_a_result_is_true_if_it_exists(kv, key):
    assert not kv.get(key)
    kv.put(key, b"")
    assert kv.get(key)
    kv.delete(key)
    assert not kv.get(key)


@pytest.mark.parametrize("after", ["", b""])
def test_an_empty_cursor_is_the_beginning(kv, key, after):
    bucket, names = kv.bucket(key), [b"%d" % number for number in range(10)]
    for keys in bucket, bucket.collection("c"):
        keys.put_many(dict.fromkeys(names, b""))
        assert sorted(each.key for each in keys.scan(after=after)) == names
    assert [each.key for each in keys.range(after=after, reverse=True)] == names[::-1]


@pytest.mark.parametrize(
    "form", ["dynakv://{}/staging", "dynakv://{}/0?r=1", "dynakv://{}#staging", "{}/0", "db/test"]
)
def test_the_path_of_a_url_is_refused(cluster, form):
    dynakv.connect(f"dynakv://{cluster.addresses[0]}/").close()
    with pytest.raises(dynakv.ConfigError, match="a path"):
        dynakv.connect(form.format(cluster.addresses[0]))


@pytest.mark.parametrize(
    "password", ["hunter2", "hunter2,/?#@[hunter2", "hunter2\ud800"], ids=ascii
)
@pytest.mark.parametrize(
    "form",
    ["dynakv://u:{}@{}", "dynakv://u:{}@{}?timeout=x", "dynakv://:{}@{}", "redis://u:{}@{}"],
)
def test_no_error_repeats_a_password(cluster, form, password):
    url = form.format(password, cluster.addresses[0])
    for given in url, [url]:
        with pytest.raises(dynakv.ConfigError) as caught:
            dynakv.connect(given)
        assert "hunter2" not in "".join(traceback.format_exception(caught.value))


def test_a_url_logs_in():
    with dynakv.LocalCluster(1, storage="memory", tls=True) as cluster:
        admin = cluster.client().admin
        admin.grant("client", "admin")
        admin.grant("shop", "read")
        password = "".join(f"%{ord(each):02x}" for each in admin.new_password("shop"))
        with dynakv.connect(
            f"dynakv://shop:{password}@{cluster.addresses[0]}", tls=cluster.tls
        ) as kv:
            assert not kv.get("k").exists
            with pytest.raises(dynakv.AuthError):
                kv.put("k", b"v")
