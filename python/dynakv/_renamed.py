"""The module names of earlier releases, which their pickles contain."""

import sys

_PACKAGES = (
    "_common",
    "_values",
    "_data",
    "_server",
    "_admin",
    "_client",
    "_local",
    "_sim",
)


def add_former_names() -> None:
    """Make each loaded module ``dynakv._package.name`` importable as ``dynakv._name``."""
    for full_name, module in list(sys.modules.items()):
        match full_name.split("."):
            case ["dynakv", package, name] if package in _PACKAGES and f"_{name}" not in _PACKAGES:
                sys.modules[f"dynakv._{name}"] = module
