"""A record of what clients did: the operations that `versions` and `timeline` draw."""

from __future__ import annotations

import functools
import time
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from typing import Any, Literal, TypeVar, cast

from dynakv._common.arguments import encode_key
from dynakv._common.exceptions import ArgumentTypeError, DynakvError
from dynakv._core import Context
from dynakv._data.bucket import Bucket
from dynakv._sim.sim_client import Pending
from dynakv._sim.sim_history import Operation, Verb
from dynakv._sim.simulation import Simulation
from dynakv._values.results import GetResult, PutResult, StandIn
from dynakv._values.siblings import Dot

B = TypeVar("B", bound=Bucket[Any])
_Who = tuple[str, Bucket[Any]]  # a client's name, and its handle


@dataclass(frozen=True, slots=True)
class Recorded:
    """A request and its outcome, as reported to the client.

    Parameters
    ----------
    began, ended : float, seconds
        Start and end time on the recorder's clock.
    client : str
    verb : str
        As in `dynakv.sim.Operation`; a recorder keeps "get", "put" and "delete".
    key : bytes
    outcome : "ok", "conflict", "failed" or "in doubt"
        "conflict" is a read that returned siblings; "failed" means that the request was not
        applied.
    value : object
        The value written, or the values read.
    dot : Dot or None
        The dot that a put created.
    context : Context or None
    siblings : tuple of (Dot, object, Context)
        For each sibling that a read returned: its dot, its value, and a context that covers only
        that sibling.
    acked : tuple of str
        The nodes that acknowledged a write, or whose responses a read used.
    error : str
        The error code.
    hinted : tuple of StandIn
        The fallback nodes that stored a hint, each with the unavailable owner that it is for.
    action, result, token, ttl
        Of a simulation's operation; see `dynakv.sim.Operation`.
    bucket, conflict : str
        The bucket and its conflict policy. Only a recorder knows the policy.
    """

    began: float
    ended: float
    client: str
    verb: Verb
    key: bytes
    outcome: Literal["ok", "conflict", "failed", "in doubt"]
    value: object = None
    dot: Dot | None = None
    context: Context | None = None
    siblings: tuple[tuple[Dot | None, object, Context | None], ...] = ()
    acked: tuple[str, ...] = ()
    error: str = ""
    hinted: tuple[StandIn, ...] = ()
    action: str = ""
    result: str = ""
    token: int | None = None
    ttl: float | None = None
    bucket: str = "default"
    conflict: str = "siblings"


