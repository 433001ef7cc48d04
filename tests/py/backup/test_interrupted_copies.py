"""Copies, backups and exports while writes are held on a node that is cut off."""

import json
import re

import dynakv
import pytest
from dynakv._common.expiry import PERMANENT
from dynakv._import.importer import Importer
from dynakv._import.records import Record

CRDT = {name: {"conflict": "crdt", "w": 1, "r": 1} for name in ("from", "to")}


def on_both_sides(sim, write):
    """Write once beside node 0 alone, and once beside the others."""
    clients = sim.client("first"), sim.client("second")
    sim.partition([0, "first"], [1, 2, "second"])
    sim.run_for(20)
    for client in clients:
        write(client)
    sim.heal()
    sim.run_for(60)


def test_two_imports_of_a_counter_do_not_add_up():
    sim = dynakv.Simulation(3, seed=1, buckets=CRDT)

    def load(client):
        importer = Importer(client, overwrite=True, repeated="last")
        for kind, value in ("counter", 100), ("map", [["n", 100], ["text", "7"]]):
            content = json.dumps(value).encode(), f"application/x-dynakv-{kind}"
            importer.add(
                [Record(1, "to", b"", kind.encode(), *content, is_typed=True, expiry=PERMANENT)]
            )
        importer.flush()

    on_both_sides(sim, load)
    bucket = sim.client().bucket("to", r="all")
    assert bucket.get("counter").data == 100
    assert bucket.get("map").data == {b"n": 100, b"text": b"7"}


def test_a_copy_that_is_run_again_doubles_no_counter():
    sim = dynakv.Simulation(3, seed=1, buckets={name: {"conflict": "crdt"} for name in CRDT})
    kv, first, second = map(sim.client, ("app", "first", "second"))
    names = [str(number) for number in range(600)]
    for name in names:
        kv.bucket("from").counter(name).add(100)
        kv.bucket("from").map(f"map {name}").add("n", 100)
    before = sim.metrics["n0"]["writes"]

    def cut_off():
        if sim.metrics["n0"]["writes"] < before + 200:
            sim.at(sim.now + 0.0002, cut_off)
        else:
            sim.partition([0, "first"], [1, 2, "second", "app"])

    cut_off()
    with pytest.raises(dynakv.DynakvError, match="run it again") as failed:
        first.admin.copy_bucket("from", "to")
    done = int(re.search(r"\((\d+) keys done", failed.value.message)[1])
    sim.run_for(20)
    for name in names:
        kv.bucket("from").counter(name).add(5)
    report = second.admin.copy_bucket("from", "to", overwrite=True)
    assert 0 < done <= 1200
    for name in names:
        kv.bucket("to").counter(name).add(1)
    sim.heal()
    sim.run_for(60)
    found = {it.key.decode(): it.data for it in kv.bucket("to").scan(r="all")}
    assert report.restored > 600
    assert {found[name] for name in names} == {106}
    assert {found[f"map {name}"][b"n"] for name in names} == {100}


@pytest.mark.parametrize("partial", [False, True])
def test_writes_that_stay_in_hints_are_not_omitted_silently(tmp_path, partial):
    sim = dynakv.Simulation(5, seed=1, anti_entropy=False)
    kv = sim.client("app")
    owners = sim.where("k")
    others = [node for node in range(5) if node not in owners]
    sim.partition(owners, [*others, "app"])
    sim.run_for(20)
    kv.put("k", b"v")
    admin = sim.client("operator").admin
    if partial:
        assert "waiting in hints" in admin.backup_to(tmp_path, partial=True).warnings[0]
        return
    with pytest.raises(dynakv.RequestTimeout, match="--partial"):
        admin.backup_to(tmp_path)
    with pytest.raises(dynakv.RequestTimeout, match="--partial"):
        admin.copy_bucket("default", "copy")
    assert dynakv.BackupStore(tmp_path).list() == []
    sim.heal()
    assert admin.backup_to(tmp_path, timeout=60).keys == 1
