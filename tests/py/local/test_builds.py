"""What must hold on every system, and in a build without RocksDB."""

import asyncio
import os
import shutil
import signal
import socket
import subprocess
import sys
import threading
import time
from contextlib import suppress

import dynakv
import pytest
from dynakv._system import commands, files


@pytest.fixture
def without_rocksdb(monkeypatch):
    monkeypatch.setattr(dynakv._core, "has_rocksdb", False)


@pytest.mark.slow
@pytest.mark.parametrize("has_ssl", [True, False])
def test_the_openssl_of_python_is_loaded_before_the_native_module(has_ssl):
    script = f"""
import sys
if not {has_ssl}:
    sys.modules["_ssl"] = None
order = []
sys.addaudithook(lambda event, details: event == "import" and order.append(details[0]))
is_loaded = "_ssl" in sys.modules
import dynakv
assert is_loaded or order.index("_ssl") < order.index("dynakv._core")
"""
    subprocess.run([sys.executable, "-c", script], check=True, timeout=120)


def test_without_rocksdb_a_cluster_keeps_its_data_through_kills(without_rocksdb):
    with dynakv.LocalCluster(3, buckets={"orders": {"conflict": "strong"}}) as cluster:
        assert [node.config.storage for node in cluster.nodes] == ["memory"] * 3
        ids = [node.member.id for node in cluster.nodes]
        for bucket in ("default", "orders"):
            cluster.client().bucket(bucket).put("k", b"first")
        for index in range(3):
            cluster.kill(index)
        for node in cluster.nodes:
            node.start()
        cluster.restart(0)
        cluster.wait_until("ready")
        assert [node.member.id for node in cluster.nodes] == ids
        client = cluster.client(timeout=30)
        assert client.bucket("orders").get("k").value == b"first"
        client.put("k", b"second", context=client.get("k", r="all").context, w="all")
        assert client.get("k").values == [b"second"]
        assert not list(cluster.data_dir.glob("n*/*"))


def test_without_rocksdb_a_wiped_node_is_empty(without_rocksdb):
    with dynakv.LocalCluster(3) as cluster:
        for index in range(3):
            cluster.wipe(index)
        assert cluster.nodes[0].start().layout is None


def test_without_rocksdb_an_added_node_keeps_its_data_too(without_rocksdb):
    with dynakv.LocalCluster(1) as cluster:
        with pytest.raises(dynakv.ArgumentTypeError, match="chooses a node's data_dir"):
            cluster.add_node(data_dir="elsewhere")
        added = cluster.add_node()
        before = cluster.nodes[added].member.id
        cluster.kill(added)
        cluster.restart(added)
        assert cluster.nodes[added].member.id == before


@pytest.mark.parametrize(
    ("call", "remedy"),
    [
        (lambda path: dynakv.LocalCluster(1, data_dir=path), "leave out the directory"),
        (lambda path: dynakv.LocalCluster(3, config=dynakv.NodeConfig(data_dir=path)), "leave out"),
        (lambda path: dynakv.LocalCluster(1, storage="rocksdb"), 'use storage="memory"'),
        (lambda path: dynakv.LocalCluster(1, mode="process"), 'use mode="thread"'),
        (lambda path: dynakv.Node(dynakv.NodeConfig(data_dir=path)).start(), "in containers"),
    ],
)
def test_without_rocksdb_nothing_pretends_to_be_durable(without_rocksdb, tmp_path, call, remedy):
    with pytest.raises(dynakv.UnsupportedError, match=remedy):
        call(tmp_path / "data")
    assert not list(tmp_path.iterdir())


def test_without_rocksdb_a_data_directory_cannot_be_read(without_rocksdb, tmp_path, kv):
    (tmp_path / "db").mkdir()
    for read in (dynakv.verify, kv.admin.restore):
        with pytest.raises(dynakv.UnsupportedError, match="on Linux"):
            read([tmp_path])


