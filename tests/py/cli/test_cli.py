"""The command line: what it prints, as text and as JSON, and the exit codes it ends with."""

from __future__ import annotations

import base64
import doctest
import json
import os
import re
import shlex
import signal
import socket
import subprocess
import sys
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import dynakv
import pytest
from dynakv import __main__ as entry

typer_testing = pytest.importorskip("typer.testing")
pytest.importorskip("rich")

from dynakv.cli._app import app  # noqa: E402
from dynakv.cli._machine import _doctor, _node_settings  # noqa: E402
from dynakv.cli._operations import _cluster  # noqa: E402

WaitUntil = Callable[..., None]
FAILED, USAGE, QUORUM, CONFLICT = 1, 2, 3, 4


@pytest.fixture(scope="module")
def cluster() -> Iterator[dynakv.LocalCluster]:
    with dynakv.LocalCluster(nodes=3, storage="memory") as running:
        yield running


class Cli:
    """Runs commands in this process against a cluster."""

    def __init__(self, at: str) -> None:
        self.at = at
        self.runner = typer_testing.CliRunner()

    def run(self, *arguments: str, stdin: bytes = b"") -> Any:
        return self.runner.invoke(app, list(arguments), input=stdin, env={"DYNAKV_AT": self.at})

    def data(self, *arguments: str, exits: int = 0) -> Any:
        result = self.run(*arguments, "--json")
        assert result.exit_code == exits, result.output
        return json.loads(result.stdout)


@pytest.fixture
def cli(cluster: dynakv.LocalCluster) -> Cli:
    return Cli(cluster.addresses[0])


@pytest.fixture
def key(request: pytest.FixtureRequest) -> str:
    return str(request.node.name)


# ------------------------------------------------------------------ data


def test_put_then_get(cli: Cli, key: str) -> None:
    written = cli.run("put", key, "welt")
    assert written.exit_code == 0
    assert "acknowledged by" in written.stdout
    got = cli.run("get", key)
    assert (got.exit_code, got.stdout) == (0, "welt")


def test_put_takes_standard_input_as_it_is(cli: Cli, key: str) -> None:
    raw = b"\x00\xff line\n"
    assert cli.run("put", key, "-", stdin=raw).exit_code == 0
    assert cli.run("get", key).stdout_bytes == raw
    assert base64.b64decode(cli.data("get", key)["value_base64"]) == raw


def test_get_of_nothing_fails_and_says_so(cli: Cli, key: str) -> None:
    result = cli.run("get", key)
    assert (result.exit_code, result.stdout) == (FAILED, "")
    assert "has no value" in result.stderr
    data = cli.data("get", key, exits=FAILED)
    assert (data["exists"], data["siblings"]) == (False, [])


def test_blind_puts_conflict_until_a_context_settles_it(cli: Cli, key: str) -> None:
    cli.data("put", key, "one")
    cli.data("put", key, "two")
    shown = cli.run("get", key)
    assert shown.exit_code == CONFLICT
    assert "one" in shown.stdout
    assert "two" in shown.stdout
    assert "--context" in shown.stderr

    found = cli.data("get", key, exits=CONFLICT)
    assert found["in_conflict"]
    assert sorted(sibling["value"] for sibling in found["siblings"]) == ["one", "two"]
    cli.data("put", key, "both", "--context", found["context"])
    assert cli.data("get", key)["value"] == "both"


def test_put_returns_a_context_that_replaces_it(cli: Cli, key: str) -> None:
    first = cli.data("put", key, "one")
    cli.data("put", key, "two", "--context", first["context"])
    assert cli.data("get", key)["value"] == "two"


def test_overwrite_replaces_and_if_absent_conflicts(cli: Cli, key: str) -> None:
    cli.data("put", key, "one", "--if-absent")
    assert "error" in cli.data("put", key, "two", "--if-absent", exits=CONFLICT)
    cli.data("put", key, "three", "--overwrite")
    assert cli.data("get", key)["value"] == "three"


