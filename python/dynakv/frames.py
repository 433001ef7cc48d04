"""DataFrames in and out of a bucket. It needs the extra ``pandas``.

Examples
--------
>>> import pandas as pd
>>> from dynakv.frames import put_frame, to_frame
>>> cities = kv.bucket("cities")
>>> put_frame(cities, pd.DataFrame({"city": ["Oslo", "Rome"], "rain": [763.0, None]}))
2
>>> to_frame(cities.scan()).sort_index()
   city   rain
0  Oslo  763.0
1  Rome    NaN
"""

from __future__ import annotations

from collections.abc import AsyncIterable, Awaitable, Hashable, Iterable, Mapping
from datetime import datetime
from functools import partial
from itertools import islice
from typing import Any, Unpack, overload

try:
    import pandas as pd
    from tqdm import tqdm
except ModuleNotFoundError as _error:
    _error.add_note('dynakv.frames needs an extra: pip install "dynakv[pandas]"')
    raise

from dynakv._common.arguments import Seconds, checked_value
from dynakv._common.exceptions import ArgumentTypeError, DynakvError, ValueTooLarge
from dynakv._common.expiry import expiry_of
from dynakv._common.options import OptionArguments
from dynakv._data import many
from dynakv._data.async_bucket import AsyncKeyOperations
from dynakv._data.conditions import OVERWRITE, PLAIN
from dynakv._data.connection import NextTag, no_tag
from dynakv._data.key_operations import KeyOperations
from dynakv._data.requests import BucketBase, reworded
from dynakv._data.strong_requests import Waits, waited
from dynakv._frames.columns import Columns
from dynakv._frames.rows import Rows
from dynakv._values.classes import has_unknown_fields, is_class_codec
from dynakv._values.codecs import Codec, bytes_codec, json_codec, str_codec
from dynakv._values.results import GetResult

__all__ = ["put_frame", "to_frame"]

_BATCH_ROWS = 4096
_BAR_DELAY_S = 1.0


@overload
def put_frame(
    bucket: KeyOperations[Any],
    frame: pd.DataFrame,
    *,
    key: Hashable | None = None,
    overwrite: bool = False,
    ttl: Seconds | None = None,
    expires_at: datetime | None = None,
    progress: bool = True,
    **options: Unpack[OptionArguments],
) -> int: ...
@overload
def put_frame(
    bucket: AsyncKeyOperations[Any],
    frame: pd.DataFrame,
    *,
    key: Hashable | None = None,
    overwrite: bool = False,
    ttl: Seconds | None = None,
    expires_at: datetime | None = None,
    progress: bool = True,
    **options: Unpack[OptionArguments],
) -> Awaitable[int]: ...
def put_frame(
    bucket: KeyOperations[Any] | AsyncKeyOperations[Any],
    frame: pd.DataFrame,
    *,
    key: Hashable | None = None,
    overwrite: bool = False,
    ttl: Seconds | None = None,
    expires_at: datetime | None = None,
    progress: bool = True,
    **options: Unpack[OptionArguments],
) -> int | Awaitable[int]:
    """Write each row as a JSON record with one field for each column, and return their number.

    All rows are checked before the first is written. With an asyncio handle, await the result.

    Parameters
    ----------
    bucket : Bucket, Collection, or their asyncio twins
        If its codec is a class, every record must fit that class.
    frame : DataFrame
    key : str, optional
        The column that has the keys, which stays in the records. Default: the index.
    overwrite, ttl, expires_at
        As in `Bucket.put_many`. Pass ``overwrite=True`` to load a table again.
    progress : bool
        Whether to show a progress bar on standard error after the first second.

    Raises
    ------
    ConfigError
        If keys repeat or are missing, or a cell has no form in JSON. Nothing was written.
    BatchError
        If some rows failed. Its ``results`` are those of the last batch, after which it stopped.
    """
    if not isinstance(bucket, (KeyOperations, AsyncKeyOperations)):
        raise ArgumentTypeError(
            f"put_frame takes a bucket and then a DataFrame, not {type(bucket).__name__} first"
        )
    condition = OVERWRITE if overwrite else PLAIN
    terms = many.PutTerms(condition, expiry_of(ttl, expires_at), bucket._merged(options))
    rows = Rows(frame, key)
    handle = bucket.with_options()
    items: Iterable[tuple[bytes, Any]] = rows
    if _check(rows, codec := bucket.codec):
        items = ((name, codec.load(json_codec.dump(row, name), name)) for name, row in rows)
    else:
        handle._become(bucket, json_codec)
    load = partial(_put_rows, items=items, count=len(rows), terms=terms, progress=progress)
    if isinstance(handle, KeyOperations):
        return waited(load(handle, no_tag))
    wakeup = handle._wakeup
    return wakeup.result_of(load(handle._in_current_flow(), wakeup.next_tag))