def test_without_rocksdb_serve_names_its_own_option(without_rocksdb, run_cli):
    assert "pass --storage memory" in run_cli("serve", exits=2).stderr


def test_doctor_lists_what_the_build_has(without_rocksdb, run_cli):
    said = " ".join(run_cli("doctor", "--listen", "127.0.0.1:0").output.split())
    assert "has client, TLS, simulator, nodes in memory" in said
    assert "lacks nodes on disk, node processes" in said
    assert "fsync" not in said


def test_every_module_can_be_imported_without_those_that_windows_lacks(run_python):
    done = run_python(
        "import sys\n"
        "sys.modules |= dict.fromkeys(['fcntl', 'grp', 'pwd', 'resource', 'termios'])\n"
        "import dynakv, dynakv.cli._app, dynakv.cli._machine._doctor, dynakv.viz, pytest_dynakv"
    )
    assert done.returncode == 0, done.stderr


class LoopWithoutReaders(asyncio.SelectorEventLoop):
    def add_reader(self, *arguments):
        raise NotImplementedError


@pytest.mark.parametrize("loop", [None, asyncio.SelectorEventLoop, LoopWithoutReaders])
@pytest.mark.parametrize("closes", [True, False])
def test_the_async_client_works_on_each_kind_of_loop(cluster, key, wait_until, loop, closes):
    async def main():
        client = await dynakv.connect_async(cluster.addresses)
        for number in range(20):
            keys = [f"{key}-{number}-{each}" for each in range(number)]
            await asyncio.gather(*(client.put(each, each.encode()) for each in keys))
            assert [(await client.get(each)).value.decode() for each in keys] == keys
        if closes:
            await client.aclose()

    with asyncio.Runner(loop_factory=loop) as runner:
        runner.run(main())
    wait_until(lambda: all(each.name != "dynakv wake-ups" for each in threading.enumerate()))


POLL_OF_MACOS = """
#define _GNU_SOURCE
#include <dlfcn.h>
#include <poll.h>
int poll(struct pollfd* asked, nfds_t count, int wait) {
  int (*real)(struct pollfd*, nfds_t, int) = dlsym(RTLD_NEXT, "poll");
  int result = real(asked, count, wait);
  while (count-- > 0) {
    if (asked[count].events == 0) asked[count].revents &= ~POLLNVAL;
  }
  return result;
}
"""


@pytest.mark.skipif(sys.platform != "linux", reason="it needs LD_PRELOAD")
def test_a_node_serves_where_poll_reports_only_what_was_asked(tmp_path, monkeypatch, run_python):
    library = tmp_path / "poll.so"
    compiler = ["cc", "-shared", "-fPIC", "-xc", "-", "-o", library]
    subprocess.run(compiler, input=POLL_OF_MACOS, text=True, check=True)
    monkeypatch.setenv("LD_PRELOAD", str(library))
    done = run_python(
        "import dynakv\n"
        "with dynakv.LocalCluster(1, storage='memory') as local: local.client().put('k', b'v')"
    )
    assert done.returncode == 0, done.stderr


def test_paths_may_have_spaces_and_accents(tmp_path, monkeypatch, run_cli):
    folder = tmp_path / "données de Zoë 東京"
    folder.mkdir()
    monkeypatch.setattr("tempfile.tempdir", str(folder))
    with dynakv.LocalCluster(3, tls=True) as cluster:
        assert cluster.tls.startswith(str(folder))
        kv = cluster.client()
        kv.put("clé", b"line\r\n\x1a\n")
        kv.admin.backup_to(folder / "sauvegarde é")
        at = "--tls", cluster.tls
        monkeypatch.setenv("DYNAKV_TLS", cluster.tls)
        for _ in range(2):  # the second replaces the first
            run_cli(*at, "export", folder / "clés.jsonl", "--at", cluster.addresses[0])
        kv.delete("clé")
        kv.admin.restore(folder / "sauvegarde é", overwrite=True)
        assert kv.get("clé").values == [b"line\r\n\x1a\n"]
    assert "cl" in (folder / "clés.jsonl").read_text(encoding="utf-8")
    with pytest.raises(dynakv.ConfigError, match="the directory must contain"):
        dynakv.connect("127.0.0.1:1", tls=str(folder))


