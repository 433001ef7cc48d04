"""The commands backup, backups and restore: their output and exit codes."""

from __future__ import annotations

import json

import pytest


@pytest.fixture
def cluster(filled):
    """Have `run_cli` use this test's own cluster."""

    class Addresses:
        addresses = (filled.layout.members[0].address,)

    return Addresses


def test_backup_list_verify_restore_and_prune(run_cli, filled, tmp_path):
    assert "one is complete: 710 keys" in run_cli("backup", "one", "--to", tmp_path).stdout
    made = json.loads(run_cli("backup", "--to", tmp_path, "--json").stdout)
    assert json.loads(run_cli("backups", "list", tmp_path, "--json").stdout)["backups"][1] == made
    assert run_cli("backups", "list", tmp_path).stdout.count("complete") == 2
    assert made["name"] in run_cli("backups", "verify", tmp_path).stdout

    filled.delete("k1")
    filled.put("k2", b"new")
    said = run_cli("restore", tmp_path, "--dry-run").stdout
    assert said.startswith("would restore 1 key; 708 unchanged, 1 skipped, 0 expired\n")
    assert "default/k2" in said
    selected = ("--bucket", "default", "--prefix", "k2", "--json")
    report = json.loads(run_cli("restore", tmp_path / "one", *selected).stdout)
    assert (report["keys"], report["restored"], report["skipped"]) == (111, 0, 1)
    assert report["skipped_keys"] == [{"bucket": "default", "key": "k2"}]
    assert run_cli("restore", tmp_path, "--overwrite").stdout.startswith("restored 2 keys")

    run_cli("backups", "prune", tmp_path, exits=2)
    assert "deleted 0" in run_cli("backups", "prune", tmp_path, "--keep-days", 1).stdout
    assert "deleted 1 backup" in run_cli("backups", "prune", tmp_path, "--keep", 1).stdout


def test_a_damaged_backup_fails_unless_partial_is_given(run_cli, tmp_path):
    run_cli("backup", "b", "--to", tmp_path)
    missing = min(tmp_path.glob("b/chunks/*"))
    missing.unlink()
    assert missing.name in run_cli("backups", "verify", tmp_path, exits=1).stdout
    assert missing.name in run_cli("restore", tmp_path, exits=1).stderr
    assert "restore is partial" in run_cli("restore", tmp_path, "--partial").stderr
    run_cli("backup", "list", "--to", tmp_path, exits=2)
    run_cli("restore", tmp_path / "nothing", exits=2)


@pytest.mark.slow
def test_the_endpoint_is_an_option(run_cli, s3, s3_server, monkeypatch, free_ports):
    for name in ("AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_S3"):
        monkeypatch.setenv(name, f"http://127.0.0.1:{free_ports(1)[0]}")
    endpoint = ("--endpoint-url", s3_server.endpoint)
    run_cli("backup", "b", "--to", s3, *endpoint)
    assert "710 unchanged" in run_cli("restore", f"{s3}/b/", *endpoint).stdout
