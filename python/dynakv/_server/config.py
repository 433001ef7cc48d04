"""How a node is configured."""

from __future__ import annotations

import os
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field, fields, replace
from difflib import get_close_matches
from ipaddress import ip_address
from typing import Any, Literal

from dynakv import _core
from dynakv._common.arguments import (
    NAME_BYTES_MAX,
    VALUE_BYTES_MAX,
    bucket_name,
    check_address,
    check_real,
    utf8,
)
from dynakv._common.exceptions import ArgumentTypeError, ConfigError
from dynakv._common.options import Quorum, ReadRepair, check_read_repair, check_sloppy
from dynakv._common.paths import absolute_path
from dynakv._server.config_file import read_config_file
from dynakv._server.shards import check_shard_count

BucketChanges = Mapping[str, str | int]

_CHOICES = {
    "durability": ("group", "os"),
    "storage": ("rocksdb", "memory"),
    "conflict": ("siblings", "lww"),
    "log_level": ("debug", "info", "warning", "error", "off"),
    "log_format": ("text", "json"),
}
_UNBOUNDED = (1 << 63) - 1
# The ranges that a node enforces when it starts (protocol/config/options.cc).
_LIMITS = {
    "value_bytes_max": (1, VALUE_BYTES_MAX),
    "in_flight_bytes_max": (34 << 20, _UNBOUNDED),
    "sibling_count_max": (1, _UNBOUNDED),
    "compaction_rate_max": (0, _UNBOUNDED),
    "recovery_rate_max": (0, _UNBOUNDED),
}
_TEXTS = ("name", "listen", "advertise", "http", "zone")
_SWITCHES = (
    "insecure",
    "rejoin",
    "accept_backup",
    "anti_entropy",
    "development",
    "custom_memtable",
)
_PATHS = ("data_dir", "backup_dir", "tls")


def property_texts(properties: BucketChanges) -> dict[str, str]:
    """The form in which the core takes properties; it says "quorum" for what users call sloppy."""
    texts = {name: str(value) for name, value in properties.items() if name != "sloppy"}
    if "sloppy" in properties:
        check_sloppy(properties["sloppy"])
        texts["quorum"] = "sloppy" if properties["sloppy"] else "strict"
    return texts


def _check_shards(count: object) -> None:
    if isinstance(count, bool) or not isinstance(count, int) or not 1 <= count <= 64:
        raise ConfigError(f"shards is {count!r}; use 1 to 64")


def _check_mapping(name: str, value: object, example: str) -> None:
    if not isinstance(value, Mapping):
        raise ArgumentTypeError(f"{name} is {value!r}; use a dict such as {example}")


def _shard_address(address: str, index: int) -> str:
    """The address of the shard with this number; port 0 is free for all of them."""
    host, _, port = address.rpartition(":")
    if not port.isdecimal() or int(port) == 0:
        return address
    if int(port) + index > 65535:
        raise ConfigError(f"{address}: there are no {index + 1} ports from there on")
    return f"{host}:{int(port) + index}"


