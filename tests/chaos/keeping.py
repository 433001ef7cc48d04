"""Backups while nodes are killed, stopped and cut off, and a restore at the end."""

from __future__ import annotations

import threading
from dataclasses import dataclass, field

import dynakv

from tests.batches import outcomes_of

FOLDER = "storm"
TIMEOUT_S = 20.0


@dataclass
class KeepingFigures:
    """What became of the backups."""

    made: int = 0
    copies: int = 0
    restored: int = 0
    violations: list[str] = field(default_factory=list)


class StormBackup(threading.Thread):
    """Asks for a backup while faults go on: those nodes make one that can."""

    def __init__(self, cluster: dynakv.LocalCluster) -> None:
        super().__init__(name="backup", daemon=True)
        self._cluster = cluster
        self.directories: list[str] = []

    def run(self) -> None:
        """Ask once."""
        try:
            with self._cluster.client() as client:
                made = outcomes_of(client.admin.backup, FOLDER, timeout=TIMEOUT_S)
        except dynakv.DynakvError:  # nobody could be reached just then
            return
        self.directories = [each for each in made.values() if isinstance(each, str)]


def check_keeping(cluster: dynakv.LocalCluster, storm: StormBackup) -> KeepingFigures:
    """Read what was saved in the storm, and compare a restored cluster with this one."""
    figures = KeepingFigures(made=len(storm.directories))
    for directory in storm.directories:
        figures.copies += dynakv.verify([directory]).copies  # reads all, with its checksums
    with cluster.client() as client:
        made = outcomes_of(client.admin.backup, "end")
        saved = [each for each in made.values() if isinstance(each, str)]
        if len(saved) < len(made):
            figures.violations.append(f"of {len(made)} healed nodes, {len(saved)} made a backup")
        with dynakv.LocalCluster(3, storage="memory") as other, other.client() as restored:
            figures.restored = restored.admin.restore(saved)
            before = {found.key: sorted(found.values) for found in client.scan()}
            after = {found.key: sorted(found.values) for found in restored.scan()}
    if uneven := [key for key in before | after if before.get(key) != after.get(key)]:
        figures.violations.append(
            f"{len(uneven):,} of {len(before):,} keys differ in the restored cluster, such as "
            f"{uneven[0]!r}"
        )
    return figures
