"""Multi-key operations, for the blocking and the asyncio client.

Each key is sent once, and everything that was given gets an outcome.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from functools import partial
from typing import Any, Generic, NamedTuple, TypeVar, cast

from dynakv import _core
from dynakv._common.arguments import checked_value, key_bytes
from dynakv._common.exceptions import (
    ArgumentTypeError,
    BatchError,
    ConditionFailed,
    ConfigError,
    DynakvError,
    ValueTooLarge,
)
from dynakv._common.expiry import Expiry
from dynakv._common.options import RequestOptions
from dynakv._common.reading import counted
from dynakv._data.conditions import IF_ABSENT, OVERWRITE, PLAIN
from dynakv._data.connection import NextTag
from dynakv._data.continuing import Completed, completed_items
from dynakv._data.requests import BucketBase, PutItem
from dynakv._data.strong_requests import Waits
from dynakv._values.batches import ResultDict, ResultList
from dynakv._values.codecs import Codec, advice_for
from dynakv._values.key_dict import KeyDict
from dynakv._values.results import GetResult, PutResult

V = TypeVar("V")
R = TypeVar("R")

_TEXTS = (str, bytes, bytearray, memoryview)


class PutTerms(NamedTuple):
    """What the items of a put_many have in common."""

    condition: int
    expiry: Expiry
    options: RequestOptions


def get_many(
    bucket: BucketBase[V], keys: object, options: RequestOptions, next_tag: NextTag
) -> Waits[KeyDict[GetResult[V]]]:
    """See `Bucket.get_many`."""
    asked: _Keys[GetResult[V]] = _Keys(keys)
    found = yield from bucket._peek_many(asked.good, options, next_tag)
    outcomes = asked.outcomes(found)
    hand_over = partial(bucket._hand_over, found, bucket._flow())
    if error := _batch_error("get", outcomes):
        error._on_read = hand_over
        raise error
    hand_over()
    return cast("KeyDict[GetResult[V]]", outcomes)


def put_many(
    bucket: BucketBase[V], items: object, terms: PutTerms, next_tag: NextTag
) -> Waits[list[PutResult | ConditionFailed]]:
    """See `Bucket.put_many`."""
    condition, expiry, options = terms
    given = _Items(items, bucket._codec, if_absent=condition == IF_ABSENT)
    completed: Completed = {}
    if bucket._continues:
        based_on = None, condition
        completed = yield from completed_items(bucket, given.good, based_on, options, next_tag)
        given.replace(completed)
    timeout = bucket._time(options)
    results = yield from bucket._in_parts(
        given.good,
        lambda part: bucket._start_put(part, options, next_tag(), None, condition, expiry, timeout),
        bucket._wrote_many,
    )
    if bucket._has_records:
        for item, result in zip(given.good, results, strict=True):
            if isinstance(result, PutResult):
                bucket._note_written(item, result, is_completed=item[0] in completed)
    outcomes = given.outcomes(results)
    if error := _batch_error("put", outcomes):
        raise error
    bucket._warn_of_siblings(condition, results)
    return cast("list[PutResult | ConditionFailed]", outcomes)


def delete_many(
    bucket: BucketBase[Any],
    keys: object,
    options: RequestOptions,
    next_tag: NextTag,
    *,
    overwrite: bool,
) -> Waits[KeyDict[PutResult]]:
    """See `Bucket.delete_many`."""
    condition = bucket._delete_condition(None, OVERWRITE if overwrite else PLAIN)
    asked: _Keys[PutResult] = _Keys(keys)
    timeout = bucket._time(options)

    def start(part: Sequence[bytes]) -> _core.Batch:
        terms = options.write_choices, timeout, bucket._flow().number, next_tag()
        items = [(bucket._stored_key(key), None) for key in part]
        return bucket._connection.native.delete_many(bucket._name, items, terms, condition)

    outcomes = asked.outcomes(
        (yield from bucket._in_parts(asked.good, start, bucket._deleted_many))
    )
    if error := _batch_error("delete", outcomes):
        raise error
    return cast("KeyDict[PutResult]", outcomes)


def _batch_error(verb: str, outcomes: list[Any] | KeyDict[Any]) -> BatchError | None:
    """Return the error of a batch in which more has failed than the caller's conditions."""
    every = outcomes.values() if isinstance(outcomes, dict) else outcomes
    errors = [each for each in every if isinstance(each, DynakvError)]
    errors = [each for each in errors if each.in_doubt or not isinstance(each, ConditionFailed)]
    if not errors:
        return None
    places = outcomes.items() if isinstance(outcomes, dict) else enumerate(outcomes)
    first = next(place for place, each in places if each is errors[0])
    where = f"key {first[:100]!r}" if isinstance(first, bytes) else f"item {first}"
    error = BatchError(
        f"{len(errors):,} of {counted(len(outcomes), verb)} failed; {where}: {errors[0]}",
        results=outcomes,
        in_doubt=any(isinstance(it, PutResult) or getattr(it, "in_doubt", False) for it in every),
        retryable=all(each.retryable for each in errors),
    )
    error.__cause__ = errors[0]
    return error


