"""The part of `Admin` that measures and removes the data of buckets."""

from __future__ import annotations

from dynakv._admin.bucket_stats import BucketStats, bucket_stats
from dynakv._admin.user_admin import UserAdmin
from dynakv._common.arguments import Seconds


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
        VersionMismatch
            If a node runs a release that does not count buckets.

        Examples
        --------
        >>> _ = kv.bucket("tags").put_many({"a": b"1", "b": b"2"}, w="all")
        >>> kv.admin.bucket_stats("tags")["tags"].keys
        2
        """
        return self._run(bucket_stats(self.layout, bucket), timeout)