def test_scan_shows_keys_and_goes_on(cli: Cli, key: str) -> None:
    for name in ("a1", "a2", "b1"):
        cli.data("put", name, f"value of {name}", "--bucket", key)
    assert sorted(cli.run("scan", "a", "--bucket", key).stdout.split()) == ["a1", "a2"]
    assert "value of a1" in cli.run("scan", "a1", "--bucket", key, "--values").stdout
    first = cli.data("scan", "--bucket", key, "--limit", "2")
    rest = cli.data("scan", "--bucket", key, "--after", first["after"])
    names = [each["key"] for each in first["keys"] + rest["keys"]]
    assert sorted(names) == ["a1", "a2", "b1"]
    assert "after" not in rest


def test_del_with_a_prefix_deletes_several_batches(cli: Cli, kv: dynakv.Client, key: str) -> None:
    kv.bucket(key).put_many({f"{letter}{i}": b"v" for letter in "ab" for i in range(300)})
    assert len(cli.data("del", "--prefix", "a", "--bucket", key, "--yes")["keys"]) == 300
    assert {found.key for found in kv.bucket(key).scan()} == {b"b%d" % i for i in range(300)}


def test_del_with_a_prefix_shows_first_what_it_would_delete(cli: Cli, key: str) -> None:
    for name in ("a1", "a2", "b1"):
        cli.data("put", name, "v", "--bucket", key)
    shown = cli.run("del", "--prefix", "a", "--bucket", key)
    assert (shown.exit_code, sorted(shown.stdout.split())) == (0, ["a1", "a2"])
    assert "nothing was deleted" in shown.stderr
    assert cli.data("del", "--prefix", "a", "--bucket", key, "--yes")["deleted"]
    assert [each["key"] for each in cli.data("scan", "--bucket", key)["keys"]] == ["b1"]
    assert cli.run("del").exit_code == USAGE
    assert cli.run("del", "k", "--prefix", "a").exit_code == USAGE


def test_siblings_option_shows_one_value_too(cli: Cli, key: str) -> None:
    cli.run("put", key, "one")
    result = cli.run("get", key, "--siblings")
    assert result.exit_code == 0
    assert "one" in result.stdout
    assert "context " in result.stdout


def test_del_with_a_context_reports_the_newer_value(cli, key):
    seen = cli.data("put", key, "one")["context"]
    cli.data("put", key, "two", "-w", "all")
    assert "except 1 newer value" in cli.run("del", key, "--context", seen).output
    assert cli.data("del", key, "--context", seen)["survivors"] == 1
    assert cli.data("get", key)["value"] == "two"


def test_del_removes(cli: Cli, key: str) -> None:
    cli.run("put", key, "one")
    assert cli.run("del", key).exit_code == 0
    assert cli.run("get", key).exit_code == FAILED


def test_buckets_are_apart(cli: Cli, key: str) -> None:
    cli.run("put", key, "one", "--bucket", "other")
    assert cli.run("get", key).exit_code == FAILED
    assert cli.run("get", key, "--bucket", "other").stdout == "one"


@pytest.mark.extended
def test_a_bucket_gets_properties_and_another_n(cli: Cli, key: str) -> None:
    assert cli.data("bucket", "create", key, "--w", "all")["buckets"][key]["w"] == "all"
    cli.run("put", key, "one", "--bucket", key)
    changed = cli.run("bucket", "set", key, "--n", "2", "--r", "2", "--w", "2")
    assert changed.exit_code == 0, changed.output
    assert cli.run("cluster", "wait").exit_code == 0
    assert cli.data("bucket", "list")["buckets"][key]["n"] == 2
    assert cli.run("get", key, "--bucket", key).stdout == "one"
    refused = cli.run("bucket", "set", key, "--n", "3", "--r", "1", "--w", "1")
    assert refused.exit_code == 2
    assert "set r and w as well" in refused.output
    others = cli.data("bucket", "defaults", "--read-repair", "background")["others"]
    assert others["read_repair"] == "background"


# ------------------------------------------------------------------ looking at it


def test_status_lists_a_node_that_is_no_member(cli: Cli, wait_until: WaitUntil) -> None:
    config = dynakv.NodeConfig(name="guest", storage="memory", contact_points=(cli.at,))
    with dynakv.Node(config) as guest:
        wait_until(lambda: cli.data("status")["non_members"])
        (found,) = cli.data("status")["non_members"]
        assert (found["name"], found["address"]) == ("guest", guest.address)
        assert (found["state"], found["in_layout"]) == ("alive", False)
        text = cli.run("status").stdout
        assert "guest" in text
        assert "non-member" in text
        assert "3 of 3 nodes are up" in text


