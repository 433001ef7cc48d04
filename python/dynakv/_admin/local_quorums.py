"""Warns of layouts in which a datacenter holds one replica, so that a local quorum is one node."""

from __future__ import annotations

from collections import Counter

from dynakv import _core
from dynakv._admin.obstacles import listed
from dynakv._common.names import datacenter_of
from dynakv._core import Layout


def local_quorum_warning(layout: Layout) -> str:
    """Return the causes and remedies, as of the end of any change of n; "" if there are none."""
    sizes = Counter(datacenter_of(member.zone) for member in layout.members)
    buckets = {name: layout.coming_properties(name.encode()) for name in ("", *layout.buckets)}
    # Strong buckets ignore local quorums, and with n=1 every quorum is one node.
    replicas = {
        name: each["n"]
        for name, each in buckets.items()
        if each["conflict"] != "strong" and each["n"] > 1
    }
    if len(sizes) < 2 or not replicas:
        return ""
    needed = 2 * len(sizes)
    remedies = [f"add a node to {name}" for name, size in sorted(sizes.items()) if size == 1]
    if short := [
        repr(name) if name else "the defaults" for name, n in replicas.items() if n < needed
    ]:
        remedies.append(
            f"raise n of {listed(short)} to at least {needed} (dynakv bucket defaults, or dynakv "
            f"bucket set BUCKET, with --n {needed} --r quorum --w quorum)"
            if needed <= _core.replicas_max
            else f"use at most {_core.replicas_max // 2} datacenters"
        )
    if not remedies:
        return ""
    return (
        "a local quorum is a single node where a datacenter holds one replica, so one lost disk "
        f"can lose acknowledged writes; before you use local_quorum, {', and '.join(remedies)}"
    )
