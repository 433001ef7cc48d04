"""The settings of a node, from the fields and the docstring of NodeConfig."""

from __future__ import annotations

import inspect
import json
import re

import dynakv

from generators.markdown import prose, table

_PARAMETER = re.compile(r"^(\w[\w, ]*) : (.+)\n((?: +.+\n)*)", re.MULTILINE)


def _documented() -> dict[str, tuple[str, str]]:
    """Return the type and the description of each parameter."""
    docstring = inspect.getdoc(dynakv.NodeConfig) or ""
    section = docstring.partition("Parameters\n----------\n")[2].partition("\n---")[0]
    return {
        name: (kind, description)
        for names, kind, description in _PARAMETER.findall(section)
        for name in names.split(", ")
    }


def render() -> str:
    defaults = dynakv.NodeConfig(storage="memory").to_fields()
    defaults["storage"] = dynakv.NodeConfig.storage
    documented = _documented()
    if undocumented := defaults.keys() - documented.keys():
        raise LookupError(f"the docstring of NodeConfig omits {', '.join(sorted(undocumented))}")
    alike: dict[tuple[str, str, str], list[str]] = {}
    for name, (kind, description) in documented.items():
        is_unset = defaults[name] in (None, "", [], {})
        default = "" if is_unset else f"`{json.dumps(defaults[name])}`"
        alike.setdefault((prose(kind), default, prose(description)), []).append(f"`{name}`")
    rows = [(", ".join(names), *details) for details, names in alike.items()]
    return table(("Setting", "Type", "Default", "Description"), rows)