def test_status_names_every_member(cli: Cli) -> None:
    data = cli.data("status")
    assert data["up"] == 3
    assert [member["name"] for member in data["members"]] == ["n0", "n1", "n2"]
    text = cli.run("status")
    assert "3 of 3 nodes are up" in text.stdout
    assert all(address in text.stdout for address in [cli.at])


def test_ring_adds_up(cli: Cli) -> None:
    data = cli.data("ring")
    assert data["slots"] == 2**14
    assert sum(member["share"] for member in data["members"]) == pytest.approx(1)
    assert data["heaviest_of_fair"] < 1.05
    text = cli.run("ring").stdout
    assert "of its fair share" in text
    assert "\x1b" not in text


def test_ring_tells_what_a_move_changes() -> None:
    with dynakv.LocalCluster(nodes=3, storage="memory") as cluster, cluster.client() as kv:
        cluster.add_node()
        planned = kv.admin.plan(join=["n3"])
        cluster.pause(3)  # so it copies nothing, and the move does not get on
        kv.admin.commit(planned)
        cli = Cli(cluster.addresses[0])
        data = cli.data("ring")
        assert (data["stage"], data["slots_changed"]) == ("moving", planned.moved)
        newcomer = data["members"][3]
        assert (newcomer["slots"], newcomer["before"], newcomer["after"]) == (0, 0, planned.moved)
        assert data["heaviest_of_fair"] == 1
        text = cli.run("ring").stdout
        assert re.search(rf"n3 .* 0 +0 +{planned.moved:,} ", text)
        assert f"In {planned.moved:,} slots ownership is changing" in text
        cluster.resume(3)


def test_cluster_plan_moves_nothing_but_says_what_would(cli: Cli) -> None:
    assert cli.run("put", "planned", "some bytes", "-w", "all").exit_code == 0
    data = cli.data("cluster", "plan", "--join", "new", "--capacity", "new=2")
    assert {move["to"] for move in data["moves"]} == {"new"}
    assert data["moved"] == data["least"] == sum(move["slots"] for move in data["moves"])
    text = cli.run("cluster", "plan", "--replace", "n0=n9").stdout
    assert re.search(rf"{2**14:,} slot replicas, about .*, would move", text)
    assert "any 2 nodes" in text
    assert len(cli.data("ring")["members"]) == 3
    for wrong in ("n0", "n0=", "=2", "n0=much"):
        refused = cli.run("cluster", "plan", "--capacity", wrong)
        assert refused.exit_code == 2
        assert "NODE=SHARE" in refused.output


@pytest.mark.extended
def test_members_change_and_the_command_waits_for_their_slots(wait_until: WaitUntil) -> None:
    with dynakv.LocalCluster(nodes=3, storage="memory") as cluster:
        cluster.add_node()
        cli = Cli(cluster.addresses[0])
        joined = cli.run("cluster", "change", "--join", "n3")
        assert joined.exit_code == 0, joined.output
        assert "rebalancing is complete" in joined.stdout
        cluster.kill(2)
        assert "at risk (n=3)" in cli.run("status").stdout
        wait_until(lambda: re.search(r"down\s+for \d+ s", cli.run("status").stdout))
        assert cli.data("cluster", "change", "--dead", "n2")["stage"] == "settled"
        assert "at risk" not in cli.run("status").stdout
        assert cli.run("cluster", "wait").exit_code == 0


def test_where_names_the_owners(cli: Cli, cluster: dynakv.LocalCluster, key: str) -> None:
    data = cli.data("where", key)
    owners = [node["name"] for node in data["nodes"] if node["role"] == "owner"]
    assert owners == cluster.layout().owners(key.encode())
    assert owners[0] in cli.run("where", key).stdout


def test_names_are_sorted_as_people_do() -> None:
    assert doctest.testmod(_node_settings) == (0, 1)
    assert doctest.testmod(_cluster).failed == 0


# ------------------------------------------------------------------ exit codes


