"""What the blocking and the asyncio handles on counters, sets and maps share."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from datetime import datetime
from enum import Enum
from typing import TYPE_CHECKING, Any, ClassVar, cast

from dynakv._common.arguments import Key, Seconds, encode_key, key_bytes
from dynakv._common.exceptions import ArgumentTypeError, ConfigError, InternalError, WrongType
from dynakv._common.expiry import expiry_of
from dynakv._common.names import name_from
from dynakv._common.options import OptionArguments, RequestOptions
from dynakv._data import steps
from dynakv._data.requests import BucketBase, reworded
from dynakv._data.strong_requests import Waits
from dynakv._values.classes import for_members
from dynakv._values.codecs import Codec, json_codec
from dynakv._values.key_dict import KeyDict
from dynakv._values.results import GetResult, PutResult

if TYPE_CHECKING:
    from typing_extensions import TypeVar  # type checkers have it; defaults need Python 3.13

    F = TypeVar("F", default=bytes)
    M = TypeVar("M", default=bytes)
else:
    from typing import TypeVar

    F = TypeVar("F")  # the names of a map's fields
    M = TypeVar("M")  # a set's members, or the values of a map's fields

_FIELD = b"dynakv.field"
_TYPED_KINDS = ("crdt", "strong")


class Omitted(Enum):
    """The default of an argument for which None would hide a mistake."""

    ALL = "all"


def touch(
    bucket: BucketBase[Any],
    key: Key,
    ttl: Seconds | datetime | None,
    options: RequestOptions,
    tag: int,
) -> Waits[bool]:
    """See `Bucket.touch`."""
    yield (batch := bucket._start_operate(encode_key(key), steps.expire(ttl), options, tag))
    try:
        return bool(batch.take_write().results[0])
    except ConfigError as error:
        # The bucket's kind is certain only after a reply.
        if (
            bucket._connection.native.has_layout
            and (conflict := bucket.properties.conflict) not in _TYPED_KINDS
        ):
            reworded(
                error,
                f"bucket {bucket.name!r} has conflict={conflict!r}, where a new expiry rewrites "
                "the value; use update(key, lambda value: value, ttl=SECONDS), or a bucket that "
                "was created with conflict='crdt' or 'strong'",
            )
        raise


class TypedKey:
    """A key of one type. Its requests yield the batches that a subclass waits for."""

    _type: ClassVar[str]

    def __init__(self, bucket: BucketBase[Any], key: Key, codec: Codec[Any] | None = None) -> None:
        if codec is not None and not isinstance(codec, Codec):
            raise ArgumentTypeError(
                f"codec is {codec!r}; use a Codec, such as dynakv.str_codec or "
                "dynakv.class_codec(cls)"
            )
        self._bucket = bucket
        self._key = encode_key(key)
        self._codec = codec
        self._last_write: PutResult | None = None

    @property
    def key(self) -> bytes:
        """The key's name."""
        return self._key

    @property
    def last_write(self) -> PutResult | None:
        """The details of this handle's last successful write, such as its ``explain`` trace."""
        return self._last_write

    def _next_tag(self) -> int:
        return 0

    def _writing(
        self,
        what: list[steps.Step],
        options: OptionArguments,
        ttl: Seconds | None = None,
        expires_at: datetime | None = None,
    ) -> Waits[int]:
        """Apply the steps and then the expiry, if there is one; return the sum of their results."""
        expiry = expiry_of(ttl, expires_at)
        sent = what + steps.set_expiry(expiry) if any(expiry) else what
        if not sent:
            return 0
        bucket = self._bucket
        batch = bucket._start_operate(self._key, sent, bucket._merged(options), self._next_tag())
        yield batch
        wrote = batch.take_write()
        self._last_write = PutResult(self._key, wrote)
        return sum(wrote.results[: len(what)])

    def _reading(self, options: OptionArguments) -> Waits[GetResult[Any]]:
        bucket = self._bucket
        merged = bucket._merged(options)._confirming
        batch = bucket._start_get((self._key,), merged, self._next_tag())
        yield batch
        found = bucket._got(self._key, batch.take_get())
        if found._typed is None:
            self._check_bucket()
        return found

    def _asking(
        self, command: bytes, names: list[bytes], options: OptionArguments
    ) -> Waits[bytes | int | None]:
        """Return a size, a field's value, or whether a name is there; None for an absence.

        Only R owners can report an absence, so a sloppy read that finds one is repeated.
        """
        merged = self._bucket._merged(options)
        answer, is_strict = yield from self._look_up(command, names, merged)
        if answer is None and not is_strict:
            answer, _ = yield from self._look_up(command, names, merged.merged({"sloppy": False}))
        return answer

    def _look_up(
        self, command: bytes, names: list[bytes], options: RequestOptions
    ) -> Waits[tuple[bytes | int | None, bool]]:
        """Have the owner run a command, or run it here if the owner sends the key instead."""
        bucket = self._bucket
        stored = bucket._stored_key(self._key)
        terms = options.read_choices, bucket._time(options), 0, self._next_tag()
        native = bucket._connection.native
        batch = native.look_up((bucket._name, stored), [command, stored, *names], terms)
        yield batch
        got = batch.take_get()
        found, result = bucket._got(self._key, got), got.result()
        if result is not None or found._typed is None:
            self._check_bucket()
        if result is not None:
            answer = self._parsed(result)
        elif command == _FIELD:
            answer = self._content(found, {}).get(names[0])
        else:
            content = self._content(found, ())
            answer = names[0] in content if names else len(content)
        return answer if command == _FIELD else answer or None, got.strict

    def _parsed(self, result: bytes) -> bytes | int | None:
        """Decode a status and a reply in RESP2 (node/resp/execution/interpreter.h)."""
        if result.startswith(b"eWRONGTYPE"):
            raise WrongType(f"key {self._shown_key()} holds another type, not a {self._type}")
        line, _, rest = result[1:].partition(b"\r\n")
        if result[:1] not in b"dm" or not line.startswith((b":", b"$")):
            raise InternalError(f"the node sent an unexpected result: {result[:200]!r}")
        number = int(line[1:])
        if line.startswith(b":"):
            return number
        return None if number < 0 else rest[:number]

    def _sizing(self, options: OptionArguments) -> Waits[int]:
        size = yield from self._asking(b"scard" if self._type == "set" else b"hlen", [], options)
        return cast(int, size or 0)

    def _searching(self, name: bytes, options: OptionArguments) -> Waits[bool]:
        command = b"sismember" if self._type == "set" else b"hexists"
        return (yield from self._asking(command, [name], options)) is not None

    def _check_bucket(self) -> None:
        if (conflict := self._bucket.properties.conflict) not in _TYPED_KINDS:
            raise ConfigError(
                f"bucket {self._bucket.name!r} has conflict={conflict!r}; counters, sets and maps "
                "need a bucket that was created with conflict='crdt' or 'strong'"
            )

    def _content(self, found: GetResult[Any], empty: object) -> Any:
        kind, content, _ = found._typed or (None, None, 0)
        if kind is None:
            return empty
        if kind == self._type:
            found._check_size()
            return content
        may_be_number = (kind, self._type) == ("value", "counter")
        if may_be_number and (number := _as_integer(cast(bytes, content))) is not None:
            return number
        held = "plain value" if kind == "value" else kind
        raise WrongType(f"key {self._shown_key()} holds a {held}, not a {self._type}")

    def _shown_key(self) -> str:
        return repr(name_from(key_bytes(self._key)))

    def __repr__(self) -> str:
        return f"<{type(self).__name__} {self._key!r} in {self._bucket!r}>"


