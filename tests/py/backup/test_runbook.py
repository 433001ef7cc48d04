"""The commands of the runbook and of the backup guide, run against the faults that they are for.

Nodes run in this process, from the files that ``dynakv serve -c`` names. A command must exit with
0, unless its comment says "exits with 1".
"""

from __future__ import annotations

import re
import shlex
import shutil
import subprocess
from dataclasses import replace
from pathlib import Path

import dynakv
import pytest
import yaml

from tests.releases import miscounted

CliRunner = pytest.importorskip("typer.testing").CliRunner

from dynakv.cli._app import app  # noqa: E402

pytestmark = pytest.mark.thorough

ROOT = Path(__file__).resolve().parents[3]
RUNBOOK, GUIDE = (ROOT / "docs/operations" / name for name in ("runbook.md", "backups.md"))
FIRST = ("n1", "n2", "n3")
DATA = {f"user:{i}".encode(): [b"%d" % i] for i in range(60)}


def commands_by_heading(page):
    sections = re.split(r"^#+ (.+)\n", page.read_text(), flags=re.M)[1:]
    found = zip(sections[::2], sections[1::2], strict=True)
    return {title: lines for title, text in found if (lines := re.findall(r"(?m)^\$ (.+)", text))}


class Site:
    """Five machines in the working directory, of which three run a cluster with data."""

    def __init__(self, ports, wait_until):
        self.wait_until = wait_until
        self.at = {f"n{i}": f"127.0.0.1:{port}" for i, port in enumerate(ports, 1)}
        self.nodes = {}
        self.replacements = {"/mnt/backups": "place"}
        members = "[members]\n" + "".join(f'{name} = "{self.at[name]}"\n' for name in FIRST)
        for name, address in self.at.items():
            own = f'name = "{name}"\ndata_dir = "{name}"\nlisten = "{address}"\n'
            peers = members if name in FIRST else f'contact_points = ["{self.at["n1"]}"]\n'
            Path(f"{name}.toml").write_text(own + peers)

    def connect(self):
        options = dynakv.RequestOptions(timeout=60)
        return dynakv.connect(self.at["n1"], options=options, connect_timeout=60)

    def serve(self, name, **more):
        config = replace(dynakv.NodeConfig.from_toml(f"{name}.toml"), **more)
        self.nodes[name] = dynakv.Node(config).start()
        if name not in FIRST:  # as an operator would, wait until the cluster has heard of it
            with self.connect() as kv:
                self.wait_until(lambda: name in self.peers_of_n1(kv), timeout_s=60)
        elif self.nodes.keys() >= set(FIRST):
            for each in FIRST:
                self.nodes[each].wait_ready(timeout=60)
            with self.connect() as kv:
                is_up = lambda: all(each.state == "up" for each in kv.admin.status())  # noqa: E731
                self.wait_until(is_up, timeout_s=60)

    @staticmethod
    def peers_of_n1(kv):
        (n1,) = (each for each in kv.admin.status() if each.name == "n1")
        return {peer.name for peer in n1.peers}

    def kill(self, *names):
        for name in names:
            self.nodes.pop(name).kill()

    def run(self, line):
        for old, new in self.replacements.items():
            line = line.replace(old, new)
        program, *words = shlex.split(line, comments=True)
        if program != "dynakv":
            return subprocess.run([program, *words], check=True, capture_output=True).stdout
        if words[0] == "serve":
            assert words[3:] in ([], ["--accept-backup"])
            return self.serve(Path(words[2]).stem, accept_backup=bool(words[3:]))
        result = CliRunner().invoke(app, words, env={"DYNAKV_AT": self.at["n1"]})
        assert result.exit_code == ("exits with 1" in line), f"{line}\n{result.output}"
        assert "names n3" not in line or "n3" in result.output
        return result.output

    def follow(self, heading, page=RUNBOOK):
        for line in commands_by_heading(page)[heading]:
            self.run(line)

    def assert_whole(self, *members):
        with self.connect() as kv:
            assert sorted(each.name for each in kv.layout.members) == list(members)
            found = kv.bucket("carts").scan(r="all")
            assert {each.key: each.values for each in found} == DATA


