"""The configuration that the nodes of a `LocalCluster` share, and the files beside their data."""

from __future__ import annotations

import json
import os
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import Any, Protocol

from dynakv._common.arguments import Seconds
from dynakv._common.exceptions import ConfigError, StorageError
from dynakv._core import Member
from dynakv._server.config import BucketChanges, NodeConfig, nth_address

ADDRESSES_FILE = "cluster.json"
FIRST_MEMBERS_FILE = "first_members.json"
_ANY_PORT = "127.0.0.1:0"


class ClusterNode(Protocol):
    """What a node of either kind can do."""

    config: NodeConfig

    def bootstrap(self, members: list[Member] | None = None) -> None: ...
    def start(self) -> object: ...
    def wait_ready(self, timeout: Seconds = 10.0, peers: int = 0) -> None: ...
    def stop(self) -> None: ...
    def kill(self) -> None: ...
    def _form(self, members: Mapping[str, str]) -> None: ...
    def _pause(self) -> None: ...
    def _resume(self) -> None: ...
    def _set_link_faults(self, rows: list[tuple[str, int, int, float]]) -> None: ...
    @property
    def name(self) -> str: ...
    @property
    def pid(self) -> int | None: ...
    @property
    def running(self) -> bool: ...
    @property
    def member(self) -> Member: ...
    @property
    def address(self) -> str: ...
    @property
    def http_address(self) -> str: ...
    @property
    def resp_address(self) -> str: ...


def cluster_config(
    count: int,
    config: NodeConfig | None,
    buckets: Mapping[str, BucketChanges] | None,
    fields: Mapping[str, Any],
) -> NodeConfig:
    """Make the template of all nodes from the arguments of LocalCluster.

    Raises
    ------
    ConfigError
        They do not fit each other or the number of nodes.
    """
    content: dict[str, Any] = {"data_dir": "/"}  # each node gets its own
    if config is not None:
        content |= config.to_fields()
        content["in_flight_bytes_max"] = config._in_flight_for_copy()
    else:
        content["n"] = min(3, count)
    content |= fields
    if isinstance(content.get("resp"), bool):
        content["resp"] = _ANY_PORT if content["resp"] else ""
    if content.get("http_api") is True and not content.get("http"):
        content["http"] = _ANY_PORT
    content["development"] = True  # it obeys pause, partition, …
    if buckets is not None:
        content["buckets"] = buckets
    template = NodeConfig.from_fields(content, origin="LocalCluster")
    if template.contact_points:
        raise ConfigError(
            "contact_points: a LocalCluster cannot join another cluster; start a dynakv.Node "
            "with the cluster's addresses as its contact_points instead"
        )
    if template.tls:
        raise ConfigError(
            "tls specifies a single node's certificate; use LocalCluster(tls=True) to create one "
            "for each node"
        )
    if template.n > count:
        raise ConfigError(
            f"N={template.n} requires at least {template.n} nodes, but the cluster has {count}; "
            "add nodes or lower n"
        )
    return template


def front_end_addresses(template: NodeConfig, index: int) -> dict[str, Any]:
    """Return the `http` and `resp` settings of one node: a fixed port is that of the first."""
    return {
        name: nth_address(getattr(template, name), index)
        for name in ("http", "resp", "resp_advertise")
    }


@contextmanager
def _as_storage_error() -> Iterator[None]:
    try:
        yield
    except OSError as error:
        raise StorageError(f"cannot use the cluster's directory: {error}") from error


@_as_storage_error()
def first_members(directory: Path, names: list[str]) -> list[str]:
    """Return those of the nodes with which a directory's cluster began; a new one, with all."""
    path = directory / FIRST_MEMBERS_FILE
    if not os.path.exists(path):
        path.write_text(json.dumps(names))
    known: list[str] = json.loads(path.read_text())
    return [name for name in names if name in known]


@_as_storage_error()
def load_addresses(directory: Path) -> dict[str, str]:
    """Return where the nodes of a kept directory listened, by name."""
    try:
        content: dict[str, str] = json.loads((directory / ADDRESSES_FILE).read_text())
    except FileNotFoundError:
        return {}
    return content


@_as_storage_error()
def save_addresses(directory: Path, members: list[Member]) -> None:
    """Remember where nodes listen: their layout names these addresses."""
    content = {member.name: member.address for member in members}
    (directory / ADDRESSES_FILE).write_text(json.dumps(content))
