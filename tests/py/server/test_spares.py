"""Nodes that share one configuration."""

import dynakv
import pytest

pytestmark = pytest.mark.thorough


def test_a_name_outside_the_members_needs_the_setting():
    with pytest.raises(dynakv.ConfigError, match="or set allow_spares"):
        dynakv.NodeConfig(name="b", storage="memory", members={"a": "127.0.0.1:1"})


@pytest.mark.parametrize("shards", [None, 2])
def test_a_spare_waits_and_joins_and_restarts_as_a_member(machines, shards):
    for name in "ab":
        machines.configure(
            name, ["a"], n=1, allow_spares=True, **{"shards": shards} if shards else {}
        )
    machines.start("b", "a")
    with machines.connect("a") as kv:
        kv.put_many({str(key): b"v" for key in range(50)})
        assert len(kv.layout.members) == (shards or 1)
        machines.wait_until_known("a", *(["b/0", "b/1"] if shards else ["b"]))
        machines.run("a", "cluster", "change", "--join", "b", "--n", "1")
        machines.kill("b")
        machines.start("b")
        machines.wait_until_whole("a")
        assert len(list(kv.scan())) == 50


def test_only_a_node_certificate_of_the_cluster_makes_a_spare(machines):
    for words in ("init ca", "init other", "node ca a good", "client ca app", "node other foreign"):
        machines.run("a", "certs", *words.split())
    certificates = {"a": "ca/a", "good": "ca/good", "app": "ca/app", "foreign": "other/foreign"}
    for name, tls in (certificates | {"thief": "ca/good"}).items():
        machines.configure(name, ["a"], n=1, allow_spares=True, tls=tls)
    machines.start("a", "good")
    machines.launch("app", "thief", "foreign")
    for name in ("app", "thief", "foreign"):
        machines.wait_for_log(name, "handshake")
    with machines.connect("a", tls=machines.directory / "ca/app") as kv:
        machines.wait(
            lambda: [peer.name for peer in kv.admin.status(timeout=30)[0].peers] == ["good"]
        )


def test_an_initial_member_that_has_left_returns_as_a_spare(machines):
    machines.form("a", "b", n=1, allow_spares=True)
    machines.run("a", "cluster", "change", "--leave", "b")
    machines.lose_disk("b")
    machines.start("b")
    machines.wait_until_known("a", "b")
    machines.run("a", "cluster", "change", "--join", "b", "--n", "1")
    assert "cannot form" not in machines.log("b")
