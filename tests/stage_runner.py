"""Runs the stages of the release checks in order, and resumes an interrupted run.

The stages are defined by a program, ``tests/stages.sh``. With ``--list`` it prints a line for each:
its name, the stages that it needs, a description and its inputs, separated by ``|``. With a name it
runs that stage. The inputs are git pathspecs, and include those of the stages that it needs. A
stage that passed is not run again until their content changes.
"""

from __future__ import annotations

import argparse
import dataclasses
import fcntl
import hashlib
import json
import os
import re
import signal
import subprocess
import sys
import threading
import time
from contextlib import suppress
from pathlib import Path

CANNOT_RUN = 77  # a stage's exit status when this machine lacks something; its last line says what
BUDGET_S = 30 * 60  # a stage that takes longer should be split
TIMEOUT_S = 3 * BUDGET_S  # a stage that takes longer hangs
TOTALS = re.compile(r"(\d+) passed, (\d+) failed")
PASSED, FAILED, NOT_RUN = "passed", "failed", "not run"


@dataclasses.dataclass(frozen=True)
class Stage:
    name: str
    needs: list[str]
    description: str
    inputs: frozenset[str]


@dataclasses.dataclass(frozen=True)
class Outcome:
    result: str
    seconds: float = 0.0
    passed: int = 0
    failed: int = 0
    note: str = ""


def read_stages(program: Path) -> dict[str, Stage]:
    listed = subprocess.run([program, "--list"], stdout=subprocess.PIPE, text=True, check=True)
    stages = {}
    for line in listed.stdout.splitlines():
        name, needs, description, own = (part.strip() for part in line.split("|"))
        if not set(needs.split()) <= stages.keys():
            raise SystemExit(f"{program}: {name} needs a stage that is not listed before it")
        inputs = frozenset(own.split()).union(*(stages[each].inputs for each in needs.split()))
        stages[name] = Stage(name, needs.split(), description, inputs)
    return stages


def with_needs(stages: dict[str, Stage], names: list[str]) -> list[Stage]:
    """Return the named stages and all that they need, in the order of the list."""
    wanted = set(names)
    for stage in reversed(stages.values()):
        if stage.name in wanted:
            wanted.update(stage.needs)
    return [stage for stage in stages.values() if stage.name in wanted]


def input_digest(stage: Stage) -> str:
    """Hash the name, executable bit and content of each input that git does not ignore."""
    command = ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"]
    command += ["--", *stage.inputs]
    listed = subprocess.run(command, stdout=subprocess.PIPE, check=False)
    if listed.returncode != 0:
        raise SystemExit("the stages need a git work tree, to tell whether it has changed")
    digest = hashlib.sha256()
    for name in sorted(set(listed.stdout.split(b"\0"))):
        path = Path(os.fsdecode(name))
        if path.is_symlink():
            kind, content = b"link", os.readlink(name)
        elif path.is_file():
            kind, content = b"%o" % (path.stat().st_mode & 0o100), path.read_bytes()
        else:
            continue
        digest.update(b"\0".join([name, kind, hashlib.sha256(content).digest()]))
    return digest.hexdigest()


class Records:
    """The last outcome and the log of each stage."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder

    def log(self, name: str) -> Path:
        return self._folder / f"{name}.log"

    def load(self, name: str, digest: str) -> Outcome | None:
        """Return the stage's outcome for these inputs, if it has one."""
        with suppress(OSError, ValueError, KeyError, TypeError):
            record = json.loads((self._folder / f"{name}.json").read_text())
            if record["inputs"] == digest:
                return Outcome(**record["outcome"])
        return None

    def save(self, name: str, digest: str, outcome: Outcome) -> None:
        record = {"inputs": digest, "outcome": dataclasses.asdict(outcome)}
        (self._folder / f"{name}.json").write_text(json.dumps(record))

    def forget(self, name: str) -> None:
        (self._folder / f"{name}.json").unlink(missing_ok=True)


def end_group(leader: int, number: signal.Signals) -> None:
    with suppress(ProcessLookupError):
        os.killpg(leader, number)


