"""The commands that move data stay within their bound of memory."""

from __future__ import annotations

import json

import pytest


@pytest.mark.extended
def test_large_values_need_less_than_256_mib(s3_server, tmp_path):
    from tests.backup_bench import measure_memory  # the fixture has made it importable

    peaks = measure_memory(tmp_path, s3_server.environment)
    assert len(peaks) == 9
    assert max(peaks.values()) <= 256, peaks


def test_an_import_does_not_collect_all_values_of_a_key(run_cli, kv, key, monkeypatch):
    monkeypatch.setattr("dynakv._import.values._KEY_BYTES_MAX", 2000)
    lines = "\n".join(json.dumps({"key": key, "value": str(i)}) for i in range(20)).encode()
    assert "--repeated" in run_cli("import", "--bucket", "b", stdin=lines, exits=1).stderr
    assert not kv.bucket("b").get(key).exists
    assert "--repeated" in run_cli("import", "--bucket", "votes", stdin=lines, exits=2).stderr
    said = run_cli("import", "--bucket", "votes", "--repeated=last", "--json", stdin=lines).stdout
    assert json.loads(said)["values_dropped"] == 19
    assert kv.bucket("votes").get(key).value == b"19"
