"""A wheel for another platform, beside the nodes and the simulator of this one.

``DYNAKV_FOREIGN_PYTHON`` names a program that runs that platform's Python; see tests/foreign.sh.
"""

import json
import os
import shutil
import signal
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import dynakv
import pytest

FOREIGN = os.environ["DYNAKV_FOREIGN_PYTHON"]
SEEDS = 50


@contextmanager
def running(*arguments, python=FOREIGN):
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
    with subprocess.Popen([python, *map(str, arguments)], text=True, **pipes) as process:
        try:
            yield process
        finally:
            process.kill()


def output_of(script, *arguments, python=FOREIGN):
    with running("-c", script, *arguments, python=python) as process:
        output = process.communicate(timeout=3000)[0]
    assert process.returncode == 0, output
    return output


def read_object(process):
    """Read an indented JSON object."""
    lines = iter(lambda: process.stdout.readline().rstrip() or pytest.fail("it has ended"), "}")
    return json.loads("".join([*lines, "}"]))


@pytest.fixture(scope="module")
def foreign_disks():
    if output_of("import dynakv; print(dynakv._core.has_rocksdb)").strip() != "True":
        pytest.skip("this build has no RocksDB")


HASHES = """
import sys, dynakv.sim
for run in dynakv.sim.iter_seeds(int(sys.argv[1]), int(sys.argv[2])):
    print(run.seed, run.kind, run.trace_hash)
"""


def test_seeds_have_the_same_traces():
    half = SEEDS // 2
    with ThreadPoolExecutor(2) as pool:
        foreign = "".join(pool.map(lambda first: output_of(HASHES, first, half), (1, 1 + half)))
    own = output_of(HASHES, 1, SEEDS, python=sys.executable).splitlines()
    assert len(own) == SEEDS
    assert foreign.splitlines() == own


APPLICATION = """
import asyncio, contextlib, dynakv

async def count(name):
    bucket = (await dynakv.connect_async("any")).bucket("counts", codec=dynakv.json_codec)
    for number in range(30):
        with contextlib.suppress(dynakv.DynakvError):
            await bucket.put(f"key{number % 3}", [name, number])
        await asyncio.sleep(0.003 * name)

async def main():
    await asyncio.gather(*map(count, range(1, 5)))

for seed in range(1, 6):
    sim = dynakv.Simulation(nodes=5, seed=seed)
    sim.start_faults()
    sim.run(main())
    print(sim.now, sim.trace_hash)
"""


def test_an_application_has_the_same_trace():
    assert output_of(APPLICATION).split() == output_of(APPLICATION, python=sys.executable).split()


CLIENTS = """
import asyncio, os, sys, dynakv

addresses, tls = sys.argv[1:]
large = os.urandom(3 << 20)

async def main():
    with dynakv.connect(addresses, tls=tls, timeout=60) as blocking:
        async with await dynakv.connect_async(addresses, tls=tls, timeout=60) as client:
            for phase in ("before", "after"):
                print(phase, flush=True)
                input()
                keys = [f"{phase}{number}" for number in range(100)]
                await asyncio.gather(*(client.put(key, key.encode()) for key in keys))
                assert [blocking.get(key).value.decode() for key in keys] == keys
                blocking.put(phase, large)
                assert (await client.get(phase)).value == large
                with blocking.bucket("locks").lock("one", ttl=30):
                    blocking.bucket("locks").put(phase, b"held")

asyncio.run(main())
"""


def test_both_clients_use_tls_and_outlast_a_node(tmp_path):
    buckets = {"locks": {"conflict": "strong"}}
    with dynakv.LocalCluster(3, mode="process", tls=True, buckets=buckets) as cluster:
        tls = shutil.copytree(cluster.tls, tmp_path / "clés de Zoë")
        with running("-c", CLIENTS, ",".join(cluster.addresses), tls) as program:
            print(file=program.stdin, flush=True)
            for phase in ("before", "after"):
                assert program.stdout.readline().strip() == phase, program.stdout.read()
            cluster.kill(0)
            output = program.communicate("\n", timeout=300)[0]
            assert program.returncode == 0, output
        assert cluster.client().get("after99").value == b"after99"


