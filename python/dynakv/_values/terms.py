"""The arguments of a query as JSON, which the core turns into terms."""

from __future__ import annotations

import functools
import json
import sys
from datetime import date
from decimal import Decimal
from enum import Enum
from typing import Any, NamedTuple, TypeAlias, cast
from uuid import UUID

from dynakv import _core
from dynakv._common.exceptions import ArgumentTypeError, ConfigError

Term: TypeAlias = str | int | float | bool | Decimal | date | UUID | Enum | None
"""What `Bucket.find` compares a field with."""


class IndexField(NamedTuple):
    """One field of an index."""

    text: str
    # The names that each step accepts.
    path: list[list[str]]
    # "time", "decimal" or "".
    cast: str


class Index(NamedTuple):
    """The definition of an index."""

    name: str
    fields: tuple[IndexField, ...]


@functools.lru_cache(maxsize=1024)
def _parsed(index: str) -> Index:
    name, fields = _core.parse_index(index.encode(errors="surrogatepass"))
    return Index(name, tuple(map(IndexField._make, fields)))


def index_named(index: object) -> Index:
    """Return the definition that an argument gives."""
    if not isinstance(index, str):
        raise ArgumentTypeError(
            f'index must be a str such as "customer,placed:time", not {type(index).__name__}'
        )
    return _parsed(index)


def plain_term(given: object, field: IndexField) -> str | int | float | bool | None:
    """Return an argument as the JSON scalar that a record would store."""
    numpy = sys.modules.get("numpy")
    if isinstance(given, getattr(numpy, "datetime64", ())):
        in_seconds = given + cast(Any, numpy).timedelta64(0, "s")  # or in its finer unit
        return _with_cast(str(in_seconds), given, field, "time")
    if isinstance(given, getattr(numpy, "generic", ())):
        given = cast(Any, given).item()
    if isinstance(given, Enum):
        return plain_term(given.value, field)
    if isinstance(given, date):
        return _with_cast(given.isoformat(), given, field, "time")
    if isinstance(given, Decimal):
        return _with_cast(str(given), given, field, "decimal")
    if isinstance(given, UUID):
        return str(given)
    if given is None or isinstance(given, (str, int, float)):
        return given
    raise ArgumentTypeError(
        f"the field {field.text} cannot be compared with {type(given).__name__}; pass one str, "
        "number, bool, None, datetime, date, Decimal, UUID or Enum for each field"
    )


def _with_cast(text: str, given: object, field: IndexField, suffix: str) -> str:
    if field.cast != suffix:
        raise ConfigError(
            f"a {type(given).__name__} has several spellings; pass what the records store, or "
            f"index the field as {field.text.removesuffix(':' + field.cast)}:{suffix}"
        )
    return text


def as_json(terms: object) -> bytes:
    try:
        return json.dumps(terms, ensure_ascii=False).encode()
    except ValueError as error:
        raise ConfigError(f"an argument of the query has no JSON form: {error}") from None
