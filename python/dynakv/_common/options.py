"""Request options, deadlines and retry policies."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, replace
from functools import cached_property, lru_cache
from typing import Literal, TypedDict

from dynakv import _core
from dynakv._common.arguments import Seconds, as_seconds, check_number
from dynakv._common.clock import monotonic
from dynakv._common.exceptions import ArgumentTypeError, ConfigError, RequestTimeout
from dynakv._common.sources import Clock, first_reading, steady_clocks

Quorum = int | Literal["quorum", "all", "local_quorum", "each_quorum"]
ReadRepair = Literal["off", "background", "blocking"]

DEFAULT_PORT = 7400
DEFAULT_TIMEOUT = 5.0
_NAMED_QUORUMS = {"quorum": -1, "all": -2, "local_quorum": -3, "each_quorum": -4}
# The numbers of QuorumMode and ReadRepair in domain/bucket/bucket.h; None is the bucket's default.
_MODES = {None: 0, False: 1, True: 2}
_REPAIRS = {None: 0, "off": 1, "background": 2, "blocking": 3}


class OptionArguments(TypedDict, total=False):
    """The keyword arguments that every operation accepts; see `RequestOptions`."""

    r: Quorum | None
    w: Quorum | None
    sloppy: bool | None
    timeout: Seconds | None
    read_repair: ReadRepair | None
    explain: bool


@dataclass(frozen=True)
class RequestOptions:
    """Per-request options. ``None`` selects the bucket's or client's default.

    Parameters
    ----------
    r, w : int, "quorum", "all", "local_quorum", "each_quorum" or None
        The number of replicas that must respond to a read (`r`) or acknowledge a write (`w`).
        "quorum" is a majority of all replicas. "local_quorum" is a majority of the replicas in the
        datacenter of the node that receives the request; connect with ``prefer=DATACENTER`` to make
        that the client's datacenter. "each_quorum" is a majority in every datacenter. `r` also
        applies to the read that precedes an overwrite, a delete or a conditional write.
    sloppy : bool or None
        Whether fallback nodes count towards R and W in place of owners that are down. If False,
        only owners count.
    timeout : float, seconds, timedelta or None
        The timeout of the whole request, including retries; 5 seconds by default.
    read_repair : "off", "background", "blocking" or None
        When a read updates stale replicas: never, after it replies, or before it replies. With
        "off", a read contacts only R replicas, and the others only if those are slow. "blocking"
        with R + W > N and ``sloppy=False`` makes reads monotonic across all clients.
    explain : bool
        Record a trace of the request in the ``explain`` attribute of the result or `QuorumError`.

    Raises
    ------
    ConfigError
        If a value is out of range.

    Examples
    --------
    >>> RequestOptions(r="all", timeout=0.5)
    RequestOptions(r='all', w=None, sloppy=None, timeout=0.5, read_repair=None, explain=False)
    """

    r: Quorum | None = None
    w: Quorum | None = None
    sloppy: bool | None = None
    timeout: Seconds | None = None
    read_repair: ReadRepair | None = None
    explain: bool = False
    _accepts_one_owner = True
    _confirms_absence = False

    def __post_init__(self) -> None:
        quorum_number("r", self.r)
        quorum_number("w", self.w)
        check_sloppy(self.sloppy, optional=True)
        check_read_repair(self.read_repair, optional=True)
        _ = self.timeout_s

    @cached_property
    def timeout_s(self) -> float | None:
        """The timeout in seconds."""
        return None if self.timeout is None else as_seconds("timeout", self.timeout)

    @cached_property
    def _r_number(self) -> int:
        return quorum_number("r", self.r)

    @cached_property
    def read_choices(self) -> _core._Choices:
        """The options of a get in native form."""
        mode, repair = _MODES[self.sloppy], _REPAIRS[self.read_repair]
        owners = self._accepts_one_owner, self._confirms_absence
        return self._r_number, mode, repair, bool(self.explain), 0, *owners

    @cached_property
    def write_choices(self) -> _core._Choices:
        """The options of a put or delete in native form."""
        w, mode = quorum_number("w", self.w), _MODES[self.sloppy]
        return w, mode, 0, bool(self.explain), self._r_number, self._accepts_one_owner, False

    @cached_property
    def _of_owners(self) -> RequestOptions:
        return self._as(_OwnerOptions)

    @cached_property
    def _confirming(self) -> RequestOptions:
        return self._as(_ConfirmingOptions)

    def _as(self, kind: type[RequestOptions]) -> RequestOptions:
        return kind(**{name: getattr(self, name) for name in self.__dataclass_fields__})

    def merged(self, changes: OptionArguments) -> RequestOptions:
        """Return a copy of these options with `changes` applied.

        Raises
        ------
        ConfigError
            If an option is unknown or a value is out of range.
        """
        if not changes:
            return self
        unknown = changes.keys() - self.__dataclass_fields__.keys()
        if unknown:
            raise ArgumentTypeError(
                f"unknown option {', '.join(sorted(unknown))}; valid options are: "
                + ", ".join(self.__dataclass_fields__)
            )
        try:
            return _replaced(self, **changes)
        except TypeError:  # a value cannot be hashed
            pass
        return replace(self, **changes)


# Programs pass the same few options again and again. True must not be taken for 1.
_replaced: Callable[..., RequestOptions] = lru_cache(256, typed=True)(replace)


class _OwnerOptions(RequestOptions):
    """For reads that must not miss a key: a fallback without it never counts towards R."""

    _accepts_one_owner = False


class _ConfirmingOptions(RequestOptions):
    """For reads whose result cannot show that it is sloppy: only R owners can report no value."""

    _confirms_absence = True


class DefaultCount(int):
    """A default argument, which can be told from the same number that a caller has passed."""


REQUEST_ATTEMPTS = DefaultCount(4)


def native_attempts(attempts: int) -> int:
    """Return the form in which the core takes them: 0 is its default."""
    return 0 if isinstance(attempts, DefaultCount) else attempts


@dataclass(frozen=True)
class RetryPolicy:
    """How a client retries requests that are safe to repeat.

    Parameters
    ----------
    attempts : int
        The maximum number of attempts, including the first. Retries go to a different owner where
        possible. With 1, a write never moves away from a node that hangs. Unless it is given, a
        request that is refused with `Overloaded` is retried until its timeout.
    pause : float, seconds, or timedelta
        The initial backoff before retrying a node that has just failed. It doubles with each
        attempt.

    Raises
    ------
    ConfigError
        If a value is out of range.
    """

    attempts: int = REQUEST_ATTEMPTS
    pause: Seconds = 0.02

    def __post_init__(self) -> None:
        check_number("attempts", self.attempts, 1, 1_000_000)
        _ = self.pause_s

    def __repr__(self) -> str:
        # Naming the default would change its meaning.
        attempts = f"attempts={self.attempts}, " if native_attempts(self.attempts) else ""
        return f"RetryPolicy({attempts}pause={self.pause!r})"

    @property
    def pause_s(self) -> float:
        """The initial backoff in seconds."""
        return as_seconds("pause", self.pause, or_zero=True)


def quorum_number(name: str, quorum: Quorum | None) -> int:
    """The form in which the core takes it: 0 is the bucket's default."""
    if quorum is None:
        return 0
    if isinstance(quorum, str):
        number = _NAMED_QUORUMS.get(quorum)
        if number is not None:
            return number
    elif (
        isinstance(quorum, int)
        and not isinstance(quorum, bool)
        and 1 <= quorum <= _core.replicas_max
    ):
        return quorum
    raise ConfigError(
        f"{name} is {quorum!r}; use a number from 1 to {_core.replicas_max}, "
        '"quorum", "all", "local_quorum" or "each_quorum"'
    )


