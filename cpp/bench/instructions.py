"""Counts the instructions of fixed workloads, and compares them with those that were kept.

Usage: instructions.py dynakv_bench [--keep]

Valgrind counts the same on a busy machine as on an idle one. Each workload runs twice, with few
operations and with many, so that what it needs to begin falls out. Figures depend on the compiler
and its options: keep those of the dev preset on Debian 12, which `./dev test --all` compares with.
"""

from __future__ import annotations

import json
import os
import platform
import re
import shutil
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

KEPT = Path(__file__).with_suffix(".json")
# Few and many operations of each; see cpp/bench/workloads.cc.
WORKLOADS = {
    "put_n1": (1000, 5000),
    "get_n1": (1000, 5000),
    "put_n3": (1000, 5000),
    "get_n3": (1000, 5000),
    "multi_get_n3": (1000, 5000),
    "put_n3_without_trees": (1000, 5000),
    "join": (1000, 5000),
    "encode": (1000, 5000),
    "decode": (1000, 5000),
    "idle_second": (5, 25),
    "simulated_seed": (0, 1),
}
TOLERANCE = 0.03


def count(program: str, workload: str, operations: int) -> int:
    """Return how many instructions the program needs for so many operations."""
    command = ["valgrind", "--tool=cachegrind", "--cache-sim=no"]
    command += ["--cachegrind-out-file=/dev/null", program, "--work", workload, str(operations)]
    run = subprocess.run(command, capture_output=True, text=True, check=False)
    total = re.search(r"I\s+refs:\s+([\d,]+)", run.stderr)
    if run.returncode or total is None:
        sys.exit(run.stderr)
    return int(total[1].replace(",", ""))


def each(program: str, workload: str) -> int:
    """Return the instructions of one operation."""
    few, many = WORKLOADS[workload]
    return (count(program, workload, many) - count(program, workload, few)) // (many - few)


def toolchain() -> str:
    """Name what the figures depend on, beside the code."""
    command = [os.environ.get("CXX", "c++"), "-dumpfullversion"]
    version = subprocess.run(command, capture_output=True, text=True, check=True).stdout.strip()
    return f"{platform.machine()}, compiler {version}"


def trees_share(found: dict[str, int]) -> float:
    """Return what Merkle trees add to a put, as a part of one without them."""
    return found["put_n3"] / found["put_n3_without_trees"] - 1


def main(program: str, *options: str) -> int:
    """Print the figures; 1 when one has changed too much."""
    if shutil.which("valgrind") is None:
        sys.exit("valgrind is missing; install it to count instructions")
    with ThreadPoolExecutor() as pool:
        found = dict(
            zip(WORKLOADS, pool.map(lambda name: each(program, name), WORKLOADS), strict=True)
        )
    kept = json.loads(KEPT.read_text()) if KEPT.exists() else {}
    here = toolchain()
    is_same = kept.get("toolchain") == here
    before: dict[str, int] = kept["instructions"] if is_same else found
    if not is_same:
        print(f"nothing to compare with: the figures in the tree are not of {here}")
    status = 0
    for name, instructions in found.items():
        change = instructions / before.get(name, instructions) - 1
        verdict = ""
        if abs(change) > TOLERANCE:
            verdict, status = "  keep the new figure, when it is meant, with --keep", 1
        print(f"{name:<22}{instructions:>14,}{change:>+8.1%}{verdict}")
    print(f"Merkle trees add {trees_share(found):.1%} to a put")
    if "--keep" in options:
        KEPT.write_text(json.dumps({"toolchain": here, "instructions": found}, indent=2) + "\n")
        return 0
    return status


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
