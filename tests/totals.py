"""Prints the last line of a test run: ``python -m tests.totals FOLDER [FAILED STEP]...``.

The folder has the JUnit reports. A step that failed without a test to blame, such as the build,
counts as one failure.
"""

import sys
from pathlib import Path
from xml.etree import ElementTree


def count(report: Path) -> tuple[int, int]:
    """Return how many tests passed and how many failed."""
    passed = failed = 0
    for case in ElementTree.parse(report).iter("testcase") if report.exists() else ():
        if case.find("failure") is not None or case.find("error") is not None:
            failed += 1
        elif case.find("skipped") is None and case.get("status", "run") == "run":
            passed += 1
    return passed, failed


def main(folder: str, *steps: str) -> None:
    results = Path(folder)
    counts = [count(each) for each in (results / "pytest.xml", *results.glob("shard-*.xml"))]
    programs = results / "ctest.xml"
    for case in ElementTree.parse(programs).iter("testcase") if programs.exists() else ():
        good, bad = count(results / f"{case.get('name')}.xml")
        has_ended_early = case.get("status") != "run"  # crashed, timed out or was never built
        counts.append((good, bad or int(has_ended_early)))
    if steps:
        print("failed steps:", ", ".join(steps))
    passed, failed = map(sum, zip(*counts, strict=True))
    print(f"{passed} passed, {failed + len(steps)} failed")


if __name__ == "__main__":
    main(*sys.argv[1:])
