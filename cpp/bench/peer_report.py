"""The results of ``./dev bench peers``, as a Markdown table and as a chart."""

from __future__ import annotations

import statistics
from dataclasses import dataclass
from pathlib import Path

from paired import summary

#: One thread of a client that uses this much of a core cannot go faster.
SATURATED_CORES = 0.9


@dataclass(frozen=True)
class Round:
    """One store's operations per second in a round, and the cores that it used."""

    rate: float
    client_cores: float
    server_cores: float

    @property
    def is_client_limited(self) -> bool:
        """Whether the client saturated a core, or took more of the machine than the servers."""
        return self.client_cores >= SATURATED_CORES or self.client_cores > self.server_cores


@dataclass(frozen=True)
class Row:
    """The alternating rounds of one workload."""

    peer: str
    verb: str
    in_flight: int
    ours: list[Round]
    theirs: list[Round]

    @property
    def ratios(self) -> list[float]:
        """DynaKV's rate against the peer's in each round, sorted."""
        return sorted(a.rate / b.rate for a, b in zip(self.ours, self.theirs, strict=True))


def median_of(rounds: list[Round]) -> Round:
    """Return the median of each figure."""
    columns = zip(*((r.rate, r.client_cores, r.server_cores) for r in rounds), strict=True)
    return Round(*(statistics.median(column) for column in columns))


def format_row(row: Row) -> str:
    """Return the line of the table. A dagger marks a rate that the client limits."""
    sides = median_of(row.ours), median_of(row.theirs)
    cells = [
        f"{row.verb.capitalize()}, {row.in_flight}",
        row.peer,
        *(f"{float(f'{s.rate:.3g}'):,.0f}{' †' if s.is_client_limited else ''}" for s in sides),
        summary(row.ratios),
        *(f"{side.client_cores:.2f} + {side.server_cores:.2f}" for side in sides),
    ]
    return f"| {' | '.join(cells)} |"


def print_head() -> None:
    """Print what precedes the rows."""
    print("Cores are those of the client + those of the servers. †: limited by the client.\n")
    print(
        "| Workload, in flight | Peer | DynaKV/s | Peer/s | Ratio (range) "
        "| DynaKV's cores | Peer's cores |"
    )
    print("|---" * 7 + "|", flush=True)


def print_row(row: Row) -> None:
    """Print one row as soon as it is measured."""
    print(format_row(row), flush=True)


def draw_chart(rows: list[Row], path: Path) -> None:
    """Draw each row's ratio and range on a logarithmic scale."""
    import matplotlib as mpl  # only this needs it
    from matplotlib.figure import Figure

    figure = Figure(figsize=(8, 1 + 0.28 * len(rows)), layout="constrained")
    axes = figure.subplots()
    for place, row in enumerate(rows):
        ratios = row.ratios
        median = statistics.median(ratios)
        axes.barh(place, median - 1, left=1, color="#2b7bba" if median >= 1 else "#d9622b")
        axes.plot([ratios[0], ratios[-1]], [place, place], color="black", linewidth=1)
        axes.text(max(ratios[-1], 1) * 1.08, place, f"{median:.2f}", va="center", fontsize=9)
    labels = [f"{row.peer}: {row.verb}, {row.in_flight} in flight" for row in rows]
    axes.set_yticks(range(len(rows)), labels, fontsize=9)
    axes.invert_yaxis()
    axes.set_xscale("log")
    axes.set_xlim(
        min(0.5, *(row.ratios[0] for row in rows)) / 1.3,
        max(1, *(row.ratios[-1] for row in rows)) * 2,
    )
    axes.xaxis.set_major_formatter("{x:g}")
    axes.axvline(1, color="black", linewidth=0.8)
    axes.set_xlabel("DynaKV's rate divided by the peer's; below 1, DynaKV is slower")
    axes.spines[["top", "right"]].set_visible(False)
    with mpl.rc_context({"svg.fonttype": "none", "svg.hashsalt": "peers"}):
        figure.savefig(path, metadata={"Date": None, "Creator": None})
