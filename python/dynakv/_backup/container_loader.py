"""Writes the lists, sorted sets, sets and maps of a restore or import, unless their keys exist."""

from __future__ import annotations

from collections.abc import Callable
from enum import Enum, auto
from itertools import chain

from dynakv._backup.containers import Containers, Content, Held
from dynakv._backup.elements import Digest, in_parts
from dynakv._backup.requests import Requests

_BATCH_KEYS = 64
_BATCH_ELEMENTS = 8192
_BATCH_BYTES = 2 << 20


class Loaded(Enum):
    """What became of a key."""

    WRITTEN = auto()
    SAME = auto()
    OTHER_EXPIRY = auto()
    DIFFERENT = auto()
    """Also a key that a client wrote meanwhile."""


class ContainerLoader:
    """Takes the keys of one single-partition bucket, and writes the small ones in batches."""

    def __init__(
        self,
        requests: Requests,
        bucket: bytes,
        report: Callable[[bytes, Loaded], None],
        *,
        overwrite: bool,
        dry_run: bool = False,
    ) -> None:
        self._keys, self._report = Containers(requests, bucket), report
        self._overwrite, self._dry_run = overwrite, dry_run
        self._batch: list[Content] = []
        self._batch_elements = self._batch_bytes = 0

    def add(self, content: Content) -> None:
        """Take all elements of a key, of which there is at least one."""
        parts = in_parts(content.elements)
        first = next(parts)
        if second := next(parts, None):
            elements = chain(first, second, chain.from_iterable(parts))
            self._report(content.key, self._load_large(content._replace(elements=elements)))
            return
        self._batch.append(content._replace(elements=first))
        self._batch_elements += len(first)
        self._batch_bytes += sum(len(name) + len(value) for name, value in first)
        if (
            len(self._batch) >= _BATCH_KEYS
            or self._batch_elements >= _BATCH_ELEMENTS
            or self._batch_bytes >= _BATCH_BYTES
        ):
            self.flush()

    def flush(self) -> None:
        """Write what is queued."""
        batch, self._batch = self._batch, []
        self._batch_elements = self._batch_bytes = 0
        writes = []
        for content, held in zip(batch, self._held(batch), strict=True):
            outcome = self._judge(content, held, Digest.of(content.type, content.elements))
            if outcome is Loaded.WRITTEN and not self._dry_run:
                writes.append((content, held.version if held else 0))
            else:
                self._report(content.key, outcome)
        for (content, _), is_written in zip(writes, self._keys.write_small(writes), strict=True):
            outcome = Loaded.WRITTEN
            if not is_written:
                outcome = self._judge_refusal(content, Digest.of(content.type, content.elements))
            self._report(content.key, outcome)

    def _held(self, contents: list[Content]) -> list[Held | None]:
        if self._dry_run and not self._keys.exists():  # a dry run creates no bucket
            return [None] * len(contents)
        return self._keys.held([each.key for each in contents])

    def _load_large(self, content: Content) -> Loaded:
        (held,) = self._held([content])
        if self._dry_run or (held and not self._overwrite):
            return self._judge(content, held, Digest.of(content.type, content.elements))
        # The elements can be read only once, so they are uploaded before they can be compared.
        digest, outcome = Digest(content.type), Loaded.DIFFERENT

        def is_wanted() -> bool:
            nonlocal outcome
            outcome = self._judge(content, held, digest)
            return outcome is Loaded.WRITTEN

        passing = content._replace(elements=digest.passing(content.elements))
        if self._keys.write(passing, held.version if held else 0, is_wanted):
            return Loaded.WRITTEN
        return self._judge_refusal(content, digest) if outcome is Loaded.WRITTEN else outcome

    def _judge_refusal(self, content: Content, digest: Digest) -> Loaded:
        """Compare again, because a write that is repeated after a timeout conflicts with itself."""
        (held,) = self._held([content])
        is_same = self._judge(content, held, digest) is Loaded.SAME
        return Loaded.WRITTEN if is_same else Loaded.DIFFERENT

    def _judge(self, content: Content, held: Held | None, digest: Digest) -> Loaded:
        if held is None:
            return Loaded.WRITTEN
        is_same = held.type == content.type and held.digest() == digest
        if is_same and held.expires_at_ms == content.expires_at_ms:
            return Loaded.SAME
        if self._overwrite:
            return Loaded.WRITTEN
        return Loaded.OTHER_EXPIRY if is_same else Loaded.DIFFERENT
