"""The permissions and the durability of a node's directories."""

from __future__ import annotations

import os
import re
import shutil
import stat
import subprocess
import sys

import dynakv
import pytest


@pytest.fixture(autouse=True)
def usual_umask():
    before = os.umask(0o022)
    yield
    assert os.umask(before) == 0o022, "a node changed the umask of its process"


def run_node(data_dir, backup, **more):
    config = dynakv.NodeConfig(name="n1", data_dir=data_dir, n=1, r=1, w=1, **more)
    is_new = not (data_dir / "db").exists()
    with dynakv.Node(config) as node:
        if is_new:
            node.bootstrap()
        node.wait_ready()
        with dynakv.connect(node.address) as kv:
            kv.put(backup, b"secret")
            assert isinstance(kv.admin.backup(backup)["n1"], str)


def modes(*directories):
    paths = [path for each in directories for path in (each, *each.rglob("*"))]
    return {stat.S_IMODE(path.stat().st_mode) for path in paths}


def test_data_and_backups_are_for_the_owner_only(tmp_path):
    run_node(tmp_path / "data", "first", backup_dir=tmp_path / "saved")
    assert list((tmp_path / "saved").rglob("*.sst"))
    assert modes(tmp_path / "data", tmp_path / "saved") == {0o700, 0o600}


def test_world_readable_data_of_an_earlier_release_is_closed(tmp_path):
    data = tmp_path / "data"
    run_node(data, "first")
    for path in (data, *data.rglob("*")):
        path.chmod(0o755 if path.is_dir() else 0o644)
    run_node(data, "second")
    assert modes(data / "db", data / "backups/second") == {0o700, 0o600}
    assert stat.S_IMODE((data / "backups").stat().st_mode) == 0o700
    assert stat.S_IMODE(data.stat().st_mode) == 0o755, "it may be shared with other programs"


def test_group_access_that_an_operator_gave_stays(tmp_path):
    store = tmp_path / "data/db"
    run_node(store.parent, "first")
    store.chmod(0o750)
    run_node(store.parent, "second")
    assert stat.S_IMODE(store.stat().st_mode) == 0o750
    assert stat.S_IMODE((store / "CURRENT").stat().st_mode) == 0o640


@pytest.mark.slow
def test_each_new_directory_is_synced_into_its_parent(tmp_path):
    if not shutil.which("strace"):
        pytest.skip("strace is not installed")
    if subprocess.run(["strace", "-o/dev/null", "true"]).returncode:
        pytest.skip("not permitted: tracing a process")
    data = tmp_path.resolve() / "a/b/data"
    script = f"import dynakv; dynakv.Node(dynakv.NodeConfig(data_dir={str(data)!r})).start().stop()"
    command = ["strace", "-y", "-e", "trace=/^(mkdir|mkdirat|fsync)$", "-o", tmp_path / "trace"]
    subprocess.run([*command, sys.executable, "-B", "-c", script], check=True, timeout=120)
    made, unsynced = [], set()
    for line in (tmp_path / "trace").read_text().splitlines():
        if match := re.match(r'mkdir.*"(.*)".* = 0', line):
            made.append(match[1])
            unsynced.add(os.path.dirname(match[1]))
        elif match := re.match(r"fsync\(\d+<(.*)>\) += 0", line):
            unsynced.discard(match[1])
    assert made == [str(each) for each in (data.parents[1], data.parent, data, data / "db")]
    assert not unsynced


@pytest.mark.posix
@pytest.mark.parametrize("foreign", ["", "db"])
def test_root_does_not_start_on_the_data_of_another_user(tmp_path, foreign):
    if os.geteuid() != 0:
        pytest.skip("needs root")
    (tmp_path / foreign).mkdir(exist_ok=True)
    os.chown(tmp_path / foreign, 61234, 61234)
    config = dynakv.NodeConfig(name="n1", data_dir=tmp_path, n=1)
    starts = [
        dynakv.Node(config).start,
        lambda: dynakv.LocalCluster(1, data_dir=tmp_path),
    ]
    if not foreign:
        starts.append(dynakv.Node(config.changed(data_dir=tmp_path / "new/data")).start)
    for start in starts:
        with pytest.raises(dynakv.ConfigError, match="belongs to the user with ID 61234"):
            start()
    assert [each.name for each in tmp_path.rglob("*")] == [foreign] * bool(foreign)
