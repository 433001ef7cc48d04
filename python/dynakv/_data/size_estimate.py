"""Sizes batches of reads so that their answers fit a budget of memory."""

from __future__ import annotations

BATCH_BYTES = 1 << 20


class SizeEstimate:
    """The mean size of the values in a bucket, from the keys read so far.

    The size of an answer is not known in advance. If keys are read in the order of a hash, those
    read so far are a random sample. Batches begin with one key, and grow with that sample.

    Examples
    --------
    >>> sizes = SizeEstimate()
    >>> sizes.add(keys=999, size=99_900)
    >>> SizeEstimate().keys_per_batch, sizes.keys_per_batch
    (1, 477)
    """

    def __init__(self) -> None:
        self._keys, self._bytes = 1, 2 * BATCH_BYTES

    def add(self, keys: int, size: int) -> None:
        self._keys += keys
        self._bytes += size

    @property
    def bytes_per_key(self) -> int:
        return self._bytes // self._keys + 1

    @property
    def keys_per_batch(self) -> int:
        return max(1, BATCH_BYTES // self.bytes_per_key)
