"""How a bucket of a running cluster gets other properties.

Nothing here asks a node: the generator yields what is to be asked, is sent the batch when it has
ended, and returns the result. So blocking clients and asyncio share it.
"""

from __future__ import annotations

import difflib
from collections.abc import Callable, Generator, Mapping
from typing import Any, TypeVar

from dynakv import _core
from dynakv._common.arguments import bucket_name, listed_bucket_name
from dynakv._common.exceptions import ArgumentTypeError, ConfigError, DynakvError, RequestTimeout
from dynakv._common.item_keys import item_keyspace
from dynakv._common.options import quorum_number
from dynakv._common.sources import steady_now
from dynakv._core import Layout
from dynakv._data.connection import ANY_NODE
from dynakv._data.requests import BucketProperties
from dynakv._server.config import BucketChanges, property_texts
from dynakv._server.status import seen_by_peers

# Called with a client, a timeout in seconds and a tag.
Question = Callable[[_core.Client, float, int], _core.Batch]
Result = TypeVar("Result")
Steps = Generator[Question, _core.Batch, Result]

# A layout keeps the properties of all buckets that have none of their own under this name.
DEFAULTS = b""
# Members that have a newer layout tell the client of it a moment after they are asked.
LAYOUT_PATIENCE_S = 10.0
_CONFLICTS = ("siblings", "lww", "crdt", "strong")


def check_patience(waited: float) -> None:
    """Raise when the client has lacked its members' newest layout for too many seconds."""
    if waited > LAYOUT_PATIENCE_S:
        raise RequestTimeout("timed out fetching the cluster's newer layout; reconnect the client")


def properties_of(layout: Layout) -> dict[str, BucketProperties]:
    """Return the buckets that have properties of their own."""
    return {name: BucketProperties(**layout.properties(name.encode())) for name in layout.buckets}


def policy_of(properties: Mapping[str, Any]) -> dict[str, Any]:
    """Return the properties that can be chosen only while a bucket is empty."""
    return {
        name: properties[name] for name in ("conflict", "single_partition") if name in properties
    }


def accept_loss(latest: Callable[[], Layout], name: str) -> Steps[Layout]:
    """Have a layout chosen in which a strong bucket goes on with the data that is left."""
    bucket = bucket_name(name)
    while True:
        wish = (yield from newest_layout(latest))._with_accepted_loss(bucket)
        chosen = (yield propose(wish)).take_layout()
        if chosen._loss_accepted_in(bucket) >= wish.version:
            return chosen