def check_sloppy(sloppy: object, *, optional: bool = False) -> None:
    """Refuse anything but a bool."""
    if not isinstance(sloppy, bool) and not (optional and sloppy is None):
        raise ArgumentTypeError(f"sloppy is {sloppy!r}; use True or False")


def check_read_repair(mode: object, *, optional: bool = False) -> None:
    """Refuse an unknown mode of read repair."""
    if mode is None and optional:
        return
    if not isinstance(mode, str) or mode not in _REPAIRS:
        raise ConfigError(f'read_repair is {mode!r}; use "off", "background" or "blocking"')


# The end by each clock. Under None, the seconds for a simulation that is created in the block.
_deadline: ContextVar[dict[Clock | None, float] | None] = ContextVar(
    "dynakv_deadline", default=None
)


@contextmanager
def deadline(timeout: Seconds) -> Iterator[None]:
    """Set a common deadline, `timeout` seconds from now, for all requests in a ``with`` block.

    A nested block can shorten the deadline but not extend it. The deadline applies across ``await``
    and to tasks created inside the block. It does not apply to the release of a lock. For the
    clients of a `Simulation`, it is measured in virtual time.

    Parameters
    ----------
    timeout : float, seconds, or timedelta

    Raises
    ------
    ConfigError
        If `timeout` is not positive.
    RequestTimeout
        Raised by a request that starts after the deadline. The request is not sent.

    Examples
    --------
    >>> with deadline(0.2):
    ...     with deadline(60):
    ...         time_left(default=5.0) <= 0.2
    True
    """
    seconds = as_seconds("timeout", timeout)
    ends: dict[Clock | None, float] = {clock: clock() + seconds for clock in steady_clocks()}
    ends[None] = seconds
    if outer := _deadline.get():
        ends = {clock: min(end, _end_by(clock, outer)) for clock, end in ends.items()}
    token = _deadline.set(ends)
    try:
        yield
    finally:
        _deadline.reset(token)


def _end_by(clock: Clock | None, ends: dict[Clock | None, float]) -> float:
    return ends[clock] if clock is None or clock in ends else first_reading(clock) + ends[None]


def time_left(default: float, clock: Clock = monotonic) -> float:
    """Seconds that a request may take now: `default`, or less inside a deadline block.

    Raises
    ------
    RequestTimeout
        The deadline is over.
    """
    ends = _deadline.get()
    if ends is None:
        return default
    left = _end_by(clock, ends) - clock()
    if left <= 0:
        raise RequestTimeout("the deadline() block has expired; the request was not sent")
    return min(default, left)
