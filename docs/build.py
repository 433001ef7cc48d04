"""Builds the site: ``./dev docs``. Warnings are errors, and nothing is fetched."""

from __future__ import annotations

import re
import shutil
import sys
from pathlib import Path

from generators import notebooks
from sphinx.cmd.build import main as sphinx

HERE = Path(__file__).resolve().parent
BUILD = HERE.parent / "build" / "docs"
# Files at the root of the repository are not part of the site, so links to them become text.
ABOVE = re.compile(r"\[([^\]]+)\]\((?:\.\./)+[A-Z]+\.md(?:#[\w-]+)?\)")
# Names in the table of entry points become links, which plain Markdown cannot express.
ENTRY_POINT = re.compile(r"(?:(?<=^\| )|(?<=`, ))`([\w.]+)`(?=[^|\n]*\|[^|\n]+\|$)", re.MULTILINE)


def main() -> int:
    source = BUILD / "source"
    shutil.rmtree(BUILD, ignore_errors=True)
    shutil.copytree(HERE, source, ignore=shutil.ignore_patterns("__pycache__"))
    for page in source.rglob("*.md"):
        page.write_text(ABOVE.sub(r"\1", page.read_text()))
    notebooks.add_pages(source)
    api = source / "reference" / "python.md"
    api.write_text(ENTRY_POINT.sub(r"{py:obj}`\1 <dynakv.\1>`", api.read_text()))
    return sphinx(["-W", "--keep-going", "-q", "-b", "html", str(source), str(BUILD / "html")])


if __name__ == "__main__":
    sys.exit(main())
