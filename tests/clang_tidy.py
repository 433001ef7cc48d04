"""Runs clang-tidy on the C++ files that are not exempt: ``python -m tests.clang_tidy PROGRAM``.

Most of clang-tidy's time goes into library headers, so the files of one layer are checked as one
translation unit. With ``--quick``, the checks that cost most and find least are left out.
"""

import os
import re
import subprocess
import sys
import sysconfig
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pybind11

ROOT = Path(__file__).resolve().parents[1]
EXEMPT = ROOT / "tests/clang_tidy_exempt.txt"
UNITS = ROOT / "build/clang-tidy"
FLAGS = [
    "-std=c++20",
    f"-I{ROOT}/cpp",
    f"-I{ROOT}",
    f"-isystem{pybind11.get_include()}",
    f"-isystem{sysconfig.get_path('include')}",
    '-DDYNAKV_TESTDATA_DIR=""',
    "-DDYNAKV_CANARIES",
    "-DDYNAKV_SLOT_BITS=14",
    "-w",
]
# Nearly half of the time of all checks.
COSTLY_CHECKS = """
    assert-side-effect infinite-loop multiple-statement-macro not-null-terminated-result
    reserved-identifier standalone-empty stringview-nullptr suspicious-string-compare
""".split()  # noqa: SIM905


def exempt_files() -> set[Path]:
    lines = EXEMPT.read_text().splitlines()
    return {ROOT / line for line in lines if line and not line.startswith("#")}


def files_by_layer() -> dict[str, list[Path]]:
    exempt = exempt_files()
    layers = defaultdict(list)
    for folder in ("cpp", "tests/cpp"):
        for path in sorted((ROOT / folder).rglob("*")):
            is_foreign = path.stem.endswith(("_macos", "_windows"))  # their headers are not here
            if path.suffix in (".h", ".cc") and path not in exempt and not is_foreign:
                layers["_".join(path.parent.relative_to(ROOT).parts[:3])].append(path)
    return layers


def check(program: list[str], layer: str, files: list[Path]) -> str:
    """Return the findings in these files; empty if there are none."""
    unit = UNITS / f"{layer}.cc"
    unit.write_text("".join(f'#include "{path}"\n' for path in files))
    own = "|".join(re.escape(str(path)) for path in files)
    command = [*program, "--quiet", f"--config-file={ROOT}/.clang-tidy", f"--header-filter={own}"]
    done = subprocess.run([*command, unit, "--", *FLAGS], capture_output=True, text=True)
    return "" if done.returncode == 0 else done.stdout or done.stderr or f"{layer}: it failed\n"


def main(name: str, *, is_quick: bool) -> int:
    omitted = ",".join(f"-bugprone-{check}" for check in COSTLY_CHECKS)
    program = [name, f"--checks={omitted}"] if is_quick else [name]
    UNITS.mkdir(parents=True, exist_ok=True)
    missing = sorted(path for path in exempt_files() if not path.exists())
    findings = [f"{EXEMPT}: {path} does not exist\n" for path in missing]
    # The largest first, so that none is checked alone at the end.
    layers = sorted(files_by_layer().items(), key=lambda layer: -len(layer[1]))
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        findings += pool.map(lambda layer: check(program, *layer), layers)
    sys.stderr.write("".join(findings))
    return int(any(findings))


if __name__ == "__main__":
    sys.exit(main(sys.argv[1], is_quick="--quick" in sys.argv[2:]))
