"""Loads the programs in examples/, and the functions that the manual shows."""

import ast
import importlib.util
import re
import sys
from pathlib import Path

ROOT = Path(__file__).parents[3]
EXAMPLES = ROOT / "examples"


def load(name):
    spec = importlib.util.spec_from_file_location(f"example_{name}", EXAMPLES / f"{name}.py")
    module = importlib.util.module_from_spec(spec)
    sys.modules[spec.name] = module
    spec.loader.exec_module(module)
    return module


def blocks(document, language):
    """Return the fenced blocks of a language."""
    text = (ROOT / document).read_text(encoding="utf-8")
    return re.findall(rf"^```{language}\n(.*?)^```$", text, re.MULTILINE | re.DOTALL)


def functions_of(page, **names):
    """Return the functions of a page, with these objects in place of its own."""
    tree = ast.parse("\n".join(blocks(page, "python")))
    kinds = ast.Import, ast.ImportFrom, ast.FunctionDef
    tree.body = [each for each in tree.body if isinstance(each, kinds)]
    exec(compile(tree, page, "exec"), names)
    return names
