"""Reads numbers from the source tree, so that the reference needs no build."""

from __future__ import annotations

import re
from functools import cache
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
CORE = ROOT / "cpp/dynakv"
PACKAGE = ROOT / "python/dynakv"
_DURATIONS = {"seconds": lambda n: n, "milliseconds": lambda n: n / 1000}


@cache
def source(path: str) -> str:
    """Return the text of a file of the core or of the Python package."""
    return ((PACKAGE if path.endswith(".py") else CORE) / path).read_text(encoding="utf-8")


def constant(path: str, name: str) -> float:
    """Return a constant, or the default of a field named ``Struct::field``; times in seconds."""
    struct, _, field = name.rpartition("::")
    text = source(path)
    if struct:
        text = _only_match(path, text, rf"(?s)\bstruct {struct} \{{(.*?)\n\}};")
    assignment = rf"(?m)^[\w:<> ]*?\b{field} = ([^;#\n]+)"
    return _evaluate(path, _only_match(path, text, assignment))


def literal(path: str, pattern: str) -> float:
    """Return the value of the expression that the pattern's group matches."""
    return _evaluate(path, _only_match(path, source(path), pattern))


def _only_match(path: str, text: str, pattern: str) -> str:
    found: set[str] = set(re.findall(pattern, text))
    if len(found) != 1:
        raise LookupError(f"{path} has {len(found)} matches of {pattern!r}; update docs/generators")
    return found.pop()


def _evaluate(path: str, expression: str) -> float:
    """Evaluate arithmetic on literals, durations and other constants of the same file."""
    expression = re.sub(r"std::\w+\{(\w+)\}", r"\1", expression.replace("'", ""))
    expression = re.sub(r"(?<=\d)[uUlL]+\b", "", expression)
    names = set(re.findall(r"\b[A-Za-z_]\w*", expression)) - _DURATIONS.keys()
    known = {name: constant(path, name) for name in names}
    value: float = eval(expression, {"__builtins__": {}}, _DURATIONS | known)
    return value
