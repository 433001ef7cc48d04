"""The steps of operations on counters, sets and maps (domain/object/typed_operation.h)."""

from __future__ import annotations

import math
import operator
from collections.abc import Iterable, Mapping
from datetime import datetime
from enum import IntEnum
from typing import NamedTuple, SupportsIndex

from dynakv._common.arguments import Key, Seconds, utf8
from dynakv._common.exceptions import ArgumentTypeError, CounterOverflow
from dynakv._common.expiry import Expiry, expiry_of

Fields = Mapping[str, Key] | Mapping[bytes, Key] | Mapping[Key, Key]

# The values of TypedCondition that Python uses.
ALWAYS, ONLY_IF_ABSENT = range(2)


class StepKind(IntEnum):
    CLEAR = 0
    PUT = 1
    INCREMENT = 2
    ADD_MEMBER = 3
    REMOVE_MEMBER = 4
    PUT_FIELD = 5
    INCREMENT_FIELD = 6
    REMOVE_FIELD = 7
    EXPIRE_IN = 8
    EXPIRE_AT = 9


class Step(NamedTuple):
    kind: StepKind
    name: bytes = b""
    value: bytes = b""
    number: int = 0


def element(what: str, given: object) -> bytes:
    """Return the bytes of a member, field or field value."""
    if isinstance(given, str):
        return utf8(what, given)
    if isinstance(given, (bytes, bytearray, memoryview)):
        return bytes(given)
    advice = ""
    if isinstance(given, int):
        advice = "; use str(number), add() for a counter in a map, or a handle with codec="
    elif isinstance(given, (list, tuple, set, frozenset)):
        advice = "; pass several as separate arguments, such as *names"
    raise ArgumentTypeError(f"{what} must be str or bytes, not {type(given).__name__}{advice}")


def _amount(amount: object) -> int:
    if isinstance(amount, bool) or not isinstance(amount, SupportsIndex):
        raise ArgumentTypeError(f"amount must be an int, not {type(amount).__name__}")
    number = operator.index(amount)
    if not -(1 << 63) <= number < 1 << 63:
        raise CounterOverflow("amount does not fit a signed 64-bit integer; nothing was changed")
    return number


def digits(amount: object) -> bytes:
    """Return the value that a counter with this number shows."""
    return b"%d" % _amount(amount)


def increment(amount: object) -> list[Step]:
    return [Step(StepKind.INCREMENT, b"", b"", _amount(amount))]


def increment_field(field: object, amount: object) -> list[Step]:
    return [Step(StepKind.INCREMENT_FIELD, element("a field", field), b"", _amount(amount))]


def add_members(members: Iterable[object]) -> list[Step]:
    return [Step(StepKind.ADD_MEMBER, element("a member", each)) for each in members]


def remove_members(members: Iterable[object]) -> list[Step]:
    return [Step(StepKind.REMOVE_MEMBER, element("a member", each)) for each in members]


def put_fields(fields: Fields) -> list[Step]:
    if not isinstance(fields, Mapping):
        raise ArgumentTypeError(f"fields must be a mapping, not {type(fields).__name__}")
    return [
        Step(StepKind.PUT_FIELD, element("a field", field), element("a field's value", value))
        for field, value in fields.items()
    ]


def remove_fields(fields: Iterable[object]) -> list[Step]:
    return [Step(StepKind.REMOVE_FIELD, element("a field", each)) for each in fields]


def clear() -> list[Step]:
    return [Step(StepKind.CLEAR)]


def set_expiry(expiry: Expiry) -> list[Step]:
    if expiry.ttl:
        return [Step(StepKind.EXPIRE_IN, number=math.ceil(expiry.ttl * 1000))]
    return [Step(StepKind.EXPIRE_AT, number=expiry.at_ms)]


def expire(when: Seconds | datetime | None) -> list[Step]:
    return set_expiry(
        expiry_of(None, when) if isinstance(when, datetime) else expiry_of(when, None)
    )
