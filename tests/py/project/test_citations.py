"""Every invariant, bug number and design section that the source cites is in docs/internals."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[3]
INTERNALS = ROOT / "docs/internals"
SOURCE_SUFFIXES = {".h", ".cc", ".py", ".pyi", ".cmake"}

# At most two digits, which excludes linter codes such as B008. Test names embed these numbers.
NUMBER = re.compile(r"(?:\b|(?<=[a-wyz]))[IB][1-9]\d?(?=\b|[A-Z][A-Za-z])")
SECTION = r"\d+(?:\.\d+)?(?: rule \d+)?"
# A document name, then a list of sections, possibly mixed with numbers: "I26, I27, §3.7".
SECTION_LIST = re.compile(
    rf"\b(DESIGN|INVARIANTS|PERFORMANCE)(?:\.md)?((?:(?:,| and)? (?:§?{SECTION}|[IB]\d+))+)"
)
PAGE = re.compile(r"docs/internals/[\w-]+\.md")
COMMENT_BREAK = re.compile(r"\s*\n\s*(?://+|#)?\s*")


def citations(source: str) -> set[str]:
    """Return the citations in a source text, in the form that the pages define them."""
    text = COMMENT_BREAK.sub(" ", source)
    found = {*NUMBER.findall(text), *PAGE.findall(text)}
    for document, sections in SECTION_LIST.findall(text):
        found |= {f"{document} §{each}" for each in re.findall(rf" §?({SECTION})", sections)}
    return found


def definitions() -> list[str]:
    """Return the first column of the defining tables, and the paths of the pages."""
    tables = "".join(
        (INTERNALS / page).read_text() for page in ("invariants.md", "bugs.md", "citations.md")
    )
    rows = re.findall(r"^\| ([IB]\d+|[A-Z]+ §[^|]+) \| \S", tables, re.MULTILINE)
    return rows + [str(page.relative_to(ROOT)) for page in INTERNALS.glob("*.md")]


@pytest.mark.parametrize(
    ("source", "expected"),
    [
        ("// A join (I6, B9).", {"I6", "B9"}),
        ("TEST(Hints, B47RefusedHint) TEST(Format, HostileLengthI26)", {"B47", "I26"}),
        ("// (I2, DESIGN\n  /// §7). Dynamo §4.7", {"I2", "DESIGN §7"}),
        ("PERFORMANCE.md §2.1 and §2.4.", {"PERFORMANCE §2.1", "PERFORMANCE §2.4"}),
        ("(INVARIANTS I26, §3.7)", {"I26", "INVARIANTS §3.7"}),
        ('"DESIGN 4: a put" (DESIGN §5 rule 7)', {"DESIGN §4", "DESIGN §5 rule 7"}),
        ("(docs/internals/layouts.md, rule 5)", {"docs/internals/layouts.md"}),
        ("x = 0xB2  # noqa: B008, I001", set()),
    ],
)
def test_citation_forms_are_recognised(source: str, expected: set[str]) -> None:
    assert citations(source) == expected


def test_every_citation_in_the_source_is_defined() -> None:
    cited = {
        citation: str(path.relative_to(ROOT))
        for folder in ("cpp", "python", "tests", "cmake")
        for path in sorted((ROOT / folder).rglob("*"))
        if path.suffix in SOURCE_SUFFIXES and path != Path(__file__).resolve()
        for citation in citations(path.read_text())
    }
    assert {"I1", "B1"} <= cited.keys()
    defined = set(definitions())
    assert {each: path for each, path in cited.items() if each not in defined} == {}


def test_nothing_is_defined_twice() -> None:
    defined = definitions()
    assert sorted(defined) == sorted(set(defined))
