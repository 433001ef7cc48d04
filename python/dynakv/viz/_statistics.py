"""Statistics, drawn by matplotlib: the one part of this package that needs something installed."""

from __future__ import annotations

import io
import statistics
from collections.abc import Callable, Iterable, Mapping
from importlib.util import find_spec
from typing import Any

from dynakv._common.exceptions import ConfigError
from dynakv._common.tables import table
from dynakv.viz._figure import Figure
from dynakv.viz._svg import Element

_SAMPLES_MAX = 1_000_000
_POINTS_MAX = 10_000
_COLORS = ("#0072B2", "#D55E00", "#009E73", "#CC79A7", "#56B4E9", "#E69F00")  # as lines on paper


def distribution(
    samples: Mapping[str, Iterable[float]], *, unit: str, title: str = "Distribution"
) -> Figure:
    """Draw the cumulative distribution of samples, with a line for each label.

    Parameters
    ----------
    samples : mapping of str to iterable of float
        The samples for each label.
    unit : str
        Label of the x axis, such as "ms".
    title : str

    Raises
    ------
    ImportError
        Matplotlib is not installed; install the ``viz`` extra.
    ConfigError
        A label has no samples, or more than a million.
    """
    _require_matplotlib("distributions")
    sets = {name: sorted(float(each) for each in given) for name, given in samples.items()}
    for name, values in sets.items():
        if not 0 < len(values) <= _SAMPLES_MAX:
            raise ConfigError(f"{name!r} has {len(values)} samples; use 1 to {_SAMPLES_MAX}")
    if not sets:
        raise ConfigError("there are no samples; use {'a label': [1.0, 2.0]}")
    rows = []
    for name, values in sets.items():
        rows.append(
            {
                "label": name,
                "count": len(values),
                "median": statistics.median(values),
                "p95": values[min(len(values) - 1, int(0.95 * len(values)))],
                "max": values[-1],
            }
        )
    lines = [
        [
            each["label"],
            each["count"],
            f"{each['median']:.4g}",
            f"{each['p95']:.4g}",
            f"{each['max']:.4g}",
        ]
        for each in rows
    ]
    text = f"{title} ({unit})\n\n" + table(["label", "count", "median", "p95", "max"], lines)
    data: dict[str, Any] = {"figure": "distribution", "unit": unit, "rows": rows}
    picture = _plot(lambda axes: _draw_steps(axes, sets), unit, "cumulative fraction", title)
    return Figure(title, _Raw(picture), text, data)


def curves(
    lines: Mapping[str, Mapping[float, float]],
    *,
    x: str,
    y: str,
    title: str = "Curves",
    log_x: bool = False,
) -> Figure:
    """Draw a line through the points of each label.

    Parameters
    ----------
    lines : mapping of str to mapping of float to float
        For each label, the y of each x.
    x, y : str
        Labels of the axes.
    title : str
    log_x : bool
        Whether the x axis is logarithmic.

    Raises
    ------
    ImportError
        Matplotlib is not installed; install the ``viz`` extra.
    ConfigError
        There are no lines, or a line has no points or more than 10,000.
    """
    _require_matplotlib("curves")
    if not lines or not all(
        isinstance(line, Mapping) and 0 < len(line) <= _POINTS_MAX for line in lines.values()
    ):
        raise ConfigError(
            f"each line needs 1 to {_POINTS_MAX} points; use {{'a label': {{0: 1.0, 1: 0.5}}}}"
        )
    points = {
        name: sorted([float(at), float(value)] for at, value in line.items())
        for name, line in lines.items()
    }

    def draw(axes: Any) -> None:
        for i, (name, line) in enumerate(points.items()):
            axes.plot(*zip(*line, strict=True), marker="o", markersize=4, **_style(i, name))
        if log_x:
            axes.set_xscale("log")

    rows = [[name, f"{a:.4g}", f"{b:.4g}"] for name, line in points.items() for a, b in line]
    text = f"{title}\n\n" + table(["label", x, y], rows)
    data: dict[str, Any] = {"figure": "curves", "x": x, "y": y, "lines": points}
    return Figure(title, _Raw(_plot(draw, x, y, title)), text, data)


class _Raw(Element):
    """A picture that somebody else wrote."""

    __slots__ = ("_written",)

    def __init__(self, written: str) -> None:
        super().__init__("svg")
        self._written = written

    def __str__(self) -> str:
        return self._written


def _require_matplotlib(what: str) -> None:
    if find_spec("matplotlib") is None:
        raise ImportError(f"{what} need matplotlib: pip install 'dynakv[viz]'")


def _style(index: int, name: str) -> dict[str, Any]:
    return {
        "color": _COLORS[index % len(_COLORS)],
        "linestyle": ("-", "--", "-.", ":")[index % 4],
        "linewidth": 2,
        "label": name.replace("$", r"\$"),
    }


def _draw_steps(axes: Any, sets: Mapping[str, list[float]]) -> None:
    for i, (name, values) in enumerate(sets.items()):
        parts = [(k + 1) / len(values) for k in range(len(values))]
        step = max(1, len(values) // 2000)
        xs, ys = [*values[::step], values[-1]], [*parts[::step], 1.0]
        axes.step(xs, ys, where="post", **_style(i, name))
    axes.set_ylim(0, 1.03)


def _plot(draw: Callable[[Any], None], x: str, y: str, title: str) -> str:
    import matplotlib
    from matplotlib.figure import Figure as Canvas

    with matplotlib.rc_context({"svg.hashsalt": "dynakv", "svg.fonttype": "path"}):
        canvas = Canvas(figsize=(8, 3.6), layout="constrained", facecolor="#fdfdfb")
        axes = canvas.subplots()
        axes.set_facecolor("#fdfdfb")
        draw(axes)
        axes.set_xlabel(x.replace("$", r"\$"))
        axes.set_ylabel(y.replace("$", r"\$"))
        axes.set_title(title.replace("$", r"\$"), loc="left", fontsize=12, fontweight="bold")
        axes.grid(color="#d6d6d0", linewidth=0.6)
        axes.legend(frameon=False)
        out = io.StringIO()
        canvas.savefig(out, format="svg", metadata={"Date": None, "Creator": None})
    svg = out.getvalue()
    head = Element("title", title)
    aria = str(Element("svg", role="img", aria_label=title))[4:-2]
    start = svg.index("<svg") + 4
    inner = svg.index(">", start) + 1
    return f"<svg{aria}{svg[start:inner]}{head}{svg[inner:]}".strip()
