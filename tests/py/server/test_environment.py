"""Nodes work from any environment: paths, working directory, variables, open descriptors."""

from __future__ import annotations

import os
import subprocess
import sys
import textwrap
import time
from pathlib import Path

import dynakv
import pytest

pytestmark = pytest.mark.thorough


def run(script: str, directory: Path, **variables: str) -> subprocess.CompletedProcess[str]:
    """Run a program in `directory`, with more variables."""
    return subprocess.run(
        [sys.executable, "-P", "-c", textwrap.dedent(script)],
        cwd=directory,
        env=os.environ | variables,
        capture_output=True,
        text=True,
        timeout=120,
        check=False,
    )


def assert_says(result: subprocess.CompletedProcess[str], words: str) -> None:
    assert result.returncode == 0, (result.stdout, result.stderr)
    assert result.stdout.split() == words.split(), result.stderr


# ------------------------------------------------------------------ paths


def test_paths_are_absolute_from_the_start(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("HOME", str(tmp_path / "home"))
    config = dynakv.NodeConfig(data_dir="d/../e")
    assert config.data_dir == str(tmp_path / "e")
    assert dynakv.NodeConfig(data_dir=Path("~/d")).data_dir == str(tmp_path / "home/d")
    assert dynakv.NodeConfig(storage="memory").data_dir == ""
    monkeypatch.chdir("/")
    assert config.changed(name="other").data_dir == str(tmp_path / "e")
    with dynakv.LocalCluster(1, data_dir="~/kept") as cluster:
        assert cluster.data_dir == tmp_path / "home/kept"
    assert (tmp_path / "home/kept/n0").is_dir()


@pytest.mark.parametrize(
    ("path", "words"),
    [
        ("~nobody-has-this-name/d", "home directory is unknown"),
        ("a\0b", "cannot contain a NUL"),
        (7, "use a str"),
    ],
)
def test_paths_that_mean_nothing(path: str, words: str) -> None:
    with pytest.raises(dynakv.ConfigError, match=words):
        dynakv.NodeConfig(data_dir=path)
    with pytest.raises(dynakv.ConfigError, match=words):
        dynakv.LocalCluster(1, data_dir=path)


@pytest.mark.extended
@pytest.mark.parametrize("mode", ["thread", pytest.param("process", marks=pytest.mark.slow)])
def test_the_working_directory_may_change_and_go(mode: str, tmp_path: Path) -> None:
    script = f"""
    import os, dynakv
    os.mkdir("here"); os.chdir("here")
    with dynakv.LocalCluster(1, mode={mode!r}, data_dir="../data") as cluster:
        cluster.client().put("k", b"v")
        os.rmdir("../here")
        cluster.restart(0)
        print(cluster.client().get("k", timeout=10).value)
        try:
            dynakv.NodeConfig(data_dir="relative")
        except dynakv.ConfigError as error:
            print("removed" in str(error))
    with dynakv.LocalCluster(1, mode={mode!r}) as cluster:
        print(cluster.running)
    """
    assert_says(run(script, tmp_path), "b'v' True [True]")
    assert [path.name for path in tmp_path.iterdir()] == ["data"]


@pytest.mark.parametrize("mode", ["thread", pytest.param("process", marks=pytest.mark.slow)])
def test_a_directory_whose_name_is_no_text(mode: str, tmp_path: Path) -> None:
    name = os.fsdecode(os.fsencode(tmp_path) + b"/caf\xe9")
    with dynakv.LocalCluster(1, mode=mode, data_dir=name) as cluster:  # type: ignore[arg-type]
        cluster.client().put("k", b"v")
        with pytest.raises(dynakv.ConfigError, match="in use"):
            dynakv.LocalCluster(1, data_dir=name)
    assert os.listdir(os.fsencode(tmp_path)) == [b"caf\xe9"]


# ------------------------------------------------------------------ processes of a cluster


@pytest.mark.slow
def test_processes_run_nothing_that_lies_about(tmp_path: Path) -> None:
    for name in ("json", "dynakv", "usercustomize", "select"):
        (tmp_path / f"{name}.py").write_text("raise SystemExit('the wrong file')\n")
    script = f"""
    import dynakv, os
    os.environ["PYTHONPATH"] = {str(tmp_path)!r}
    os.environ["PYTHONSTARTUP"] = os.environ["PYTHONHASHSEED"] = "nonsense"
    os.umask(0o777)
    with dynakv.LocalCluster(1, mode="process", data_dir="data") as cluster:
        print(cluster.client().put("k", b"v").acked)
    print(oct(os.stat("data/n0").st_mode & 0o700))
    """
    assert_says(run(script, tmp_path), "('n0',) 0o700")


@pytest.mark.slow
def test_processes_find_the_package_of_their_parent(tmp_path: Path) -> None:
    """It need not be installed: here a program names its folder by itself."""
    (tmp_path / "elsewhere").mkdir()
    (tmp_path / "elsewhere/dynakv").symlink_to(Path(dynakv.__file__).parent)
    script = """
    import sys
    sys.path.insert(0, "elsewhere")
    import dynakv
    with dynakv.LocalCluster(1, mode="process") as cluster:
        command = open(f"/proc/{cluster.nodes[0].pid}/cmdline").read()
        print("elsewhere/dynakv" in command)
    """
    assert_says(run(script, tmp_path), "True")


# ------------------------------------------------------------------ descriptors


@pytest.mark.extended
@pytest.mark.parametrize("mode", ["thread", pytest.param("process", marks=pytest.mark.slow)])
def test_closed_standard_streams_get_no_data_file(mode: str, tmp_path: Path) -> None:
    """What a library prints then would be written into the file that has the stream's number."""
    script = f"""
    import os, dynakv
    for number in range(3):
        os.close(number)
    with dynakv.LocalCluster(1, mode={mode!r}) as cluster:
        cluster.client().put("k", b"v")
        pid = cluster.nodes[0].pid
        held = [os.readlink(f"/proc/{{who}}/fd/{{n}}") for who in ("self", pid) for n in range(3)]
        os.write(1, b"noise")
        os.write(2, b"noise")
        cluster.restart(0)
        held.append(repr(cluster.client().get("k", timeout=10).value))
    open("result", "w").write("\\n".join(held))
    """
    result = run(script, tmp_path)
    assert result.returncode == 0
    *held, value = (tmp_path / "result").read_text().split()
    assert value == "b'v'"
    expected = {"/dev/null"}
    assert {each for each in held if not each.startswith("pipe:")} == expected
    assert sum(each.startswith("pipe:") for each in held) == (mode == "process")  # its requests


@pytest.mark.slow
def test_processes_work_beside_thousands_of_descriptors(tmp_path: Path) -> None:
    script = """
    import os, resource, dynakv
    hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    held = [os.open(os.devnull, os.O_RDONLY) for _ in range(1100)]
    with dynakv.LocalCluster(1, mode="process") as cluster:
        print(cluster.client().put("k", b"v").acked)
    """
    assert_says(run(script, tmp_path), "('n0',)")


# ------------------------------------------------------------------ what the system does not give


@pytest.mark.parametrize("count", [1, 4, 8, 12, 16])
def test_threads_that_cannot_be_started_are_an_error(count: int) -> None:
    script = f"""
    import os, resource, dynakv
    from dynakv import LocalCluster  # the other user may not read the interpreter's files
    if os.getuid() == 0:  # root has no such limit
        os.setgid(54321)
        os.setuid(54321 + {count})
    resource.setrlimit(resource.RLIMIT_NPROC, ({count}, {count}))
    modes = ["thread", "process"] if {count} == 1 else ["thread"]
    for mode in modes:
        try:
            with LocalCluster(3, mode=mode) as cluster:
                cluster.client().put("k", b"v")
        except dynakv.Overloaded as error:
            assert "ulimit -u" in str(error), error
    print("goes on")
    """
    assert_says(run(script, Path("/")), "goes on")


@pytest.mark.parametrize("spare", range(0, 40, 4))
def test_descriptors_that_are_missing_are_an_error(spare: int, tmp_path: Path) -> None:
    script = f"""
    import os, resource, dynakv
    cluster = dynakv.LocalCluster(1, storage="memory")
    at = cluster.addresses
    limit = len(os.listdir("/proc/self/fd")) + {spare}
    resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit))
    kept = []
    for start in (
        lambda: dynakv.connect(at, connect_timeout=1),
        lambda: dynakv.LocalCluster(1),
        lambda: dynakv.LocalCluster(1, mode="process"),
    ):
        try:
            kept.append(start())
        except dynakv.NoNodesAvailable:
            pass  # the node is in this process, and could not accept
        except dynakv.DynakvError as error:
            assert "open files" in str(error).lower(), repr(error)
    print("goes on")
    """
    assert_says(run(script, tmp_path), "goes on")


def test_descriptors_that_other_code_closes_end_the_wait(tmp_path: Path) -> None:
    """Daemons begin by closing all that they have; a client and a node from before are lost."""
    script = """
    import os, dynakv
    cluster = dynakv.LocalCluster(1, storage="memory")
    kv = cluster.client()
    kv.put("k", b"v")
    os.closerange(3, 500)
    try:
        kv.get("k", timeout=30)
    except dynakv.DynakvError:
        kv.close()
        try:
            cluster.stop()  # it says nothing if the node has had no reason to look since
            print("ended")
        except dynakv.DynakvError as error:
            print("ended" if "event loop" in str(error) else error)
    """
    assert_says(run(script, tmp_path), "ended")


def test_another_interpreter_is_refused(tmp_path: Path) -> None:
    script = """
    try:
        import _interpreters as interpreters
    except ImportError:
        import _xxsubinterpreters as interpreters
    code = '''
    try:
        import dynakv
    except ImportError as error:
        assert "only in the main interpreter" in str(error), error
        print("refused", flush=True)
    '''
    import textwrap
    error = interpreters.run_string(interpreters.create(), textwrap.dedent(code))
    assert error is None, error
    """
    assert_says(run(script, tmp_path), "refused")


def test_waits_end_where_the_time_stands_still(
    cluster: dynakv.LocalCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    """As in a test that freezes it: nodes and networks go on all the same."""
    monkeypatch.setattr(time, "monotonic", lambda: 0.0)
    with pytest.raises(dynakv.RequestTimeout):
        cluster.wait_until(lambda: False, timeout=0.05)
