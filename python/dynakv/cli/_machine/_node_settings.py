"""The settings of a node, from its configuration file and the command line."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from typing import Any

import typer

import dynakv
from dynakv._common.arguments import bucket_name

__all__ = [
    "RESP_CONSISTENCY_HELP",
    "explicit_settings",
    "node_config",
    "overridden_settings",
    "parse_members",
]


RESP_CONSISTENCY_HELP = (
    "Kind of a new Redis database. strong has lists, sorted sets and atomic transactions; eventual "
    "needs only R or W reachable nodes, and for reads one owner, instead of a majority of owners."
)


def parse_members(texts: list[str]) -> dict[str, str]:
    """Read ``NAME=HOST:PORT`` for each first member.

    Raises
    ------
    typer.BadParameter
        One is malformed, or a name comes twice.

    Examples
    --------
    >>> parse_members(["n1=127.0.0.1:7401", "n2=127.0.0.1:7402"])
    {'n1': '127.0.0.1:7401', 'n2': '127.0.0.1:7402'}
    """
    members: dict[str, str] = {}
    for text in texts:
        name, equals, address = text.partition("=")
        host, colon, port = address.rpartition(":")
        if not (name and equals and host and colon and port.isdecimal()):
            raise typer.BadParameter(
                f"invalid member {text!r}; use NAME=HOST:PORT", param_hint="--member"
            )
        if name in members:
            raise typer.BadParameter(f"duplicate member name {name!r}", param_hint="--member")
        members[name] = address
    return members


def explicit_settings(path: Path | None, given: Mapping[str, Any]) -> dict[str, Any]:
    content = {name: value for name, value in given.items() if value not in (None, {})}
    return content if path is None else dynakv.NodeConfig.read_toml(path) | content


def overridden_settings(explicit: Mapping[str, Any], layout: dynakv.Layout) -> list[str]:
    """Return a warning for each configured bucket property that differs from the cluster's."""
    warnings = []
    for bucket, wanted in (("", explicit), *explicit.get("buckets", {}).items()):
        for name, actual in layout.properties(bucket_name(bucket) if bucket else b"").items():
            if name in wanted and str(wanted[name]) != str(actual):
                where = f" of bucket {bucket!r}" if bucket else ""
                given, kept = (f"{name} = {value}".lower() for value in (wanted[name], actual))
                warnings.append(
                    f"warning: the setting {given}{where} is ignored; it applies only to a new "
                    f"cluster, and this one has {kept}. Change it with dynakv bucket"
                )
    return warnings


def node_config(path: Path | None, given: Mapping[str, Any]) -> dynakv.NodeConfig:
    """Combine a configuration file with the options that were given; options win.

    A node that is one of ``members`` listens on its address there unless ``listen`` says otherwise.

    Raises
    ------
    ConfigError
        The file or a value cannot be used.
    """
    content = explicit_settings(path, given)
    own = content.get("members", {}).get(content.get("name"))
    if own is not None:
        content.setdefault("listen", own)
    content.setdefault("log_level", "info")  # a server says what happens to it
    return dynakv.NodeConfig.from_fields(content, origin=str(path or "dynakv serve"))
