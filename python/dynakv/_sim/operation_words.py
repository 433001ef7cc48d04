"""What a simulated request asked for and what it got, in a few words."""

from __future__ import annotations

from collections.abc import Iterable
from itertools import groupby, islice
from typing import Any, NamedTuple

from dynakv import _core
from dynakv._common.exceptions import ConditionFailed, DynakvError
from dynakv._common.reading import counted, readable
from dynakv._data.steps import Step, StepKind
from dynakv._data.strong_requests import Page, Target
from dynakv._values.codecs import bytes_codec
from dynakv._values.results import GetResult

_LISTED_MAX = 5
_TEXT_MAX = 40
_LOCK_ACTIONS = ("acquire", "extend", "release", "inspect")  # see domain/strong/lock_request.h
_LOOK_UPS = {
    b"scard": "size",
    b"hlen": "size",
    b"sismember": "contains",
    b"hexists": "contains",
    b"dynakv.field": "get",
}


class Words(NamedTuple):
    """The fields of `Operation` with these names."""

    action: str
    result: str = ""
    token: int | None = None
    ttl: float | None = None


def words_of(verb: str, target: Target, detail: Any, outcome: object) -> Words:
    """Describe a row of the native history; `outcome` is None while the request is in flight."""
    if verb == "lock":
        words = _lock(detail, outcome)
    elif verb == "operate":
        words = _operate([Step(*each) for each in detail], outcome)
    elif verb == "transact":
        words = _transact(target, detail, outcome)
    elif verb == "look_up":
        words = _look_up(detail, outcome)
    elif isinstance(outcome, _core.Got):
        words = Words(verb, " | ".join(contents(GetResult(b"", outcome, bytes_codec))))
        words = words._replace(result=words.result or "no value")
    elif isinstance(outcome, tuple):
        words = Words(verb, counted(len(outcome[0]), "item" if verb == "range" else "key"))
    else:
        words = Words(verb)
    if isinstance(outcome, DynakvError) and not words.result:
        return words._replace(result=outcome.code)
    return words


def contents(found: GetResult[bytes]) -> list[str]:
    """Return a short text for each sibling, or one for a counter or container."""
    kind, content, _ = found._typed or (None, None, 0)
    if kind in (None, "value"):
        return [_text(sibling.raw) for sibling in found.siblings]
    if isinstance(content, int):
        return [str(content)]
    if isinstance(content, dict):
        return ["{" + _listed(f"{_text(k)}: {_text(v)}" for k, v in content.items()) + "}"]
    if isinstance(content, frozenset):
        return ["{" + _listed(map(_text, sorted(content))) + "}"]
    return [f"a {kind}"]


def _text(value: object) -> str:
    text = readable(value[: 4 * _TEXT_MAX + 4]) if isinstance(value, bytes) else str(value)
    return text if len(text) <= _TEXT_MAX else text[: _TEXT_MAX - 1] + "…"


def _listed(texts: Iterable[str]) -> str:
    first = list(islice(texts, _LISTED_MAX + 1))
    return ", ".join(first if len(first) <= _LISTED_MAX else [*first[:_LISTED_MAX], "…"])


def _lock(request: tuple[int, int, float], outcome: object) -> Words:
    number, claim, ttl = request
    action = _LOCK_ACTIONS[number]
    token = claim if action in ("extend", "release") else None
    result = ""
    if isinstance(outcome, ConditionFailed):
        result = "held by another" if action == "acquire" else "lost"
    elif isinstance(outcome, _core.Wrote) and token is None:
        token = outcome.results[0] or None
        result = f"token {token}" if token else "free"
    return Words(action, result, token, ttl or None)


def _step_subject(step: Step) -> str:
    name = _text(step.name)
    if step.kind == StepKind.PUT_FIELD:
        return f"{name} = {_text(step.value)}"
    if step.kind == StepKind.INCREMENT_FIELD:
        return f"{step.number} to {name}"
    return str(step.number) if step.kind == StepKind.INCREMENT else name


_STEP_VERBS = {
    StepKind.INCREMENT: "add",
    StepKind.ADD_MEMBER: "add",
    StepKind.REMOVE_MEMBER: "remove",
    StepKind.PUT_FIELD: "put",
    StepKind.INCREMENT_FIELD: "add",
    StepKind.REMOVE_FIELD: "remove",
}


def _operate(steps: list[Step], outcome: object) -> Words:
    """A handle's call has steps of one kind, and may end with an expiry."""
    kind, same = next((kind, list(same)) for kind, same in groupby(steps, lambda it: it.kind))
    if kind in _STEP_VERBS:
        action = f"{_STEP_VERBS[kind]} {_listed(map(_step_subject, same))}"
    else:
        action = {StepKind.CLEAR: "delete", StepKind.PUT: "put"}.get(kind, "expire")
    if not isinstance(outcome, _core.Wrote):
        return Words(action)
    total = sum(outcome.results[: len(same)])
    if kind in (StepKind.INCREMENT, StepKind.INCREMENT_FIELD):
        return Words(action, str(total))
    if kind in (StepKind.ADD_MEMBER, StepKind.PUT_FIELD):
        return Words(action, f"{total} new")
    if kind in (StepKind.REMOVE_MEMBER, StepKind.REMOVE_FIELD):
        return Words(action, f"{total} removed")
    return Words(action, "" if total or kind == StepKind.PUT else "no value")


def _transact(target: Target, detail: Any, outcome: object) -> Words:
    if detail is None:
        return Words("transaction")
    read, writes = detail
    result = "conflict" if isinstance(outcome, ConditionFailed) else ""
    if writes:
        changes = (
            f"delete {_text(key)}" if is_delete else f"{_text(key)} = {_text(value)}"
            for key, is_delete, value in writes
        )
        return Words(f"commit {_listed(changes)}", result)
    if isinstance(outcome, _core.Wrote):
        items = Page.of(outcome, target).items
        result = counted(len(items), "item")
        if read:
            found = (GetResult(key, got, bytes_codec) for key, _, got in items)
            result = next((" | ".join(contents(each)) for each in found), "no value")
    return Words(f"read {_text(read) if read else 'range'}", result)


def _look_up(command: list[bytes], outcome: object) -> Words:
    action = " ".join([_LOOK_UPS.get(command[0], "get"), *map(_text, command[2:])])
    if not isinstance(outcome, _core.Got):
        return Words(action)
    if (reply := outcome.result()) is None:  # the owner has sent the whole key
        return Words(action, " | ".join(contents(GetResult(b"", outcome, bytes_codec))))
    line, _, rest = reply[1:].partition(b"\r\n")  # a status, and a reply in RESP2
    if line == b"$-1":
        return Words(action, "no value")
    if action.startswith("contains") and line.startswith(b":"):
        return Words(action, "yes" if line == b":1" else "no")
    return Words(action, _text(rest[:-2] if line.startswith(b"$") else line.lstrip(b":")))
