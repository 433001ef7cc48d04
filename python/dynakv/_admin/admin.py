"""Looking at a cluster, and changing it: members, health, placement, buckets."""

from __future__ import annotations

import os
import time
from collections.abc import Callable, Iterable, Mapping, Sequence

from dynakv import _core
from dynakv._admin.backup import Restoring, make_backup
from dynakv._admin.bucket_changes import (
    change_bucket,
    check_patience,
    newest_layout,
    properties_of,
)
from dynakv._admin.member_changes import (
    begin_change,
    give_up_move,
    missing_moves,
    plan_change,
)
from dynakv._admin.merkle import Asking, Result, SlotComparison, compare_slot, uneven_slots
from dynakv._admin.plan import Newcomer, Plan
from dynakv._admin.tombstones import TombstoneReport, tombstone_report
from dynakv._admin.user_admin import UserAdmin
from dynakv._common.arguments import Key, Seconds, as_seconds, bucket_name, encode_key
from dynakv._common.exceptions import DynakvError
from dynakv._core import Layout
from dynakv._data.requests import BucketProperties
from dynakv._server.config import BucketChanges
from dynakv._server.status import NodeStatus, Placement, members_near, node_status, placement
from dynakv._server.status import (
    PeerStatus as PeerStatus,  # pickles of release 8691680 name it here
)


