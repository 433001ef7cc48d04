"""How many replicas a backup and a restore must read."""

from __future__ import annotations

from dynakv._backup.format import Properties


def replicas_of(properties: Properties, quorum: str) -> int:
    """Return the fewest replicas that satisfy a bucket's "r" or "w".

    Examples
    --------
    >>> [replicas_of({"n": 6, "w": w}, "w") for w in ("1", "local_quorum", "quorum", "all")]
    [1, 2, 4, 6]
    """
    n, size = int(properties["n"]), str(properties[quorum])
    if size.isdecimal():
        return int(size)
    # The quorums by datacenter depend on the placement; three replicas in each are usual.
    return {"all": n, "quorum": n // 2 + 1}.get(size, min(2, n // 2 + 1))


def overlapping_r(properties: Properties) -> int:
    """Return the R with which a read meets every acknowledged write."""
    n = int(properties["n"])
    if properties["w"] in ("local_quorum", "each_quorum"):
        return n // 2 + 1  # a larger one would need every datacenter
    return n - replicas_of(properties, "w") + 1


def raised_r(properties: Properties) -> int | None:
    """Return the R of a backup if the bucket's own is too small for one.

    It is at most a majority, so that a bucket with W=1 can be saved while a node is down.
    """
    if not str(properties["r"]).isdecimal():
        return None
    needed = min(overlapping_r(properties), int(properties["n"]) // 2 + 1)
    return needed if needed > replicas_of(properties, "r") else None
