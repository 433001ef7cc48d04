"""Codecs, which convert between values and bytes."""

from __future__ import annotations

import json
import re
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, Generic, TypeVar

from dynakv._common.arguments import stored_name
from dynakv._common.exceptions import ArgumentTypeError, ConfigError, DynakvError
from dynakv._common.portable import portable

V = TypeVar("V")


@dataclass(frozen=True)
class Codec(Generic[V]):
    """A pair of functions that convert between values and bytes.

    When a codec is pickled, a function that cannot be pickled is replaced by one that raises
    `ConfigError`. Values that were already decoded are not affected.

    Parameters
    ----------
    name : str
        The name used in error messages.
    content_type : str
        Stored with each value; at most 255 bytes.
    encode : callable
        Converts a value to bytes.
    decode : callable
        Converts bytes to a value.

    Examples
    --------
    >>> hexadecimal = Codec("hex", "text/x-hex", lambda value: value.encode(), bytes.decode)
    >>> hexadecimal.decode(hexadecimal.encode("c0ffee"))
    'c0ffee'
    """

    name: str
    content_type: str
    encode: Callable[[V], bytes]
    decode: Callable[[bytes], V]

    def __post_init__(self) -> None:
        if len(stored_name("a codec's content_type", self.content_type)) > 255:
            raise ConfigError("a codec's content_type can have at most 255 bytes")

    def dump(self, value: V, key: bytes) -> bytes:
        """Encode a value for storage.

        Raises
        ------
        ConfigError
            If the value cannot be encoded.
        """
        try:
            raw = self.encode(value)
        except DynakvError:
            raise
        except ValueError as error:
            raise ConfigError(
                f"the value for {key!r} cannot be encoded as {self.name}: {error}"
            ) from error
        if not isinstance(raw, bytes):
            raise ArgumentTypeError(
                f"the codec for {self.name} returned {type(raw).__name__}; its encode function "
                "must return bytes"
            )
        return raw

    def load(self, raw: bytes, key: bytes) -> V:
        """Decode a stored value.

        Raises
        ------
        ConfigError
            If the bytes cannot be decoded.
        """
        try:
            return self.decode(raw)
        except DynakvError:
            raise
        except ValueError as error:
            raise ConfigError(
                f"the value of {key!r} is not {self.name}: {error}; read it with the codec that "
                "wrote it, or use Sibling.raw"
            ) from error

    def __reduce__(self) -> tuple[Any, ...]:
        encode, decode = portable(self.encode, _left_behind), portable(self.decode, _left_behind)
        return Codec, (self.name, self.content_type, encode, decode)

    def __copy__(self) -> Codec[V]:
        return self

    def __deepcopy__(self, memo: dict[int, Any]) -> Codec[V]:
        return self


def _left_behind(_: object) -> Any:
    raise ConfigError(
        "this codec came from another process without its functions, which cannot be pickled; "
        "define them with def in a module that both processes import"
    )


def advice_for(value: object) -> str:
    """Return the way to store an array or a table; "" for any other value."""
    package, name = type(value).__module__.partition(".")[0], type(value).__name__
    if (package, name) == ("numpy", "ndarray"):
        return "use client.bucket(name, codec=dynakv.array_codec)"
    if package == "pandas" and name in ("DataFrame", "Series"):
        return "store rows with dynakv.frames.put_frame(bucket, frame)"
    return ""


def _encode_bytes(value: object) -> bytes:
    if isinstance(value, bytes):
        return value
    if isinstance(value, (bytearray, memoryview)):
        return bytes(value)
    raise ArgumentTypeError(
        f"values in this bucket must be bytes, not {type(value).__name__}; "
        + (
            advice_for(value)
            or "encode it, or choose a codec: client.bucket(name, codec=dynakv.str_codec or "
            "dynakv.json_codec)"
        )
    )


def _encode_str(value: object) -> bytes:
    if not isinstance(value, str):
        raise ArgumentTypeError(
            f"values in this bucket must be str, not {type(value).__name__}; convert it, or choose "
            "another codec: client.bucket(name, codec=dynakv.json_codec)"
        )
    return value.encode()


# A key that `json` may have made from a number, a bool or None.
_CONVERTED_KEY = re.compile(r'"(?:-?\d[\d.e+-]*|true|false|null)":')


def _json_text(value: Any, **form: Any) -> str:
    try:
        return json.dumps(value, ensure_ascii=False, separators=(",", ":"), **form)
    except TypeError as error:
        advice = advice_for(value) or "use dict, list, str, numbers, bool and None"
        raise ArgumentTypeError(
            f"values in this bucket must be JSON-serializable: {error}; {advice}"
        ) from error


def _encode_json(value: Any) -> bytes:
    text = _json_text(value, allow_nan=False)
    if _CONVERTED_KEY.search(text):
        json.loads(text, object_pairs_hook=_refuse_repeated_keys)
    return text.encode()


def _refuse_repeated_keys(pairs: list[tuple[str, Any]]) -> None:
    if len(dict(pairs)) < len(pairs):
        ((name, _),) = Counter(name for name, _ in pairs).most_common(1)
        raise ValueError(f"two keys of a dict are both written as {name!r}")


def lenient_json(value: Any) -> bytes:
    """Encode a value that was read, and may therefore have NaN or an infinity."""
    return _json_text(value).encode()


def json_member(value: Any) -> bytes:
    """Return the bytes that identify a member of a stored set. They must never change."""
    return _json_text(value, sort_keys=True).encode()


bytes_codec: Codec[bytes] = Codec("bytes", "", _encode_bytes, bytes)
str_codec: Codec[str] = Codec("UTF-8 text", "text/plain", _encode_str, bytes.decode)
json_codec: Codec[Any] = Codec("JSON", "application/json", _encode_json, json.loads)