@pytest.fixture
def site(tmp_path, monkeypatch, free_ports, wait_until):
    monkeypatch.chdir(tmp_path)
    site = Site(free_ports(5), wait_until)
    try:
        for name in FIRST:
            site.serve(name)
        with site.connect() as kv:
            kv.bucket("carts").put_many({key: value for key, (value,) in DATA.items()}, w="all")
        yield site
    finally:
        site.kill(*site.nodes)


def test_a_node_is_dead(site):
    site.kill("n3")
    site.follow("A node is dead")
    site.assert_whole(*FIRST)


@pytest.mark.extended
def test_a_machine_is_lost(site):
    site.kill("n3")
    site.follow("A machine is lost")
    site.assert_whole("n1", "n2", "n4")


def test_a_disk_is_lost(site):
    site.kill("n3")
    site.follow("A disk is lost")
    site.assert_whole(*FIRST)


def test_a_disk_is_full(site):
    site.run("dynakv backup monday")
    site.follow("A disk is full")
    site.assert_whole(*FIRST, "n4")


@pytest.mark.extended
def test_a_majority_is_lost(site):
    site.run("dynakv backup --to /mnt/backups")
    with site.connect() as kv:  # as if only the lost nodes had stored it
        kv.bucket("carts").delete("user:42", w="all")
    site.kill("n2", "n3")
    site.follow("A majority is lost")
    site.assert_whole("n1", "n4", "n5")


@pytest.mark.extended
def test_a_change_is_stuck(site):
    site.serve("n4")
    site.kill("n3")
    site.run("dynakv cluster change --join n4 --no-wait")
    site.follow("A change is stuck")
    site.assert_whole(*FIRST)


def test_restoring_a_whole_cluster(site):
    site.run("dynakv backup --to /mnt/backups")
    site.kill(*FIRST)
    for name in FIRST:
        shutil.rmtree(name)
    site.follow("Restoring a whole cluster")
    site.assert_whole(*FIRST)


def test_from_snapshots_in_place(site):
    site.run("dynakv backup monday")
    site.run("dynakv put later value --bucket carts")
    site.kill(*FIRST)
    for name in FIRST:
        for line in commands_by_heading(RUNBOOK)["From snapshots, in place"]:
            site.run(line.replace("n1", name))
    site.assert_whole(*FIRST)


@pytest.mark.extended
def test_the_backup_guide(site, s3):
    site.replacements["s3://backups/shop"] = shlex.quote(s3)
    restores = []
    for lines in commands_by_heading(GUIDE).values():
        for line in lines:
            if not line.startswith("dynakv restore") or "--dry-run" in line:
                site.run(line)
                continue
            with site.connect() as kv:  # each restore must have something to bring back
                kv.bucket("carts").delete("user:42", w="all")
            site.run(line)
            if "--into" in line:
                with site.connect() as kv:
                    assert not kv.bucket("carts").get("user:42").exists
                    copies = kv.bucket(line.partition("--into ")[2].split()[0]).scan(r="all")
                    assert {each.key: each.values for each in copies} == {b"user:42": [b"42"]}
                continue
            site.assert_whole(*FIRST)
            restores.append(line)
    assert restores


@pytest.mark.extended
def test_a_key_has_fewer_elements_than_it_counts(tmp_path, monkeypatch, free_ports, wait_until):
    monkeypatch.chdir(tmp_path)
    miscounted.extract(tmp_path)
    with miscounted.open_cluster(tmp_path) as cluster:
        site = Site(free_ports(3), wait_until)
        site.at["n1"] = cluster.addresses[0]
        site.follow("A key has fewer elements than it counts")
        assert cluster.client().admin.recount("db0", dry_run=True, timeout=60).agreed


def test_every_procedure_has_a_test():
    headings = commands_by_heading(RUNBOOK)
    assert headings
    for heading in headings:
        assert "test_" + re.sub(r"\W+", "_", heading.lower()) in globals()


def test_every_alert_is_in_the_runbook():
    (group,) = yaml.safe_load((ROOT / "deploy/alerts.yml").read_text())["groups"]
    assert [
        r["alert"] for r in group["rules"] if f"`{r['alert']}`" not in RUNBOOK.read_text()
    ] == []
