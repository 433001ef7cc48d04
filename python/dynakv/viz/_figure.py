"""Figure: a picture that is also a table and plain data."""

from __future__ import annotations

import copy
import json
import os
from html import escape
from pathlib import Path
from typing import Any

from dynakv._common.exceptions import ConfigError
from dynakv.viz._svg import Element, clean

_SUFFIXES = (".svg", ".html", ".txt", ".json")


class Figure:
    """A figure that renders as an image in a notebook and as text in a terminal.

    A figure is a snapshot: later changes to its source do not affect it. The same input always
    produces byte-identical output.

    Attributes
    ----------
    title : str
    """

    __slots__ = ("_data", "_svg", "_text", "title")

    def __init__(self, title: str, picture: Element, text: str, data: dict[str, Any]) -> None:
        self.title = title
        self._svg = str(picture)
        self._text = clean(text).rstrip() + "\n"
        self._data = data

    def svg(self) -> str:
        """Return the image as a self-contained SVG element without scripts."""
        return self._svg

    def html(self) -> str:
        """Return the image as HTML, followed by a collapsed text version."""
        return (
            f'<figure style="margin:0">{self._svg}'
            '<details style="font-size:12px"><summary>text version</summary>'
            f"<pre>{escape(self._text)}</pre></details></figure>"
        )

    def text(self) -> str:
        """Return the figure's content as plain text."""
        return self._text

    def data(self) -> dict[str, Any]:
        """Return a copy of the figure's data as dicts and lists."""
        return copy.deepcopy(self._data)

    def save(self, path: str | os.PathLike[str]) -> Path:
        """Write the figure to a file. The extension selects the format: .svg, .html, .txt or .json.

        Raises
        ------
        ConfigError
            The extension is not supported.
        """
        target = Path(path)
        suffix = target.suffix.lower()
        if suffix not in _SUFFIXES:
            raise ConfigError(
                f"{target.name!r} has an unsupported file extension; use {', '.join(_SUFFIXES)}"
            )
        if suffix == ".svg":
            content = self._svg
        elif suffix == ".html":
            content = self._document()
        elif suffix == ".json":
            content = json.dumps(self._data, indent=2) + "\n"
        else:
            content = self._text
        target.write_text(content, encoding="utf-8")
        return target

    def _document(self) -> str:
        head = f'<meta charset="utf-8"><title>{escape(clean(self.title))}</title>'
        return (
            f'<!DOCTYPE html><html lang="en"><head>{head}</head><body>{self.html()}</body></html>'
        )

    def _repr_mimebundle_(self, include: object = None, exclude: object = None) -> dict[str, str]:
        return {"image/svg+xml": self._svg, "text/html": self.html(), "text/plain": self._text}

    def __repr__(self) -> str:
        return self._text

    def __str__(self) -> str:
        return self._text
