"""The picture of a key's versions: rows of boxes with arrows, and a comment on each row."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from statistics import fmean

from dynakv._common.reading import counted
from dynakv._values.differences import Path, differing_paths, field_texts
from dynakv.viz._style import GOOD, NEUTRAL, WARN, WIDTH, arrow, label, page, wrap
from dynakv.viz._svg import Element, group, path
from dynakv.viz._version_graph import Version, generations, name_of

_ROWS_MAX, _BOXES_MAX, _LINES_MAX = 8, 4, 4
_LEFT, _RIGHT = 24.0, 548.0
_COMMENT_X, _COMMENT_WIDTH = 564.0, 216.0
_BOX_WIDTH_MAX, _PASSAGE = 244.0, 14.0
_LINE, _GAP, _TOP = 15.0, 44.0, 72.0


@dataclass
class _Place:
    """The box of a write; or a passage for its arrows through a row in which it is not."""

    index: int
    is_box: bool
    x: float = 0.0
    width: float = _PASSAGE


def draw(
    title: str, description: str, found: list[Version], dropped: int, *, shows_fields: bool
) -> Element:
    """Return the picture. Boxes may show the fields in which siblings differ instead of values."""
    whole_rows = generations(found)[-_ROWS_MAX:]
    rows = [
        sorted(sorted(row, key=lambda i: not found[i].present)[:_BOXES_MAX]) for row in whole_rows
    ]
    forks = [[found[i].content for i in row if found[i].is_sibling] for row in whole_rows]
    differing = [differing_paths(fork) if shows_fields else [] for fork in forks]
    body, top = group(), _TOP
    ends: dict[int, tuple[float, float]] = {}  # where the arrows of a write go on from
    for number, (row, whole) in enumerate(zip(rows, whole_rows, strict=True)):
        awaited = {j for later in rows[number + 1 :] for i in later for j in found[i].parents}
        places = _arranged(row, [j for j in ends if j in awaited], found, ends)
        boxes = [place for place in places if place.is_box]
        paths = differing[number]
        fields = _fields(found, row, paths or _nearest(differing, number))
        lines = [_lines(found[it.index], fields.get(it.index), it.width) for it in boxes]
        heading, comment = _comment([found[i] for i in whole], found, paths)
        remarks = wrap(comment, _COMMENT_WIDTH, 12, 7) if comment else []
        box_height = 44 + _LINE * max(map(len, lines))
        height = max(box_height, _LINE * (len(remarks) + 1) + 4)
        if sum(found[i].is_sibling for i in whole) > 1:
            band = {"x": 12, "y": top - 10, "width": WIDTH - 24, "height": height + 20, "rx": 8}
            body.add(Element("rect", **band, fill=WARN, fill_opacity=0.14))
        body.add(label(heading, _COMMENT_X, top + 13, "strong", width=_COMMENT_WIDTH))
        for i, remark in enumerate(remarks, 1):
            body.add(label(remark, _COMMENT_X, top + 14 + _LINE * i, width=_COMMENT_WIDTH + 8))
        for place, text in zip(boxes, lines, strict=True):
            parents = sorted(ends[j] for j in found[place.index].parents if j in ends)
            for i, start in enumerate(parents):
                offset = (i - (len(parents) - 1) / 2) * min(40.0, place.width / len(parents))
                body.add(arrow(start, (place.x + offset, top), width=1.8, short=2))
            body.add(_box(found[place.index], text, place, top, box_height))
        for place in places:
            if not place.is_box:
                points = [ends[place.index], (place.x, top), (place.x, top + height)]
                body.add(Element("path", d=path(points), class_="line", stroke_width=1.8))
        ends = {it.index: (it.x, top + (box_height if it.is_box else height)) for it in places}
        top += height + _GAP
    words = "An arrow leads from a value to a later write that had seen it, and so replaced it."
    if not any(version.node or version.writer or version.parents for version in found):
        words = "The key's current values, without their history."
    if older := dropped + len(found) - sum(map(len, whole_rows)):
        words = f"{counted(older, 'older write')} omitted. {words}"
    return page(top - _GAP + 24, title, description, words).add(body)


def _nearest(differing: list[list[Path]], row: int) -> list[Path]:
    """Return the fields of the conflicts just before and just after a row."""
    sides = (reversed(differing[:row]), differing[row + 1 :])
    return list(dict.fromkeys(it for side in sides for it in next(filter(None, side), [])))


def _fields(found: list[Version], row: list[int], paths: list[Path]) -> dict[int, list[str] | None]:
    texts = field_texts([found[i].content for i in row], paths[:_LINES_MAX]) if paths else []
    return dict(zip(row, texts, strict=False))


def _arranged(
    row: list[int], passing: list[int], found: list[Version], ends: dict[int, tuple[float, float]]
) -> list[_Place]:
    """Spread a row over the width, each place as near as can be to where its arrows come from."""

    def origin(place: _Place) -> float:
        sources = found[place.index].parents if place.is_box else [place.index]
        return fmean([ends[j][0] for j in sources if j in ends] or [_RIGHT])

    places = [_Place(i, is_box=True) for i in row] + [_Place(j, is_box=False) for j in passing]
    places.sort(key=origin)
    step = min(_BOX_WIDTH_MAX + 16, (_RIGHT - _LEFT - _PASSAGE * len(passing)) / len(row))
    x = (_LEFT + _RIGHT - step * len(row) - _PASSAGE * len(passing)) / 2
    for place in places:
        room = step if place.is_box else _PASSAGE
        place.x, place.width, x = x + room / 2, room - 16, x + room
    return places


def _lines(version: Version, fields: list[str] | None, width: float) -> list[str]:
    if version.dot is None:
        return ["(no value)"]
    if fields is None:
        return wrap(version.excerpt or version.value[:400], width - 16, 12, _LINES_MAX)
    share = _LINES_MAX // len(fields)
    return [line for field in fields for line in wrap(field, width - 16, 12, share)]


def _listed(names: Sequence[str]) -> str:
    return names[0] if len(names) == 1 else f"{', '.join(names[:-1])} and {names[-1]}"


def _comment(row: list[Version], found: list[Version], paths: Sequence[Path]) -> tuple[str, str]:
    """Return a heading, and a sentence or two that say what happened in a row."""
    siblings = [version for version in row if version.is_sibling]
    omitted = f" {len(row) - _BOXES_MAX} are not drawn." if len(row) > _BOXES_MAX else ""
    if len(siblings) > 1:
        writers = list(dict.fromkeys(version.writer for version in siblings))
        words = "None of these writes had seen another, so none replaced another."
        if len(siblings) == len(writers) == 2 and all(writers):
            words = f"{_listed(writers)} had not seen each other's write, so neither replaced the "
            words += "other."
        if paths:
            names = [".".join(each) for each in paths[:_LINES_MAX]]
            names += [f"{len(paths) - _LINES_MAX} more"] * (len(paths) > _LINES_MAX)
            words += f" They differ in the field{'s' * (len(paths) > 1)} {_listed(names)}."
        return f"Conflict: {len(siblings)} siblings", words + omitted
    if len(row) > 1:
        return f"{len(row)} concurrent writes", f"None had seen another.{omitted}"
    (version,) = row
    merged = sum(found[j].dot is not None for j in version.parents)
    if merged > 1 and version.may_have_siblings:
        who = version.writer or "The writer"
        what = "deleted them" if version.dot is None else "wrote one value, which replaced them"
        return (
            "Resolved",
            f"{who} had seen {'both' if merged == 2 else f'all {merged}'} siblings and {what}.",
        )
    return ("The current value", "") if version.present else ("", "")


def _box(version: Version, lines: list[str], place: _Place, top: float, height: float) -> Element:
    left, room = place.x - place.width / 2, place.width - 16
    action = "delete" if version.dot is None else "put"
    heading = " ".join(filter(None, (version.writer and f"{version.writer}:", action)))
    if version.node:
        heading += f" through {version.node}"
    elif version.written_at is not None:
        heading += f" at {version.written_at:%H:%M:%S} UTC"
    fill = WARN if version.is_sibling else GOOD if version.present else NEUTRAL
    state = "sibling" if version.is_sibling else "current" if version.present else "replaced"
    if version.dot is None or not (version.is_sibling or version.present or version.superseded):
        state = ""
    elif version.is_sibling and version.superseded and room > 200:
        state = "sibling, now replaced"
    shape = {"x": left, "y": top, "width": place.width, "height": height, "rx": 6}
    stroke = 2.5 if version.present else 0.8
    made = group(
        Element("rect", **shape, class_="hollow"),
        Element("rect", **shape, fill=fill, fill_opacity=0.3, class_="edge", stroke_width=stroke),
        label(heading, left + 8, top + 17, "strong", width=room),
        *(label(text, left + 8, top + 34 + _LINE * i, width=room) for i, text in enumerate(lines)),
        label(state, left + 8, top + height - 8, "small strong"),
        tooltip=f"{name_of(version)}: {version.value[:400]}",
        class_="version",
    )
    if version.dot is not None and room > 130:
        made.add(
            label(name_of(version), left + room + 8, top + height - 8, "soft small", anchor="end")
        )
    return made