def execute(program: Path, name: str, log: Path) -> Outcome:
    """Run a stage, and copy its output to the terminal and the log."""
    started, last = time.monotonic(), ""
    with log.open("wb", buffering=0) as kept, log.open("rb") as written:
        # Into a file, not a pipe: a process that the stage leaves behind would keep a pipe open.
        child = subprocess.Popen(
            [program, name], stdin=subprocess.DEVNULL, stdout=kept, stderr=kept, process_group=0
        )
        ended = threading.Thread(target=child.wait, daemon=True)
        ended.start()
        try:
            while ended.is_alive() and time.monotonic() - started < TIMEOUT_S:
                ended.join(0.5)
                sys.stdout.buffer.write(written.read())
                sys.stdout.flush()
            status = child.returncode
        finally:
            end_group(child.pid, signal.SIGTERM)
            ended.join(10)
            end_group(child.pid, signal.SIGKILL)
    seconds = time.monotonic() - started
    for line in log.read_text(errors="replace").splitlines():
        last = line.strip() or last
    if status == CANNOT_RUN:
        return Outcome(NOT_RUN, note=last)
    totals = TOTALS.fullmatch(last)
    passed, failed = map(int, totals.groups()) if totals else (int(status == 0), 0)
    if status == 0 and failed == 0:
        return Outcome(PASSED, seconds, passed)
    note = f"see {log}" if status is not None else f"timed out; see {log}"
    return Outcome(FAILED, seconds, passed, max(failed, 1), note)


def run(program: Path, stages: list[Stage], again: list[str], folder: Path) -> dict[str, Outcome]:
    digests = {stage.name: input_digest(stage) for stage in stages}
    records = Records(folder)
    outcomes: dict[str, Outcome] = {}
    for stage in stages:
        digest = digests[stage.name]
        earlier = None if stage.name in again else records.load(stage.name, digest)
        unmet = [name for name in stage.needs if outcomes[name].result != PASSED]
        if earlier is not None and earlier.result == PASSED:
            outcome = dataclasses.replace(earlier, note="in an earlier run")
        elif unmet:
            outcome = Outcome(NOT_RUN, note=f"needs {', '.join(unmet)}")
        elif input_digest(stage) != digest:
            outcome = Outcome(NOT_RUN, note="its inputs changed")
        else:
            print(f"==== {stage.name}: {stage.description}", flush=True)
            records.forget(stage.name)
            outcome = execute(program, stage.name, records.log(stage.name))
            if input_digest(stage) == digest:
                records.save(stage.name, digest, outcome)
            elif outcome.result == PASSED:
                outcome = Outcome(NOT_RUN, outcome.seconds, note="its inputs changed during it")
        outcomes[stage.name] = outcome
    return outcomes


def row(name: str, outcome: Outcome | None, text: str) -> str:
    if outcome is None:
        return f"{name:<24} {'':<8} {'':>6}  {text}"
    minutes, seconds = divmod(round(outcome.seconds), 60)
    return f"{name:<24} {outcome.result:<8} {minutes:>3}:{seconds:02}  {text}".rstrip()


def report(outcomes: dict[str, Outcome]) -> int:
    print(f"\n{'stage':<24} {'result':<8} {'time':>6}")
    for name, outcome in outcomes.items():
        notes = [outcome.note, f"over {BUDGET_S // 60} minutes" * (outcome.seconds > BUDGET_S)]
        print(row(name, outcome, "; ".join(filter(None, notes))))
    passed = sum(each.passed for each in outcomes.values())
    failed = sum(each.failed for each in outcomes.values())
    not_run = sum(each.result == NOT_RUN for each in outcomes.values())
    print(f"{passed} passed, {failed} failed" + f", {not_run} not run" * bool(not_run))
    return int(bool(failed or not_run))


def main() -> int:
    parser = argparse.ArgumentParser(prog="./dev test --stage", description=__doc__)
    parser.add_argument("program", type=Path, help="that defines the stages")
    parser.add_argument("names", nargs="*", help="of the stages to run; default: all")
    parser.add_argument("--list", action="store_true", help="show the stages and their results")
    parser.add_argument("--again", action="store_true", help="also run those that have passed")
    arguments = parser.parse_intermixed_args()
    program, folder = arguments.program.absolute(), Path("build/stages")
    stages = read_stages(program)
    names = arguments.names or list(stages)
    for name in names:
        if name not in stages:
            parser.error(f"no stage {name!r}; there are: {' '.join(stages)}")
    if arguments.list:
        records = Records(folder)
        for name in names:
            outcome = records.load(name, input_digest(stages[name]))
            print(row(name, outcome, stages[name].description))
        return 0
    folder.mkdir(parents=True, exist_ok=True)
    for number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, signal.default_int_handler)
    with (folder / "lock").open("w") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            again = names if arguments.again else []
            return report(run(program, with_needs(stages, names), again, folder))
        except BlockingIOError:
            raise SystemExit("stages are already running in this work tree") from None
        except KeyboardInterrupt:
            raise SystemExit("interrupted; the same command resumes the run") from None


if __name__ == "__main__":
    sys.exit(main())