class Recorder:
    """Records the operations of the clients that it watches, in order of completion.

    Parameters
    ----------
    clock : Simulation or callable, optional
        The time source; a simulation provides its virtual time. Default: seconds since the recorder
        was created.

    Examples
    --------
    >>> recorder = Recorder()
    >>> alice = recorder.watch(cluster.client(), "alice")
    >>> _ = alice.put("list", b"milk")
    >>> [(operation.verb, operation.outcome) for operation in recorder]
    [('put', 'ok')]
    """

    def __init__(self, clock: Simulation | Callable[[], float] | None = None) -> None:
        self._operations: list[Recorded] = []
        self._clock: Callable[[], float]
        if isinstance(clock, Simulation):
            simulation = clock
            self._clock = lambda: simulation.now
        elif clock is None:
            start = time.monotonic()
            self._clock = lambda: time.monotonic() - start
        else:
            self._clock = clock

    def watch(self, client: B, name: str) -> B:
        """Start recording the gets, puts and deletes of a client or bucket, and return it.

        `update`, `get_value` and dictionary-style access use those operations, so they are recorded
        too.
        """
        if not isinstance(client, Bucket):
            raise ArgumentTypeError(
                f"a recorder watches a Client or Bucket, not {type(client).__name__}"
            )
        who = name, client
        for verb in ("get", "put", "delete"):
            for method in verb, f"_update_{verb}":
                setattr(client, method, self._recording(getattr(client, method), verb, who))
        vars(client)["_confirmed_get"] = self._recording(client._confirmed_get, "get", who)
        for verb in ("get", "put"):
            if hasattr(client, f"start_{verb}"):
                start = getattr(client, f"start_{verb}")
                setattr(client, f"start_{verb}", self._starting(start, verb, who))
        return client

    def _recording(self, function: Callable[..., Any], verb: str, who: _Who) -> Callable[..., Any]:
        @functools.wraps(function)
        def recorded(key: Any, *arguments: Any, **options: Any) -> Any:
            began = self._clock()
            value = arguments[0] if arguments else options.get("value")
            try:
                result = function(key, *arguments, **options)
            except DynakvError as error:
                self._add(who, verb, began, key, value, error)
                raise
            self._add(who, verb, began, key, value, result)
            return result

        return recorded

    def _starting(self, function: Callable[..., Any], verb: str, who: _Who) -> Callable[..., Any]:
        @functools.wraps(function)
        def started(key: Any, *arguments: Any, **options: Any) -> Any:
            began = self._clock()
            value = arguments[0] if arguments else options.get("value")
            pending: Pending[Any] = function(key, *arguments, **options)
            take = pending._take

            def recorded() -> Any:
                try:
                    result = take()
                except DynakvError as error:
                    self._add(who, verb, began, key, value, error)
                    raise
                self._add(who, verb, began, key, value, result)
                return result

            pending._take = recorded
            return pending

        return started

    def _add(
        self, who: _Who, verb: str, began: float, key: Any, value: object, result: object
    ) -> None:
        name, bucket = who
        fields: dict[str, Any] = {"outcome": "ok", "value": value, "bucket": bucket.name}
        with suppress(DynakvError):  # the client is closed
            fields["conflict"] = bucket.properties.conflict
        if isinstance(result, PutResult):
            fields |= {"dot": result.dot, "context": result.context, "acked": result.acked}
            fields["hinted"] = result.hinted
        elif isinstance(result, GetResult):
            found = tuple((each.dot, each._shown(), each.context) for each in result.siblings)
            fields |= {
                "outcome": "conflict" if result.in_conflict else "ok",
                "value": tuple(value for _, value, _ in found),
                "context": result.context,
                "siblings": found,
                "acked": tuple(result._got.answered) if result._got is not None else (),
            }
        elif isinstance(result, DynakvError):
            doubt = "in doubt" if result.in_doubt else "failed"
            fields |= {"outcome": doubt, "error": result.code}
        self._operations.append(
            Recorded(began, self._clock(), name, cast(Any, verb), encode_key(key), **fields)
        )

    def __iter__(self) -> Iterator[Recorded]:
        return iter(tuple(self._operations))

    def __len__(self) -> int:
        return len(self._operations)

    def __repr__(self) -> str:
        return f"<Recorder of {len(self._operations)} operations>"


def operation_of(item: object) -> Recorded | None:
    """Return what a recorder kept, or an operation of a simulation's own; None for anything else.

    A simulation's own history has no dots of what was read, and not who holds a write.
    """
    if isinstance(item, Recorded):
        return item
    if not isinstance(item, Operation):
        return None
    outcomes: dict[str, Any] = {"ok": "ok", "fail": "failed", "unknown": "in doubt"}
    outcome = outcomes[item.outcome]
    if item.verb == "get" and len(item.siblings) > 1:
        outcome = "conflict"
    return Recorded(
        began=item.start,
        ended=float("inf") if item.end is None else item.end,
        client=item.client,
        verb=item.verb,
        key=item.key or item.collection or b"",
        outcome=outcome,
        value=item.value if item.verb == "put" else item.siblings,
        dot=item.dot,
        context=item.context,
        siblings=tuple((None, value, None) for value in item.siblings),
        error=item.error or "",
        action=item.action,
        result=item.result,
        token=item.token,
        ttl=item.ttl,
        bucket=item.bucket,
    )
