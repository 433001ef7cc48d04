"""Notes that two devices edit offline and merge when they reconnect.

    python examples/offline_notes.py

Each device stores the last version of a note that it read, together with its causal *context*. When
it is back online, it writes with that context. The write replaces only what the device had seen; a
concurrent write from the other device remains as a sibling until a client merges the two.
"""

from __future__ import annotations

import json
from dataclasses import dataclass
from pathlib import Path

import dynakv
from dynakv.resolvers import union


@dataclass
class Note:
    """A device's local version of a note."""

    lines: list[str]
    context: dynakv.Context | None = None
    is_changed: bool = False


class Device:
    """Notes in a local file that can be synchronised with a cluster."""

    def __init__(self, file: Path) -> None:
        self._file = file
        self.notes: dict[str, Note] = {}
        if file.exists():
            for title, (lines, token, is_changed) in json.loads(file.read_text()).items():
                context = dynakv.Context.from_bytes(bytes.fromhex(token)) if token else None
                self.notes[title] = Note(lines, context, is_changed)

    def write(self, title: str, line: str) -> None:
        """Add a line to the local note; this works offline."""
        note = self.notes.setdefault(title, Note([]))
        note.lines.append(line)
        note.is_changed = True
        self._save()

    # In an older session, a put without a context would replace what a failed sync has read.
    @dynakv.session_scope()
    def sync(self, kv: dynakv.Client) -> None:
        """Upload the local changes, then download all notes and merge their siblings."""
        shared = kv.bucket("notes", codec=dynakv.json_codec, resolver=union)
        for title, note in self.notes.items():
            if note.is_changed:
                shared.put(title, note.lines, context=note.context)
        for found in shared.scan():
            if found.in_conflict:
                merged = found.resolve()
                shared.put(found.key, merged.value, context=merged.context)
                found = shared.get(found.key)
            self.notes[found.key.decode()] = Note(found.resolve().value, found.context)
        self._save()

    def _save(self) -> None:
        stored = {
            title: (note.lines, bytes(note.context).hex() if note.context else "", note.is_changed)
            for title, note in self.notes.items()
        }
        self._file.write_text(json.dumps(stored))


def main(folder: Path) -> list[str]:
    """Edit one note on a phone and a laptop, and return the merged lines."""
    with dynakv.LocalCluster(nodes=3) as cluster:
        phone, laptop = Device(folder / "phone.json"), Device(folder / "laptop.json")
        phone.write("shopping", "milk")
        phone.sync(cluster.client())
        laptop.sync(cluster.client())
        phone.write("shopping", "eggs")  # both are offline now
        laptop.write("shopping", "tea")
        for device in (phone, laptop, phone):
            device.sync(cluster.client())
        assert phone.notes["shopping"].lines == laptop.notes["shopping"].lines
        return phone.notes["shopping"].lines


if __name__ == "__main__":
    import tempfile

    with tempfile.TemporaryDirectory() as folder:
        print(main(Path(folder)))
