"""A running Redis as the source of an import. Only commands that read are sent to it."""

from __future__ import annotations

import os
import re
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from typing import Any, NamedTuple
from urllib.parse import unquote, urlsplit

from dynakv import AuthError, ConfigError, DynakvError
from dynakv._backup.elements import Element, entry, field, scored
from dynakv._common.escapes import printable
from dynakv._import.doubts import Doubts

__all__ = ["KeyChanged", "RedisSource", "SourceKey", "is_redis_url", "open_redis"]

PAGE_ELEMENTS = 1000
BATCH_BYTES = 4 << 20
# Of one read, if the elements may be large.
_CAUTIOUS_ELEMENTS = 100
# Redis visits every element to measure a key, and serves no other client meanwhile.
_MEASURED_ELEMENTS_MAX = 100_000
_ELEMENT_OVERHEAD_BYTES = 256  # of the Python objects
_SCAN_COUNT = 250
_VERSION_MIN = (2, 8)  # SCAN
_LAST_MS = 253_402_300_799_999  # the end of the year 9999
_URL_FORM = "redis://[[USER]:PASSWORD@]HOST[:PORT][/DB] or rediss://..."

_Command = tuple[bytes | str | int, ...]


class _Type(NamedTuple):
    redis_name: bytes
    size: str
    whole: _Command
    scan: str = ""


_TYPES = {
    "value": _Type(b"string", "STRLEN", ("GET",)),
    "list": _Type(b"list", "LLEN", ("LRANGE", 0, -1)),
    "set": _Type(b"set", "SCARD", ("SMEMBERS",), "SSCAN"),
    "map": _Type(b"hash", "HLEN", ("HGETALL",), "HSCAN"),
    "sorted_set": _Type(b"zset", "ZCARD", ("ZRANGE", 0, -1, "WITHSCORES"), "ZSCAN"),
    "stream": _Type(b"stream", "XLEN", ("XLEN",)),  # always read in pages
}
_OUR_NAMES = {each.redis_name: name for name, each in _TYPES.items()}


class KeyChanged(Exception):
    """The key got another type or vanished while it was read."""


