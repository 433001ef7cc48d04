"""The Prometheus metrics, from the string literals of the file that exports them."""

from __future__ import annotations

import re

from generators.markdown import prose, table
from generators.sources import source

_STRING = r'"((?:\\.|[^"\\\n])*)"'
_TYPES = ("counter", "gauge", "histogram")


def _literals() -> list[str]:
    """Return the string literals in order, with adjacent ones joined as the compiler does."""
    text = re.sub(r"(?m)^\s*//.*", "", source("node/observe/metrics.cc"))
    runs = (match[0] for match in re.finditer(rf"{_STRING}(?:\s*{_STRING})*", text))
    return [re.sub(r"\\(.)", r"\1", "".join(re.findall(_STRING, run))) for run in runs]


def definitions() -> dict[str, tuple[str, str]]:
    """Return the type and the help text of each metric.

    In the source, a metric's name is followed by its type, unless the name implies it, and then by
    its help text.
    """
    found: dict[str, tuple[str, str]] = {}
    literals = iter(_literals())
    for name in literals:
        if re.fullmatch(r"dynakv_\w+", name) and name not in found:
            kind, text = "counter" if name.endswith("_total") else "gauge", next(literals)
            found[name] = (text, next(literals)) if text in _TYPES else (kind, text)
    return found


def render() -> str:
    metrics = sorted(definitions().items())
    rows = [(f"`{name}`", prose(text)) for name, (_, text) in metrics]
    return table(("Metric", "Description"), rows)
