"""A node's TOML file is read in any common form, and its mistakes are named."""

from __future__ import annotations

import dynakv
import pytest

HEAD = 'name = "n1"\nstorage = "memory"\nzone = "köln/r1"\n'
MEMBERS = '[members]\nn1 = "127.0.0.1:7401"\n'


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig"])
@pytest.mark.parametrize("line_end", ["\n", "\r\n", "\r"])
def test_encodings_and_line_ends(tmp_path, encoding, line_end):
    path = tmp_path / "node.toml"
    path.write_bytes((HEAD + MEMBERS).replace("\n", line_end).encode(encoding))
    config = dynakv.NodeConfig.from_toml(path)
    assert (config.zone, config.members) == ("köln/r1", {"n1": "127.0.0.1:7401"})


@pytest.mark.parametrize(
    ("text", "words"),
    [
        (MEMBERS + 'http = "127.0.0.1:7480"', "setting http is below [members]"),
        (MEMBERS + 'tls = "certs/n1"', "setting tls is below [members]"),
        (MEMBERS + "n = 1", "setting n is below [members]"),
        ('[buckets.votes]\nlog_level = "info"', "setting log_level is below [buckets.votes]"),
        (MEMBERS + 'n2 = "127.0.0.1"', "address of member 'n2'"),
        (MEMBERS + "n2 = 7402", "address of member 'n2'"),
        (MEMBERS + 'n2 = "127.0.0.1:7401"', "n1 and n2 both have the address"),
        (MEMBERS + 'n2.example = "h:1"', "name in quotes"),
        ('members = ["n1=127.0.0.1:7401"]', "use a table: [members]"),
        ('[[members]]\nname = "n1"', "use a table: [members]"),
        ('buckets = ["carts"]', "[buckets.NAME]"),
        ("[buckets.a.b]\nn = 1", '[buckets."a.b"]'),
        ('[buckets.votes]\nconflikt = "lww"', "conflikt"),
        ('[buckets.votes]\nsloppy = "no"', "true or false"),
        ("http = 7480", "an address in quotes"),
        ('listen = "127.0.0.1:74000"', "port up to 65535"),
        ('http = "http://127.0.0.1:7480"', "not an address"),
        ('contact_points = "h:1"', "a list such as"),
        ("contact_points = [7400]", "a contact point is 7400"),
        ("data_dir = 2030-01-01", "text in quotes"),
        ("value_bytes_max = 0", "from 1 to 16777216"),
        ("insecure = True", "line 4, column 12"),
        ("listen = 127.0.0.1:7400", "line 4, column"),
        ("data_dir = “d”", "line 4, column 12"),
        ('name = "again"\n', "line 4"),
        ("x = " + "[" * 5000, "recursion depth"),
    ],
    ids=lambda each: each[-40:],
)
def test_mistakes_are_named(run_cli, tmp_path, text, words):
    path = tmp_path / "node.toml"
    path.write_text(HEAD + text + "\n")
    refused = run_cli("config", "show", path, exits=2).stderr
    assert words in refused
    assert "node.toml" in refused


@pytest.mark.parametrize("encoding", ["cp1252", "utf-16"])
def test_another_encoding_is_refused(tmp_path, encoding):
    path = tmp_path / "node.toml"
    path.write_bytes(HEAD.encode(encoding))
    with pytest.raises(dynakv.ConfigError, match="'utf-8' codec can't decode"):
        dynakv.NodeConfig.from_toml(path)


def test_a_member_may_be_named_like_a_setting(tmp_path):
    path = tmp_path / "node.toml"
    path.write_text(HEAD + MEMBERS + 'n = "north:7400"\nw = "[::1]:7400"\n')
    assert list(dynakv.NodeConfig.from_toml(path).members) == ["n1", "n", "w"]


@pytest.mark.parametrize("name", dynakv.NodeConfig(storage="memory").to_fields())
def test_no_value_of_any_setting_gives_a_traceback(tmp_path, name):
    node_config = pytest.importorskip("dynakv.cli._machine._node_settings").node_config
    path = tmp_path / "node.toml"
    refused = 0
    for value in ("1", "-1.5", "nan", "true", '"x"', '""', "[]", "[[1]]", "{a = 1}", "12:00:00"):
        path.write_text(f"{name} = {value}\n" + 'data_dir = "d"\n' * (name != "data_dir"))
        try:
            node_config(path, {})
        except dynakv.ConfigError:
            refused += 1
    assert refused >= 8