def write_quorum(layout: Layout, bucket: bytes) -> int:
    """Return the number of nodes that acknowledge a write with the bucket's ``w``."""
    properties = layout.properties(bucket)
    n: int = properties["n"]
    return {"all": n, "quorum": n // 2 + 1}.get(properties["w"]) or int(properties["w"])


def create_bucket(
    latest: Callable[[], Layout], name: str, properties: BucketChanges, *, exist_ok: bool
) -> Steps[Layout]:
    """Have a layout chosen that lists the bucket; with `exist_ok`, unless one does already."""
    if not isinstance(exist_ok, bool):
        raise ArgumentTypeError(f"exist_ok is {exist_ok!r}; use True or False")
    bucket = listed_bucket_name(name)
    if not exist_ok:
        return (yield from change_bucket(latest, name, properties, is_new=True))
    layout = yield from _current_layout(latest)
    if name not in layout.buckets:
        try:
            return (yield from change_bucket(latest, name, properties, is_new=True))
        except ConfigError:
            # Another instance of the application may have created it, and written to it, first.
            layout = yield from newest_layout(latest)
            if name not in layout.buckets:
                raise
    present: dict[str, Any] = {
        "single_partition": False,
        "feed": "off",
        **layout.coming_properties(bucket),
    }
    if present["conflict"] == "strong":  # it was created with majorities, whatever these said
        properties = {k: v for k, v in properties.items() if k not in ("r", "w", "sloppy")}
    if properties.get("feed", present["feed"]) != present["feed"]:  # a size has several spellings
        sized = layout.with_bucket(bucket, {"feed": str(properties["feed"])})
        properties = {**properties, "feed": sized.properties(bucket).get("feed", "off")}
    texts, wanted = property_texts(present), property_texts(properties)
    if not wanted.items() <= texts.items():
        unknown = {each: text for each, text in wanted.items() if each not in texts}
        _core.check_properties(texts | unknown, {}, len(layout.members))  # raises for a typo
        differences = ", ".join(
            f"{each}={present.get(each)!r} instead of {value!r}"
            for each, value in properties.items()
            if str(present.get(each)) != str(value)
        )
        advice = (
            "use set_bucket to change it"
            if policy_of(wanted).items() <= texts.items()
            else "the conflict policy cannot change, so use another name, or drop the bucket"
        )
        raise ConfigError(f"bucket {name!r} already exists with {differences}; {advice}")
    return layout


def check_conflict_name(conflict: object) -> None:
    """Raise unless it names a conflict policy."""
    if conflict not in _CONFLICTS:
        raise ConfigError(f'conflict is {conflict!r}; use "siblings", "lww", "crdt" or "strong"')


def check_conflict(latest: Callable[[], Layout], name: str, conflict: str) -> Steps[None]:
    """Raise unless the bucket has this conflict policy; ask a node if it seems to have another."""
    bucket = bucket_name(name)
    if latest().properties(bucket)["conflict"] == conflict:
        return
    (answer,) = (yield ask_any_node).take_statuses()
    if isinstance(answer, DynakvError):
        raise answer
    layout = latest()
    if answer["layout_version"] > layout.version:
        layout = yield from newest_layout(latest)
    if (present := layout.properties(bucket)["conflict"]) == conflict:
        return
    message = f"bucket {name!r} has conflict={present!r}, not {conflict!r}"
    if name in layout.buckets:
        raise ConfigError(message)
    similar = difflib.get_close_matches(name, list(layout.buckets), 1)
    advice = f"did you mean {similar[0]!r}?" if similar else "check its name, or call create_bucket"
    raise ConfigError(f"{message}, because it was never created; {advice}")


def _current_layout(latest: Callable[[], Layout]) -> Steps[Layout]:
    """Return a layout as new as that of one node, without waiting for members that are down."""
    batch = yield ask_any_node
    (answer,) = batch.take_statuses()
    if isinstance(answer, DynakvError) or answer["layout_version"] > latest().version:
        return (yield from newest_layout(latest))
    return latest()


def change_bucket(
    latest: Callable[[], Layout], name: str | None, changes: BucketChanges, *, is_new: bool
) -> Steps[Layout]:
    """Have a layout chosen in which the bucket has these properties, or begins to get them.

    Without a name, it is about all buckets that have no properties of their own.
    """
    bucket = DEFAULTS if name is None else listed_bucket_name(name)
    texts = property_texts(changes)
    has_keys: bool | None = None
    while True:
        layout = (yield from newest_layout(latest)) if "n" in texts else latest()
        if is_new and name in layout.buckets and not has_keys:
            raise ConfigError(
                f"bucket {name!r} already exists; use set_bucket to change it, or exist_ok=True to "
                "accept it"
            )
        if is_new and _needs_two_steps(layout, bucket, texts):
            yield from change_bucket(latest, name, policy_of(changes), is_new=True)
            return (yield from change_bucket(latest, name, changes, is_new=False))
        if not has_keys and _takes_quorums_only_if_empty(layout, bucket, texts):
            has_keys = yield from _has_keys(layout, bucket)
        wish = layout.with_bucket(bucket, texts, has_keys)
        before, wanted = layout.properties(bucket), wish.coming_properties(bucket)
        has_other_policy = policy_of(before) != policy_of(wanted)
        # A bucket may have keys only if its new owners copy them first.
        if has_other_policy or wish.properties(bucket)["n"] != before["n"]:
            has_keys = yield from _has_keys(layout, bucket)
            if has_keys and has_other_policy:
                raise ConfigError(
                    f"bucket {name!r} already has keys, so its conflict policy cannot change; "
                    "copy them into a new bucket with dynakv bucket copy"
                )
            if has_keys:
                continue
        batch = yield propose(wish)
        chosen = batch.take_layout()
        is_listed = name is None or name in chosen.buckets
        if is_listed and chosen.coming_properties(bucket) == wanted:
            return chosen
        # Another change was chosen first, and the client knows it now: this one is made again on
        # top of it.


def _takes_quorums_only_if_empty(layout: Layout, bucket: bytes, texts: dict[str, str]) -> bool:
    """Whether the new R and W could miss earlier writes. Raises ConfigError for other mistakes."""
    layout.with_bucket(bucket, texts, has_keys=False)
    try:
        layout.with_bucket(bucket, texts)
    except ConfigError:
        return True
    return False


def _needs_two_steps(layout: Layout, bucket: bytes, texts: dict[str, str]) -> bool:
    """Whether a new bucket has another conflict mode and more replicas than any other bucket.

    One layout cannot change both. Raises ConfigError if the second step would be refused.
    """
    if texts.get("conflict") in (None, layout.properties(bucket)["conflict"]):
        return False
    n_max = max(layout.properties(each.encode())["n"] for each in ("", *layout.buckets))
    if not texts.get("n", "").isdecimal() or int(texts["n"]) <= n_max:
        return False
    layout.with_bucket(bucket, policy_of(texts)).with_bucket(bucket, texts)
    return True


def propose(wish: Layout) -> Question:
    """Ask a node to have this layout chosen; the answer is the one that the cluster has then."""
    return lambda native, timeout, tag: native.change_layout(wish, timeout, tag)


def _has_keys(layout: Layout, bucket: bytes) -> Steps[bool]:
    """Return whether some node has a key of the bucket; each of them must say so.

    After a drop, members may be missing if they are too few to have acknowledged a write alone.
    Members that only their peers reach are asked by a scan.
    """
    dropped_in = layout.cleared_in(bucket)
    ids = [member.id for member in layout.members]
    may_miss = write_quorum(layout, bucket) - 1 if dropped_in else 0
    if may_miss:
        responsive = yield from responsive_members(lambda: layout)
        if len(ids) - len(responsive) <= may_miss:
            may_miss -= len(ids) - len(responsive)
            ids = responsive
    answers = (yield _ask_nodes(ids, bucket)).take_statuses()
    if failures := sum(isinstance(answer, DynakvError) for answer in answers):
        # A scan omits deleted keys, whose versions a strong bucket must keep.
        may_scan = failures > may_miss and layout.properties(bucket)["conflict"] != "strong"
        if may_scan and len((yield from seen_by_any_node(ids, answers))) == failures:
            return (yield from any_owner_has_keys(bucket)) or (
                yield from any_owner_has_keys(item_keyspace(bucket))
            )
        batch = yield lambda native, timeout, tag: native.status(ids, bucket, b"", timeout, tag)
        answers = batch.take_statuses()
    for answer in answers:
        if isinstance(answer, DynakvError):
            if may_miss == 0:
                raise _name_silent_members(layout, dict(zip(ids, answers, strict=True)), answer)
            may_miss -= 1
        elif answer["holding"]["copy"] != "none" and answer["layout_version"] >= dropped_in:
            return True
    return False


def _name_silent_members(
    layout: Layout, answers: dict[str, object], error: DynakvError
) -> DynakvError:
    silent = [m.name for m in layout.members if isinstance(answers.get(m.id), DynakvError)]
    error.message = (
        f"every member must confirm that the bucket has no keys, but {', '.join(silent)} did not "
        f"answer; try again when all are up ({error.message})"
    )
    error.args = (error.message,)
    return error


def any_owner_has_keys(keyspace: bytes) -> Steps[bool]:
    """Scan for one key. False means that all owners answered, on their coordinator's layout."""
    cursor = b""
    while True:
        keys, cursor = (yield _ask_all_owners(keyspace, cursor)).take_scan()
        if keys or not cursor:
            return bool(keys)


def _ask_all_owners(keyspace: bytes, cursor: bytes) -> Question:
    question = keyspace, b"", cursor, 1, quorum_number("r", "all")
    return lambda native, timeout, tag: native.scan(question, timeout, tag)


def newest_layout(latest: Callable[[], Layout]) -> Steps[Layout]:
    """Ask the members how far the layout is; the client learns of a newer one by that."""
    begun = steady_now()
    while True:
        layout = latest()
        batch = yield _ask_briefly([member.id for member in layout.members])
        answers = [a for a in batch.take_statuses() if not isinstance(a, DynakvError)]
        if all(answer["layout_version"] <= layout.version for answer in answers):
            return layout
        check_patience(steady_now() - begun)


def responsive_members(latest: Callable[[], Layout]) -> Steps[list[str]]:
    """Return the IDs of the members that one node can reach, or of all if no node answers.

    A request to a member that is down would take its whole timeout.
    """
    batch = yield ask_any_node
    (answer,) = batch.take_statuses()
    peers = [] if isinstance(answer, DynakvError) else answer["peers"]
    down = {peer["id"] for peer in peers if not peer["connected"] or peer["state"] != "alive"}
    return [member.id for member in latest().members if member.id not in down]


def ask_any_node(native: _core.Client, timeout: float, tag: int) -> _core.Batch:
    """Request the status of one node that the client can reach."""
    return native.status([ANY_NODE], b"", b"", min(timeout, 1.0), tag)


def seen_by_any_node(
    ids: list[str], answers: list[_core.StatusFields | DynakvError]
) -> Steps[set[str]]:
    """Return `seen_by_peers` for answers that list no peers, by asking one node for its list."""
    failed = {i: a for i, a in zip(ids, answers, strict=True) if isinstance(a, DynakvError)}
    if not failed:
        return set()
    (status,) = (yield ask_any_node).take_statuses()
    return seen_by_peers([*failed, ""], [*failed.values(), status])


def _ask_briefly(ids: list[str]) -> Question:
    """Request activity reports, which have the layout's version but list no peers."""
    return lambda native, timeout, tag: native.activity(ids, min(timeout, 1.0), tag)


def _ask_nodes(ids: list[str], bucket: bytes) -> Question:
    return lambda native, timeout, tag: native.status(ids, bucket, b"", min(timeout, 1.0), tag)