def _iterated(what: str, given: object, advice: str) -> Iterable[Any]:
    if isinstance(given, _TEXTS) or not isinstance(given, Iterable):
        raise ArgumentTypeError(f"{what} must be {advice}, not {type(given).__name__}")
    return given


def iterated_keys(given: object) -> Iterable[Any]:
    return _iterated("keys", given, "a list of keys ([key] for a single key)")


class _Keys(Generic[R]):
    """The keys of a get_many or delete_many.

    A key whose text has no UTF-8 form has its error as its outcome, under the bytes that the error
    handler "surrogatepass" makes of it. One of a wrong type is refused with the whole call.
    """

    def __init__(self, given: object) -> None:
        self._outcomes: dict[bytes, R | DynakvError | None] = {}
        for key in iterated_keys(given):
            try:
                self._outcomes[key_bytes(key)] = None
            except ArgumentTypeError:
                raise
            except ConfigError as error:
                self._outcomes[key.encode(errors="surrogatepass")] = error
        self.good = [key for key, outcome in self._outcomes.items() if outcome is None]

    def outcomes(self, results: list[R | DynakvError]) -> KeyDict[R | DynakvError]:
        """Return the outcome of each key, in their order, given those of the good ones."""
        outcomes = ResultDict(zip(self.good, results, strict=True))
        if len(outcomes) == len(self._outcomes):
            return outcomes
        return ResultDict({key: error or outcomes[key] for key, error in self._outcomes.items()})


class _Items(Generic[V]):
    """The items of a put_many.

    They leave what the same puts one by one would leave, each key being written once: with its last
    value, or with its first where only an absent key is written. An item whose key or value has no
    form as bytes has its error as its outcome.
    """

    def __init__(self, given: object, codec: Codec[V], *, if_absent: bool) -> None:
        if hasattr(given, "columns") and advice_for(given):
            raise ArgumentTypeError(f"put_many does not take a DataFrame; {advice_for(given)}")
        pairs = given.items() if isinstance(given, Mapping) else given
        self._places: list[bytes | DynakvError] = []
        values: dict[bytes, bytes] = {}
        for item in _iterated("items", pairs, "a dict or a list of (key, value) pairs"):
            try:
                key, value = _pair(item)
                encoded = key_bytes(key)
                raw = checked_value(codec.dump(value, encoded))
            except ArgumentTypeError:
                raise
            except (ConfigError, ValueTooLarge) as error:
                self._places.append(error)
                continue
            if if_absent and encoded in values:
                self._places.append(_not_absent(encoded))
                continue
            values[encoded] = raw
            self._places.append(encoded)
        self.good: list[PutItem] = list(values.items())

    def replace(self, completed: Completed) -> None:
        """Give keys other items, or errors."""
        if not completed:
            return
        errors = {key: each for key, each in completed.items() if isinstance(each, DynakvError)}
        self._places = [errors.get(at, at) if isinstance(at, bytes) else at for at in self._places]
        items = (completed.get(item[0], item) for item in self.good)
        self.good = [item for item in items if isinstance(item, tuple)]

    def outcomes(self, results: list[R | DynakvError]) -> list[R | DynakvError]:
        """Return the outcome of each item, in their order."""
        if len(results) == len(self._places):
            return ResultList(results)
        by_key = {item[0]: result for item, result in zip(self.good, results, strict=True)}
        return ResultList(by_key[at] if isinstance(at, bytes) else at for at in self._places)


def _pair(item: Any) -> tuple[Any, Any]:
    if not isinstance(item, _TEXTS):
        try:
            key, value = item
        except (TypeError, ValueError):
            pass
        else:
            return key, value
    raise ArgumentTypeError(f"each item must be a (key, value) pair, not {type(item).__name__}")


def _not_absent(key: bytes) -> ConditionFailed:
    return ConditionFailed(f"an earlier item in this call has the same key, {key!r}")
