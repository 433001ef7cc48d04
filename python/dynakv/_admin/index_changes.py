"""Creating and dropping an index: one layout change, and the wait for the nodes to build it."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress

from dynakv import _core
from dynakv._admin.activity import cluster_activity
from dynakv._admin.bucket_changes import Question, Steps, newest_layout, propose
from dynakv._common.arguments import bucket_name
from dynakv._common.exceptions import (
    ArgumentTypeError,
    DynakvError,
    QuorumError,
    RequestTimeout,
    UsageWarning,
)
from dynakv._common.log import warn
from dynakv._common.options import RequestOptions
from dynakv._common.sources import steady_now
from dynakv._core import Layout
from dynakv._data.requests import reworded
from dynakv._values.codecs import bytes_codec
from dynakv._values.results import GetResult
from dynakv._values.terms import index_named

_POLL_INTERVAL_S = 0.02
_QUERY_TIMEOUT_MAX_S = 1.0
_SAMPLE_SIZE = 32


def set_index(latest: Callable[[], Layout], name: str, index: str, *, exists: bool) -> Steps[bool]:
    """Have a layout chosen with or without the index; return False if the cluster had one."""
    bucket, index = bucket_name(name), index_named(index).name
    layout, is_changed = (yield from newest_layout(latest)), False
    while (index in layout.indexes(bucket)) != exists:
        layout = (yield propose(layout._with_index(bucket, index, exists))).take_layout()
        is_changed = True
    return is_changed


def indexes_of(latest: Callable[[], Layout], name: str) -> Steps[list[str]]:
    bucket = bucket_name(name)
    return (yield from newest_layout(latest)).indexes(bucket)


class IndexBuild:
    """One creation. Run `begin`, and then `poll` every `interval` until it returns True."""

    interval = _POLL_INTERVAL_S

    def __init__(self, latest: Callable[[], Layout], name: str, index: str, *, wait: bool) -> None:
        if not isinstance(wait, bool):
            raise ArgumentTypeError(f"wait is {wait!r}; use True or False")
        self._latest, self._name, self._bucket = latest, name, bucket_name(name)
        self._index, self._waits = index_named(index).name, wait
        self._slots_left = self._slots_total = 0
        self._progress_at = 0.0

    @property
    def progress(self) -> tuple[int, int]:
        """The slots that the nodes have built since they were first polled, and the total."""
        return self._slots_total - self._slots_left, self._slots_total

    def begin(self) -> Steps[None]:
        if (yield from set_index(self._latest, self._name, self._index, exists=True)):
            with suppress(DynakvError):
                yield from self._warn_of_unindexed()
        self._progress_at = steady_now()

    def poll(self, timeout: float) -> Steps[bool]:
        """Return whether a query succeeds."""
        if not self._waits:
            return True
        query, page = (
            _core.IndexQuery(self._index, [b""] * 4, reverse=False),
            (self._bucket, b"", 1, 0),
        )
        batch = yield lambda native, limit, tag: query.ask(
            native, page, min(limit, _QUERY_TIMEOUT_MAX_S), tag
        )
        try:
            batch.take_scan()
        except (QuorumError, RequestTimeout) as error:
            yield from self._note_progress()
            if steady_now() - self._progress_at <= timeout:
                return False
            outcome = "the index was created, and the nodes complete it by themselves"
            raise reworded(error, f"{outcome}, but {error.message}") from None
        return True

    def _note_progress(self) -> Steps[None]:
        # A node builds one index after the other, so all of them count.
        left = sum(it.slots_unbuilt for it in (yield from cluster_activity(self._latest)).indexes)
        if left != self._slots_left:
            self._progress_at = steady_now()
        self._slots_left, self._slots_total = left, max(left, self._slots_total)

    def _warn_of_unindexed(self) -> Steps[None]:
        values = yield from _first_values(self._bucket)
        if values and not any(_core.has_entries(self._index, each) for each in values):
            warn(
                f"none of the first {len(values)} values of bucket {self._name!r} is a JSON object "
                f"with the field {index_named(self._index).fields[0].text}; check its spelling",
                UsageWarning,
            )


def _first_values(bucket: bytes) -> Steps[list[bytes]]:
    keys: list[bytes] = []
    place: bytes | None = None
    while not keys and place != b"":
        keys, place = (yield _ask_for_keys(bucket, place or b"")).take_scan()
    if not keys:
        return []
    choices = RequestOptions().read_choices
    batch = yield lambda native, timeout, tag: native.get(bucket, keys, choices, timeout, 0, tag)
    found = (it for it in batch.take_gets() if not isinstance(it, DynakvError))
    return [each.raw for got in found for each in GetResult(b"", got, bytes_codec).siblings]


def _ask_for_keys(bucket: bytes, place: bytes) -> Question:
    question = bucket, b"", place, _SAMPLE_SIZE, 0
    return lambda native, timeout, tag: native.scan(question, timeout, tag)
