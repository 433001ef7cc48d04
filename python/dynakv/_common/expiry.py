"""Expiry times: Unix milliseconds in the core, where 0 means never, and datetimes for users."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from datetime import UTC, datetime, timedelta
from typing import NamedTuple

from dynakv._common.arguments import DAY_S, LIFETIME_MAX_S, Seconds, as_seconds
from dynakv._common.exceptions import ArgumentTypeError, ConfigError

NEVER = 0
_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
_MILLISECOND = timedelta(milliseconds=1)
_LAST_MS = (datetime.max.replace(tzinfo=UTC) - _EPOCH) // _MILLISECOND
# The extra day lets a value with the longest TTL be rewritten by a client whose clock is behind.
_AHEAD_MAX = timedelta(seconds=LIFETIME_MAX_S + DAY_S)


class Expiry(NamedTuple):
    """When a write expires: after `ttl` seconds, at `at_ms`, or never if both are zero."""

    ttl: float = 0.0
    at_ms: int = NEVER

    def ttl_from(self, wall_clock: Callable[[], float]) -> float:
        """Return the seconds until `at_ms`, for nodes of releases that only take a TTL."""
        return min(max(self.at_ms / 1000 - wall_clock(), 0.001), LIFETIME_MAX_S)


PERMANENT = Expiry()


def expiry_of(ttl: Seconds | None, expires_at: datetime | None) -> Expiry:
    """Check the two arguments that set a write's expiry.

    Raises
    ------
    ConfigError
        Both are given, or one is out of range.
    """
    if expires_at is None:
        return PERMANENT if ttl is None else Expiry(as_seconds("ttl", ttl, most=LIFETIME_MAX_S))
    if ttl is not None:
        raise ConfigError("ttl and expires_at are mutually exclusive; pass only one")
    return Expiry(at_ms=as_milliseconds(expires_at))


def as_milliseconds(expires_at: object) -> int:
    """Return an expiry time in the core's form.

    Raises
    ------
    ConfigError
        It is not a datetime with a time zone, or is more than 100 years ahead.
    """
    if not isinstance(expires_at, datetime):
        raise ArgumentTypeError(f"expires_at is {expires_at!r}; use a datetime, or ttl for seconds")
    if expires_at.utcoffset() is None:
        raise ConfigError(f"expires_at is {expires_at}, without a time zone; set its tzinfo")
    if expires_at - datetime.now(UTC) > _AHEAD_MAX:
        raise ConfigError(f"expires_at is {expires_at}; use a time at most 100 years from now")
    return unix_milliseconds(expires_at)


def unix_milliseconds(moment: datetime) -> int:
    """Return a time with a time zone in the core's form, within the years 1970 to 9999."""
    return min(max((moment - _EPOCH) // _MILLISECOND, 1), _LAST_MS)


def as_datetime(at_ms: int) -> datetime | None:
    """Return an expiry time for users; None for never."""
    return None if at_ms == NEVER else _EPOCH + min(at_ms, _LAST_MS) * _MILLISECOND


def latest(times_ms: Iterable[int]) -> int:
    """Return the expiry of a value that replaces siblings with these, so that none ends early.

    Examples
    --------
    >>> latest([5, 9]), latest([5, NEVER]), latest([])
    (9, 0, 0)
    """
    return max(times_ms, key=lambda at_ms: (at_ms == NEVER, at_ms), default=NEVER)
