"""Node configuration."""

from __future__ import annotations

import os
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field, fields, replace
from difflib import get_close_matches
from ipaddress import ip_address
from pathlib import Path
from typing import Any, Literal

from dynakv import _core
from dynakv._common.arguments import (
    NAME_BYTES_MAX,
    VALUE_BYTES_MAX,
    check_address,
    check_real,
    listed_bucket_name,
    utf8,
)
from dynakv._common.exceptions import ArgumentTypeError, ConfigError
from dynakv._common.options import Quorum, ReadRepair, check_read_repair, check_sloppy
from dynakv._common.paths import absolute_path
from dynakv._server.config_file import read_config_file
from dynakv._server.memory import (
    IN_FLIGHT_BYTES,
    VALUE_BYTES,
    MemorySizes,
    divide_memory,
    parse_memory,
)
from dynakv._server.shards import check_shard_count, shard_zone

BucketChanges = Mapping[str, str | int]

_CHOICES = {
    "durability": ("group", "os"),
    "storage": ("rocksdb", "memory"),
    "resp_consistency": ("eventual", "strong"),
    "resp_master": ("agreed", "self"),
    "resp_quorum": ("bucket", "local_quorum"),
    "conflict": ("siblings", "lww", "crdt", "strong"),
    "log_level": ("debug", "info", "warning", "error", "off"),
    "log_format": ("text", "json"),
}
_UNBOUNDED = (1 << 63) - 1
# The ranges that a node enforces when it starts (protocol/config/options.cc).
_LIMITS = {
    "value_bytes_max": (1, VALUE_BYTES_MAX),
    "in_flight_bytes_max": (34 << 20, _UNBOUNDED),
    "client_count_max": (0, _UNBOUNDED),
    "sibling_count_max": (1, _UNBOUNDED),
    "compaction_rate_max": (0, _UNBOUNDED),
    "recovery_rate_max": (0, _UNBOUNDED),
}
_TEXTS = (
    "name",
    "listen",
    "advertise",
    "http",
    "resp",
    "resp_advertise",
    "resp_service_name",
    "zone",
)
_SWITCHES = (
    "http_api",
    "insecure",
    "rejoin",
    "accept_backup",
    "anti_entropy",
    "development",
    "custom_memtable",
    "allow_spares",
)
_PATHS = ("data_dir", "backup_dir", "tls")
_BUCKET_DEFAULTS = ("n", "r", "w", "conflict", "sloppy", "read_repair")
# Every other field must be an attribute of the core's NodeOptions.
_NOT_NATIVE = (*_BUCKET_DEFAULTS, "buckets", "members", "allow_spares", "shards", "memory")


class _Derived(int):
    """A size that the user has not set, so that it follows the setting ``memory``."""


_DEFAULT_IN_FLIGHT = _Derived(IN_FLIGHT_BYTES)


def property_texts(properties: BucketChanges) -> dict[str, str]:
    """The form in which the core takes properties; it says "quorum" for what users call sloppy."""
    texts = {name: str(value) for name, value in properties.items() if name != "sloppy"}
    if "sloppy" in properties:
        check_sloppy(properties["sloppy"])
        texts["quorum"] = "sloppy" if properties["sloppy"] else "strict"
    if "single_partition" in properties:
        if not isinstance(given := properties["single_partition"], bool):
            raise ArgumentTypeError(f"single_partition is {given!r}; use True or False")
        texts["single_partition"] = str(given).lower()
    return texts


def _check_shards(count: object) -> None:
    if isinstance(count, bool) or not isinstance(count, int) or not 1 <= count <= 64:
        raise ConfigError(f"shards is {count!r}; use 1 to 64")


def _check_mapping(name: str, value: object, example: str) -> None:
    if not isinstance(value, Mapping):
        raise ArgumentTypeError(f"{name} is {value!r}; use a dict such as {example}")


def _is_wildcard(address: str) -> bool:
    try:
        return ip_address(address.rpartition(":")[0].strip("[]")).is_unspecified
    except ValueError:  # a name
        return False


def nth_address(address: str, index: int) -> str:
    """Return the address of the shard or node with this number; port 0 is free for all."""
    host, _, port = address.rpartition(":")
    if not port.isdecimal() or int(port) == 0:
        return address
    if int(port) + index > 65535:
        raise ConfigError(
            f"{address}: {index + 1} consecutive ports starting here would exceed 65535"
        )
    return f"{host}:{int(port) + index}"