class Admin(UserAdmin):
    """Members, users, health and placement, seen through a client; ``client.admin`` is one."""

    def status(self, *, timeout: Seconds = 1.0) -> list[NodeStatus]:
        """Ask each member how it is.

        Parameters
        ----------
        timeout : float, seconds, or timedelta
            After it, a silent member counts as down.

        Examples
        --------
        >>> [status.state for status in kv.admin.status()]
        ['up', 'up', 'up']
        """
        layout = self.layout()
        return self._ask(layout, layout.members, timeout)

    def buckets(self, *, timeout: Seconds = 1.0) -> dict[str, BucketProperties]:
        """Return the buckets that have properties of their own, by the newest layout.

        Examples
        --------
        >>> _ = kv.admin.set_bucket("polls", r="all")
        >>> kv.admin.buckets()["polls"].r
        'all'
        """
        return properties_of(self._run(newest_layout(self.layout), timeout))

    def create_bucket(
        self, name: str, *, timeout: Seconds = 10.0, **properties: str | int
    ) -> Layout:
        """Give a bucket properties of its own, in the running cluster.

        Without them it has the defaults (`set_defaults`). Its ``conflict`` can be chosen
        only now, while it has no keys: write to it when this has returned.

        Parameters
        ----------
        name : str
        timeout : float, seconds, or timedelta
            For each question to the nodes.
        **properties
            Those of `BucketProperties` that are to differ: ``conflict="lww"``, ``w="all"``.

        Returns
        -------
        Layout
            The one that the cluster goes on under. Requests that are under way begin again.

        Raises
        ------
        ConfigError
            The bucket exists, or has keys and another ``conflict``, or the properties do not fit
            the cluster.
        QuorumTimeout
            A majority of the nodes must agree, and too few answered. The change may still come.
        NoNodesAvailable, RequestTimeout
            Each node must say that it has no keys of the bucket, and one is down.

        Examples
        --------
        >>> kv.admin.create_bucket("likes", conflict="lww").properties(b"likes")["conflict"]
        'lww'
        """
        return self._change(name, properties, timeout, is_new=True)

    def set_bucket(self, name: str, *, timeout: Seconds = 10.0, **properties: str | int) -> Layout:
        """Change n, r, w, sloppy or read_repair of a bucket; see `create_bucket`.

        Reads that meet every acknowledged write go on to do so. Where a change could break that,
        the error says in which steps to make it.

        With a larger ``n``, more owners copy the bucket's keys first, and are read when all of them
        are complete; with a smaller one, some let go. Requests go on meanwhile. `moves_left` says
        what is waited for, and `give_up` ends it while ``kv.layout.stage`` is ``"moving"``.

        Examples
        --------
        >>> kv.admin.set_bucket("polls", w="all").properties(b"polls")["w"]
        'all'
        >>> kv.admin.set_bucket("polls", n=2).coming_properties(b"polls")["n"]
        2
        >>> cluster.wait_until("rebalanced")
        """
        return self._change(name, properties, timeout, is_new=False)

    def set_defaults(self, *, timeout: Seconds = 10.0, **properties: str | int) -> Layout:
        """Change the properties of all buckets that have none of their own; see `set_bucket`.

        Examples
        --------
        >>> kv.admin.set_defaults(read_repair="blocking").properties(b"any")["read_repair"]
        'blocking'
        """
        return self._change(None, properties, timeout, is_new=False)

    def plan(
        self,
        *,
        join: Iterable[Newcomer] = (),
        leave: Iterable[str] = (),
        replace: Mapping[str, Newcomer] | None = None,
        capacity: Mapping[str, float] | None = None,
        zone: Mapping[str, str] | None = None,
        dead: Iterable[str] = (),
        timeout: Seconds = 1.0,
    ) -> Plan:
        """Plan a change of the members, and say what it would move; see `dynakv.plan`.

        Newcomers must run and know the cluster: ``NodeConfig(contact_points=...)``, or
        `LocalCluster.add_node`. Their zone and capacity are those that they were started with.

        Raises
        ------
        ConfigError
            No such node has come to the cluster, or a name is unknown or taken, or too few nodes
            would be left for a bucket's ``n``.

        Examples
        --------
        >>> kv.admin.plan(capacity={"n0": 2})
        <Plan from 3 to 3 members: ... copies of slots move>
        """
        layout = self._run(newest_layout(self.layout), timeout)
        return plan_change(
            layout,
            self.status(timeout=timeout),
            join=join,
            leave=leave,
            replace=replace,
            capacity=capacity,
            zone=zone,
            dead=dead,
        )

    def commit(self, planned: Plan, *, force: bool = False, timeout: Seconds = 10.0) -> Layout:
        """Begin to move slots as planned. The nodes do the rest by themselves.

        Requests go on. The coming owners copy first, and are read when all of them are complete.
        Then those before give away what is left, and erase it. A node that leaves ends by itself
        when it holds nothing any more. ``kv.layout.stage`` says how far it is.

        The places of nodes that are called dead go to others at once. Those copy what is missing
        (`NodeStatus.recovering`), and so each slot soon has all its copies again. This works at
        any stage of another change, which may be given up for it (`Plan.cancels_change`).

        Parameters
        ----------
        planned : Plan
        force : bool
            Needed when half of the members or more are called dead, because no majority can agree
            then. If one of them still runs somewhere, there are two clusters from then on.

        Returns
        -------
        Layout
            The one in which the move begins.

        Raises
        ------
        ConfigError
            Slots are on the move already, or a node that is called dead answers.
        QuorumTimeout
            A majority of the nodes must agree, and too few answered. The move may still come.

        Warns
        -----
        DataLossWarning
            The dead nodes held the last replica of some slots; see `Plan.data_loss`.

        Examples
        --------
        >>> kv.admin.commit(kv.admin.plan(zone={"n0": "dc1/r2"})).stage
        'moving'
        >>> cluster.wait_until("rebalanced")
        """
        return self._run(begin_change(self.layout, planned, force=force), timeout)

    def give_up(self, *, timeout: Seconds = 10.0) -> Layout:
        """Give up the move that is under way: the owners stay who they were.

        Raises
        ------
        ConfigError
            No slots are on the move, or the new owners are read already.
        QuorumTimeout
            A majority of the nodes must agree, and too few answered.
        """
        return self._run(give_up_move(self.layout), timeout)

    def moves_left(self, *, timeout: Seconds = 1.0) -> list[str]:
        """Ask the members what keeps slots from being where the layout wants them.

        Returns
        -------
        list[str]
            What is waited for, node by node; empty when all slots are where they belong. If a node
            is down, cut off or out of disk space, the last entries say so and name the remedies.

        Examples
        --------
        >>> kv.admin.moves_left()
        []
        """
        begun = time.monotonic()
        while True:
            statuses = self.status(timeout=timeout)
            layout = self.layout()
            if all(status.layout_version <= layout.version for status in statuses):
                return missing_moves(layout, statuses)
            check_patience(begun)

    def where(self, key: Key, *, bucket: str = "default", timeout: Seconds = 1.0) -> Placement:
        """Return the nodes that hold a key, and how they are.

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
        self, key: Key, *, bucket: str = "default", timeout: Seconds = 1.0
    ) -> TombstoneReport:
        """Ask each member what it has of a deleted key: who keeps its tombstone from going?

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
        batch = self._connection.native.status(ids, bucket_name(bucket), encoded, limit, 0)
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
        """Compare the Merkle trees of a slot's owners, and name the keys that differ.

        Only what all of them own counts: a bucket with fewer copies may not be in it. A write on
        its way looks like a difference. Nothing is repaired by this; owners do that by themselves.

        Parameters
        ----------
        slot : int
            ``layout.slot(key)`` is that of a key.
        nodes : sequence of str
            Compares only these owners.
        bucket : str
            Whose owners; they depend on the bucket's N.
        limit : int
            Names so many keys at most.
        timeout : float, seconds, or timedelta
            For each question.

        Raises
        ------
        NoNodesAvailable, RequestTimeout
            A node is down, or has just been started and still reads its trees.
        ConfigError
            The nodes have no trees (``anti_entropy=False``), or do not own the slot.

        Examples
        --------
        >>> _ = kv.put("cart:42", b"milk", w="all")
        >>> kv.admin.merkle(kv.layout.slot(b"cart:42")).equal
        True
        """
        return self._compare(compare_slot(self.layout(), slot, nodes, bucket, limit), timeout)

    def uneven_slots(self, one: str, other: str, *, timeout: Seconds = 1.0) -> tuple[int, ...]:
        """Return the slots in which two nodes differ, of those that both own; see `merkle`.

        Examples
        --------
        >>> len(kv.admin.uneven_slots("n0", "n1")) < 16384
        True
        """
        return self._compare(uneven_slots(self.layout(), one, other), timeout)

    def backup(
        self, name: str | None = None, *, timeout: Seconds = 600.0
    ) -> dict[str, str | DynakvError]:
        """Have every node make a backup of what it holds, at about the same moment.

        Nodes go on meanwhile. A backup shares the files that do not change with its node, so it
        takes hardly any room at first. Copy it to another machine: only that outlives the disk.

        Parameters
        ----------
        name : str, optional
            Of the folder that each node makes for it. Default: date and time.

        Returns
        -------
        dict
            For each member the directory on its machine, or its error. As long as fewer than W
            nodes failed, everything that was acknowledged is in the others' backups.

        Examples
        --------
        >>> import tempfile
        >>> with tempfile.TemporaryDirectory() as folder:
        ...     with dynakv.LocalCluster(3, data_dir=folder) as old:
        ...         _ = old.client().put("cart:42", b"milk")
        ...         made = old.client().admin.backup()
        ...     kv.admin.restore(made.values())
        1
        >>> kv.get("cart:42").value
        b'milk'
        """
        members = self.layout().members
        return make_backup(self._connection.native, members, name, as_seconds("timeout", timeout))

    def restore(
        self,
        backups: Iterable[str | os.PathLike[str]],
        *,
        timeout: Seconds = 10.0,
        progress: Callable[[int], None] | None = None,
    ) -> int:
        """Join the backups of a cluster into this one, whatever its members are.

        Values come with their siblings and contexts. What this cluster has is kept: a key that was
        changed since the backup stays as it is, and one that was deleted since stays deleted, for
        as long as the cluster remembers that. To do it again, after an interruption for example,
        changes nothing that is there already. Buckets get the properties that they had, unless
        they have some of their own.

        Parameters
        ----------
        backups : iterable of str or path
            Directories that `backup` made, or data directories of stopped nodes, of all nodes of
            that cluster. They are only read.
        timeout : float, seconds, or timedelta
            For each write.
        progress : callable, optional
            Is told now and then how many keys were written.

        Returns
        -------
        int
            The number of keys.

        Raises
        ------
        ConfigError
            A directory is no backup, or two are of different clusters.
        """
        restoring = Restoring(backups)
        own = self.buckets()
        for name, properties in restoring.buckets(self.layout()).items():
            if name not in own:
                self._change(name, properties, timeout, is_new=True)
        return restoring.run(self._connection.native, as_seconds("timeout", timeout), progress)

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

    def _change(
        self, name: str | None, properties: BucketChanges, timeout: Seconds, *, is_new: bool
    ) -> Layout:
        return self._run(change_bucket(self.layout, name, properties, is_new=is_new), timeout)

    def _ask(
        self, layout: Layout, members: Iterable[_core.Member], timeout: Seconds
    ) -> list[NodeStatus]:
        asked = list(members)
        limit = as_seconds("timeout", timeout)
        batch = self._connection.native.status([member.id for member in asked], b"", b"", limit, 0)
        batch.wait()
        outcomes = batch.take_statuses()
        return [node_status(m, outcome) for m, outcome in zip(asked, outcomes, strict=True)]