class SetBase(TypedKey):
    """Converts the members of a set."""

    _type = "set"

    def _member(self, given: object) -> bytes:
        if self._codec is None:
            return steps.element("a member", given)
        return for_members(self._codec).dump(given, self._key)

    def _additions(self, members: Iterable[object]) -> list[steps.Step]:
        encoded = [self._member(each) for each in members]
        decoded = self._decoded(encoded)  # a member that cannot be decoded makes every get fail
        if self._codec == json_codec:
            json_codec.dump(list(decoded), self._key)  # a stored NaN can be removed, but not added
        return steps.add_members(encoded)

    def _decoded(self, members: Iterable[bytes]) -> frozenset[Any]:
        if self._codec is None:
            return frozenset(members)
        decoded = [self._codec.load(each, self._key) for each in members]
        try:
            return frozenset(decoded)
        except TypeError as error:
            raise ArgumentTypeError(
                f"the members of set {self._shown_key()} must be hashable when decoded as "
                f"{self._codec.name}: {error}; use text or numbers, or a map"
            ) from None


class MapBase(TypedKey):
    """Converts the fields of a map."""

    _type = "map"

    def _puts(self, fields: Any) -> list[steps.Step]:
        if self._codec is not None and isinstance(fields, Mapping):
            fields = {name: self._codec.dump(value, self._key) for name, value in fields.items()}
            for name in fields:
                self._check_name(name)
        return steps.put_fields(fields)

    def _increments(self, field: object, amount: object) -> list[steps.Step]:
        self._check_name(field)
        return steps.increment_field(field, amount)

    def _check_name(self, field: object) -> None:
        """Refuse a field whose name would make every get of the whole map fail."""
        if self._codec is not None:
            self._name_text(steps.element("a field", field))

    def _name_text(self, name: bytes) -> str:
        try:
            return name.decode()
        except UnicodeDecodeError:
            raise ConfigError(
                f"the field {name[:100]!r} of map {self._shown_key()} is not UTF-8; use a handle "
                "without codec="
            ) from None

    def _value(self, stored: bytes | int) -> Any:
        if self._codec is None or isinstance(stored, int):
            return stored
        return self._codec.load(stored, self._key)

    def _getting(self, field: object, default: object, options: OptionArguments) -> Waits[Any]:
        if field is Omitted.ALL:
            fields = self._content((yield from self._reading(options)), {})
            if self._codec is None:
                return KeyDict(fields)
            return {self._name_text(name): self._value(value) for name, value in fields.items()}
        name = steps.element("a field", field)
        stored = yield from self._asking(_FIELD, [name], options)
        return default if stored is None else self._value(stored)


def _as_integer(text: bytes) -> int | None:
    """Return the number if the nodes accept the text as one: 64 bits in the shortest form."""
    if len(text) > 20 or not text.removeprefix(b"-").isdigit():
        return None
    number = int(text)
    return number if b"%d" % number == text and -(1 << 63) <= number < 1 << 63 else None