def _check(rows: Rows, codec: Codec[Any]) -> bool:
    """Check that each row can be stored and read. Return whether a class has all its columns."""
    fits_class = is_class_codec(codec)
    for name, record in rows:
        try:
            raw = checked_value(json_codec.dump(record, name))
        except ValueTooLarge as error:
            raise reworded(error, f"the row with key {name[:100]!r}: {error.message}") from None
        if codec not in (bytes_codec, str_codec, json_codec):
            codec.load(raw, name)
        fits_class = fits_class and not has_unknown_fields(codec, raw)
    return fits_class


def _put_rows(
    bucket: BucketBase[Any],
    next_tag: NextTag,
    *,
    items: Iterable[tuple[bytes, Any]],
    count: int,
    terms: many.PutTerms,
    progress: bool,
) -> Waits[int]:
    remaining = iter(items)
    done = 0
    with tqdm(total=count, unit=" rows", delay=_BAR_DELAY_S, disable=not progress) as bar:
        while batch := list(islice(remaining, _BATCH_ROWS)):
            try:
                yield from many.put_many(bucket, batch, terms, next_tag)
            except DynakvError as error:
                error.in_doubt = error.in_doubt or done > 0
                stop = f"stopped at the batch that follows the first {done:,} of {count:,} rows"
                reworded(error, f"{stop}: {error.message}")
                raise
            done += len(batch)
            bar.update(len(batch))
    return done


@overload
def to_frame(
    results: Iterable[GetResult[Any]] | Mapping[bytes, GetResult[Any]], *, infer_types: bool = True
) -> pd.DataFrame: ...
@overload
def to_frame(
    results: AsyncIterable[GetResult[Any]], *, infer_types: bool = True
) -> Awaitable[pd.DataFrame]: ...
def to_frame(
    results: object, *, infer_types: bool = True
) -> pd.DataFrame | Awaitable[pd.DataFrame]:
    """Return a DataFrame with one row for each result that has a value, in their order.

    The keys are its index, and the fields of the records its columns. A value that is not a record
    goes in the column ``value``. JSON is decoded even if the handle has no codec.

    Parameters
    ----------
    results : iterable of GetResult
        Such as a scan, a range, or the result of `Bucket.get_many`. With an asyncio iterator, await
        the result.
    infer_types : bool
        Whether keys become integers if all of them are integers, and keys or a column become
        timestamps if all of their texts are in the form ``2030-01-31T12:00:00``.

    Raises
    ------
    SiblingsError
        If a key has siblings and its handle has no resolver.
    """
    columns = Columns(infers_types=infer_types)
    if isinstance(results, AsyncIterable):
        return _collect(results, columns)
    if not isinstance(results, Iterable):
        raise ArgumentTypeError(
            f"to_frame takes an iterable of results, such as bucket.scan(), not "
            f"{type(results).__name__}"
        )
    for found in results.values() if isinstance(results, Mapping) else results:
        columns.add(found)
    return columns.frame()


async def _collect(results: AsyncIterable[object], columns: Columns) -> pd.DataFrame:
    async for found in results:
        columns.add(found)
    return columns.frame()