@dataclass(frozen=True, kw_only=True)
class NodeConfig:
    """The configuration of a node.

    The same settings are the keys of a TOML configuration file; see `from_toml`. Relative paths are
    resolved against the current directory when the configuration is created, and ``~`` is expanded.

    `n`, `r`, `w`, `conflict`, `sloppy`, `read_repair` and `buckets` apply only when a new cluster
    is formed. After that they are stored in the cluster's layout; change them with
    `Admin.set_defaults` and `Admin.set_bucket`. Likewise, `zone` and `capacity` apply when the node
    becomes a member; change them with `Admin.plan`.

    Parameters
    ----------
    name : str
        The node's name, 1 to 255 bytes, unique in the cluster. It is recorded in the data
        directory.
    data_dir : str or path
        The data directory, created if it does not exist. Required unless `storage` is "memory".
    backup_dir : str or path
        The directory for the node's backups (`Admin.backup`), with one subdirectory per backup. On
        the same file system as `data_dir`, a backup initially uses almost no extra space. If empty,
        ``backups`` in `data_dir` is used.
    listen : str
        The address to listen on for clients and peers, as "host:port". Port 0 selects a free port.
    advertise : str
        The address that peers and clients use to reach the node, as "host:port". If empty, the
        listen address is advertised or, if that is a wildcard such as "0.0.0.0:7400", the node's
        address in `members`.
    http : str
        The address of the HTTP monitoring endpoint, as "host:port". It serves a status page,
        Prometheus metrics at /metrics, /health/live, /health/ready and /status. Port 0 selects a
        free port. If empty, the endpoint is disabled.
    http_api : bool
        Also serve the data API under /v1 at the `http` address. Otherwise that port is read-only,
        and shows no stored values.
    resp : str
        The address at which the node serves the Redis protocol, as "host:port". Port 0 selects a
        free port. If empty, the protocol is disabled.
    resp_advertise : str
        The address of that port as Sentinel clients are told it, as "host:port". If empty, it is
        `resp` or, if that is a wildcard, its port at the advertised host.
    resp_service_name : str
        The name of the master that Sentinel clients ask for, 1 to 255 bytes. Give all nodes the
        same value. Clients cannot read the event ``+switch-master`` if the name has a space.
    resp_master : "agreed" or "self"
        The master that this node names to Sentinel clients. With "agreed", the nodes of a
        datacenter name the same node, and announce each change. With "self", a healthy node names
        itself and announces nothing, which spreads clients over the nodes but does not work with
        Jedis, Lettuce or Redisson. Give all nodes the same value.
    resp_consistency : "eventual" or "strong"
        The kind of a Redis database that is created by a write through this node. A strong one
        needs a majority of its owners, and has lists, sorted sets, blocking commands and atomic
        transactions. An eventual one is a ``crdt`` bucket. Its writes need any W nodes, and its
        reads R nodes that include an owner. An existing database keeps its kind.
    resp_quorum : "bucket" or "local_quorum"
        The read and write quorum of this node's Redis clients in eventual databases: the bucket's
        `r` and `w`, or a majority of the replicas in the node's datacenter. Commands that need a
        majority of all replicas, and strong databases, are not affected. "local_quorum" requires
        ``resp_consistency="eventual"``.
    script_timeout : float, seconds
        The CPU time that a Lua script may take, during which its database does nothing else. At
        most 5; 0 disables scripts. In an eventual database a script blocks its whole node, so a
        value above 2 gives it only 0.5 there. Give all nodes the same value.
    tls : str or path
        The directory with the node's TLS files, ca.crt, tls.crt and tls.key, as created by
        `dynakv certs node`. If set, all connections are encrypted. Peers need a certificate from
        the same CA, and clients need such a certificate or a password. Renewed files are reloaded
        without a restart.
    insecure : bool
        Allow listening on non-loopback addresses without `tls`. Any client that can reach those
        addresses can read and modify all data.
    contact_points : tuple of str
        The addresses ("host:port") of nodes in a running cluster. A node with an empty data
        directory fetches the layout from them. Until it is added as a member, it owns no slots and
        forwards requests to the owners. Mutually exclusive with `members`.
    rejoin : bool
        Allow a node with an empty data directory to replace the member of the same name. Once a
        majority of the members agree that the old node is down, the new node takes over its
        identity and recovers its data from the other replicas. If False, the node is rejected and
        an operator must replace the member.
    accept_backup : bool
        Allow the node to start from a backup that predates deletes whose tombstones the cluster has
        since reaped. Such a data directory is rejected by default, because deleted values may
        reappear. Use this to restore a whole cluster from backups; to recover a single node, start
        it with an empty data directory instead.
    members : mapping of str to str
        The initial members of a new cluster, including this node, as a mapping of name to
        "host:port". Start every initial member with the same mapping and bucket properties; the
        cluster forms once they are all connected to each other. A node that already has a layout
        with these members keeps it.
    allow_spares : bool
        Allow a node whose name is not in `members`, so that all nodes can share one configuration.
        It uses the members as its `contact_points`, and owns no slots until it is joined.
    n : int
        The default replication factor: the number of replicas of each key, from 1 to 9. It cannot
        exceed the number of members.
    r, w : int, "quorum" or "all"
        The default read quorum (`r`) and write quorum (`w`): the number of replicas that must
        respond, from 1 to `n`. "quorum" means a majority of `n`.
    conflict : "siblings", "lww", "crdt" or "strong"
        The default policy for concurrent writes. "siblings" keeps all concurrent values for the
        application to resolve. "lww" (last write wins) keeps the value with the latest timestamp
        and discards the others. "crdt" holds counters, sets and maps, which the nodes merge.
        "strong" makes every operation linearizable.
    sloppy : bool
        Use sloppy quorums by default: fallback nodes count towards R and W in place of owners that
        are down. If False, only owners count.
    read_repair : "off", "background" or "blocking"
        The default read repair mode. A read updates stale replicas after it replies ("background"),
        before it replies ("blocking"), or not at all ("off").
    anti_entropy : bool
        Continuously compare replicas with the other owners and repair differences, and reap
        tombstones that no member needs. Disable it only in tests and demonstrations of read repair,
        and then on every node of the cluster.
    buckets : mapping of str to mapping
        Per-bucket overrides of n, r, w, conflict, sloppy and read_repair, by bucket name. A bucket
        also takes feed, and a strong one single_partition.
    capacity : float
        The node's weight, from 0.01 to 16. Its share of the data is proportional to its weight.
    zone : str
        The node's failure domain, 1 to 255 bytes: "datacenter/rack", or "datacenter/rack/host" if a
        machine runs several nodes. Replicas of a key are placed on different hosts as long as there
        are at least as many hosts as replicas.
    shards : int, optional
        The number of nodes that `dynakv serve` runs on this machine, from 1 to 64. Each node uses
        one or two CPU cores. In Python, start one `Node` for each configuration that `for_shards()`
        returns.
    durability : "group" or "os"
        When a write is acknowledged. "group" waits until it is synced to disk (group commit). "os"
        waits only until the operating system has it, so it survives a process crash but not a power
        failure.
    storage : "rocksdb" or "memory"
        The storage engine. "memory" does not persist data.
    memory : str or int, optional
        The memory budget, such as "4GiB" or "600MB", or a number of bytes. The sizes of caches,
        memtables and buffers follow from it, and shards divide it equally. Without it, a node has
        160 MiB of caches, and may use about 1 GiB under overload.
    value_bytes_max : int
        The maximum size of a value in bytes, from 1 byte to 16 MiB. Larger values are rejected with
        `ValueTooLarge`.
    in_flight_bytes_max : int
        The memory limit in bytes, at least 34 MiB, for in-flight data: pending requests, values in
        transit and responses that have not been read. At the limit, the node rejects requests with
        `Overloaded` and clients try other nodes. Unless it is set, it follows from `memory`.
    client_count_max : int
        The maximum number of native clients, each of which connects to every node. With 0, the
        node accepts as many as its limit on open files allows. Peers do not count, and some file
        descriptors are always reserved for them.
    sibling_count_max : int
        The maximum number of siblings per key, at least 1. A put that would exceed it is rejected
        with `TooManySiblings`.
    compaction_rate_max : int
        The rate limit for RocksDB compactions while the node serves clients, in bytes per second:
        at least 1,000,000, or 0 for no limit. Compactions exceed the limit when they fall behind
        incoming writes, and run at a quarter of it under a light write load.
    recovery_rate_max : int
        The rate limit for copying data from other nodes during rebalancing or recovery while the
        node serves clients, in bytes per second. 0 means no limit.
    log_level : str
        The minimum severity to log: "debug", "info", "warning", "error" or "off". `dynakv serve`
        defaults to "info".
    log_format : "text" or "json"
        The format of log lines. JSON lines have the fields time, level, node and message.
    slow_request : float, seconds
        Log a warning for each client request that takes longer than this, with what it waited for.
        At most 3600; 0 disables the slow request log. When enabled, every request is traced, which
        costs a few microseconds.
    development : bool
        Enable fault injection. `LocalCluster` sets this for its nodes. Do not use it in production.
    custom_memtable : bool
        Use DynaKV's memtable, which is faster for random keys. False selects RocksDB's skip list.
        Both write the same files, so the setting can change at any restart.

    Raises
    ------
    ConfigError
        If a setting is invalid. The message states the accepted values.

    Examples
    --------
    >>> NodeConfig(name="n0", storage="memory", n=1).listen
    '127.0.0.1:0'
    """

    name: str = "n0"
    data_dir: str | os.PathLike[str] = ""
    listen: str = "127.0.0.1:0"
    advertise: str = ""
    http: str = ""
    http_api: bool = False
    resp: str = ""
    tls: str | os.PathLike[str] = ""
    backup_dir: str | os.PathLike[str] = ""
    insecure: bool = False
    contact_points: tuple[str, ...] = ()
    rejoin: bool = True
    accept_backup: bool = False
    members: Mapping[str, str] = field(default_factory=dict)
    n: int = 3
    r: Quorum = "quorum"
    w: Quorum = "quorum"
    conflict: Literal["siblings", "lww", "crdt", "strong"] = "siblings"
    sloppy: bool = True
    read_repair: ReadRepair = "background"
    anti_entropy: bool = True
    buckets: Mapping[str, BucketChanges] = field(default_factory=dict)
    capacity: float = 1.0
    zone: str = "dc1/r1"
    shards: int | None = None
    durability: Literal["group", "os"] = "group"
    storage: Literal["rocksdb", "memory"] = "rocksdb"
    value_bytes_max: int = VALUE_BYTES
    in_flight_bytes_max: int = _DEFAULT_IN_FLIGHT
    client_count_max: int = 0
    sibling_count_max: int = 100
    compaction_rate_max: int = 64_000_000
    recovery_rate_max: int = 24_000_000
    log_level: Literal["debug", "info", "warning", "error", "off"] = "off"
    log_format: Literal["text", "json"] = "text"
    slow_request: float = 0.0
    development: bool = False
    custom_memtable: bool = True
    resp_consistency: Literal["eventual", "strong"] = "strong"
    script_timeout: float = 5.0
    resp_quorum: Literal["bucket", "local_quorum"] = "bucket"
    resp_advertise: str = ""
    resp_service_name: str = "mymaster"
    allow_spares: bool = False
    memory: str | int | None = None
    resp_master: Literal["agreed", "self"] = "agreed"

    def __post_init__(self) -> None:
        self.validate()
        if isinstance(self.in_flight_bytes_max, _Derived):
            sizes = self._memory_sizes(self.shards)
            in_flight = _Derived(sizes.in_flight_bytes_max) if sizes else IN_FLIGHT_BYTES
            object.__setattr__(self, "in_flight_bytes_max", in_flight)
        for name in _PATHS:
            if os.fspath(getattr(self, name)):
                object.__setattr__(self, name, absolute_path(name, getattr(self, name)))

    def validate(self) -> None:
        """Validate the settings that can be checked before the node starts.

        Raises
        ------
        ConfigError
            If a setting is invalid.
        """
        for name, allowed in _CHOICES.items():
            if getattr(self, name) not in allowed:
                words = ", ".join(f'"{word}"' for word in allowed)
                raise ConfigError(f"{name} is {getattr(self, name)!r}; use one of {words}")
        if self.resp_quorum != "bucket" and self.resp_consistency != "eventual":
            raise ConfigError(
                "resp_quorum has no effect on strong Redis databases; set resp_consistency to "
                '"eventual", or remove resp_quorum'
            )
        for name in _TEXTS:
            value = getattr(self, name)
            if not isinstance(value, str):
                raise ArgumentTypeError(f"{name} is {value!r}; use a str")
            utf8(name, value)
        for name in _PATHS:
            if not isinstance(getattr(self, name), (str, os.PathLike)):
                raise ArgumentTypeError(f"{name} is {getattr(self, name)!r}; use a str or a path")
        if not self.name:
            raise ConfigError("name is empty; give each node a unique name")
        for name in ("name", "zone", "resp_service_name"):
            if not 0 < len(getattr(self, name).encode()) <= NAME_BYTES_MAX:
                raise ConfigError(f"a node's {name} must be 1 to {NAME_BYTES_MAX} bytes long")
        self._validate_addresses()
        if self.storage == "rocksdb" and not os.fspath(self.data_dir):
            raise ConfigError('data_dir is empty; specify a directory, or use storage="memory"')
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
                "compaction_rate_max must be 0 (no limit) or at least 1000000 bytes per second"
            )
        self._memory_sizes(self.shards)
        check_sloppy(self.sloppy)
        check_read_repair(self.read_repair)
        check_real("capacity", self.capacity, 0.01, 16)
        check_real("script_timeout", self.script_timeout, 0, 5)
        check_real("slow_request", self.slow_request, 0, 3600)
        defaults, buckets = self.default_properties(), self.bucket_properties()
        _core.check_properties(defaults, buckets, _core.replicas_max)

    def _validate_addresses(self) -> None:
        check_address("listen", self.listen, may_be_free=True)
        if self.http:
            check_address("http", self.http, may_be_free=True)
        elif self.http_api is True:
            raise ConfigError('http_api needs an HTTP port; set http, such as "127.0.0.1:7480"')
        if self.resp:
            check_address("resp", self.resp, may_be_free=True)
        if self.resp_advertise:
            check_address("resp_advertise", self.resp_advertise)
            if len(self.resp_advertise.encode()) > NAME_BYTES_MAX:
                raise ConfigError(f"resp_advertise is longer than {NAME_BYTES_MAX} bytes")
            if _is_wildcard(self.resp_advertise):
                raise ConfigError("resp_advertise is a wildcard; use a host that clients can reach")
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
                "members and contact_points are mutually exclusive; use members to form a new "
                "cluster, or contact_points to join a running one"
            )
        if self.members and self.name not in self.members and not self.allow_spares:
            raise ConfigError(
                f"members does not include this node, {self.name!r}; list all initial members "
                "with their addresses, including this one, or set allow_spares"
            )
        for member, address in self.members.items():
            if not 0 < len(utf8("a member's name", member)) <= NAME_BYTES_MAX:
                raise ConfigError(f"a member's name must be 1 to {NAME_BYTES_MAX} bytes long")
            check_address(f"the address of member {member!r}", address)

    @property
    def advertised(self) -> str:
        """The address advertised to peers and clients; empty if the listen address is used."""
        listed = self.members.get(self.name, "") if _is_wildcard(self.listen) else ""
        return self.advertise or listed

    @property
    def _contacts(self) -> tuple[str, ...]:
        """The contact points, which for a spare are the initial members."""
        is_spare = bool(self.members) and self.name not in self.members
        return tuple(self.members.values() if is_spare else self.contact_points)

    def _memory_sizes(self, shards: int | None) -> MemorySizes | None:
        if self.memory is None:
            return None
        is_derived = isinstance(self.in_flight_bytes_max, _Derived)
        return divide_memory(
            self.memory,
            shards=shards or 1,
            value_bytes=self.value_bytes_max,
            in_flight=None if is_derived else self.in_flight_bytes_max,
        )

    def _native_options(self) -> _core.NodeOptions:
        settings = self.to_fields() | {"advertise": self.advertised}
        settings |= {name: os.fsencode(settings[name]) for name in _PATHS}  # whatever the locale is
        options = _core.NodeOptions()
        options.n, options.r, options.w = str(self.n), str(self.r), str(self.w)
        # A subclass may have further fields.
        for each in fields(NodeConfig):
            if each.name not in _NOT_NATIVE:
                setattr(options, each.name, settings[each.name])
        if sizes := self._memory_sizes(1):
            for name, size in sizes._asdict().items():
                setattr(options, name, size)
        return options

    def default_properties(self) -> dict[str, str]:
        """Return the default bucket properties, with values as strings."""
        return property_texts({name: getattr(self, name) for name in _BUCKET_DEFAULTS})

    def bucket_properties(self) -> dict[bytes, dict[str, str]]:
        """Return the properties of each bucket in `buckets`, with values as strings."""
        _check_mapping("buckets", self.buckets, '{"votes": {"conflict": "lww"}}')
        result = {}
        for bucket, changes in self.buckets.items():
            _check_mapping(f"bucket {bucket!r}", changes, '{"conflict": "lww"}')
            result[listed_bucket_name(bucket)] = property_texts(changes)
        return result

    @classmethod
    def from_toml(cls, path: str | os.PathLike[str]) -> NodeConfig:
        """Load a configuration from a TOML file.

        The keys are the fields of this class. Per-bucket properties go in ``[buckets.NAME]``
        tables.

        Raises
        ------
        ConfigError
            If the file is missing, is not valid TOML, or has an unknown key or an invalid value.
        """
        return cls.from_fields(cls.read_toml(path), origin=os.fspath(path))

    @staticmethod
    def read_toml(path: str | os.PathLike[str]) -> dict[str, Any]:
        """Read the settings in a TOML file into a dict, to merge with settings from elsewhere.

        Types are checked, but values are not validated.

        Raises
        ------
        ConfigError
            If the file is missing or is not valid TOML, or a setting has the wrong type or is
            misplaced in a table.
        """
        return read_config_file(path, NodeConfig(storage="memory").to_fields())

    @classmethod
    def from_fields(cls, content: Mapping[str, Any], *, origin: str = "config") -> NodeConfig:
        """Create a configuration from a mapping of field names to values.

        Raises
        ------
        ConfigError
            If a field is unknown or a value is invalid.

        Examples
        --------
        >>> NodeConfig.from_fields({"name": "a", "data_dir": "d"}).name
        'a'
        """
        known = [each.name for each in fields(cls)]
        unknown = content.keys() - set(known)
        if unknown:
            near = [name for each in sorted(unknown) for name in get_close_matches(each, known, 1)]
            there_are = (
                f"; did you mean {' and '.join(near)}? Valid settings"
                if near
                else "; valid settings"
            )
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
        """Return the fields as a JSON-serializable dict; the inverse of `from_fields`."""
        content = {each.name: getattr(self, each.name) for each in fields(self)}
        content |= {name: os.fspath(getattr(self, name)) for name in _PATHS}
        content["buckets"] = {name: dict(changes) for name, changes in self.buckets.items()}
        content["in_flight_bytes_max"] = int(self.in_flight_bytes_max)
        content["members"] = dict(self.members)
        content["contact_points"] = list(self.contact_points)
        return content

    def for_shards(self, count: int | None = None) -> list[NodeConfig]:
        """Return one configuration per shard, for running several nodes on this machine.

        Shards get consecutive ports, separate subdirectories of `data_dir`, equal parts of
        `memory`, and a zone that names this machine as their host. `members` and `contact_points`
        refer to machines, and every machine in `members` must run the same number of shards.
        `count` defaults to `shards`, or to 1 if that is not set.

        Raises
        ------
        ConfigError
            If `count` is not an integer from 1 to 64, a port would exceed 65535, or `data_dir`
            holds a different number of shards.

        Examples
        --------
        >>> config = NodeConfig(name="a", data_dir="d", listen="127.0.0.1:7400")
        >>> [(each.name, each.listen, each.zone) for each in config.for_shards(2)]
        [('a/0', '127.0.0.1:7400', 'dc1/r1/a'), ('a/1', '127.0.0.1:7401', 'dc1/r1/a')]
        """
        count = (self.shards or 1) if count is None else count
        _check_shards(count)
        self._memory_sizes(count)
        if self.storage != "memory":
            is_joining = bool(self._contacts)
            check_shard_count(Path(self.data_dir), self.name, count, is_joining=is_joining)
        members = {
            f"{name}/{index}": nth_address(address, index)
            for name, address in self.members.items()
            for index in range(count)
        }
        data, backups = os.fspath(self.data_dir), os.fspath(self.backup_dir)
        return [
            self.changed(
                name=f"{self.name}/{index}",
                data_dir=os.path.join(data, str(index)) if data else "",
                backup_dir=os.path.join(backups, str(index)) if backups else "",
                listen=nth_address(self.listen, index),
                advertise=nth_address(self.advertise, index),
                http=nth_address(self.http, index),
                resp=nth_address(self.resp, index),
                resp_advertise=nth_address(self.resp_advertise, index),
                members=members,
                zone=shard_zone(self.zone, self.name),
                shards=None,
                memory=None if self.memory is None else parse_memory(self.memory) // count,
            )
            for index in range(count)
        ]

    def changed(self, **changes: Any) -> NodeConfig:
        """Return a copy with some fields replaced."""
        if isinstance(changes.get("in_flight_bytes_max"), _Derived):
            changes["in_flight_bytes_max"] = int(changes["in_flight_bytes_max"])
        changes.setdefault("in_flight_bytes_max", self._in_flight_for_copy())
        return replace(self, **changes)

    def _in_flight_for_copy(self) -> int:
        """A default value follows the copy's budget."""
        is_default = self.memory is None and self.in_flight_bytes_max == IN_FLIGHT_BYTES
        return _DEFAULT_IN_FLIGHT if is_default else self.in_flight_bytes_max
