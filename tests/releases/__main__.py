"""Records the installed DynaKV as a release: ``python -m tests.releases NAME``."""

from __future__ import annotations

import argparse
import json
import tarfile
import tempfile
from pathlib import Path

from tests.releases import DATA_FILE, FOLDER, INTERFACE_FILE, anonymous, data, interface


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("name", help="of the release; its commit")
    target = FOLDER / parser.parse_args().name
    if target.exists():
        parser.error(f"{target} exists; the snapshot of a release never changes")
    entries = sorted(interface.snapshot().items())
    lines = [f"{json.dumps(name)}: {json.dumps(facts)}" for name, facts in entries]
    with tempfile.TemporaryDirectory() as folder:
        data.write(Path(folder))
        target.mkdir()
        with tarfile.open(target / DATA_FILE, "w:xz") as archive:
            for path in sorted(Path(folder).iterdir()):
                archive.add(path, path.name, filter=anonymous)
    (target / INTERFACE_FILE).write_text("{\n" + ",\n".join(lines) + "\n}\n")
    print(f"recorded {target}")


main()
