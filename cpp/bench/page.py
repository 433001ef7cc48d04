"""Writes docs/benchmarks.md from the benchmarks that were kept last: ``./dev bench page``.

Each run keeps its rows in build/bench, in a file that is named after its time and its commit. A row
that was measured several times is shown as it was last. A long benchmark that has not run here
keeps the section that the page has.
"""

from __future__ import annotations

import json
import re
from pathlib import Path
from typing import Any

ROOT = Path(__file__).parents[2]
KEPT = ROOT / "build" / "bench"
PAGE = ROOT / "docs" / "benchmarks.md"
HEAD = """# Benchmarks

What `./dev bench` measured last. `./dev bench page` writes this page.
Figures differ from machine to machine, and ratios less, because both sides take turns in one run.
"""
TABLE = """
## Beside the floor

The floor does the same work with the same messages on bare RocksDB and sockets, and none of what
makes a store of it. Each cell is a median, and the range of the rounds. "Its median" says
where the median of the ratio lies, with a confidence of 90 %. A goal within that interval is
undecided; `--rounds N` narrows it.

| row | a second | compared with | ratio | rounds | its median | goal | commit |
|---|---|---|---|---|---|---|---|
"""
VERDICTS = {"reached": "reached", "undecided": "*undecided*", "not reached": "**not reached**"}
OTHERS = {
    "instructions": "Instructions",
    "python": "Python, beside redis-py",
    "peers": "Beside etcd, Redis and Cassandra",
    "disk": "Data larger than memory",
    "load": "Ten million keys",
    "overload": "Overload",
    "wide": "Wide clusters",
}


def digits_of(value: float) -> str:
    """Return three digits that count."""
    return f"{float(f'{value:.3g}'):,.0f}" if value >= 100 else f"{value:.3g}"


def text_of(spread: list[float]) -> str:
    """Return a median with its range."""
    median, least, most = map(digits_of, spread)
    return f"{median} [{least} .. {most}]"


def line_of(row: dict[str, Any], commit: str) -> str:
    """Return a row of the table."""
    cells = [
        f"{row['name']}: {row['what']}",
        text_of(row["store"]["per_second"]),
        row.get("floor_name", ""),
        text_of(row["ratio"]) if "ratio" in row else "",
        str(row["rounds"]),
        " .. ".join(map(digits_of, row.get("median_within", ()))),
        f"{row['goal']:g}: {VERDICTS[row['verdict']]}" if "verdict" in row else "",
        commit,
    ]
    return f"| {' | '.join(cells)} |"


def section_of(name: str, machine: str, before: str) -> str:
    """Return what a long benchmark measured last: here, or else as the page `before` has it."""
    heading = f"\n## {OTHERS[name]}\n"
    kept = sorted(KEPT.glob(f"*.{name}.txt"))
    if not kept:
        found = re.search(re.escape(heading) + r".*?\n```\n", before, re.DOTALL)
        return found[0] if found else ""
    text = kept[-1].read_text().strip()
    commit = kept[-1].name.split(".")[0].rpartition("-")[2]
    return f"{heading}\n`./dev bench {name}`, commit {commit}; {machine}:\n\n```text\n{text}\n```\n"


def main() -> None:
    """Write the page."""
    lines: dict[str, str] = {}
    machine = ""
    for path in sorted(KEPT.glob("*.json")):
        run = json.loads(path.read_text())
        if "--quick" in run["command"]:
            continue
        machine = f"{run['machine']}; RocksDB {run['rocksdb']}"
        commit = path.stem.rpartition("-")[2]
        lines |= {row["name"]: line_of(row, commit) for row in run["rows"]}
    if not lines:
        raise SystemExit("no benchmark was kept; run ./dev bench first")
    page = f"{HEAD}\nThe machine: {machine}.\n{TABLE}" + "\n".join(lines.values()) + "\n"
    before = PAGE.read_text() if PAGE.exists() else ""
    page += "".join(section_of(name, machine, before) for name in OTHERS)
    PAGE.write_text(page)
    print(f"{len(lines)} rows in {PAGE.relative_to(ROOT)}")


if __name__ == "__main__":
    main()