WAITER = """
import asyncio, sys, dynakv

client = dynakv.connect(sys.argv[1], timeout=600)

async def put():
    async with await dynakv.connect_async(sys.argv[1], timeout=600) as own:
        await own.put("key", b"waits", w="all", sloppy=False)

print("connected", flush=True)
input()
try:
    asyncio.run(put()) if sys.argv[2] == "asyncio" else client.put("key", b"waits", w="all")
except KeyboardInterrupt:
    print("interrupted", client.put("other", b"v", w=1) is not None)
"""


@pytest.mark.parametrize("kind", ["blocking", "asyncio"])
def test_ctrl_c_ends_a_request_and_the_client_goes_on(kind):
    with (
        dynakv.LocalCluster(2, n=2, r=1, w=1, storage="memory") as cluster,
        running("-c", WAITER, cluster.addresses[0], kind) as program,
    ):
        assert program.stdout.readline().strip() == "connected"
        cluster.partition([0], [1])
        print(file=program.stdin, flush=True)
        cluster.wait_until(
            lambda: any(cluster.client(via=each).get("key").values for each in (0, 1)), timeout=60
        )
        program.send_signal(signal.SIGINT)
        assert program.communicate(timeout=60)[0].split() == ["interrupted", "True"]


def test_up_serves_until_ctrl_c():
    with running("-m", "dynakv", "up", "--json") as up:
        said = read_object(up)
        with dynakv.connect(said["nodes"][0]["address"], timeout=60) as client:
            assert len(client.put("key", b"value", w="all").acked) == 3
        up.send_signal(signal.SIGINT)
        assert up.wait(60) == 0


WRITER = """
import os, sys, dynakv

directory, generation = sys.argv[1], int(sys.argv[2])
value_of = lambda generation, number: bytes([generation, number % 251]) * number
buckets = {"strong": {"conflict": "strong"}}
cluster = dynakv.LocalCluster(1, data_dir=directory, buckets=buckets, start_timeout=120)
client = cluster.client(timeout=120)
for bucket in (client.bucket("default"), client.bucket("strong")):
    for number in range(0, 3000, 37):
        found = bucket.get(f"key{number}")
        assert list(found.values) == ([value_of(generation - 1, number)] if generation else [])
        bucket.put(f"key{number}", value_of(generation, number))
if generation < 2:
    os._exit(0)  # the next one recovers from the WAL
cluster.stop()
"""


def test_a_data_directory_moves_between_the_platforms(foreign_disks, tmp_path):
    for generation in range(5):
        output_of(
            WRITER, tmp_path, generation, python=FOREIGN if generation % 2 else sys.executable
        )


def test_a_cluster_has_nodes_of_both_platforms(foreign_disks, tmp_path):
    with dynakv.LocalCluster(2, n=2, r=1, w=2) as cluster:
        kv = cluster.client(timeout=60)
        values = {f"key{number}": os.urandom(number * 7) for number in range(300)}
        kv.put_many(values)
        serve = ["-m", "dynakv", "serve", "--json", "--log-level=error", "--name=foreign"]
        serve += ["--data-dir", tmp_path]
        serve += ["--listen", "127.0.0.1:0", "--contact", cluster.addresses[0]]
        with running(*serve) as node:
            address = read_object(node)["address"]
            cluster.wait_until(
                lambda: all("foreign" in {p.name for p in s.peers} for s in kv.admin.status()),
                timeout=120,
            )
            kv.admin.commit(kv.admin.plan(join=["foreign"], n=2))
            cluster.wait_until("rebalanced", timeout=300)
            assert cluster.layout().slots_owned()["foreign"] > 0
            cluster.kill(0)
            with dynakv.connect(address, prefer="foreign", timeout=60) as through:
                assert {key: through.get(key).value for key in values} == values
                through.put("late", b"value")
            assert kv.get("late", r=2).value == b"value"
