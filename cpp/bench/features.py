"""What each feature costs through each interface: ``./dev bench features [GROUP...]``.

Each group gets three new node processes with the default settings, and runs on a small and on a
large input. Its rows are in `python_features` and `other_features`.
"""

from __future__ import annotations

import argparse
import statistics
import warnings

import dynakv
import other_features
import python_features
from costs import Costs

GROUPS = {each.__name__: each for each in (*python_features.GROUPS, *other_features.GROUPS)}
SIZES = 10, 2000
WORST_COUNT = 5


def main() -> None:
    """Run the chosen groups, and name the worst rows."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("groups", nargs="*", help=", ".join(GROUPS))
    parser.add_argument("--rounds", type=int, default=5)
    arguments = parser.parse_args()
    if unknown := set(arguments.groups) - GROUPS.keys():
        parser.error(f"there is no group {min(unknown)}")
    warnings.simplefilter("ignore", dynakv.UsageWarning)
    found: dict[str, float] = {}
    for name in arguments.groups or GROUPS:
        with dynakv.LocalCluster(3, mode="process", resp=True, http_api=True) as cluster:
            for size in SIZES:
                with cluster.client(timeout=60) as kv:
                    GROUPS[name](Costs(cluster, arguments.rounds, found), kv, size)
    print(f"geometric mean of {len(found)} rows: {statistics.geometric_mean(found.values()):.2f}")
    for name in sorted(found, key=found.__getitem__, reverse=True)[:WORST_COUNT]:
        print(f"{found[name]:6.1f} x  {name}")


if __name__ == "__main__":
    main()
