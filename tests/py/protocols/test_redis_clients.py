"""Unmodified clients, tools and frameworks of Redis work."""

import asyncio
import importlib.util
import re
import subprocess
from pathlib import Path

import dynakv
import pytest

from tests.resp_client import encode, host_and_port

redis = pytest.importorskip("redis")
ROOT = Path(__file__).resolve().parents[3]


@pytest.mark.parametrize("protocol", [2, 3])
def test_redis_py(redis_url, protocol):
    with redis.Redis.from_url(f"{redis_url}/2", protocol=protocol, client_name="app") as client:
        assert client.set("k", "v", ex=60)
        assert client.pipeline().incr("n").hset("h", "f", 1).sadd("s", "m").execute() == [1, 1, 1]
        assert (client.hgetall("h"), set(client.smembers("s"))) == ({b"f": b"1"}, {b"m"})
        assert sorted(client.scan_iter(count=1)) == [b"h", b"k", b"n", b"s"]
        assert client.info()["redis_mode"] == "standalone"
        assert client.client_info()["name"] == "app"
        assert client.command()["get"]["arity"] == 2
        assert client.slowlog_len() >= len(client.slowlog_get())
        with pytest.raises(redis.ResponseError, match="WRONGTYPE"):
            client.incr("h")


@pytest.mark.parametrize("protocol", [2, 3])
def test_redis_py_with_asyncio(redis_url, protocol):
    async def count():
        async with redis.asyncio.from_url(redis_url, protocol=protocol) as client:
            return await asyncio.gather(*(client.incr("n") for _ in range(20)))

    assert sorted(asyncio.run(count())) == list(range(1, 21))


@pytest.mark.slow
def test_redis_cli_and_redis_benchmark(served, resp, program):
    def run(name, *words, stdin=b""):
        command = [program(name), "-p", str(host_and_port(served.resp_addresses[0])[1]), *words]
        return subprocess.run(command, input=stdin, capture_output=True, timeout=120, check=True)

    load = b"".join(encode("SET", f"k{i}", "v" * i) for i in range(300))
    assert b"errors: 0, replies: 300" in run("redis-cli", "--pipe", stdin=load).stdout
    assert len(set(run("redis-cli", "--scan", "--pattern", "k1*").stdout.split())) == 111
    assert re.search(rb"Biggest string found .*k299.* 299", run("redis-cli", "--bigkeys").stdout)
    tests = "ping,set,get,incr,sadd,hset,spop,mset"
    report = run("redis-benchmark", "-n", "200", "-c", "4", "-r", "50", "-t", tests, "--csv")
    assert (len(report.stdout.splitlines()), report.stderr) == (10, b"")


@pytest.mark.slow
def test_django_caches_and_keeps_sessions(redis_url, run_python):
    pytest.importorskip("django")
    done = run_python(f"""
import django
from django.conf import settings
backend = {{"BACKEND": "django.core.cache.backends.redis.RedisCache", "LOCATION": "{redis_url}"}}
settings.configure(SECRET_KEY="test", CACHES={{"default": backend}})
django.setup()
from django.contrib.sessions.backends.cache import SessionStore
from django.core.cache import cache

cache.set_many({{"a": 1, "b": [2]}}, timeout=60)
assert (cache.add("a", 5), cache.incr("a"), cache.touch("b", None)) == (False, 2, True)
assert cache.get_many(["a", "b", "c"]) == {{"a": 2, "b": [2]}}
session = SessionStore()
session["user"] = "ann"
session.save()
session.cycle_key()
session.save()
assert SessionStore(session.session_key)["user"] == "ann"
cache.clear()
assert "a" not in cache
""")
    assert done.returncode == 0, done.stderr


@pytest.mark.extended
def test_flask_sessions_survive_the_kill_of_each_node():
    pytest.importorskip("flask_session")
    spec = importlib.util.spec_from_file_location("example", ROOT / "examples/flask_sessions.py")
    example = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(example)
    with dynakv.LocalCluster(3, mode="process", resp=True, resp_consistency="eventual") as cluster:
        app = example.make_app(cluster.resp_addresses)
        browser = app.test_client()
        assert browser.get("/").json == {"yours": 1, "all": 1}
        for victim in range(3):
            cluster.kill(victim)
            assert browser.get("/").json == {"yours": victim + 2, "all": victim + 2}
            cluster.restart(victim)
        app.config["SESSION_REDIS"].connection_pool.disconnect()
