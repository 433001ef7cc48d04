"""Reads and writes the keys of a single-partition bucket in parts, so that they may have any size.

The parts of a write collect in a hidden upload (protocol/strong/execution/upload.h), which replaces
the key with the last part. An upload that is abandoned expires.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from itertools import chain
from typing import Any, NamedTuple

from dynakv import _core
from dynakv._backup.elements import Digest, Element, Part, elements_in, in_parts
from dynakv._backup.requests import Requests
from dynakv._common.exceptions import ConditionFailed, DynakvError
from dynakv._common.names import name_from
from dynakv._data.requests import reworded
from dynakv._data.strong_requests import NEW_SNAPSHOT, Page, PartWrite, Request
from dynakv._values.codecs import bytes_codec
from dynakv._values.results import GetResult

UPLOAD_TTL_MS = 600_000
_PAGE_KEYS = 1024


class Content(NamedTuple):
    """A key to be written. Its elements may be readable only once."""

    key: bytes
    type: str
    expires_at_ms: int
    elements: Iterable[Element]


class Held:
    """What a key of any bucket holds. A plain value or a counter has the type "value"."""

    def __init__(self, got: _core.Got, version: int = 0, rest: Iterable[Element] = ()) -> None:
        self.version = version
        self._digest: Digest | None = None
        self.found = found = GetResult(b"", got, bytes_codec)
        self.expires_at_ms = found._expires_at_ms
        self._elements: Iterable[Element]
        if part := Part.of(got):
            self.type, self._elements = part.type, chain(part.elements, rest)
        elif found.type in ("set", "map"):
            data: Any = found.data
            self.type, self._elements = found.type, elements_in(data)
        else:
            self.type, self._elements = "value", [(each.raw, b"") for each in found.siblings]

    def digest(self) -> Digest:
        """Read the rest of the key. If it changes meanwhile, the digest equals no other."""
        if self._digest is None:
            try:
                self._digest = Digest.of(self.type, self._elements)
            except ConditionFailed:
                self._digest = Digest("changed")
        return self._digest


class Containers:
    """The plain keys of one single-partition bucket."""

    def __init__(self, requests: Requests, bucket: bytes) -> None:
        self._requests, self._target = requests, (bucket, b"")

    def exists(self) -> bool:
        """Return whether the bucket is a single partition."""
        layout = self._requests.connection.native.layout()
        return bool(layout.properties(self._target[0]).get("single_partition"))

    def scan(self, after: bytes | None) -> Iterator[tuple[bytes, Iterable[_core.Got]]]:
        """Yield each key with its value or its parts, which are of one state."""
        start = b"" if after is None else after + b"\0"
        while True:
            page = self._read(Request(range=(start, b"", False, _PAGE_KEYS), part_cursor=b""))
            large = page.next if page.part_cursor else None
            yield from ((key, [got]) for key, _, got in page.items if key != large)
            if large is not None:
                yield large, self._parts(large, b"", NEW_SNAPSHOT)
            elif not page.next:
                return
            start = page.next if large is None else large + b"\0"

    def held(self, keys: Sequence[bytes]) -> list[Held | None]:
        """Read the beginning of each key."""
        replies = self._send([_read_of(key, b"", 0) for key in keys])
        return [self._held(key, self._page(each)) for key, each in zip(keys, replies, strict=True)]

    def write_small(self, contents: Sequence[tuple[Content, int]]) -> list[bool]:
        """Write keys of one part each; return for each whether it still had the given version."""
        requests = [_write_of(each, version, list(each.elements)) for each, version in contents]
        return [not isinstance(each, ConditionFailed) for each in self._send(requests)]

    def write(self, content: Content, version: int, is_wanted: Callable[[], bool]) -> bool:
        """Write a key if it still has the version, and `is_wanted` once all elements were taken."""
        upload, number = self._requests.connection.sources.random.getrandbits(64), 0
        try:
            parts = in_parts(content.elements)
            part = next(parts, [])
            for following in parts:
                if not self._write(_write_of(content, version, part, (upload, number, False))):
                    return False
                part, number = following, number + 1
            last = _write_of(content, version, part, (upload, number, True))
            if part and is_wanted() and self._write(last):
                upload = 0
                return True
            return False
        except DynakvError as error:
            raise reworded(error, f"key {name_from(content.key)!r}: {error.message}") from None
        finally:
            if upload:
                with suppress(DynakvError):  # it expires then
                    self._write(Request(part=PartWrite(content.key, b"", upload, number)))

    def _held(self, key: bytes, page: Page) -> Held | None:
        while not page.items and page.part_cursor:  # it begins with many tombstones
            (reply,) = self._send([_read_of(key, page.part_cursor, 0)])
            is_changed = isinstance(reply, ConditionFailed)
            page = self._read(_read_of(key, b"", 0)) if is_changed else self._page(reply)
        if not page.items:
            return None
        ((_, version, got),) = page.items
        return Held(got, version, self._rest(key, page.part_cursor))

    def _rest(self, key: bytes, cursor: bytes) -> Iterator[Element]:
        """Yield the elements from the cursor on; too few if the key is deleted meanwhile."""
        for part in map(Part.of, self._parts(key, cursor, 0) if cursor else ()):
            yield from part.elements if part else ()

    def _parts(self, key: bytes, cursor: bytes, snapshot: int) -> Iterator[_core.Got]:
        while True:
            page = self._read(_read_of(key, cursor, snapshot))
            yield from (got for _, _, got in page.items)
            cursor, snapshot = page.part_cursor, page.snapshot
            if not cursor:
                return

    def _send(self, requests: Sequence[Request]) -> list[_core.Wrote | DynakvError]:
        size = self._requests.batch_size
        batches = (requests[first : first + size] for first in range(0, len(requests), size))
        return [
            reply
            for batch in batches
            for reply in self._requests.transact([(self._target, each) for each in batch]).wait()
        ]

    def _page(self, reply: _core.Wrote | DynakvError) -> Page:
        if isinstance(reply, DynakvError):
            raise reply
        return Page.of(reply, self._target)

    def _read(self, request: Request) -> Page:
        return self._page(*self._send([request]))

    def _write(self, request: Request) -> bool:
        return not isinstance(self._send([request])[0], ConditionFailed)


def _read_of(key: bytes, cursor: bytes, snapshot: int) -> Request:
    bounds = key, key + b"\0", False, _PAGE_KEYS
    return Request(
        range=bounds, part_cursor=cursor, snapshot=snapshot, ends_snapshot=bool(snapshot)
    )


def _write_of(
    content: Content, version: int, part: list[Element], step: tuple[int, int, bool] = (0, 0, True)
) -> Request:
    """`step` is the upload, the number of the part, and whether it is the last."""
    encoded = _core.encode_elements(content.type, part)
    expiry_ms = content.expires_at_ms if step[2] else UPLOAD_TTL_MS
    write = PartWrite(content.key, encoded, *step, expiry_ms)
    return Request(checks=[(content.key, version)], part=write)
