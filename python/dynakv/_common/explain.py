"""Request traces: the nodes that a coordinator contacted, and their responses."""

from __future__ import annotations

from dataclasses import asdict, dataclass
from typing import TYPE_CHECKING, Any, Literal, Self

if TYPE_CHECKING:
    from dynakv._core import _ExplainFields

EventKind = Literal[
    "received",
    "sent",
    "acked",
    "answered",
    "digest_equal",
    "digest_differs",
    "failed",
    "silent",
    "skipped",
    "hint_sent",
    "hint_stored",
    "repair_sent",
    "repaired",
    "quorum_met",
    "replied",
    "repair_planned",
    "refused",
]
CopyKind = Literal["empty", "first", "equal", "behind", "ahead", "beside"]

_DETAILS: dict[EventKind, str] = {
    "received": "the coordinator received the request",
    "sent": "was sent the request",
    "acked": "stored the write durably",
    "answered": "returned its replica",
    "digest_equal": "returned a matching digest",
    "digest_differs": "returned a different digest",
    "failed": "rejected the request, failed, or disconnected",
    "silent": "did not respond within the hint timeout",
    "skipped": "was skipped because it is down",
    "hint_sent": "was sent a hint for {target}",
    "hint_stored": "stored a hint for {target} durably",
    "repair_sent": "was stale, and was sent a read repair",
    "repaired": "stored the read repair durably",
    "quorum_met": "the quorum was met",
    "replied": "the reply was sent to the client",
    "repair_planned": "is stale, and will be repaired after the reply",
    "refused": "rejected: too few nodes were reachable, so nothing was sent",
}
_ANSWERS: dict[CopyKind, str] = {
    "empty": "does not have the key",
    "first": "returned its replica",
    "equal": "returned an identical replica",
    "behind": "returned a stale replica",
    "ahead": "returned a newer replica",
    "beside": "returned a concurrent replica: it has new versions and lacks others",
}


def _in_words(event: EventKind, target: str | None, copy: CopyKind | None) -> str:
    if event == "answered" and copy is not None:
        return _ANSWERS[copy]
    if event == "digest_equal" and copy == "behind":
        return "returned a digest that matches a stale replica"
    return _DETAILS[event].format(target=target)


@dataclass(frozen=True, slots=True)
class ExplainEvent:
    """One event in a coordinator's trace of a request.

    Parameters
    ----------
    at_us : int
        Microseconds since the coordinator received the request. Events processed in the same step
        have the same time.
    node : str
        The node that the event concerns.
    event : str
        "received", "sent", "acked", "answered", "digest_equal", "digest_differs", "failed",
        "silent", "skipped", "hint_sent", "hint_stored", "repair_sent", "repaired", "quorum_met",
        "replied", "repair_planned" or "refused".
    target : str or None
        For a hint, the owner that it is intended for.
    detail : str
        A human-readable description of the event.
    copy : str or None
        For a read response, how the node's replica compares with all earlier responses: "empty" (it
        does not have the key), "first" (the first response with data), "equal", "behind" (it lacks
        versions), "ahead" (it has additional versions) or "beside" (both: it is concurrent).
    """

    at_us: int
    node: str
    event: EventKind
    target: str | None
    detail: str
    copy: CopyKind | None = None


@dataclass(frozen=True, slots=True)
class Explain:
    """The coordinator's trace of a request, recorded with the option ``explain=True``.

    Parameters
    ----------
    operation : "get", "put", "delete" or "operate"
    layout : int
        The version of the layout used to route the request.
    coordinator : str
    owners, fallbacks : tuple of str
        The key's preference list.
    required : int
        The required quorum, R or W.
    strict : bool
        Whether only owners could count towards the quorum.
    met_at_us : int or None
        Microseconds until the quorum was met, or None if it was not met.
    events : tuple of ExplainEvent
        The events up to the reply, in order. Background read repair happens after the reply, so the
        trace only names the replicas known to need it.
    begun_at : float, seconds
        When the coordinator received the request, by its monotonic clock; virtual time in a
        simulation.
    request : int
        The ID of the coordinator's requests to other nodes, or 0 if it sent none. Events in a
        simulation's trace refer to this ID.
    """

    operation: Literal["get", "put", "delete", "operate"]
    layout: int
    coordinator: str
    owners: tuple[str, ...]
    fallbacks: tuple[str, ...]
    required: int
    strict: bool
    met_at_us: int | None
    events: tuple[ExplainEvent, ...]
    begun_at: float = 0.0
    request: int = 0

    @classmethod
    def _from_core(cls, fields: _ExplainFields) -> Self:
        events = tuple(
            ExplainEvent(at_us, node, kind, target, _in_words(kind, target, copy), copy)
            for at_us, node, kind, target, copy in fields["events"]
        )
        met = [event.at_us for event in events if event.event == "quorum_met"]
        return cls(
            operation=fields["operation"],
            layout=fields["layout"],
            coordinator=fields["coordinator"],
            owners=tuple(fields["owners"]),
            fallbacks=tuple(fields["fallbacks"]),
            required=fields["required"],
            strict=fields["strict"],
            met_at_us=met[0] if met else None,
            events=events,
            begun_at=fields["begun_at"],
            request=fields["request"],
        )

    def data(self) -> dict[str, Any]:
        """Return the trace as JSON-serializable dicts and lists."""
        fields = asdict(self)
        fields["owners"], fields["fallbacks"] = list(self.owners), list(self.fallbacks)
        fields["events"] = list(fields["events"])
        return fields

    def __repr__(self) -> str:
        met = f"met after {self.met_at_us} µs" if self.met_at_us is not None else "not met"
        mode = "strict" if self.strict else "sloppy"
        return (
            f"<Explain {self.operation} by {self.coordinator}: {mode} quorum of {self.required} "
            f"of {', '.join(self.owners)} {met}, {len(self.events)} events>"
        )