@pytest.mark.parametrize(
    "arguments",
    [
        ["get"],
        ["get", "k", "--nonsense"],
        ["get", "k", "-r", "most"],
        ["get", "k", "-r", "9"],
        ["put", "k", "v", "--context", "!"],
        ["put", "k", "v", "--context", "AAAA"],
        ["put", "k", "v", "--overwrite", "--if-absent"],
        ["get", "k", "--at", "nowhere:port"],
        ["serve", "--member", "n1"],
        ["serve", "--member", "n1=h:1", "--member", "n1=h:2"],
        ["up", "0"],
    ],
)
def test_wrong_use_exits_2(cli: Cli, arguments: list[str]) -> None:
    result = cli.run(*arguments)
    assert result.exit_code == USAGE, result.output
    assert not result.stdout


def test_no_node_exits_1(cli: Cli) -> None:
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{closed.getsockname()[1]}"
        options = ["--at", address, "--timeout", "0.3"]
        result = cli.run("get", "k", *options)
        assert result.exit_code == FAILED
        assert address in result.stderr
        assert cli.data("get", "k", *options, exits=FAILED)["error"]["code"]


def command(*arguments: str) -> list[str]:
    return [sys.executable, "-m", "dynakv", *arguments]


@pytest.mark.extended
def test_exit_codes_of_the_real_command() -> None:
    with dynakv.LocalCluster(nodes=3, storage="memory") as cluster:
        cluster.client().put("settled", b"v")
        for value in (b"one", b"two"):
            cluster.client().put("open", value)
        environment = os.environ | {"DYNAKV_AT": cluster.addresses[0]}

        def run(*arguments: str) -> subprocess.CompletedProcess[bytes]:
            return subprocess.run(
                command(*arguments), env=environment, capture_output=True, timeout=60, check=False
            )

        done = run("get", "settled")
        assert (done.returncode, done.stdout) == (0, b"v")
        assert run("get", "open").returncode == CONFLICT
        assert run("get").returncode == USAGE
        cluster.kill(1)
        cluster.kill(2)
        refused = run("put", "settled", "w", "--timeout", "1", "--json")
        assert refused.returncode == QUORUM
        error = json.loads(refused.stdout)["error"]
        assert error["required"] == 2
        assert error["code"].startswith("quorum_")
        assert not refused.stderr


