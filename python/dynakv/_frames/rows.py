"""The rows of a DataFrame as keys and JSON records."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Hashable, Iterator, Mapping
from datetime import UTC, date, datetime, time, timedelta
from decimal import Decimal
from typing import Any
from uuid import UUID

import numpy as np
import pandas as pd

from dynakv._common.arguments import encode_key
from dynakv._common.exceptions import ArgumentTypeError, ConfigError

Row = tuple[bytes, dict[str, Any]]


class Rows:
    """A DataFrame whose keys and cells have all been checked and converted.

    Raises
    ------
    ConfigError
        If some key or cell cannot be stored, or two rows or columns have the same name.
    """

    def __init__(self, frame: object, key_column: Hashable | None) -> None:
        if not isinstance(frame, pd.DataFrame):
            advice = "; use its to_frame()" * isinstance(frame, pd.Series)
            raise ArgumentTypeError(
                f"frame must be a DataFrame, not {type(frame).__name__}{advice}"
            )
        self._names = _column_names(frame)
        self._keys = _keys(frame, key_column)
        self._columns = [
            self._cells(name, frame.iloc[:, at]) for at, name in enumerate(self._names)
        ]

    def __len__(self) -> int:
        return len(self._keys)

    def __iter__(self) -> Iterator[Row]:
        for key, *cells in zip(self._keys, *self._columns, strict=True):
            yield key, dict(zip(self._names, cells, strict=True))

    def _cells(self, name: str, column: pd.Series[Any]) -> list[Any]:
        cells: list[Any] = []
        try:
            cells.extend(map(_plain, column.tolist()))
        except (ValueError, RecursionError) as error:
            raise ConfigError(
                f"column {name!r} cannot be stored in the row with key "
                f"{self._keys[len(cells)][:100]!r}: {error}; nothing was written"
            ) from error
        return cells


def _column_names(frame: pd.DataFrame) -> list[str]:
    if isinstance(frame.columns, pd.MultiIndex):
        raise ConfigError("the columns have several levels; give each column a single name")
    names = list(map(str, frame.columns))
    if (repeated := _first_repeated(names)) is not None:
        raise ConfigError(f"two columns are called {repeated!r}; rename or drop one")
    return names


def _keys(frame: pd.DataFrame, column: Hashable | None) -> list[bytes]:
    if column is None and isinstance(frame.index, pd.MultiIndex):
        raise ConfigError(
            "the index has several levels; call reset_index(), combine them in one column, and "
            "pass its name as key"
        )
    if column is not None and (not isinstance(column, Hashable) or column not in frame.columns):
        raise ConfigError(f"key is {column!r}, which is not the name of a column")
    source = "the index" if column is None else f"column {column!r}"
    labels = (frame.index if column is None else frame[column]).tolist()
    keys = [_key(label, source) for label in labels]
    if (repeated := _first_repeated(keys)) is not None:
        raise ConfigError(
            f"{source} has the key {repeated[:100]!r} twice, so one row would replace another; "
            "pass a column of unique values as key, or call reset_index()"
        )
    return keys


def _key(label: object, source: str) -> bytes:
    if isinstance(label, (int, np.integer, date, UUID)) and not isinstance(label, bool):
        label = _plain(label)
        label = label if label is None else str(label)
    if not isinstance(label, (str, bytes)) or not label:
        raise ConfigError(
            f"{source} has the key {label!r}; keys must be integers, timestamps or text, and "
            "neither missing nor empty"
        )
    return encode_key(label)


def _first_repeated(names: list[Any]) -> Any:
    return next((name for name, count in Counter(names).items() if count > 1), None)


def _plain(cell: Any) -> Any:
    """Return a cell in the types of JSON."""
    if cell is None or isinstance(cell, (str, int)):
        return cell
    if isinstance(cell, float):
        if math.isinf(cell):
            raise ValueError("JSON has no infinity; replace it, for example with NaN")
        return None if math.isnan(cell) else cell
    if cell is pd.NA or cell is pd.NaT:
        return None
    if isinstance(cell, datetime) and cell.tzinfo is not None:
        cell = cell.astimezone(UTC)  # so that the texts sort by time
    if isinstance(cell, (date, time, pd.Timedelta)):
        return cell.isoformat()
    if isinstance(cell, np.datetime64):
        return _plain(pd.Timestamp(cell))
    if isinstance(cell, (timedelta, np.timedelta64)):
        return _plain(pd.Timedelta(cell))
    if isinstance(cell, (np.integer, np.floating, np.bool_)):
        return _plain(float(cell) if isinstance(cell, np.floating) else cell.item())
    if isinstance(cell, Decimal) and cell.is_nan():
        return None
    if isinstance(cell, (Decimal, UUID, pd.Period, pd.Interval)):
        return str(cell)
    if isinstance(cell, (list, tuple)) or (isinstance(cell, np.ndarray) and cell.ndim):
        return [_plain(each) for each in cell]
    if isinstance(cell, Mapping) and all(isinstance(name, str) for name in cell):
        return {name: _plain(each) for name, each in cell.items()}
    what = "a dict whose keys are not text" if isinstance(cell, Mapping) else type(cell).__name__
    raise ValueError(f"JSON has no form for {what}; convert the column")
