"""What each release promises to later ones: its public interface, and the data that it stored.

``./dev snapshot REF`` runs this package with the Python of that release, and writes the result to
``tests/py/formats/``. So the code that records must work with every release.
"""

import tarfile
from pathlib import Path

FOLDER = Path(__file__).resolve().parents[1] / "py" / "formats"
INTERFACE_FILE = "interface.json"
DATA_FILE = "data.tar.xz"


def anonymous(entry: tarfile.TarInfo) -> tarfile.TarInfo:
    entry.uid = entry.gid = 0
    entry.uname = entry.gname = ""
    return entry


def recorded() -> list[str]:
    """Return the names of the releases that have a snapshot."""
    return sorted(path.name for path in FOLDER.iterdir() if path.is_dir())