def test_without_the_extra_one_line_says_what_to_install(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(entry, "find_spec", lambda name: None)
    assert entry.main(["status"]) == FAILED
    said = capsys.readouterr().err
    assert said.count("\n") == 1
    assert "pip install 'dynakv[cli]'" in said


def test_every_command_and_parameter_has_help() -> None:
    from typer.main import get_command

    def undocumented(command: Any, name: str) -> Iterator[str]:
        if not command.help:
            yield name
        yield from (f"{name} {each.name}" for each in command.params if not each.help)
        for word, child in getattr(command, "commands", {}).items():
            yield from undocumented(child, f"{name} {word}")

    assert list(undocumented(get_command(app), "dynakv")) == []


def test_help_and_version(capsys: pytest.CaptureFixture[str]) -> None:
    assert entry.main(["--version"]) == 0
    assert capsys.readouterr().out.strip() == dynakv.__version__
    assert entry.main(["--help"]) == 0
    assert "Exit codes" in capsys.readouterr().out


@pytest.mark.thorough
@pytest.mark.parametrize("redirection", [">&-", ">/dev/full"])
@pytest.mark.parametrize(
    "arguments", [["get", "k"], ["get", "k", "--json"], ["status"], ["--help"]]
)
def test_output_that_cannot_be_written(cli: Cli, redirection: str, arguments: list[str]) -> None:
    cli.data("put", "k", "v", "--overwrite")
    result = in_shell(command(*arguments), redirection, cli.at)
    assert result.returncode == FAILED, result.stderr
    assert result.stderr.count("\n") == 1, result.stderr
    assert "cannot write the output" in result.stderr


@pytest.mark.posix
def test_input_that_is_closed_writes_nothing(cli: Cli, key: str) -> None:
    result = in_shell(command("put", key, "-"), "<&-", cli.at)
    assert result.returncode == FAILED
    assert result.stderr == "dynakv: cannot read standard input: Bad file descriptor\n"
    assert cli.run("get", key).exit_code == FAILED


def in_shell(words: list[str], redirection: str, at: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        f"{shlex.join(words)} {redirection}",
        shell=True,
        env=os.environ | {"DYNAKV_AT": at},
        capture_output=True,
        text=True,
        timeout=60,
        check=False,
    )


# ------------------------------------------------------------------ serve and up


@pytest.mark.slow
@pytest.mark.parametrize("redirection", [">&-", ">/dev/full", ">&- 2>&- <&-"])
def test_serve_goes_on_when_nobody_can_read_it(
    redirection: str, tmp_path: Path, wait_until: WaitUntil
) -> None:
    with socket.socket() as holder:
        holder.bind(("127.0.0.1", 0))
        at = f"127.0.0.1:{holder.getsockname()[1]}"
    words = command("serve", "-n", "1", "--data-dir", str(tmp_path), "--listen", at)
    with subprocess.Popen(f"exec {shlex.join(words)} {redirection}", shell=True) as process:

        def answers() -> bool:
            assert process.poll() is None
            try:
                with dynakv.connect(at, connect_timeout=1) as client:
                    return bool(client.put("k", b"v").acked)
            except dynakv.DynakvError:
                return False

        try:
            wait_until(answers, timeout_s=30)
        finally:
            status = stop(process, signal.SIGTERM)
    assert status == 0


def read_json(process: subprocess.Popen[bytes]) -> Any:
    """Read one indented JSON object from a process that goes on."""
    assert process.stdout is not None
    lines = []
    while True:
        line = process.stdout.readline()
        assert line, f"ended with {process.wait()}"
        lines.append(line)
        if line.rstrip() == b"}":
            return json.loads(b"".join(lines))


def stop(process: subprocess.Popen[bytes], number: signal.Signals) -> int:
    process.send_signal(number)
    try:
        return process.wait(timeout=20)
    finally:
        process.kill()


@pytest.mark.parametrize("mode", ["thread", "process"])
@pytest.mark.durable
def test_up_runs_until_ctrl_c(mode: str) -> None:
    arguments = ["up", "2", "--json", *(["--process"] if mode == "process" else [])]
    with subprocess.Popen(command(*arguments), stdout=subprocess.PIPE) as process:
        try:
            data = read_json(process)
            assert (len(data["nodes"]), data["mode"]) == (2, mode)
            with dynakv.connect(data["nodes"][0]["address"]) as client:
                client.put("k", b"v")
                assert client.get("k").value == b"v"
        finally:
            status = stop(process, signal.SIGINT)
        assert status == 0
        assert not Path(data["data_dir"]).exists()


@pytest.mark.extended
@pytest.mark.parametrize("mode", ["thread", "process"])
def test_up_goes_on_without_a_node_that_left(mode: str) -> None:
    arguments = ["up", "4", "--json", *(["--process"] if mode == "process" else [])]
    pipe = subprocess.PIPE
    with subprocess.Popen(command(*arguments), stdout=pipe, stderr=pipe) as process:
        try:
            data = read_json(process)
            with dynakv.connect(data["nodes"][0]["address"]) as client:
                client.put("k", b"v")
                client.admin.commit(client.admin.plan(leave=["n2"]))
                assert process.stderr is not None
                assert b"left the cluster" in process.stderr.readline()
                assert client.get("k").value == b"v"
        finally:
            status = stop(process, signal.SIGINT)
        assert status == 0


@pytest.mark.extended
def test_up_goes_on_without_a_node_that_was_killed() -> None:
    pipe = subprocess.PIPE
    with subprocess.Popen(
        command("up", "--json", "--process"), stdout=pipe, stderr=pipe
    ) as process:
        try:
            first, second, _ = read_json(process)["nodes"]
            os.kill(second["pid"], signal.SIGKILL)
            assert b"n1 stopped unexpectedly" in process.stderr.readline()
            with dynakv.connect(first["address"]) as client:
                client.put("k", b"v")
        finally:
            status = stop(process, signal.SIGINT)
        assert status == FAILED


@pytest.mark.extended
def test_serve_alone_keeps_its_data(tmp_path: Path) -> None:
    (tmp_path / "node.toml").write_text(f'data_dir = "{tmp_path}/data"\nn = 1\n')
    arguments = ["serve", "-c", str(tmp_path / "node.toml"), "--name", "solo"]
    arguments += ["--log-level", "off", "--json"]
    for life in range(2):
        with subprocess.Popen(command(*arguments), stdout=subprocess.PIPE) as process:
            try:
                data = read_json(process)
                assert data["name"] == "solo"
                with dynakv.connect(data["address"]) as client:
                    if life == 0:
                        client.put("k", b"v")
                    assert client.get("k").value == b"v"
            finally:
                status = stop(process, signal.SIGTERM)
            assert status == 0


@pytest.mark.durable
def test_serve_without_a_cluster_says_how(cli: Cli, tmp_path: Path) -> None:
    result = cli.run("serve", "--name", "n1", "--data-dir", str(tmp_path), "--log-level", "off")
    assert result.exit_code == USAGE
    assert "--member" in result.stderr


@pytest.mark.durable
def test_serve_forms_a_cluster_from_its_first_members(
    tmp_path: Path, wait_until: WaitUntil
) -> None:
    with socket.socket() as a, socket.socket() as b, socket.socket() as c:
        for each in (a, b, c):
            each.bind(("127.0.0.1", 0))
        ports = [each.getsockname()[1] for each in (a, b, c)]
    members = {f"n{i}": f"127.0.0.1:{port}" for i, port in enumerate(ports)}
    listed = [text for name, at in members.items() for text in ("--member", f"{name}={at}")]
    processes = [
        subprocess.Popen(
            command("serve", "--name", name, "--data-dir", str(tmp_path / name), *listed),
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
        )
        for name in members
    ]

    def answers() -> bool:
        try:
            with dynakv.connect(list(members.values()), connect_timeout=1) as client:
                client.put("k", b"v", w=3)
                return client.get("k", r=3).value == b"v"
        except dynakv.DynakvError:
            return False

    try:
        wait_until(answers, timeout_s=30, what="three servers form a cluster")
    finally:
        statuses = [stop(process, signal.SIGTERM) for process in processes]
    assert statuses == [0, 0, 0]


@pytest.mark.durable
def test_serve_runs_several_nodes_side_by_side(tmp_path: Path) -> None:
    arguments = ["serve", "--name", "a", "--data-dir", str(tmp_path), "-n", "1", "--shards", "2"]
    with subprocess.Popen(command(*arguments, "--json"), stdout=subprocess.PIPE) as process:
        try:
            nodes = [read_json(process) for _ in range(2)]
            assert [node["name"] for node in nodes] == ["a/0", "a/1"]
            with dynakv.connect(nodes[0]["address"]) as client:
                for i in range(20):
                    client.put(f"k{i}", b"v")
                shards = client.admin.status()
                assert sorted((each.name, each.zone) for each in shards) == [
                    ("a/0", "dc1/r1/a"),
                    ("a/1", "dc1/r1/a"),
                ]
        finally:
            assert stop(process, signal.SIGTERM) == 0
    assert sorted(each.name for each in tmp_path.iterdir()) == ["0", "1"]


def test_shards_take_the_next_ports() -> None:
    config = dynakv.NodeConfig(
        name="b",
        storage="memory",
        listen="0.0.0.0:7400",
        insecure=True,
        members={"a": "10.0.0.1:7400", "b": "10.0.0.2:7400"},
        zone="dc1/r2",
    )
    second = config.for_shards(2)[1]
    assert (second.name, second.listen, second.zone) == ("b/1", "0.0.0.0:7401", "dc1/r2/b")
    assert second.advertised == "10.0.0.2:7401"
    assert list(second.members) == ["a/0", "a/1", "b/0", "b/1"]
    assert config.changed(zone="dc1/r2/h9").for_shards(1)[0].zone == "dc1/r2/h9"
    several = config.changed(shards=2)
    assert several.for_shards() == config.for_shards(2)
    with pytest.raises(dynakv.ConfigError, match="for_shards"):
        dynakv.Node(several)
    for count in (0, 65, True, "2"):
        with pytest.raises(dynakv.ConfigError, match="use 1 to 64"):
            config.changed(shards=count)
    with pytest.raises(dynakv.ConfigError, match="use 1 to 64"):
        config.for_shards(0)
    with pytest.raises(dynakv.ConfigError, match="65535"):
        config.changed(listen="0.0.0.0:65535").for_shards(2)


def test_node_config_takes_the_file_and_lets_options_win(tmp_path: Path) -> None:
    path = tmp_path / "node.toml"
    path.write_text('name = "a"\ndata_dir = "d"\ndurability = "os"\nn = 1\n')
    config = _node_settings.node_config(path, {"name": "b", "durability": None, "insecure": False})
    assert (config.name, config.durability, config.n, config.w) == ("b", "os", 1, "quorum")
    assert config.log_level == "info"
    path.write_text('name = "a"\ndata_dir = "d"\nlog_level = "error"\n')
    assert _node_settings.node_config(path, {"log_level": None}).log_level == "error"
    with pytest.raises(dynakv.ConfigError, match="cannot read"):
        _node_settings.node_config(tmp_path / "absent.toml", {})


# ------------------------------------------------------------------ doctor


@pytest.mark.durable
def test_doctor_finds_this_machine_fit(cli: Cli, tmp_path: Path) -> None:
    data = cli.data("doctor", "--dir", str(tmp_path), "--listen", "127.0.0.1:0")
    assert data["fit"]
    states = {check["name"]: check["state"] for check in data["checks"]}
    assert set(states.values()) <= {"ok", "warn"}
    assert {"python", "extension", "fsync", "disk", "open files", "port", "clock"} <= set(states)
    text = cli.run("doctor", "--dir", str(tmp_path), "--listen", "127.0.0.1:0").stdout
    assert "fsync" in text


def test_doctor_says_what_is_wrong_and_what_helps(tmp_path: Path) -> None:
    with socket.socket() as taken:
        taken.bind(("127.0.0.1", 0))
        taken.listen()
        listen = f"127.0.0.1:{taken.getsockname()[1]}"
        findings = _doctor.examine(tmp_path, listen)
    port = next(finding for finding in findings if finding.name == "port")
    assert (port.state, bool(port.remedy)) == ("warn", True)
    wrong = _doctor.examine(tmp_path / "a" / "b", "not-a-host.invalid:1")
    assert "fail" in [finding.state for finding in wrong if finding.name == "port"]
    for finding in [*findings, *wrong]:
        assert finding.state == "ok" or finding.remedy, finding


def test_doctor_exits_1_when_something_fails(
    cli: Cli, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(_doctor, "PYTHON_MIN", (99, 0))
    result = cli.run("doctor", "--dir", str(tmp_path), "--listen", "127.0.0.1:0")
    assert result.exit_code == FAILED
    assert "install Python 99.0" in result.stdout


# ------------------------------------------------------------------ resolve, shell, bench


@pytest.mark.extended
def test_a_conflict_is_ended_by_hand(cli: Cli) -> None:
    for value in ("milk", "tea"):
        assert cli.run("put", "resolve me", value).exit_code == 0
    shown = cli.run("resolve", "resolve me")
    assert (shown.exit_code, "milk" in shown.stdout, "tea" in shown.stdout) == (
        CONFLICT,
        True,
        True,
    )
    assert cli.run("resolve", "resolve me", "--pick", "3").exit_code == USAGE
    assert cli.data("resolve", "resolve me", "--value", "both") == {"value": "both", "siblings": 1}
    assert cli.data("get", "resolve me")["value"] == "both"
    assert cli.run("resolve", "resolve me").exit_code == 0
    assert cli.run("resolve", "nobody has this").exit_code == FAILED


def test_a_shell_has_a_client(cli: Cli) -> None:
    program = b"kv.put('from a shell', b'v'); print(len(admin.status()), dynakv.__version__)"
    result = cli.run("shell", stdin=program)
    assert result.stdout == f"3 {dynakv.__version__}\n"
    assert cli.data("get", "from a shell")["value"] == "v"


def test_bench_measures_each_workload(cli: Cli) -> None:
    rows = cli.data("bench", "abcdf", "--seconds", "0.2", "--keys", "50")["rows"]
    assert {(row["workload"], row["verb"]) for row in rows} == {
        *((name, "read") for name in "abcdf"),
        ("a", "update"),
        ("b", "update"),
        ("d", "insert"),
        ("f", "change"),
    }
    assert all(row["per_second"] > 0 and row["failed"] == 0 for row in rows)
    assert cli.run("bench", "e").exit_code == USAGE


def test_a_stop_signal_at_any_point_of_a_wait_is_noticed(run_python):
    script = """
import signal, sys
from dynakv.cli._shared._service import told_to_stop

with told_to_stop() as stop:
    assert not stop.wait(0)
    sys.setprofile(lambda *_: signal.raise_signal(signal.SIGTERM))
    is_stopped = stop.wait(10)
    sys.setprofile(None)
    assert is_stopped and stop.wait(0)
"""
    done = run_python(script)
    assert done.returncode == 0, done.stderr
