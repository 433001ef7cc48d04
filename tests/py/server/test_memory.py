"""The setting memory: how it is read and divided, and that a node stays within it."""

from __future__ import annotations

import json
import os
import pickle
import re
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import dynakv
import pytest
from dynakv._server import memory_limits
from dynakv._server.memory import MIB, divide_memory, parse_memory
from dynakv.cli._machine._doctor import check_memory

from tests.batches import outcomes_of


def config_with(**settings):
    return dynakv.NodeConfig(storage="memory", **settings)


@pytest.mark.parametrize("text", ["4GiB", "4 gib", "4Gi", "4096MiB", " 4.0\xa0GiB ", "4294967296"])
def test_sizes_as_people_write_them(text):
    assert parse_memory(text) == 4 << 30


@pytest.mark.parametrize(
    "wrong",
    ["", "GiB", "-1GiB", "1,5GiB", "50%", "9" * 5000, 0, 4.5, True, 1 << 63],
    ids=lambda it: str(it)[:9],
)
def test_other_values_are_refused(wrong):
    with pytest.raises(dynakv.ConfigError, match=r"^memory is .*4GiB"):
        config_with(memory=wrong)


@pytest.mark.parametrize(
    "settings",
    [{}, {"value_bytes_max": 16 * MIB}, {"shards": 3}, {"in_flight_bytes_max": 512 * MIB}],
)
def test_a_small_budget_names_its_causes_and_the_least_that_works(settings):
    with pytest.raises(dynakv.ConfigError, match=r"memory is '256MiB'.* value_bytes_max") as raised:
        config_with(memory="256MiB", **settings)
    assert all(f"{name} = {value}" in str(raised.value) for name, value in settings.items())
    least = int(re.search(r'at least "(\d+)MiB"', str(raised.value))[1])
    config_with(memory=f"{least}MiB", **settings).for_shards()
    with pytest.raises(dynakv.ConfigError):
        config_with(memory=f"{least - 3}MiB", **settings)


@pytest.mark.parametrize("mib", [512, 1024, 4096, 65536])
def test_the_parts_fit_and_a_large_budget_goes_to_the_caches(mib):
    sizes = divide_memory(mib * MIB, shards=1, value_bytes=8 * MIB, in_flight=None)
    caches = sizes.object_cache_bytes + sizes.version_bytes + sizes.block_cache_bytes
    assert caches + sizes.in_flight_bytes_max + 6 * sizes.memtable_bytes < mib * MIB
    assert caches > 0.8 * (mib - 2000) * MIB


def test_only_an_explicit_setting_outlasts_a_change_of_the_budget():
    assert config_with().in_flight_bytes_max == 512 * MIB
    derived = pickle.loads(pickle.dumps(config_with())).changed(memory="2GiB")
    assert derived.in_flight_bytes_max == 160 * MIB
    assert derived.changed(memory=None) == config_with()
    assert dynakv.NodeConfig.from_fields(json.loads(json.dumps(derived.to_fields()))) == derived
    shards = [(each.memory, each.in_flight_bytes_max) for each in derived.for_shards(2)]
    assert shards == [(1024 * MIB, 96 * MIB)] * 2
    explicit = config_with(in_flight_bytes_max=512 * MIB, memory="4GiB").changed(memory="2GiB")
    assert explicit.in_flight_bytes_max == 512 * MIB
    kept = derived.changed(in_flight_bytes_max=derived.in_flight_bytes_max, memory="4GiB")
    assert kept.in_flight_bytes_max == 160 * MIB
    assert type(config_with().in_flight_bytes_max) is int  # YAML refuses subclasses


def test_a_budget_beyond_the_machine_is_refused():
    with pytest.raises(dynakv.ConfigError, match="this machine has only"):
        dynakv.Node(config_with(memory="900TiB")).start()


@pytest.mark.parametrize(
    ("groups", "mount", "files", "expected"),
    [
        ("0::/", "/ cgroup2", {"memory.max": 500}, 500),
        ("0::/", "/ cgroup2", {"memory.max": "max"}, None),
        ("0::/a/b", "/ cgroup2", {"a/memory.max": 300, "a/b/memory.max": 400}, 300),
        ("0::/", "/ cgroup2", {"memory.max": 500, "memory.high": 400}, 400),
        (r"0::/a\x2db", r"/a\134x2db cgroup2", {"memory.max": 500}, 500),
        ("0::/a", "/ cgroup2", {"b/memory.max": 300}, None),
        ("5:cpu:/\n4:memory:/pod/1", "/pod/1 cgroup", {"memory.limit_in_bytes": 200}, 200),
        ("4:memory:/", "/ cgroup", {"memory.limit_in_bytes": (1 << 63) - 4096}, None),
    ],
)
def test_the_limit_of_a_cgroup(tmp_path, groups, mount, files, expected):
    assert memory_limits.cgroup_limit(tmp_path) is None
    root, kind = mount.split()
    (tmp_path / "cgroup").write_text(groups)
    (tmp_path / "mountinfo").write_text(f"30 20 0:26 {root} {tmp_path} rw shared:4 - {kind} x rw")
    for name, limit in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(f"{limit}\n")
    assert memory_limits.cgroup_limit(tmp_path) == expected


