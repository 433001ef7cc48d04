"""find."""

from __future__ import annotations

import itertools
import json
import math
import shlex
from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import Annotated, Any

import typer

import dynakv
from dynakv._values.terms import index_named
from dynakv.cli._requests._scan import Limit, limit_of, print_key, values_as_data
from dynakv.cli._shared._connecting import connect
from dynakv.cli._shared._errors import reports_errors
from dynakv.cli._shared._options import At, Json, Null, Timeout
from dynakv.cli._shared._output import print_data, say
from dynakv.cli._shared._quorums import ReadQuorum, as_quorum

__all__ = ["find"]

# Takes the values of the leading fields, then start and stop, and a limit.
_Find = Callable[[Sequence[Any], int | None], dynakv.Matches[bytes]]


def _scalar(text: str | None, cast: str = "") -> Any:
    """Return the JSON scalar that an argument is, or else its text."""
    with suppress(ValueError, TypeError, RecursionError):
        value = json.loads(text or "")
        is_text = isinstance(value, float) and (cast == "decimal" or not math.isfinite(value))
        if not is_text and not isinstance(value, (list, dict)):
            return value
    return text


def _refuse_unquoted(query: _Find, texts: Sequence[str | None], terms: Sequence[Any]) -> None:
    """Raise if a query that has found nothing would find something with some arguments as text."""
    readings = [
        [term] if text is None or isinstance(term, str) else [term, text]
        for text, term in zip(texts, terms, strict=True)
    ]
    for other in itertools.islice(itertools.product(*readings), 1, None):
        try:
            if next(query(other, 1), None) is None:
                continue
        except dynakv.ConfigError:
            continue
        changed = (it for it, term in zip(other, terms, strict=True) if it is not term)
        raise dynakv.ConfigError(
            "nothing matches, but the records have that value as text; write "
            + " and ".join(shlex.quote(json.dumps(each)) for each in changed)
        )


@reports_errors
def find(
    index: Annotated[
        str, typer.Argument(metavar="FIELDS", help="The index, as in dynakv index list.")
    ],
    equal: Annotated[
        list[str] | None,
        typer.Argument(metavar="[VALUE]...", help="The values of its leading fields."),
    ] = None,
    *,
    bucket: Annotated[
        str, typer.Option("--bucket", metavar="NAME", help="Bucket that has the index.")
    ] = "default",
    start: Annotated[
        str | None, typer.Option(metavar="VALUE", help="Least value of the next field (included).")
    ] = None,
    stop: Annotated[
        str | None, typer.Option(metavar="VALUE", help="Value at which to stop (excluded).")
    ] = None,
    prefix: Annotated[
        str | None, typer.Option(metavar="TEXT", help="What the next field begins with.")
    ] = None,
    reverse: Annotated[bool, typer.Option("--reverse", help="Begin with the greatest.")] = False,
    after: Annotated[
        str | None, typer.Option(metavar="CURSOR", help="Continue an earlier query.")
    ] = None,
    limit: Limit = None,
    values: Annotated[bool, typer.Option("--values", help="Also print the values.")] = False,
    r: ReadQuorum = None,
    null: Null = False,
    at: At = "127.0.0.1:7400",
    timeout: Timeout = 5.0,
    as_json: Json = False,
) -> None:
    """List the keys whose records match, in the order of an index.

    A value is read as JSON, or else as text: 7 is a number, and '"7"' and ann are texts. Put --
    before a negative number. If more than --limit keys may match, the option that continues the
    list is printed on standard error.
    """
    if null and as_json:
        raise typer.BadParameter("-0 and --json are mutually exclusive")
    if "null" in (start, stop):
        raise typer.BadParameter(
            "null is no bound; omit the option, or write '\"null\"' for the text"
        )
    equal = equal or []
    casts = [field.cast for field in index_named(index).fields] + [""] * len(equal)
    texts = [*equal, start, stop]
    terms = [_scalar(text, casts[min(at, len(equal))]) for at, text in enumerate(texts)]
    unquoted = _scalar(prefix)
    with connect(at, timeout, sessions=False) as client:
        handle = client.bucket(bucket, r=as_quorum(r), timeout=timeout)

        def query(given: Sequence[Any], count: int | None) -> dynakv.Matches[bytes]:
            return handle.find(
                index,
                *given[:-2],
                start=given[-2],
                stop=given[-1],
                prefix=unquoted if isinstance(unquoted, str) else prefix,
                after=after,
                reverse=reverse,
                limit=count,
            )

        matches, shown, is_empty = query(terms, limit_of(limit)), [], True
        for found in matches:
            is_empty = False
            if as_json:
                shown.append(values_as_data(found))
            else:
                print_key(found, values=values, null=null)
        if is_empty and after is None:
            _refuse_unquoted(query, texts, terms)
    if as_json:
        more = {"after": matches.cursor} if matches.cursor else {}
        print_data({"bucket": bucket, "index": index, "matches": shown, **more})
    elif matches.cursor:
        say(f"More keys may match; go on with --after={matches.cursor}", stderr=True)
