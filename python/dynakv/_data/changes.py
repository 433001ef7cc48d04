"""What the function of an `update` may return, on a bucket and in a transaction."""

from __future__ import annotations

import inspect
from collections.abc import Awaitable, Callable
from enum import Enum
from typing import Any, Final, Literal, TypeAlias, TypeVar

from dynakv._common.arguments import Seconds
from dynakv._common.exceptions import ArgumentTypeError
from dynakv._common.expiry import Expiry, expiry_of
from dynakv._values.results import GetResult

V = TypeVar("V")
UpdateTtl = Seconds | Literal["keep"] | None


class Deletion(Enum):
    """The type of ``dynakv.DELETE``, which the function of an `update` returns to delete the key.

    Examples
    --------
    >>> _ = kv.put("coupon", b"unused")
    >>> kv.update("coupon", lambda old: dynakv.DELETE).exists
    False
    """

    DELETE = "delete"

    def __repr__(self) -> str:
        return "dynakv.DELETE"


DELETE: Final = Deletion.DELETE

Change: TypeAlias = Callable[[V | None], V | Deletion]
AsyncChange: TypeAlias = Change[V] | Callable[[V | None], Awaitable[V | Deletion]]


def new_expiry(ttl: UpdateTtl) -> Expiry | None:
    """Check the `ttl` of an update. Return None if the value keeps its expiry."""
    if isinstance(ttl, str) and ttl != "keep":
        raise ArgumentTypeError(f'ttl is {ttl!r}; use seconds, a timedelta, None or "keep"')
    return None if isinstance(ttl, str) else expiry_of(ttl, None)


def refuse_coroutine(value: object) -> None:
    if inspect.iscoroutine(value):
        value.close()
        raise ArgumentTypeError("an async function needs the update of connect_async()")


def is_change(found: GetResult[Any], old: object, value: object) -> bool:
    """Whether the function's result must be written, given the value that it has received."""
    if value is None and old is not None:
        raise ArgumentTypeError(
            f"the function of update() returned None for {found.key[:100]!r}, so nothing was "
            "written; return the new value, or dynakv.DELETE"
        )
    if value is DELETE:  # a sloppy read may have missed the value
        return found.exists or not found.strict
    return value is not None or found.exists
