"""Turns the notebooks, with their stored outputs, into pages of the site."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

NOTEBOOKS = Path(__file__).resolve().parents[2] / "notebooks"
TOCTREE = "\n```{toctree}\n:hidden:\n:glob:\n\nnotebooks/*\n```\n"


def add_pages(site: Path) -> None:
    """Write a page for each notebook below the site's sources, and let notebooks.md link to it."""
    folder = site / "notebooks"
    folder.mkdir()
    for notebook in sorted(NOTEBOOKS.glob("*.ipynb")):
        cells = json.loads(notebook.read_text(encoding="utf-8"))["cells"]
        page = folder / f"{notebook.stem}.md"
        blocks = [block for cell in cells for block in _blocks(cell, page)]
        page.write_text("\n\n".join(blocks) + "\n", encoding="utf-8")
    index = site / "notebooks.md"
    linked = re.sub(r"\.\./(notebooks/\w+)\.ipynb", r"\1.md", index.read_text(encoding="utf-8"))
    index.write_text(linked + TOCTREE, encoding="utf-8")


def _blocks(cell: dict[str, Any], page: Path) -> Iterator[str]:
    source = "".join(cell["source"])
    is_text = cell["cell_type"] == "markdown"
    # On the site, the notebooks are inside the manual's folder.
    yield source.replace("](../docs/", "](../") if is_text else _fenced("python", source)
    for number, output in enumerate(cell.get("outputs", ())):
        data = output.get("data", {})
        text = "".join(output.get("text") or data.get("text/plain", ""))
        if "image/svg+xml" not in data:
            yield _fenced("text", text)
            continue
        image = page.with_name(f"{page.stem}-{cell['id']}-{number}.svg")
        image.write_text("".join(data["image/svg+xml"]), encoding="utf-8")
        title = re.sub(r"[][*_`<]", "", text.partition("\n")[0])
        yield f"![{title}]({image.name})"


def _fenced(language: str, text: str) -> str:
    return f"````{language}\n{text.rstrip()}\n````"