@pytest.mark.thorough
@pytest.mark.parametrize(
    "command", [["serve", "--storage=memory"], ["doctor", "--listen=127.0.0.1:0"]]
)
@pytest.mark.parametrize(
    ("limit", "options", "advice"),
    [
        (1023, [], '"512MiB", or'),
        (1024, [], None),
        (512, ["--memory=512MiB"], None),
        (511, ["--memory=512MiB"], '"480MiB", or'),
        (256, [], '"480MiB", and'),
    ],
)
def test_serve_and_doctor_warn_of_a_small_cgroup(run_python, command, limit, options, advice):
    # Without a cluster, serve ends by itself.
    done = run_python(
        "from dynakv._server import memory_limits\n"
        "from dynakv.cli._app import app\n"
        f"memory_limits.cgroup_limit = lambda: {limit * MIB}\n"
        f"app({command + options})"
    )
    output = " ".join((done.stdout + done.stderr).split())
    assert "no cluster is configured" in output or "open files" in output
    assert re.findall("set memory to (.*?) raise", output) == ([advice] if advice else [])


def test_doctor_refuses_a_budget_that_serve_would_refuse():
    assert "too small" in str(next(check_memory("100MiB")))


@pytest.mark.thorough
@pytest.mark.parametrize(("settings", "is_cached"), [({}, False), ({"memory": "1GiB"}, True)])
def test_the_caches_follow_the_budget(machines, settings, is_cached):
    machines.form("a", n=1, **settings)
    keys = [f"k{number}" for number in range(20_000)]
    with machines.connect("a") as kv:
        kv.put_many(dict.fromkeys(keys, bytes(3900)))
        assert all(each.exists for each in kv.get_many(keys).values())
        assert (kv.admin.status()[0].counters["cache_misses"] == 0) == is_cached


@pytest.mark.thorough
def test_every_port_takes_the_largest_value_on_a_small_budget(machines):
    redis, httpx = map(pytest.importorskip, ("redis", "httpx"))
    for name in "abc":
        ports = {"resp": machines.resp(name), "http": machines.http(name), "http_api": True}
        machines.configure(name, "abc", memory="512MiB", resp_consistency="strong", **ports)
    machines.start(*"abc")
    value = os.urandom(8 * MIB)
    with redis.Redis.from_url(f"redis://{machines.resp('a')}", socket_timeout=60) as client:
        assert client.set("k", value)
        assert client.get("k") == value
    url = f"http://{machines.http('a')}/v1/buckets/default/keys/k"
    assert httpx.put(url, content=value, timeout=60).is_success
    assert httpx.get(url, timeout=60).content == value


@pytest.mark.slow
def test_a_gibibyte_serves_large_redis_replies_and_concurrent_large_values(machines):
    redis = pytest.importorskip("redis")
    machines.configure(
        "a", "a", n=1, memory="1GiB", resp=machines.resp("a"), resp_consistency="eventual"
    )
    machines.start("a")
    keys, value = [f"k{number}" for number in range(32)], os.urandom(MIB)
    client = redis.Redis.from_url(f"redis://{machines.resp('a')}", socket_timeout=60)
    with client, ThreadPoolExecutor(len(keys)) as threads:
        assert all(threads.map(lambda key: client.set(key, value), keys))
        assert client.mget(keys) == [value] * len(keys)


def peak_mib(process):
    return (
        int(re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{process.pid}/status").read_text())[1]) >> 10
    )


@pytest.mark.extended
def test_nodes_stay_within_the_budget_under_overload_and_during_a_recovery(machines):
    machines.form("a", "b", "c", memory="512MiB")

    def flood(size, count):
        """Sixteen clients each put and then get all their values at once."""
        value = os.urandom(size)

        def work(client):
            keys = [f"{size}:{client}:{number}" for number in range(count)]
            with machines.connect("a", retry=dynakv.RetryPolicy(attempts=100), timeout=60) as kv:
                written = outcomes_of(kv.put_many, dict.fromkeys(keys, value), overwrite=True)
                outcomes_of(kv.get_many, keys)
            return sum(isinstance(each, dynakv.PutResult) for each in written)

        with ThreadPoolExecutor(16) as clients:
            stored = sum(clients.map(work, range(16)))
        peaks = [peak_mib(process) for process in machines.processes.values()]
        print(f"{stored} of {16 * count} values of {size} bytes; peaks in MiB: {peaks}")
        assert stored > 8 * count
        return max(peaks)

    peaks = [flood(*load) for load in ((1000, 12_000), (100_000, 300), (MIB, 30))]
    machines.lose_disk("c")
    machines.start("c")
    peaks.append(flood(1000, 12_000))
    machines.wait_until_whole("a")
    peaks.append(flood(MIB, 10))
    assert max(peaks) <= 512


@pytest.mark.parametrize(
    ("memory", "limit", "mib"), [(None, None, 1024), ("2GiB", None, 2048), ("2GiB", 600 * MIB, 600)]
)
def test_the_allowed_memory_is_the_lower_of_budget_and_cgroup(monkeypatch, memory, limit, mib):
    monkeypatch.setattr(memory_limits, "cgroup_limit", lambda: limit)
    assert memory_limits.memory_allowed(memory) == mib * MIB


def test_a_server_starts_without_proc(run_python):
    done = run_python(
        "import os\n"
        "from dynakv._server.allocator import manage_large_blocks\n"
        "os.open = lambda path, flags: open('/no/such' + path)\n"
        "manage_large_blocks(None)"
    )
    assert (done.returncode, done.stderr) == (0, "")
