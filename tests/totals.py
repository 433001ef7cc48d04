"""Prints the last line of a test run: ``python -m tests.totals FOLDER [FAILED STEP]...``.

The folder and its subfolders have the JUnit reports. A step that failed without a test to blame,
such as the build, counts as one failure. The exit status is 1 if anything failed or no test ran.
"""

import sys
from collections import Counter
from pathlib import Path
from xml.etree import ElementTree


def count(report: Path) -> Counter[str]:
    """Return how many tests passed, failed and were skipped."""
    counts: Counter[str] = Counter()
    for case in ElementTree.parse(report).iter("testcase") if report.exists() else ():
        if case.find("failure") is not None or case.find("error") is not None:
            counts["failed"] += 1
        elif case.find("skipped") is not None or case.get("status", "run") != "run":
            counts["skipped"] += 1
        else:
            counts["passed"] += 1
    return counts


def count_programs(report: Path) -> Counter[str]:
    """Count the tests of the programs in CTest's report, each of which has a report beside it."""
    counts: Counter[str] = Counter()
    for program in ElementTree.parse(report).iter("testcase"):
        own = count(report.with_name(f"{program.get('name')}.xml"))
        if program.get("status") != "run":  # it failed, crashed, timed out or was never built
            own["failed"] = max(own["failed"], 1)
        counts += own
    return counts


def main(folder: str, *steps: str) -> int:
    results = Path(folder)
    counts = Counter(failed=len(steps))
    for report in (*results.rglob("pytest.xml"), *results.rglob("shard-*.xml")):
        counts += count(report)
    for report in results.rglob("ctest.xml"):
        counts += count_programs(report)
    if steps:
        print("failed steps:", ", ".join(steps))
    elif not counts["passed"] and not counts["failed"]:
        print("no test ran")
    print(", ".join(f"{counts[word]} {word}" for word in ("passed", "failed", "skipped")))
    return int(counts["failed"] > 0 or not counts["passed"])


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