def test_a_directory_has_one_holder_of_its_lock(tmp_path):
    with files.locked(tmp_path) as first, files.locked(tmp_path, shared=True) as second:
        (tmp_path / "a").touch()
        (tmp_path / "a").replace(tmp_path / "b")
        assert (first, second) == (True, False)
    with files.locked(tmp_path) as again:
        assert again


def test_two_nodes_cannot_listen_on_one_port(cluster):
    config = dynakv.NodeConfig(storage="memory", listen=cluster.addresses[0])
    with pytest.raises(dynakv.ConfigError, match="cannot listen"):
        dynakv.Node(config).start()


def test_the_redis_protocol_is_served():
    redis = pytest.importorskip("redis")
    with (
        dynakv.LocalCluster(3, resp=True, resp_consistency="strong") as cluster,
        # Wine 8 lacks the options of keepalive.
        redis.from_url(f"redis://{cluster.resp_addresses[0]}", socket_keepalive=False) as client,
    ):
        client.mset({"price": "10.5", "round": "99.5"})
        assert client.pipeline().incrbyfloat("price", 0.1).get("price").execute()[1] == b"10.6"
        assert client.pipeline().incrbyfloat("round", 0.5).get("round").execute()[1] == b"100"
        client.sadd("set", *range(20_000))  # its reading outlasts a turn, on a fiber
        assert client.sunionstore("copy", "set") == 20_000
        assert client.info()["process_id"] == os.getpid()
        if not dynakv._core.has_lua:
            with pytest.raises(redis.ResponseError, match="without Lua; run it on Linux"):
                client.eval("return 1", 0)


GRANDCHILD = """
import signal, socket, sys
signal.signal(signal.SIGTERM, signal.SIG_IGN)
socket.create_connection(("127.0.0.1", int(sys.argv[1]))).recv(1)
"""
CHILD = "import subprocess, sys; subprocess.run([sys.executable, '-c', *sys.argv[1:]])"


@pytest.mark.parametrize("lists_with_ps", [False, True])
def test_a_command_is_stopped_with_its_descendants(monkeypatch, lists_with_ps):
    if lists_with_ps:
        if not shutil.which("ps") or sys.platform == "win32":
            pytest.skip("not permitted without ps")
        monkeypatch.setattr(commands, "_rows_of_proc", commands._rows_of_ps)
    with socket.create_server(("127.0.0.1", 0)) as server:
        server.settimeout(60)
        port = str(server.getsockname()[1])
        command = commands.Command([sys.executable, "-c", CHILD, GRANDCHILD, port], os.environ)
        with server.accept()[0] as grandchild:
            command.stop(kill_at=time.monotonic() + 0.2)
            grandchild.settimeout(60)
            with suppress(ConnectionResetError):
                assert grandchild.recv(1) == b""
    assert command.process.returncode in (-signal.SIGTERM, 128 + signal.SIGTERM)


only_on_windows = pytest.mark.skipif(sys.platform != "win32", reason="not permitted off Windows")


@only_on_windows
def test_a_backup_to_a_missing_drive_is_refused(kv):
    drive = next(f"{letter}:\\" for letter in "QRSTUV" if not os.path.exists(f"{letter}:\\"))
    with pytest.raises(dynakv.StorageError, match="does not exist"):
        kv.admin.backup_to(drive + "backups")


@only_on_windows
def test_a_batch_file_is_found_without_its_extension(tmp_path, monkeypatch):
    (tmp_path / "seven.cmd").write_text("@exit 7")
    monkeypatch.setenv("PATH", str(tmp_path), prepend=os.pathsep)
    assert commands.Command(["seven"], os.environ).process.wait(60) == 7