@dataclass(frozen=True, kw_only=True)
class NodeConfig:
    """What a node is started with.

    Parameters
    ----------
    name : str
        Unique in the cluster; the data directory remembers it.
    data_dir : str or path
        Made when it does not exist. May be empty with storage "memory". ``~`` is expanded, and a
        relative path counts from the working directory of this moment.
    backup_dir : str or path
        Holds the node's backups (`Admin.backup`), each in a folder of its own. On the file system
        of `data_dir` a backup takes hardly any room at first. Default: ``backups`` in `data_dir`.
    listen : str
        "host:port"; port 0 takes a free one.
    advertise : str
        The address that peers and clients are told. Empty: the address where the node listens; when
        that is a wildcard such as "0.0.0.0:7400", its address in `members`.
    http : str
        "host:port" of a port to look at the node: /metrics for Prometheus, /health/live,
        /health/ready and /status. Port 0 takes a free one. Empty: there is none.
    tls : str or path
        Directory with the node's certificate: ca.crt, tls.crt and tls.key, as `dynakv certs node`
        makes it. All connections are encrypted then, and peers and clients need a certificate of
        the same authority. Renewed files are taken up without a restart.
    insecure : bool
        Allow other addresses than loopback without `tls`. Whoever reaches them can read and change
        everything.
    contact_points : tuple of str
        Nodes of a running cluster, "host:port". A node with an empty directory learns the layout
        from them. It is no member: it owns nothing, and forwards what it is asked to the owners.
    rejoin : bool
        A node with an empty directory takes over the place of its name in the cluster, once a
        majority of the members agree that the old node is gone, and recovers its data from the
        other owners. False: it is refused, and an operator decides.
    accept_backup : bool
        Use a data directory that is a backup from before deletes which the cluster has finished
        since. Deleted values may come back, so it is refused otherwise. It is for a whole cluster
        that is restored from backups: a single node does better with an empty directory.
    members : mapping of str to str
        The first members of a new cluster, this node included: name to "host:port". Each of them
        is started with the same mapping and forms the cluster when it has heard of all. A node
        that has a layout of these names goes on with that.
    n : int
        Copies of each key, in buckets that say nothing else.
    r, w : int, "quorum" or "all"
        Owners that a read and a write need.
    conflict : "siblings" or "lww"
        What happens to concurrent values.
    sloppy : bool
        Nodes that stand in for owners which are down count towards R and W. False: only owners do.
    read_repair : "off", "background" or "blocking"
        When reads bring owners up to date that answered with less: never, after the reply, or
        before it.
    anti_entropy : bool
        Compare with the other owners all the time, and send each other what differs; forget the
        tombstones of deleted keys that no member needs any more. False is for tests and lessons
        that show how reads repair; it belongs on all nodes of a cluster.
    buckets : mapping of str to mapping
        Buckets with properties of their own: n, r, w, conflict, sloppy, read_repair.
    capacity : float
        Share of the data relative to other nodes.
    zone : str
        "datacenter/rack", or "datacenter/rack/host" where a machine runs several nodes: no two
        copies of a key are on one host while there are as many hosts as copies.
    shards : int, optional
        Run so many nodes side by side on this machine, 1 to 64; one node uses one or two cores. It
        is for `dynakv serve`; in Python, start a `Node` for each of `for_shards()`.
    durability : "group" or "os"
        Acknowledge after the sync to disk, or after the operating system has it (survives kill -9,
        not a loss of power).
    storage : "rocksdb" or "memory"
    value_bytes_max : int
        Largest value, bytes.
    in_flight_bytes_max : int
        Memory for all that is in flight at the node, bytes: unfinished requests, values under way,
        answers that wait to be read. Beyond it, clients get `Overloaded` and ask other nodes.
    sibling_count_max : int
        A put that would leave more is refused.
    compaction_rate_max : int
        Bytes a second that RocksDB merges at most while clients use the node, at least 1,000,000.
        It merges faster when it falls behind what comes in, and at a quarter of the rate while
        little comes in. 0: always as fast as it can.
    recovery_rate_max : int
        Bytes a second that the node copies from others at most while clients use it, when slots
        come to it or it has lost some. 0: as fast as it can.
    log_level : str
        "debug", "info", "warning", "error" or "off".
    log_format : "text" or "json"
        Of the log's lines. In JSON, each has time, level, node and message.
    slow_request : float, seconds
        Requests of clients that take longer are logged as warnings, with what they waited for. To
        know that, each request is recorded, which takes a few microseconds. 0: none.
    development : bool
        Obey the faults that a `LocalCluster` injects, which sets it. Never for data that matters.
    custom_memtable : bool
        Use DynaKV's memtable, which is faster for random keys. False selects RocksDB's skip list.
        Both write the same files, so the setting can change at any restart.

    Raises
    ------
    ConfigError
        A value cannot be used; the message says which would be.

    Examples
    --------
    >>> NodeConfig(name="n0", storage="memory", n=1, r=1, w=1).listen
    '127.0.0.1:0'
    """

    name: str = "n0"
    data_dir: str | os.PathLike[str] = ""
    listen: str = "127.0.0.1:0"
    advertise: str = ""
    http: str = ""
    tls: str | os.PathLike[str] = ""
    backup_dir: str | os.PathLike[str] = ""
    insecure: bool = False
    contact_points: tuple[str, ...] = ()
    rejoin: bool = True
    accept_backup: bool = False
    members: Mapping[str, str] = field(default_factory=dict)
    n: int = 3
    r: Quorum = 2
    w: Quorum = 2
    conflict: Literal["siblings", "lww"] = "siblings"
    sloppy: bool = True
    read_repair: ReadRepair = "background"
    anti_entropy: bool = True
    buckets: Mapping[str, BucketChanges] = field(default_factory=dict)
    capacity: float = 1.0
    zone: str = "dc1/r1"
    shards: int | None = None
    durability: Literal["group", "os"] = "group"
    storage: Literal["rocksdb", "memory"] = "rocksdb"
    value_bytes_max: int = 1 << 20
    in_flight_bytes_max: int = 512 << 20
    sibling_count_max: int = 100
    compaction_rate_max: int = 64_000_000
    recovery_rate_max: int = 24_000_000
    log_level: Literal["debug", "info", "warning", "error", "off"] = "off"
    log_format: Literal["text", "json"] = "text"
    slow_request: float = 0.0
    development: bool = False
    custom_memtable: bool = True

    def __post_init__(self) -> None:
        self.validate()
        for name in _PATHS:
            if os.fspath(getattr(self, name)):
                object.__setattr__(self, name, absolute_path(name, getattr(self, name)))

    def validate(self) -> None:
        """Check everything that can be checked before the node starts.

        Raises
        ------
        ConfigError
        """
        for name, allowed in _CHOICES.items():
            if getattr(self, name) not in allowed:
                words = ", ".join(f'"{word}"' for word in allowed)
                raise ConfigError(f"{name} is {getattr(self, name)!r}; use one of {words}")
        for name in _TEXTS:
            value = getattr(self, name)
            if not isinstance(value, str):
                raise ArgumentTypeError(f"{name} is {value!r}; use a str")
            utf8(name, value)
        for name in _PATHS:
            if not isinstance(getattr(self, name), (str, os.PathLike)):
                raise ArgumentTypeError(f"{name} is {getattr(self, name)!r}; use a str or a path")
        if not self.name:
            raise ConfigError("name is empty; give each node a name of its own")
        for name in ("name", "zone"):
            if not 0 < len(getattr(self, name).encode()) <= NAME_BYTES_MAX:
                raise ConfigError(f"a node's {name} has 1 to {NAME_BYTES_MAX} bytes")
        self._validate_addresses()
        if self.storage == "rocksdb" and not os.fspath(self.data_dir):
            raise ConfigError('data_dir is empty; name a directory, or use storage="memory"')
        for name in _SWITCHES:
            if not isinstance(getattr(self, name), bool):
                raise ArgumentTypeError(f"{name} is {getattr(self, name)!r}; use True or False")
        if self.shards is not None:
            _check_shards(self.shards)
        for name, (low, high) in _LIMITS.items():
            limit = getattr(self, name)
            if not isinstance(limit, int) or isinstance(limit, bool):
                raise ArgumentTypeError(f"{name} is {limit!r}; use an int")
            if not low <= limit <= high:
                most = "2**63 - 1" if high == _UNBOUNDED else high
                raise ConfigError(f"{name} is {limit}; use a number from {low} to {most}")
        if 0 < self.compaction_rate_max < 1_000_000:
            raise ConfigError(
                "compaction_rate_max is 0, for no bound, or at least 1000000 bytes a second"
            )
        check_sloppy(self.sloppy)
        check_read_repair(self.read_repair)
        check_real("capacity", self.capacity, 0.01, 16)
        check_real("slow_request", self.slow_request, 0, 3600)
        defaults, buckets = self.default_properties(), self.bucket_properties()
        _core.check_properties(defaults, buckets, _core.replicas_max)

    def _validate_addresses(self) -> None:
        check_address("listen", self.listen, may_be_free=True)
        if self.http:
            check_address("http", self.http, may_be_free=True)
        if self.advertise:
            check_address("advertise", self.advertise)
        points: object = self.contact_points
        if isinstance(points, str) or not isinstance(points, Collection):
            raise ArgumentTypeError(
                f'contact_points is {points!r}; use a tuple such as ("host:7400",)'
            )
        for point in points:
            check_address("a contact point", point)
        _check_mapping("members", self.members, '{"n0": "host:7400"}')
        if self.contact_points and self.members:
            raise ConfigError(
                "members begins a new cluster, contact_points joins a running one; use one of them"
            )
        if self.members and self.name not in self.members:
            raise ConfigError(
                f"members does not name this node, {self.name!r}; list all first members with "
                "their addresses, itself included"
            )
        for member, address in self.members.items():
            if not 0 < len(utf8("a member's name", member)) <= NAME_BYTES_MAX:
                raise ConfigError(f"a member's name has 1 to {NAME_BYTES_MAX} bytes")
            check_address(f"the address of member {member!r}", address)

    @property
    def advertised(self) -> str:
        """What others are told of where the node is; empty: the address where it listens."""
        host = self.listen.rpartition(":")[0].strip("[]")
        try:
            is_wildcard = ip_address(host).is_unspecified
        except ValueError:  # a name
            is_wildcard = False
        return self.advertise or (self.members.get(self.name, "") if is_wildcard else "")

    def default_properties(self) -> dict[str, str]:
        """Properties of buckets that name none, as text."""
        names = ("n", "r", "w", "conflict", "sloppy", "read_repair")
        return property_texts({name: getattr(self, name) for name in names})

    def bucket_properties(self) -> dict[bytes, dict[str, str]]:
        """Properties of each named bucket, as text."""
        _check_mapping("buckets", self.buckets, '{"votes": {"conflict": "lww"}}')
        result = {}
        for bucket, changes in self.buckets.items():
            _check_mapping(f"bucket {bucket!r}", changes, '{"conflict": "lww"}')
            result[bucket_name(bucket)] = property_texts(changes)
        return result

    @classmethod
    def from_toml(cls, path: str | os.PathLike[str]) -> NodeConfig:
        """Read a file whose keys are this class's fields; ``[buckets.NAME]`` tables for buckets.

        Raises
        ------
        ConfigError
            The file is missing, no TOML, or has unknown keys.
        """
        return cls.from_fields(cls.read_toml(path), origin=os.fspath(path))

    @staticmethod
    def read_toml(path: str | os.PathLike[str]) -> dict[str, Any]:
        """Read a file's fields, to combine them with others; their values are not checked yet.

        Raises
        ------
        ConfigError
            The file is missing or not TOML, or a setting has the wrong type or is in a table.
        """
        return read_config_file(path, NodeConfig(storage="memory").to_fields())

    @classmethod
    def from_fields(cls, content: Mapping[str, Any], *, origin: str = "config") -> NodeConfig:
        """Make a config from a mapping of its fields.

        Raises
        ------
        ConfigError
            An unknown field, or a value that cannot be used.

        Examples
        --------
        >>> NodeConfig.from_fields({"name": "a", "data_dir": "d"}).name
        'a'
        """
        known = [each.name for each in fields(cls)]
        unknown = content.keys() - set(known)
        if unknown:
            near = [name for each in sorted(unknown) for name in get_close_matches(each, known, 1)]
            there_are = f"; did you mean {' and '.join(near)}? There" if near else "; there"
            raise ConfigError(
                f"{origin}: unknown {', '.join(sorted(unknown))}{there_are} are: {', '.join(known)}"
            )
        arguments = dict(content)
        if isinstance(arguments.get("contact_points"), list):
            arguments["contact_points"] = tuple(arguments["contact_points"])
        try:
            return cls(**arguments)
        except ConfigError as error:
            if origin == "config":
                raise
            raise type(error)(f"{origin}: {error}") from None

    def to_fields(self) -> dict[str, Any]:
        """Return the fields as plain data, for JSON; the inverse of `from_fields`."""
        content = {each.name: getattr(self, each.name) for each in fields(self)}
        content |= {name: os.fspath(getattr(self, name)) for name in _PATHS}
        content["buckets"] = {name: dict(changes) for name, changes in self.buckets.items()}
        content["members"] = dict(self.members)
        content["contact_points"] = list(self.contact_points)
        return content

    def for_shards(self, count: int | None = None) -> list[NodeConfig]:
        """Return configs of so many nodes that run on this machine side by side.

        Each of them gets the next port, a folder of its own in `data_dir`, and a zone that names
        this machine as their host. `members` and `contact_points` name machines; each of the
        members runs as many nodes. Without a count there are `shards` of them, or one.

        Raises
        ------
        ConfigError
            `count` is no number from 1 to 64, a port would pass 65535, or `data_dir` holds
            another number of shards.

        Examples
        --------
        >>> config = NodeConfig(name="a", data_dir="d", listen="127.0.0.1:7400")
        >>> [(each.name, each.listen, each.zone) for each in config.for_shards(2)]
        [('a/0', '127.0.0.1:7400', 'dc1/r1/a'), ('a/1', '127.0.0.1:7401', 'dc1/r1/a')]
        """
        count = (self.shards or 1) if count is None else count
        _check_shards(count)
        check_shard_count(self, count)
        zone = self.zone.split("/", 2)
        zone += ["r1", self.name][len(zone) - 1 :]
        members = {
            f"{name}/{index}": _shard_address(address, index)
            for name, address in self.members.items()
            for index in range(count)
        }
        data, backups = os.fspath(self.data_dir), os.fspath(self.backup_dir)
        return [
            self.changed(
                name=f"{self.name}/{index}",
                data_dir=os.path.join(data, str(index)) if data else "",
                backup_dir=os.path.join(backups, str(index)) if backups else "",
                listen=_shard_address(self.listen, index),
                advertise=_shard_address(self.advertise, index),
                http=_shard_address(self.http, index),
                members=members,
                zone="/".join(zone),
                shards=None,
            )
            for index in range(count)
        ]

    def changed(self, **changes: Any) -> NodeConfig:
        """Return a copy with some fields replaced."""
        return replace(self, **changes)
