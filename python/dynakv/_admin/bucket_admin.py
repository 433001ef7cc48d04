"""The part of `Admin` that measures and removes the data of buckets."""

from __future__ import annotations

from collections.abc import Callable

from dynakv._admin.bucket_changes import accept_loss
from dynakv._admin.bucket_clears import Clearing, ClearResult
from dynakv._admin.bucket_stats import BucketStats, bucket_stats
from dynakv._admin.recount import RecountReport, recount
from dynakv._admin.user_admin import UserAdmin
from dynakv._common.arguments import Seconds, as_seconds
from dynakv._core import Layout


class BucketAdmin(UserAdmin):
    """The part of `Admin` that measures and removes the data of buckets."""

    def bucket_stats(
        self, bucket: str | None = None, *, timeout: Seconds = 5.0
    ) -> dict[str, BucketStats]:
        """Estimate the size of every bucket that has data or properties, without a scan.

        Each part of the key space is counted at one of its owners, so the result does not depend on
        the number of replicas, on nodes that are down or on a rebalance. It lacks writes that have
        not reached that owner yet.

        Parameters
        ----------
        bucket : str, optional
            Return only this bucket, even if it is empty.
        timeout : float, seconds, or timedelta
            The timeout of each request to the nodes.

        Raises
        ------
        AuthError
            Without the right to read the bucket, or all buckets.

        Examples
        --------
        >>> _ = kv.bucket("tags").put_many({"a": b"1", "b": b"2"}, w="all")
        >>> kv.admin.bucket_stats("tags")["tags"].keys
        2
        """
        return self._run(bucket_stats(self.layout, bucket), timeout)

    def drop_bucket(
        self,
        name: str,
        *,
        force: bool = False,
        timeout: Seconds = 10.0,
        progress: Callable[[int, int], None] | None = None,
    ) -> ClearResult:
        """Permanently remove all keys of a bucket, and its properties.

        The call returns when every member that responds has erased its data. A member that is down
        erases its data when it reconnects. The name can be used again at once. A write that
        overlaps the call takes effect either before or after it. Dropping a bucket that does not
        exist is not an error. Requires the admin right and a majority of the members.

        Parameters
        ----------
        name : str
        force : bool
            Proceed although ``w`` or more members are unreachable. If they are running behind a
            partition, the writes to this bucket that they acknowledge until it heals are lost.
        timeout : float, seconds, or timedelta
            The timeout of each request, and the longest wait without progress.
        progress : callable, optional
            Called with the number of slots erased so far and the total, over all nodes.

        Raises
        ------
        QuorumUnavailable
            If too many members are unreachable; see `force`. Nothing was removed.
        QuorumTimeout
            If a majority of the members did not respond. The drop may still take effect.
        RequestTimeout, CorruptionError
            If the drop took effect, but a node did not finish erasing.
        ConfigError
            If the bucket's ``n`` is part of a change in progress.

        Examples
        --------
        >>> _ = kv.admin.create_bucket("votse", conflict="lww")
        >>> _ = kv.admin.drop_bucket("votse")
        >>> "votse" in kv.admin.buckets()
        False
        """
        return self._clear(Clearing(self.layout, name, drop=True, force=force), timeout, progress)

    def clear_bucket(
        self,
        name: str,
        *,
        force: bool = False,
        timeout: Seconds = 10.0,
        progress: Callable[[int, int], None] | None = None,
    ) -> ClearResult:
        """Permanently remove all keys of a bucket, and keep its properties; see `drop_bucket`.

        Examples
        --------
        >>> _ = kv.bucket("scratch").put("a", b"1")
        >>> _ = kv.admin.clear_bucket("scratch")
        >>> kv.bucket("scratch").get("a").exists
        False
        """
        return self._clear(Clearing(self.layout, name, drop=False, force=force), timeout, progress)

    def accept_loss(self, name: str, *, timeout: Seconds = 10.0) -> Layout:
        """Let a strong bucket resume after a majority of some partitions' owners lost their data.

        Those partitions refuse all requests until this call. They then continue with what their
        owners have left, so acknowledged writes may be gone and transactions may be partial. Other
        partitions, and later losses, are not affected. All owners must be running or have been
        removed. Requires the admin right.

        Raises
        ------
        ConfigError
            If the bucket is not strong.
        """
        return self._run(accept_loss(self.layout, name), timeout)

    def recount(
        self, name: str, *, dry_run: bool = False, timeout: Seconds = 10.0
    ) -> RecountReport:
        """Make the counts of a strong Redis database agree with its data, and report what did not.

        It reads all of the bucket, while other clients go on. A key keeps the elements that it
        holds; missing ones must be restored from a backup. A correction interrupts a running backup
        of the bucket. Requires the right to write it, or to read it for a dry run.

        Parameters
        ----------
        name : str
            A strong single-partition bucket.
        dry_run : bool
            Only report.
        timeout : float, seconds, or timedelta
            The timeout of each request.

        Raises
        ------
        ConfigError
            If the bucket is of another kind.
        StaleError
            If failovers or writes have ended its snapshots repeatedly. It can be run again.

        Examples
        --------
        >>> _ = kv.admin.create_bucket("db7", conflict="strong", single_partition=True)
        >>> kv.admin.recount("db7").agreed
        True
        """
        return self._run(recount(self.layout, name, dry_run=dry_run), timeout)

    def _clear(
        self, clearing: Clearing, timeout: Seconds, progress: Callable[[int, int], None] | None
    ) -> ClearResult:
        limit = as_seconds("timeout", timeout)
        self._run(clearing.begin(), timeout)
        while (result := self._run(clearing.poll(limit), timeout)) is None:
            if progress is not None:
                progress(*clearing.progress)
            self._connection.pause(clearing.interval)
        return result
