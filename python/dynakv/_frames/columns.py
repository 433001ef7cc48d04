"""Results as the columns of a DataFrame. JSON lacks some types, so they are inferred."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Mapping
from contextlib import suppress
from itertools import chain
from typing import Any, cast

import pandas as pd

from dynakv._common.exceptions import ArgumentTypeError
from dynakv._values.codecs import bytes_codec, json_codec, str_codec
from dynakv._values.records import fields_of
from dynakv._values.results import GetResult

# Only the text that `put_frame` writes, so that it changes no cell of a frame that was read.
_LOCAL_TIME = r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.(?!000000)\d{6}|\.\d{6}(?!000)\d{3})?"
_NAIVE = re.compile(_LOCAL_TIME, re.ASCII)
_AWARE = re.compile(_LOCAL_TIME + r"\+00:00", re.ASCII)
# Only the text that `str` makes of an integer, so that "007" stays as it is.
_INTEGER = re.compile(r"0|-?[1-9]\d{0,19}", re.ASCII)


class Columns:
    """Collects results, one row for each that has a value."""

    def __init__(self, *, infers_types: bool) -> None:
        self._infers_types = infers_types
        self._keys: list[bytes] = []
        self._records: list[Mapping[Any, Any]] = []

    def add(self, found: object) -> None:
        if isinstance(found, Exception):  # among the results of a BatchError
            raise found
        if not isinstance(found, GetResult):
            raise ArgumentTypeError(
                f"to_frame takes the results of reads, such as bucket.scan(), not "
                f"{type(found).__name__}"
            )
        if found.exists:
            self._records.append(_record(found))
            self._keys.append(found.key)

    def frame(self) -> pd.DataFrame:
        # A merge or a patch can reorder the fields of some records.
        orders = Counter(map(tuple, self._records)).most_common()
        names = dict.fromkeys(chain.from_iterable(order for order, _ in orders))
        columns = {name: self._column([it.get(name) for it in self._records]) for name in names}
        frame = pd.DataFrame(columns, index=pd.RangeIndex(len(self._keys)))
        frame.index = self._index()
        return frame

    def _index(self) -> pd.Index[Any]:
        try:
            keys = [key.decode() for key in self._keys]
        except UnicodeDecodeError:
            return pd.Index(self._keys)
        if self._infers_types and all(map(_INTEGER.fullmatch, keys)):
            return pd.Index(list(map(int, keys)))
        return cast("pd.Index[Any]", pd.Index(self._column(keys)))

    def _column(self, cells: list[Any]) -> pd.Series[Any]:
        present = [cell for cell in cells if cell is not None]
        types = set(map(type, present))
        if types == {str} and self._infers_types:
            is_aware = all(map(_AWARE.fullmatch, present))
            if is_aware or all(map(_NAIVE.fullmatch, present)):
                with suppress(ValueError):  # such as a thirteenth month
                    return pd.Series(pd.to_datetime(cells, format="ISO8601", utc=is_aware))
        if types in ({int}, {bool}) and len(present) < len(cells):
            # As floats, large integers would be rounded.
            fits = all(-(1 << 63) <= cell < 1 << 63 for cell in present)
            dtype = "boolean" if types == {bool} else "Int64" if fits else object
            return pd.Series(cells, dtype=dtype)
        if types == {int, float} and any(type(it) is int and abs(it) > 1 << 53 for it in present):
            return pd.Series(cells, dtype=object)
        return pd.Series(cells)


def _record(found: GetResult[Any]) -> Mapping[Any, Any]:
    value = found.data
    if found._codec in (bytes_codec, str_codec) and found.type == "value":
        media_types = {each.content_type.partition(";")[0] for each in found.siblings}
        if media_types == {json_codec.content_type}:
            value = json_codec.load(found._codec.dump(value, found.key), found.key)
    record = value if isinstance(value, Mapping) else fields_of(value)
    return {"value": value} if record is None else record
