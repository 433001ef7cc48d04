"""The part of `Admin` that creates and drops indexes."""

from __future__ import annotations

from collections.abc import Callable

from dynakv._admin.index_changes import IndexBuild, indexes_of, set_index
from dynakv._admin.user_admin import UserAdmin
from dynakv._common.arguments import Seconds, as_seconds


class IndexAdmin(UserAdmin):
    """The part of `Admin` that creates and drops indexes."""

    def create_index(
        self,
        bucket: str,
        index: str,
        *,
        wait: bool = True,
        timeout: Seconds = 10.0,
        progress: Callable[[int, int], None] | None = None,
    ) -> None:
        """Index fields of a bucket's JSON values for `Bucket.find`, unless that index exists.

        The nodes index the present records in the background, while the bucket stays in use. A
        bucket without explicit properties gets the defaults as its own, so create it first if it
        needs another ``conflict`` policy. A new index requires the admin right.

        Parameters
        ----------
        bucket : str
        index : str
            Up to four fields, such as ``"customer,placed:time"``. A field is a name or a path such
            as ``address.city``, and ``a|b`` accepts either name. ``:time`` or ``:decimal`` behind
            it compares its texts as times or numbers. A backslash escapes punctuation.
        wait : bool
            Return only when queries succeed.
        timeout : float, seconds, or timedelta
            The timeout of each request, and the longest wait without progress.
        progress : callable, optional
            Called with the number of slots built so far and the total, over all nodes.

        Raises
        ------
        ConfigError
            If the definition is invalid, or the bucket is a ``crdt`` or single-partition bucket.
        QuorumUnavailable
            If the index was created, but too few nodes can build it.

        Warns
        -----
        UsageWarning
            If none of the bucket's first values has the first field.

        Examples
        --------
        >>> kv.admin.create_index("towns", "country,population")
        >>> kv.admin.indexes("towns")
        ['country,population']
        >>> kv.admin.drop_index("towns", "country,population")
        True
        """
        build = IndexBuild(self.layout, bucket, index, wait=wait)
        self._run(build.begin(), timeout)
        while not self._run(build.poll(as_seconds("timeout", timeout)), timeout):
            if progress is not None:
                progress(*build.progress)
            self._connection.pause(build.interval)

    def drop_index(self, bucket: str, index: str, *, timeout: Seconds = 10.0) -> bool:
        """Remove an index, and return whether it existed. The nodes erase it in the background."""
        return self._run(set_index(self.layout, bucket, index, exists=False), timeout)

    def indexes(self, bucket: str, *, timeout: Seconds = 1.0) -> list[str]:
        """Return the indexes of a bucket, according to the latest layout."""
        return self._run(indexes_of(self.layout, bucket), timeout)