class SourceKey(NamedTuple):
    """A key of the source, without its content."""

    key: bytes
    type: str
    """Our name of the type, or that of Redis if we have no such type."""
    size: int
    """Bytes of a string, or else elements."""
    expires_at_ms: int
    """By this machine's clock."""
    memory: int = 0
    """The bytes that Redis uses for a key with elements; 0 if they are not known."""

    @property
    def weight(self) -> int:
        """An estimate of the bytes that reading the whole key takes."""
        if self.type == "value":
            return self.size
        if self.memory:
            return self.memory + self.size * _ELEMENT_OVERHEAD_BYTES
        return self.size * (BATCH_BYTES // _CAUTIOUS_ELEMENTS)

    @property
    def is_supported(self) -> bool:
        return self.type in _TYPES


class _UnavailableError(Exception):
    """The server refused a command that the import can do without."""


class _PageSize:
    """The number of elements to ask for, so that a page of a key has about `BATCH_BYTES`."""

    def __init__(self, key: SourceKey) -> None:
        self._is_fixed = 0 < key.memory <= 4 * BATCH_BYTES
        self.count = PAGE_ELEMENTS if self._is_fixed else 1

    def after(self, page: list[Element]) -> list[Element]:
        """Adapt to a page, and return it."""
        if not self._is_fixed:
            largest = max((len(name) + len(value) for name, value in page), default=0)
            fitting = max(1, BATCH_BYTES // (largest + 1))
            self.count = min(fitting, 4 * self.count, _CAUTIOUS_ELEMENTS)
        return page


def is_redis_url(text: str) -> bool:
    """Return whether the argument is meant as a server. It may then contain a password."""
    return re.match(r"\s*(redis|valkey)[\w+-]*:/", text, re.IGNORECASE) is not None


def _elements(kind: str, reply: Any) -> list[Element]:
    if kind == "value":
        return [] if reply is None else [(reply, b"")]
    if kind in ("list", "set"):
        return [(each, b"") for each in reply]
    pairs = zip(reply[::2], reply[1::2], strict=True)
    if kind == "map":
        return [field(name, value) for name, value in pairs]
    return [scored(member, float(score)) for member, score in pairs]


class RedisSource:
    """One database. Its `name` and its errors never contain the password."""

    def __init__(self, redis: Any, connection: Any, name: str) -> None:
        self._redis, self._connection, self.name = redis, connection, name
        self.database: int = connection.db
        self.wall_clock: Callable[[], float] = time.time
        """Turns a TTL into an expiry time. A copy sets it to the time of its target."""
        self._can_measure = self._has_field_expiry = True

    def check(self, doubts: Doubts) -> int:
        """Return the number of keys, or raise if the server cannot be copied."""
        (count,) = self._ask([("DBSIZE",)])
        info = self._info()
        version = info.get("redis_version", "")
        if (numbers := tuple(map(int, re.findall(r"\d+", version)))) and numbers < _VERSION_MIN:
            raise ConfigError(f"{self.name} is Redis {printable(version)}; 2.8 or later is needed")
        if info.get("cluster_enabled") == "1":
            raise ConfigError(f"{self.name} is a node of a Redis Cluster, which is not supported")
        if info.get("master_link_status") == "down":
            raise ConfigError(
                f"{self.name} is a replica that has lost its primary, so it may lack data; import "
                "the primary, or promote the replica"
            )
        if info.get("role") == "replica" and "master_link_status" not in info:
            what = f"{self.name} is a replica, and lacks data if its link to the primary is down"
            doubts.add(0, what, "allow the user +info, so that the link can be checked")
        # Redis and Valkey count the hashes that have fields with their own expiry.
        if re.search("(subexpiry|volatile_items)=[1-9]", info.get(f"db{self.database}", "")):
            what = f"{self.name} has hash fields with their own expiry, which would be permanent"
            doubts.add(0, what, "DynaKV has no HEXPIRE")
        return int(count)

    def _info(self) -> dict[str, str]:
        """Return the fields of INFO, or those that a user who may only read keys can find out."""
        (text,) = self._ask([("INFO",)], is_optional=True)
        if isinstance(text, bytes):
            return dict(
                re.findall(r"^(\w+):(.*?)\r?$", text.decode(errors="replace"), re.MULTILINE)
            )
        # No node of a cluster serves these two keys together, since their slots differ.
        spanning = "MGET", "{a}dynakv import", "{b}dynakv import"
        hello, values = self._ask([("HELLO", 2), spanning], is_optional=True)
        facts = dict(zip(hello[::2], hello[1::2], strict=False)) if isinstance(hello, list) else {}
        # Some versions of redis-py give the error's code only as the name of its class.
        is_refused = re.search("cross.?slot|clusterdown", repr(values), re.IGNORECASE)
        is_cluster = facts.get(b"mode") == b"cluster" or (
            not isinstance(values, list) and is_refused
        )
        role = "replica" if facts.get(b"role") == b"replica" else ""
        return {"cluster_enabled": "1" if is_cluster else "0", "role": role}

    def pages(self) -> Iterator[list[SourceKey]]:
        """Yield every key that exists throughout, maybe more than once."""
        cursor = b"0"
        while True:
            ((cursor, keys),) = self._ask([("SCAN", cursor, "COUNT", _SCAN_COUNT)])
            yield self._describe(list(dict.fromkeys(keys)))
            if cursor == b"0":
                return

    def read_small(self, keys: Sequence[SourceKey]) -> list[list[Element] | None]:
        """Return the elements of each key: none if it is gone, and None if its type has changed."""
        commands = [_TYPES[each.type].whole for each in keys]
        replies = self._ask([(c[0], k.key, *c[1:]) for c, k in zip(commands, keys, strict=True)])
        return [self._small(each, reply) for each, reply in zip(keys, replies, strict=True)]

    def read_large(self, key: SourceKey) -> Iterator[Element]:
        """Yield the elements, which are of one state only if the key does not change meanwhile."""
        if key.type == "stream":
            yield from self._entries(key)
            return
        size = _PageSize(key)
        if key.type == "list":
            first = 0
            while first <= key.size:
                page = self._ask_about(("LRANGE", key.key, first, first + size.count - 1))
                first += size.count
                yield from size.after(_elements(key.type, page))
            return
        scan, cursor = _TYPES[key.type].scan, b"0"
        while True:
            cursor, page = self._ask_about((scan, key.key, cursor, "COUNT", size.count))
            yield from size.after(_elements(key.type, page))
            if cursor == b"0":
                return

    def with_expiring_fields(self, hashes: Sequence[tuple[bytes, list[Element]]]) -> set[bytes]:
        """Return the keys in which one of these fields has its own expiry, as since Redis 7.4."""
        if not self._has_field_expiry:
            return set()
        commands: list[_Command] = [
            ("HPTTL", key, "FIELDS", len(fields), *(name for name, _ in fields))
            for key, fields in hashes
        ]
        replies = self._ask(commands, is_optional=True)
        self._has_field_expiry = not any(isinstance(each, _UnavailableError) for each in replies)
        return {
            key
            for (key, _), ttls in zip(hashes, replies, strict=True)
            if isinstance(ttls, list) and any(ttl >= 0 for ttl in ttls)
        }

    def _small(self, key: SourceKey, reply: Any) -> list[Element] | None:
        if isinstance(reply, KeyChanged):
            return None
        try:
            return list(self._entries(key)) if key.type == "stream" else _elements(key.type, reply)
        except KeyChanged:
            return None

    def _stream_info(self, key: bytes) -> dict[bytes, Any]:
        words = self._ask_about(("XINFO", "STREAM", key))
        return dict(zip(words[::2], words[1::2], strict=True))

    def _entries(self, key: SourceKey) -> Iterator[Element]:
        last, seen, size = self._stream_info(key.key)[b"last-generated-id"], b"", _PageSize(key)
        while True:
            count = size.count + 1  # a page begins with the last entry of the previous one
            page = self._ask_about(("XRANGE", key.key, seen or "-", last, "COUNT", count))
            yield from size.after([entry(at.decode(), words) for at, words in page if at != seen])
            if len(page) < count:
                break
            seen = page[-1][0]
        yield entry(last.decode(), None)

    def _with_size(self, key: SourceKey, size: int | KeyChanged) -> SourceKey:
        if isinstance(size, KeyChanged):
            return key
        if key.type != "stream":
            return key._replace(size=size)
        with suppress(KeyChanged):
            if self._stream_info(key.key)[b"groups"]:
                return key._replace(type="stream with consumer groups")
        return key._replace(size=size + 1)

    def _describe(self, keys: list[bytes]) -> list[SourceKey]:
        replies = self._ask([(command, key) for key in keys for command in ("TYPE", "PTTL")])
        now_ms = int(self.wall_clock() * 1000)
        found = [
            SourceKey(
                key,
                _OUR_NAMES.get(kind) or printable(kind.decode(errors="replace")),
                0,
                0 if ttl_ms < 0 else min(now_ms + ttl_ms, _LAST_MS),
            )
            for key, kind, ttl_ms in zip(keys, replies[::2], replies[1::2], strict=True)
            if kind != b"none" and ttl_ms != -2
        ]
        known = [each for each in found if each.is_supported]
        sizes = self._ask([(_TYPES[each.type].size, each.key) for each in known])
        sized = [self._with_size(each, size) for each, size in zip(known, sizes, strict=True)]
        return [each for each in found if not each.is_supported] + self._measured(sized)

    def _measured(self, keys: list[SourceKey]) -> list[SourceKey]:
        asked = [
            each.key
            for each in keys
            if self._can_measure and each.type != "value" and each.size <= _MEASURED_ELEMENTS_MAX
        ]
        replies = self._ask(
            [("MEMORY", "USAGE", key, "SAMPLES", 0) for key in asked], is_optional=True
        )
        self._can_measure &= not any(isinstance(each, _UnavailableError) for each in replies)
        memory = {key: n for key, n in zip(asked, replies, strict=True) if isinstance(n, int)}
        return [each._replace(memory=memory.get(each.key, 0)) for each in keys]

    def _ask_about(self, command: _Command) -> Any:
        (reply,) = self._ask([command])
        if isinstance(reply, KeyChanged):
            raise reply
        return reply

    def _ask(self, commands: Sequence[_Command], *, is_optional: bool = False) -> list[Any]:
        errors = self._redis.exceptions
        try:
            if commands:
                self._connection.send_packed_command(self._connection.pack_commands(commands))
            return [self._reply(is_optional=is_optional) for _ in commands]
        except errors.AuthenticationError:
            raise AuthError(
                f"{self.name} needs another password; give it in the URL or in REDISCLI_AUTH"
            ) from None
        except (errors.RedisError, OSError, ValueError) as error:
            # A server that does not know AUTH quotes its arguments.
            password = self._connection.password
            cause = str(error).replace(password, "...") if password else str(error)
            cause = cause.partition(", with args")[0]
            kind = AuthError if isinstance(error, errors.NoPermissionError) else DynakvError
            raise kind(f"cannot read {self.name}: {printable(cause).rstrip('.')}") from None

    def _reply(self, *, is_optional: bool) -> Any:
        try:
            return self._connection.read_response()
        except self._redis.exceptions.ResponseError as error:
            if str(error).startswith(("WRONGTYPE", "no such key")):
                return KeyChanged()
            if is_optional:
                return _UnavailableError(error)
            raise


def _name_of(url: str) -> str:
    """Return the URL without its secrets. In a malformed one, any part may be a password."""
    try:
        parts = urlsplit(url)
        is_valid = (
            parts.scheme in ("redis", "rediss")
            and parts.hostname
            and parts.port != 0
            and re.fullmatch(r"/?[0-9]{0,9}", parts.path)
            and "@" not in parts.query + parts.fragment
        )
    except ValueError:
        is_valid = False
    if not is_valid:
        raise ConfigError(
            f"the URL is malformed; use {_URL_FORM}, and percent-encode special characters of a "
            "password"
        )
    return printable(f"{parts.scheme}://{unquote(parts.netloc.rpartition('@')[2])}{parts.path}")


@contextmanager
def open_redis(url: str, timeout: float) -> Iterator[RedisSource]:
    """Give the database that a URL names; the first read connects."""
    name = _name_of(url)
    try:
        import redis
    except ImportError:
        raise ConfigError("importing Redis needs redis-py: pip install 'dynakv[redis]'") from None
    try:
        pool: Any = redis.ConnectionPool.from_url(
            url, protocol=2, socket_timeout=timeout, password=os.environ.get("REDISCLI_AUTH")
        )
        pool.connection_kwargs.update(decode_responses=False, protocol=2)
        connection = pool.make_connection()
    except (TypeError, ValueError, redis.RedisError):
        raise ConfigError(f"the URL of {name} has a parameter that redis-py refuses") from None
    try:
        yield RedisSource(redis, connection, name)
    finally:
        connection.disconnect()
