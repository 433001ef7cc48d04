"""Runs the stages of the release checks, and resumes an interrupted run.

The stages are defined by a program, ``tests/stages.sh``. With ``--list`` it prints a line for each:
its name, its suite and lane, the stages that it needs, a description and its inputs, separated by
``|``. With a name it runs that stage.

Each lane runs one stage at a time, the first in the list that can begin. The lane ``batch`` has the
lowest priority. The inputs are git pathspecs, and include those of the needed stages. A stage that
passed is not run again until their content changes.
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
import time
from contextlib import suppress
from pathlib import Path

CANNOT_RUN = 77  # a stage's exit status when this machine lacks something; its last line says what
TIMEOUT_S = 120 * 60  # a stage that takes longer hangs
TOTALS = re.compile(r"(\d+) passed, (\d+) failed(?:, (\d+) skipped)?")
BATCH = "batch"
PASSED, FAILED, NOT_RUN = "passed", "failed", "not run"


@dataclasses.dataclass(frozen=True)
class Stage:
    name: str
    suite: str
    lane: str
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
    cpu_seconds: float = 0.0
    skipped: int = 0


def read_stages(program: Path) -> dict[str, Stage]:
    listed = subprocess.run([program, "--list"], stdout=subprocess.PIPE, text=True, check=True)
    stages = {}
    for line in filter(None, listed.stdout.splitlines()):
        name, place, needs, description, own = (part.strip() for part in line.split("|"))
        if not set(needs.split()) <= stages.keys():
            raise SystemExit(f"{program}: {name} needs a stage that is not listed before it")
        inputs = frozenset(own.split()).union(*(stages[each].inputs for each in needs.split()))
        suite, lane = place.split()
        stages[name] = Stage(name, suite, lane, needs.split(), description, inputs)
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


class Execution:
    """A running stage. Its output goes to the log, and from there to the terminal."""

    def __init__(self, program: Path, stage: Stage, log: Path) -> None:
        self.stage = stage
        self._log = log
        self._started = time.monotonic()
        self._cpu_seconds = 0.0
        command = ["nice", "-n", "19"] * (stage.lane == BATCH) + [str(program), stage.name]
        # Into a file, not a pipe: a process that the stage leaves behind would keep a pipe open.
        with log.open("wb") as kept:
            self._child = subprocess.Popen(
                command, stdin=subprocess.DEVNULL, stdout=kept, stderr=kept, process_group=0
            )
        self._shown_bytes = 0

    def poll(self) -> Outcome | None:
        """Show the new output, and return the outcome if the stage has ended."""
        pid, status, usage = os.wait4(self._child.pid, os.WNOHANG)
        seconds = time.monotonic() - self._started
        if pid:
            self._child.returncode = os.waitstatus_to_exitcode(status)
            self._cpu_seconds = usage.ru_utime + usage.ru_stime
        is_over = bool(pid) or seconds > TIMEOUT_S
        self._show(is_over=is_over)
        if not is_over:
            return None
        code = self._child.returncode
        self.end()
        return self._outcome(code, seconds)

    def end(self) -> None:
        """End the stage and all that it has started."""
        end_group(self._child.pid, signal.SIGTERM)
        with suppress(subprocess.TimeoutExpired):
            self._child.wait(10)
        end_group(self._child.pid, signal.SIGKILL)

    def _show(self, *, is_over: bool) -> None:
        with self._log.open("rb") as written:
            written.seek(self._shown_bytes)
            text = written.read()
        whole = text if is_over else text[: text.rfind(b"\n") + 1]
        self._shown_bytes += len(whole)
        for line in whole.splitlines():
            sys.stdout.buffer.write(b"[%s] %s\n" % (self.stage.name.encode(), line))
        sys.stdout.flush()

    def _outcome(self, status: int | None, seconds: float) -> Outcome:
        last = self._log.read_text(errors="replace").strip().rpartition("\n")[2].strip()
        if status == CANNOT_RUN:
            return Outcome(NOT_RUN, note=last)
        totals = TOTALS.fullmatch(last)
        passed, failed, skipped = map(int, totals.groups(0)) if totals else (int(status == 0), 0, 0)
        if status == 0 and failed == 0:
            return Outcome(PASSED, seconds, passed, cpu_seconds=self._cpu_seconds, skipped=skipped)
        note = "timed out; " * (status is None) + f"see {self._log}"
        return Outcome(FAILED, seconds, passed, max(failed, 1), note, self._cpu_seconds, skipped)


class Run:
    """Decides which stages run, and when."""

    def __init__(self, program: Path, stages: list[Stage], records: Records) -> None:
        self._program = program
        self._stages = stages
        self._records = records
        self._digests = {stage.name: input_digest(stage) for stage in stages}
        self._outcomes: dict[str, Outcome] = {}
        self._lanes: dict[str, Execution] = {}

    def complete(self, again: list[str]) -> dict[str, Outcome]:
        """Run the stages that have not passed, and those in `again`."""
        for name, digest in self._digests.items():
            earlier = self._records.load(name, digest)
            if name not in again and earlier is not None and earlier.result == PASSED:
                self._outcomes[name] = dataclasses.replace(earlier, note="in an earlier run")
        try:
            while len(self._outcomes) < len(self._stages):
                for stage in self._stages:
                    self._consider(stage)
                signal.sigtimedwait([signal.SIGCHLD], 0.2)
                for execution in list(self._lanes.values()):
                    if outcome := execution.poll():
                        self._finish(execution.stage, outcome)
        finally:
            for execution in self._lanes.values():
                execution.end()
        return {stage.name: self._outcomes[stage.name] for stage in self._stages}

    def _consider(self, stage: Stage) -> None:
        is_blocked = stage.lane in self._lanes or not self._outcomes.keys() >= set(stage.needs)
        if stage.name in self._outcomes or is_blocked:
            return
        if unmet := [name for name in stage.needs if self._outcomes[name].result != PASSED]:
            self._outcomes[stage.name] = Outcome(NOT_RUN, note=f"needs {', '.join(unmet)}")
        elif input_digest(stage) != self._digests[stage.name]:
            self._outcomes[stage.name] = Outcome(NOT_RUN, note="its inputs changed")
        else:
            print(f"==== {stage.name}: {stage.description}", flush=True)
            self._records.forget(stage.name)
            self._lanes[stage.lane] = Execution(self._program, stage, self._records.log(stage.name))

    def _finish(self, stage: Stage, outcome: Outcome) -> None:
        del self._lanes[stage.lane]
        digest = self._digests[stage.name]
        if input_digest(stage) == digest:
            self._records.save(stage.name, digest, outcome)
        elif outcome.result == PASSED:
            outcome = Outcome(NOT_RUN, outcome.seconds, note="its inputs changed during it")
        print(f"==== {stage.name}: {outcome.result} after {clock(outcome.seconds)}", flush=True)
        self._outcomes[stage.name] = outcome


def clock(seconds: float) -> str:
    return "{}:{:02}".format(*divmod(round(seconds), 60))


def row(name: str, outcome: Outcome | None, text: str) -> str:
    result, *times = (
        (outcome.result, clock(outcome.seconds), clock(outcome.cpu_seconds))
        if outcome
        else ("", "", "")
    )
    return "{:<24} {:<8} {:>6} {:>6}  {}".format(name, result, *times, text).rstrip()


def report(outcomes: dict[str, Outcome], seconds: float) -> int:
    print(f"\n{'stage':<24} {'result':<8} {'time':>6} {'CPU':>6}")
    for name, outcome in outcomes.items():
        print(row(name, outcome, outcome.note))
    print(f"this run took {clock(seconds)}")
    passed = sum(each.passed for each in outcomes.values())
    failed = sum(each.failed for each in outcomes.values())
    not_run = sum(each.result == NOT_RUN for each in outcomes.values())
    skipped = sum(each.skipped for each in outcomes.values())
    others = f", {skipped} skipped" * bool(skipped) + f", {not_run} not run" * bool(not_run)
    print(f"{passed} passed, {failed} failed{others}")
    return int(bool(failed or not_run))


def main() -> int:
    parser = argparse.ArgumentParser(prog="./dev test --stage", description=__doc__)
    parser.add_argument("program", type=Path, help="that defines the stages")
    parser.add_argument("names", nargs="*", help="of the stages to run; default: all")
    parser.add_argument("--suite", help="run the stages of this suite")
    parser.add_argument("--list", action="store_true", help="show the stages and their results")
    parser.add_argument("--again", action="store_true", help="also run those that have passed")
    arguments = parser.parse_intermixed_args()
    program, folder = arguments.program.absolute(), Path("build/stages")
    stages = read_stages(program)
    names = arguments.names or [
        name for name, stage in stages.items() if arguments.suite in (None, stage.suite)
    ]
    if not names:
        parser.error(f"no suite {arguments.suite!r}")
    for name in names:
        if name not in stages:
            parser.error(f"no stage {name!r}; there are: {' '.join(stages)}")
    if arguments.list:
        records = Records(folder)
        for name in names:
            outcome = records.load(name, input_digest(stages[name]))
            print(row(name, outcome, f"{stages[name].suite}: {stages[name].description}"))
        return 0
    folder.mkdir(parents=True, exist_ok=True)
    for number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, signal.default_int_handler)
    with (folder / "lock").open("w") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            started = time.monotonic()
            run = Run(program, with_needs(stages, names), Records(folder))
            outcomes = run.complete(again=names if arguments.again else [])
            return report(outcomes, time.monotonic() - started)
        except BlockingIOError:
            raise SystemExit("stages are already running in this work tree") from None
        except KeyboardInterrupt:
            raise SystemExit("interrupted; the same command resumes the run") from None


if __name__ == "__main__":
    sys.exit(main())
