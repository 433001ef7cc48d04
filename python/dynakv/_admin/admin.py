"""Cluster administration: membership, health, placement and buckets."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence

from dynakv import _core
from dynakv._admin.activity import Activity, cluster_activity
from dynakv._admin.backup_admin import BackupAdmin
from dynakv._admin.bucket_admin import BucketAdmin
from dynakv._admin.bucket_changes import (
    check_patience,
    create_bucket,
    newest_layout,
    properties_of,
)
from dynakv._admin.growth import change_properties, raise_n
from dynakv._admin.index_admin import IndexAdmin
from dynakv._admin.member_changes import (
    begin_change,
    database_shares,
    give_up_move,
    missing_moves,
    plan_change,
)
from dynakv._admin.merkle import Asking, Result, SlotComparison, compare_slot, uneven_slots
from dynakv._admin.obstacles import STALL_TIMEOUT_S, obstacles
from dynakv._admin.plan import Newcomer, Plan
from dynakv._admin.reclaim import chosen_members, reclaim_space
from dynakv._admin.tombstones import TombstoneReport, stored_name, tombstone_report
from dynakv._admin.verdict import Statuses
from dynakv._backup.stored import OnProgress, no_progress
from dynakv._common.arguments import Key, Seconds, as_seconds, encode_key
from dynakv._common.exceptions import DynakvError, RequestTimeout
from dynakv._core import Layout
from dynakv._data.requests import BucketProperties
from dynakv._server.status import NodeStatus, Placement, members_near, node_statuses, placement

_MOVE_POLL_S = 0.2


class Admin(BackupAdmin, BucketAdmin, IndexAdmin):
    """The administrative API for membership, buckets, users and health; use ``client.admin``."""

    def status(self, *, timeout: Seconds = 1.0) -> list[NodeStatus]:
        """Return the status of every member.

        Parameters
        ----------
        timeout : float, seconds, or timedelta
            A member that does not respond within this time is reported as down.

        Examples
        --------
        >>> [status.state for status in kv.admin.status()]
        ['up', 'up', 'up']
        """
        layout = self.layout()
        return Statuses(self._ask(layout, layout.members, timeout))

    def activity(self, *, timeout: Seconds = 1.0) -> Activity:
        """Return the strong databases and the hot keys, of the buckets that this user may read.

        Examples
        --------
        >>> kv.admin.activity().databases
        ()
        """
        return self._run(cluster_activity(self.layout), timeout)

    def buckets(self, *, timeout: Seconds = 1.0) -> dict[str, BucketProperties]:
        """Return the buckets that have explicit properties, according to the latest layout.

        Examples
        --------
        >>> _ = kv.admin.set_bucket("polls", r="all")
        >>> kv.admin.buckets()["polls"].r
        'all'
        """
        return properties_of(self._run(newest_layout(self.layout), timeout))

    def create_bucket(
        self, name: str, *, exist_ok: bool = False, timeout: Seconds = 10.0, **properties: str | int
    ) -> Layout:
        """Create a bucket with explicit properties in the running cluster.

        A bucket without explicit properties uses the defaults (`set_defaults`). The ``conflict``
        policy can be set only while the bucket is empty, so do not write to the bucket until this
        call returns.

        Parameters
        ----------
        name : str
        exist_ok : bool
            Succeed if the bucket exists and has the given properties. Those that the call does not
            name are not compared. A bucket that exists needs no admin right.
        timeout : float, seconds, or timedelta
            The timeout of each request to the nodes.
        **properties
            The `BucketProperties` that differ from the defaults, such as ``conflict="lww"`` or
            ``w="all"``.

        Returns
        -------
        Layout
            The new layout. In-flight requests are restarted under it.

        Raises
        ------
        ConfigError
            If the bucket already exists (with `exist_ok`: with other properties), has keys under a
            different ``conflict`` policy, or the properties are invalid for this cluster.
        QuorumTimeout
            If a majority of the members did not respond. The change may still take effect.
        NoNodesAvailable, RequestTimeout
            If a member is down when every member must confirm that the bucket is empty.

        Examples
        --------
        >>> kv.admin.create_bucket("likes", conflict="lww").properties(b"likes")["conflict"]
        'lww'
        """
        return self._run(create_bucket(self.layout, name, properties, exist_ok=exist_ok), timeout)

    def set_bucket(
        self, name: str, *, force: bool = False, timeout: Seconds = 10.0, **properties: str | int
    ) -> Layout:
        """Change a bucket's n, r, w, sloppy, read_repair or feed; see `create_bucket`.

        If reads are guaranteed to see every acknowledged write, the guarantee holds throughout the
        change. A change that could break it is rejected, and the error lists the steps in which to
        make it safely. A change that lowers ``r`` or ``w`` waits, up to `timeout`, until every
        member knows the other quorum and the owners hold the earlier writes; it then raises
        `QuorumUnavailable`, which names the member.

        When ``n`` increases, the new replicas copy the bucket's keys first and serve reads once all
        of them are complete. When it decreases, the remaining replicas copy what they lack, and the
        surplus ones are dropped. Requests are served throughout. `moves_left` reports the remaining
        work, and `give_up` cancels the change while ``kv.layout.stage`` is ``"moving"``. If the
        further replicas would not fit on the disks, the change needs ``force=True``.

        Examples
        --------
        >>> kv.admin.set_bucket("polls", w="all").properties(b"polls")["w"]
        'all'
        >>> kv.admin.set_bucket("polls", n=2).coming_properties(b"polls")["n"]
        2
        >>> cluster.wait_until("rebalanced")
        """
        return self._run(change_properties(self.layout, name, properties, force=force), timeout)

    def set_defaults(
        self, *, force: bool = False, timeout: Seconds = 10.0, **properties: str | int
    ) -> Layout:
        """Change the properties of all buckets without explicit properties; see `set_bucket`.

        Examples
        --------
        >>> kv.admin.set_defaults(read_repair="blocking").properties(b"any")["read_repair"]
        'blocking'
        """
        return self._run(change_properties(self.layout, None, properties, force=force), timeout)

    def plan(
        self,
        *,
        join: Iterable[Newcomer] = (),
        leave: Iterable[str] = (),
        replace: Mapping[str, Newcomer] | None = None,
        capacity: Mapping[str, float] | None = None,
        zone: Mapping[str, str] | None = None,
        dead: Iterable[str] = (),
        n: int | None = None,
        timeout: Seconds = 1.0,
    ) -> Plan:
        """Plan a membership change and report the data it would move; see `dynakv.plan`.

        Joining nodes must already be running and in contact with the cluster: start them with
        ``NodeConfig(contact_points=...)`` or `LocalCluster.add_node`. They keep the zone and
        capacity they were started with.

        Raises
        ------
        ConfigError
            If a joining node has not contacted the cluster, a name is unknown or already in use, or
            too few nodes would remain for a bucket's ``n``.

        Examples
        --------
        >>> kv.admin.plan(capacity={"n0": 2})
        <Plan from 3 to 3 members: ... slot replicas to move>
        """
        layout = self._run(newest_layout(self.layout), timeout)
        statuses = self.status(timeout=timeout)
        return plan_change(
            layout,
            statuses,
            self._run(database_shares(layout, statuses), timeout),
            join=join,
            leave=leave,
            replace=replace,
            capacity=capacity,
            zone=zone,
            dead=dead,
            n=n,
        )

    def commit(self, planned: Plan, *, force: bool = False, timeout: Seconds = 10.0) -> Layout:
        """Start a planned membership change. The nodes complete it in the background.

        Requests are served throughout. The new owners copy their slots first and serve reads once
        all of them are complete. The previous owners then hand over any remaining data and delete
        it. A leaving node shuts down once it holds no data. ``kv.layout.stage`` shows the progress.

        The slots of members declared dead are reassigned immediately, and the new owners restore
        the replication factor by copying from the surviving replicas (`NodeStatus.recovering`).
        Dead members can be removed at any stage of another change, which may cancel that change
        (`Plan.cancels_change`).

        If the plan raises N, this call waits for the join, and then raises N bucket by bucket.

        Parameters
        ----------
        planned : Plan
        force : bool
            Required if the dead members hold the last replica of some slots (`Plan.data_loss`), or
            if another change does not fit on the disks (`Plan.disk_use`). Also required if half or
            more of the members are declared dead: if one of them is still running, the cluster
            splits permanently in two (split brain).

        Returns
        -------
        Layout
            The layout in which the change starts.

        Raises
        ------
        ConfigError
            If another change is in progress, a member declared dead responds, or the change needs
            `force` or an ``n``. Nothing was changed.
        QuorumTimeout
            If a majority of the members did not respond. The change may still take effect.

        Examples
        --------
        >>> kv.admin.commit(kv.admin.plan(zone={"n0": "dc1/r2"})).stage
        'moving'
        >>> cluster.wait_until("rebalanced")
        """
        layout = self._run(begin_change(self.layout, planned, force=force), timeout)
        return self._raise_n(planned, timeout, no_progress) if planned._raises_n else layout

    def _raise_n(self, planned: Plan, timeout: Seconds, on_progress: OnProgress) -> Layout:
        def await_moves() -> None:
            unhindered_at = self._connection.now()
            while self.moves_left():
                on_progress("moving", 0, None)
                if not (causes := obstacles(self.layout(), self.status())):
                    unhindered_at = self._connection.now()
                elif self._connection.now() - unhindered_at > STALL_TIMEOUT_S:
                    raise RequestTimeout(f"the change is stuck: {'; '.join(causes)}")
                self._connection.pause(_MOVE_POLL_S)

        return raise_n(planned, self.layout, lambda steps: self._run(steps, timeout), await_moves)

    def give_up(self, *, timeout: Seconds = 10.0) -> Layout:
        """Cancel the change in progress and keep the previous owners.

        Raises
        ------
        ConfigError
            If no change is in progress, or reads have already switched to the new owners.
        QuorumTimeout
            If a majority of the members did not respond.
        """
        return self._run(give_up_move(self.layout), timeout)

    def moves_left(self, *, timeout: Seconds = 1.0) -> list[str]:
        """Return the work that remains until every slot is on its assigned owners.

        Returns
        -------
        list[str]
            A description of each node's pending work; empty when rebalancing is complete. If a node
            is down, partitioned or out of disk space, the last entries say so and name the
            remedies.

        Examples
        --------
        >>> kv.admin.moves_left()
        []
        """
        begun = self._connection.now()
        while True:
            statuses = self.status(timeout=timeout)
            layout = self.layout()
            if all(status.layout_version <= layout.version for status in statuses):
                return missing_moves(layout, statuses)
            check_patience(self._connection.now() - begun)

    def reclaim_space(
        self,
        nodes: str | Iterable[str] | None = None,
        *,
        timeout: Seconds = 86_400.0,
        on_progress: OnProgress | None = None,
    ) -> dict[str, int | DynakvError]:
        """Have nodes free the disk space of deleted and replaced data now, and wait for them.

        Nodes do this by themselves once such data exceeds 15 % of the live data. It rewrites all of
        a node's files, in small steps. Requests continue meanwhile.

        Parameters
        ----------
        nodes : str or iterable of str, optional
            The names of members. Default: all.
        timeout : float, seconds, or timedelta
            How long to wait. The nodes finish in any case.
        on_progress : callable, optional
            Called now and then with "reclaiming", the percentage done, and 100.

        Returns
        -------
        dict
            For each node, the number of bytes freed, or its error.

        Examples
        --------
        >>> sorted(kv.admin.reclaim_space())
        ['n0', 'n1', 'n2']
        """
        members = chosen_members(self.layout().members, nodes)
        limit = as_seconds("timeout", timeout)
        return reclaim_space(self._connection, members, limit, on_progress or no_progress)

    def where(self, key: Key, *, bucket: str = "default", timeout: Seconds = 1.0) -> Placement:
        """Return a key's owners and fallback nodes, with their status.

        Examples
        --------
        >>> len(kv.admin.where("cart:42").owners)
        3
        """
        encoded = encode_key(key)
        layout = self.layout()
        members = members_near(layout, encoded, bucket)
        return placement(layout, encoded, bucket, self._ask(layout, members, timeout))

    def explain_tombstone(
        self,
        key: Key,
        *,
        bucket: str = "default",
        timeout: Seconds = 1.0,
        collection: Key | None = None,
    ) -> TombstoneReport:
        """Report which members hold a deleted key's tombstone, and what blocks its removal.

        For an item, `collection` is its partition key and `key` its sort key.

        Examples
        --------
        >>> _ = kv.put("cart:7", b"milk")
        >>> report = kv.admin.explain_tombstone("cart:7")
        >>> "it has a value" in {why for node, why in report.reasons}
        True
        """
        encoded = encode_key(key)
        layout = self.layout()
        limit = as_seconds("timeout", timeout)
        ids = [member.id for member in layout.members]
        keyspace, stored_key = stored_name(bucket, collection, encoded)
        keyspace, stored_key = layout._stored_name(stored_key, keyspace)
        batch = self._connection.native.status(ids, keyspace, stored_key, limit, 0)
        batch.wait()
        said = zip(layout.members, batch.take_statuses(), strict=True)
        return tombstone_report(layout, encoded, bucket, said)

    def merkle(
        self,
        slot: int,
        *,
        nodes: Sequence[str] = (),
        bucket: str = "default",
        limit: int = 1000,
        timeout: Seconds = 1.0,
    ) -> SlotComparison:
        """Compare the Merkle trees of a slot's owners and list the keys that differ.

        Only data that all compared nodes own is included, so a bucket with fewer replicas may be
        left out. An in-flight write can appear as a difference. This call repairs nothing;
        anti-entropy does that in the background.

        Parameters
        ----------
        slot : int
            The slot to compare. ``layout.slot(key)`` returns the slot of a key.
        nodes : sequence of str
            The owners to compare. Default: all of them.
        bucket : str
            The bucket whose replication factor determines the owners.
        limit : int
            The maximum number of keys to list.
        timeout : float, seconds, or timedelta
            The timeout of each request to the nodes.

        Raises
        ------
        NoNodesAvailable, RequestTimeout
            If a node is down, or is still building its Merkle trees after a start.
        ConfigError
            If the nodes have no Merkle trees (``anti_entropy=False``) or do not own the slot.

        Examples
        --------
        >>> _ = kv.put("cart:42", b"milk", w="all")
        >>> kv.admin.merkle(kv.layout.slot(b"cart:42")).equal
        True
        """
        return self._compare(compare_slot(self.layout(), slot, nodes, bucket, limit), timeout)

    def uneven_slots(self, one: str, other: str, *, timeout: Seconds = 1.0) -> tuple[int, ...]:
        """Return the slots that both nodes own and in which their data differs; see `merkle`.

        Examples
        --------
        >>> len(kv.admin.uneven_slots("n0", "n1")) < 16384
        True
        """
        return self._compare(uneven_slots(self.layout(), one, other), timeout)

    def _compare(self, asking: Asking[Result], timeout: Seconds) -> Result:
        limit = as_seconds("timeout", timeout)
        try:
            questions = next(asking)
            while True:
                batch = self._connection.native.ranges(questions, limit, 0)
                batch.wait()
                questions = asking.send(batch.take_ranges())
        except StopIteration as end:
            result: Result = end.value
            return result

    def _ask(
        self, layout: Layout, members: Iterable[_core.Member], timeout: Seconds
    ) -> list[NodeStatus]:
        asked = list(members)
        limit = as_seconds("timeout", timeout)
        batch = self._connection.native.status([member.id for member in asked], b"", b"", limit, 0)
        batch.wait()
        return node_statuses(asked, batch.take_statuses())
