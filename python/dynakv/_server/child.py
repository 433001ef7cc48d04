"""How the process of a cluster's node begins; `dynakv._server.process` runs this file by its path.

The process finds this very package, wherever it lies, and nothing else that lies beside it, in the
working directory or in ``PYTHONPATH``: a file ``json.py`` there is not ours to run.
"""

from __future__ import annotations

import sys
from importlib.util import module_from_spec, spec_from_file_location
from pathlib import Path


def import_package(folder: Path) -> None:
    """Import the package in `folder` under the name dynakv."""
    spec = spec_from_file_location(
        "dynakv", folder / "__init__.py", submodule_search_locations=[str(folder)]
    )
    assert spec is not None
    assert spec.loader is not None
    module = module_from_spec(spec)
    sys.modules["dynakv"] = module
    spec.loader.exec_module(module)


if __name__ == "__main__":
    import_package(Path(__file__).parents[1])
    from dynakv._server.server import main

    sys.exit(main(int(sys.argv[1])))
