"""Rates of backup and restore beside get_many and put_many, and the peak memory of the commands.

./dev bench backup [--keys N] [--only rates|memory]
"""

from __future__ import annotations

import argparse
import base64
import json
import os
import random
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path

import dynakv

from tests.s3_server import BUCKET, running_server

MIB = 1 << 20
CALL_KEYS = 10_000
PATIENT = dynakv.RequestOptions(timeout=60)
# A child inherits the peak of the process that forks it, so it reports its own high-water mark.
MEASURED = """
import sys
from dynakv.cli._app import run
code = run(sys.argv[1:])
print(next(line.split()[1] for line in open("/proc/self/status") if line.startswith("VmHWM")))
sys.exit(code)
"""


def seconds_of(work: Callable[[], object]) -> float:
    begun = time.perf_counter()
    work()
    return time.perf_counter() - begun


def measure_rates(count: int, folder: Path) -> dict[str, float]:
    """Return the seconds of each operation on `count` keys; both writers get an empty cluster."""
    draw = random.Random(1)
    items = [(b"key:%09d" % i, draw.randbytes(50).hex().encode()) for i in range(count)]
    calls = [items[start : start + CALL_KEYS] for start in range(0, count, CALL_KEYS)]
    keys = [[key for key, _ in call] for call in calls]
    times = {}
    with dynakv.LocalCluster(3, mode="process") as cluster:
        kv = cluster.client(options=PATIENT, sessions=False)
        times["put_many"] = seconds_of(lambda: [kv.put_many(call) for call in calls])
        times["get_many"] = seconds_of(lambda: [kv.get_many(it) for it in keys])
        times["backup"] = seconds_of(lambda: kv.admin.backup_to(folder, timeout=60))
    with dynakv.LocalCluster(3, mode="process") as cluster:
        admin, reports = cluster.client().admin, []
        times["restore"] = seconds_of(lambda: reports.append(admin.restore(folder, timeout=60)))
        assert reports[0].restored == count
    return times


def print_rates(count: int, folder: Path) -> None:
    small, large = (measure_rates(each, folder / str(each)) for each in (count // 10, count))
    print(f"{'':10}{count // 10:>10,} keys{count:>10,} keys{'keys/s':>10}{'growth':>8}")
    for name, seconds in large.items():
        rate, growth = count / seconds, seconds / small[name]
        print(f"{name:10}{small[name]:13.2f} s{seconds:13.2f} s{rate:10,.0f}{growth:8.1f}")
    for name, baseline in (("backup", "get_many"), ("restore", "put_many")):
        print(f"{name} reaches {large[baseline] / large[name]:.2f} of the rate of {baseline}")


def run_measured(*words: object, environment: dict[str, str]) -> tuple[float, float, str]:
    """Run a command of dynakv; return its seconds, its peak memory in MiB, and its output."""
    command = [sys.executable, "-c", MEASURED, *map(str, words)]
    begun = time.perf_counter()
    done = subprocess.run(command, env=os.environ | environment, stdout=subprocess.PIPE, check=True)
    output, _, peak = done.stdout.decode().rstrip().rpartition("\n")
    return time.perf_counter() - begun, int(peak) / 1024, output


def measure_memory(folder: Path, s3: dict[str, str]) -> dict[str, float]:
    """Print and return each command's peak memory in MiB, with 400 MiB of random values."""
    place, peaks = f"s3://{BUCKET}/memory", {}
    with (
        dynakv.LocalCluster(1, mode="process", durability="os") as old,
        dynakv.LocalCluster(1, mode="process", durability="os") as new,
    ):

        def run(name: str, cluster: dynakv.LocalCluster, *words: object) -> None:
            environment = s3 | {"DYNAKV_AT": cluster.addresses[0]}
            peaks[name] = run_measured(*words, environment=environment)[1]
            print(f"{name:36}{peaks[name]:5.0f} MiB", flush=True)

        kv, timeout = old.client(options=PATIENT, sessions=False), ("--timeout", 60)
        keys = [f"photo:{i}" for i in range(320)]
        kv.put_many(dict.fromkeys(keys, b"small"))
        kv.admin.backup_to(folder / "small")
        for key in keys:
            kv.put(key, os.urandom(MIB), overwrite=True)
        for i in range(80):
            kv.put(f"siblings:{i % 10}", os.urandom(MIB))
        lines = (json.dumps({"bucket": "default", "key": key, "value": "x"}) for key in keys)
        (folder / "small.jsonl").write_text("\n".join(lines))
        with (folder / "large.jsonl").open("w") as file:
            for key in keys:
                value = base64.b64encode(os.urandom(MIB)).decode()
                print(json.dumps({"bucket": "b", "key": key, "value_base64": value}), file=file)
        snapshots = kv.admin.backup().values()
        run("backup to S3", old, "backup", "--to", place, *timeout)
        run("backups verify", old, "backups", "verify", place)
        run("restore from S3", new, "restore", place, *timeout)
        run("restore, small over large values", old, "restore", folder / "small", *timeout)
        run("restore of a snapshot", new, "restore", *snapshots, *timeout)
        run("verify of a snapshot", old, "verify", *snapshots)
        run("export", old, "export", os.devnull, *timeout)
        run("import", new, "import", folder / "large.jsonl", *timeout)
        run("import, small over large values", old, "import", folder / "small.jsonl", *timeout)
    return peaks


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--keys", type=int, default=500_000, help="of the larger of two runs")
    parser.add_argument("--only", choices=("rates", "memory"))
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as name:
        if arguments.only != "memory":
            print_rates(arguments.keys, Path(name))
        if arguments.only != "rates":
            with running_server(Path(name)) as server:
                measure_memory(Path(name), server.environment)


if __name__ == "__main__":
    main()
