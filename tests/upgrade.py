"""./dev upgrade: a rolling upgrade from the previous release to this one, under load, and back.

Three processes of the earlier release take writes. They are stopped and started with this release,
one after the other, and then with the earlier one again. Clients of both releases write all the
time, and no acknowledged write may be missing.
Collections, data types, Redis keys, strong buckets and locks are written at each step and read
through every node, and counters are incremented all the time. At the end, the cluster is upgraded
again. The earlier client uses a bucket with a feed, and reads records that have field stamps. The
earlier release refuses a directory with either.
"""

from __future__ import annotations

import itertools
import os
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path

import dynakv

from tests.batches import outcomes_of
from tests.feed_copy import Copy
from tests.releases import features, feeds, stamps, strong
from tests.resp_client import RespClient, encode, plain

NAMES = ("n1", "n2", "n3")
PATIENCE_S = 60.0
COUNTER_BUCKETS = {features: features.TYPED, strong: strong.KEYED}


class Process:
    """A node that is started by one release or the other."""

    def __init__(self, name: str, folder: Path, members: dict[str, str], resp: str) -> None:
        self.name = name
        self.resp = resp
        self._folder = folder
        self._members = members
        self._process: subprocess.Popen[bytes] | None = None

    def start(self, python: str) -> None:
        """Run `dynakv serve` of the release that this interpreter has."""
        members = [f"--member={name}={address}" for name, address in self._members.items()]
        command = [python, "-m", "dynakv", "serve", "--name", self.name]
        command += ["--data-dir", str(self._folder / self.name), "--resp", self.resp, *members]
        with (self._folder / f"{self.name}.log").open("ab") as log:
            self._process = subprocess.Popen(command, stdout=log, stderr=log, cwd=self._folder)

    def is_refused_by(self, python: str) -> bool:
        """Return whether that release refuses the directory, and run this one again."""
        self.stop()
        log = self._folder / f"{self.name}.log"
        log.unlink()
        self.start(python)
        assert self._process
        status, message = self._process.wait(PATIENCE_S), log.read_text().strip()
        print(f"the earlier release on {self.name}: {message}")
        self.start(sys.executable)
        return status != 0 and "release" in message

    def stop(self) -> None:
        """Stop it as an operator would."""
        if self._process is not None:
            self._process.send_signal(signal.SIGTERM)
            self._process.wait(PATIENCE_S)
            self._process = None


class Writer(threading.Thread):
    """Writes new keys all the time, and remembers which were acknowledged."""

    def __init__(self, client: dynakv.Client | dynakv.Bucket) -> None:
        super().__init__(daemon=True)
        self._client = client
        self._is_over = threading.Event()
        self.acked: list[str] = []
        self.failed = 0

    def run(self) -> None:
        """Until halt()."""
        number = 0
        while not self._is_over.is_set():
            number += 1
            try:
                self._client.put(f"k{number}", b"v")
            except dynakv.DynakvError:
                self.failed += 1
            else:
                self.acked.append(f"k{number}")

    def halt(self) -> None:
        """End after the write that is under way."""
        self._is_over.set()
        self.join(PATIENCE_S)


def write_until_input_ends(addresses: list[str]) -> int:
    """Run a `Writer` under this interpreter's release. After each input line, check its writes."""
    with dynakv.connect(addresses, connect_timeout=PATIENCE_S) as client:
        bucket = client.bucket("earlier-client")
        writer = Writer(bucket)
        writer.start()
        counts, lost = [0], 0
        for _ in sys.stdin:
            acked = list(writer.acked)
            counts.append(len(acked))
            lost += missing(bucket, acked[counts[-2] :])
            print(flush=True)
        writer.halt()
        lost += missing(bucket, writer.acked)
    summary = f"{len(writer.acked):,} writes acknowledged, {lost} missing, {writer.failed} failed"
    print(f"client of {dynakv.__version__}: {summary}", file=sys.stderr)
    return 1 if lost or len(set(counts)) < len(counts) else 0


class EarlierClient:
    """`write_until_input_ends` in a process of the earlier release."""

    def __init__(self, python: str, addresses: list[str]) -> None:
        script = f"from tests.upgrade import *; sys.exit(write_until_input_ends({addresses!r}))"
        pipe = subprocess.PIPE
        self._process = subprocess.Popen([python, "-c", script], stdin=pipe, stdout=pipe, bufsize=0)

    def check(self) -> None:
        """Let it read what it has written since the last call, which must not be nothing."""
        assert self._process.stdin
        assert self._process.stdout
        self._process.stdin.write(b"\n")
        self._process.stdout.readline()

    def finish(self) -> bool:
        """Return whether all its checks have passed."""
        self._process.communicate(timeout=PATIENCE_S)
        return self._process.returncode == 0


class Incrementer(threading.Thread):
    """Adds to a counter all the time, and keeps the bounds of its value."""

    def __init__(self, client: dynakv.Client, bucket: str) -> None:
        super().__init__(daemon=True)
        self._bucket = bucket
        self._counter = client.bucket(bucket).counter("increments")
        self._is_over = threading.Event()
        self._acked = self._in_doubt = 0

    def run(self) -> None:
        """Until `finish`."""
        while not self._is_over.is_set():
            try:
                self._counter.add(1)
                self._acked += 1
            except dynakv.DynakvError as error:
                self._in_doubt += error.in_doubt

    def finish(self) -> bool:
        """Stop, and return whether the counter is within its bounds."""
        self._is_over.set()
        self.join(PATIENCE_S)
        value = self._counter.get(r="all")
        counts = f"{self._acked:,} increments acknowledged, {self._in_doubt} in doubt"
        print(f"{self._bucket}: {counts}, read {value:,}")
        return 0 < self._acked <= value <= self._acked + self._in_doubt


def pipeline_differences(address: str, tag: str) -> list[str]:
    """This release joins the commands that wait for a key, which an earlier owner cannot run."""
    keys, numbers = [f"{tag} piped {each}" for each in range(12)], range(1, 21)
    commands = [("INCR", key) for key in keys for _ in numbers]
    commands += [("SADD", f"{key} set", each // 2) for key in keys for each in numbers]
    commands += [("GET", key) for key in keys] + [("DBSIZE",)]
    expected = [*numbers] * len(keys) + [1, *[1, 0] * 9, 1] * len(keys) + [b"20"] * len(keys)
    with RespClient(address, PATIENCE_S) as redis:
        expected.append(redis.value("DBSIZE") + 2 * len(keys))
        redis.socket.sendall(b"".join(encode(*each) for each in commands))
        replies = [plain(redis.read()) for _ in commands]
    rows = zip(commands, replies, expected, strict=True)
    return [f"through {address}: {sent} gave {got!r}" for sent, got, right in rows if got != right]


class FeatureCheck:
    """Writes `features` through one node after another, and reads all so far through each."""

    def __init__(self, client: dynakv.Client, nodes: list[Process]) -> None:
        self._client = client.with_options(timeout=PATIENCE_S)
        self._addresses = [node.resp for node in nodes]
        self._tokens: dict[str, dict[str, int]] = {}
        self.tags: list[str] = []

    def step(self) -> int:
        """Return the number of differences."""
        for address in self._addresses:
            self.tags.append(f"set {len(self.tags)}")
            for kind in COUNTER_BUCKETS:
                kind.write(self._client, address, self.tags[-1])
            self._tokens[self.tags[-1]] = strong.take_locks(self._client, self.tags[-1])
        found = [
            f"through {address}: {difference}"
            for address in self._addresses
            for tag in self.tags
            for kind in COUNTER_BUCKETS
            for difference in kind.differences(self._client, address, tag)
        ]
        for address, tag in zip(self._addresses, self.tags[::-1], strict=False):
            found += pipeline_differences(address, tag)
        for tag, tokens in self._tokens.items():
            found += strong.lock_differences(self._client, tag, tokens)
        sys.stdout.writelines(f"{line}\n" for line in found)
        return len(found)


def wait_for_all(client: dynakv.Client) -> None:
    """Wait until all nodes are ready."""
    deadline = time.monotonic() + PATIENCE_S
    pause = threading.Event()
    while not all(node.ready for node in client.admin.status()):
        if time.monotonic() > deadline:
            raise SystemExit("the nodes were not ready in time")
        pause.wait(0.1)


def missing(client: dynakv.Client | dynakv.Bucket, acked: list[str]) -> int:
    """Count acknowledged writes that reads do not find."""
    found = outcomes_of(client.get_many, acked)
    return sum(isinstance(each, dynakv.DynakvError) or not each.exists for each in found.values())


def free_addresses(count: int) -> list[str]:
    """Return addresses that are not in use now."""
    with ExitStack() as stack:
        held = [stack.enter_context(socket.create_server(("127.0.0.1", 0))) for _ in range(count)]
        return [f"127.0.0.1:{each.getsockname()[1]}" for each in held]


def is_refused(change: Callable[[], object]) -> bool:
    """Return whether a change needs all members to be upgraded."""
    try:
        change()
    except dynakv.ConfigError as error:
        return "upgraded" in str(error)
    return False


def additions(admin: dynakv.Admin) -> dict[str, Callable[[], object]]:
    """Return the changes that give the layout a part which the previous release lacks."""
    return {
        "feed": lambda: admin.set_bucket(feeds.BUCKET, feed="1MiB", timeout=PATIENCE_S),
        "index": lambda: admin.create_index(feeds.BUCKET, "n", timeout=PATIENCE_S),
    }


def check_addition(name: str, client: dynakv.Client, node: Process, earlier: str) -> int:
    """See the earlier client's writes through it, then downgrade a node; return the failures."""
    admin, bucket = client.admin, client.bucket(feeds.BUCKET)
    admin.clear_bucket(feeds.BUCKET)
    failures = int(is_refused(additions(admin)[name]))
    copy = Copy(bucket)
    if name == "feed":
        copy.catch_up()
    user = [earlier, "-m", "tests.releases.feeds", *(it.address for it in admin.status())]
    failures += subprocess.run(user, check=False).returncode
    failures += not node.is_refused_by(earlier)
    wait_for_all(client)
    if name == "feed":
        copy.catch_up()
        failures += sorted(copy.values) != sorted(feeds.KEYS)
        admin.set_bucket(feeds.BUCKET, feed="off")
    else:
        failures += [found.key for found in bucket.find("n", 1)] != sorted(feeds.KEYS)
        admin.drop_index(feeds.BUCKET, "n")
    while any(
        each.layout_version < client.layout.version or each.counters["indexes_to_erase"]
        for each in admin.status()
    ):
        wait_for_all(client)
    for python in (earlier, sys.executable):
        node.stop()
        node.start(python)
        wait_for_all(client)
    return failures


def upgrade_to_stamps(client: dynakv.Client, nodes: list[Process], earlier: str) -> int:
    """Upgrade permanently. Stamps, feeds and indexes need the last node; return the failures."""
    failures = 0
    for node in nodes:
        node.stop()
        if node is nodes[-1]:
            failures += stamps.write(client, "beside a stopped node")
            failures += not all(map(is_refused, additions(client.admin).values()))
        node.start(sys.executable)
        wait_for_all(client)
    failures += sum(check_addition(name, client, nodes[0], earlier) for name in ("feed", "index"))
    deadline = time.monotonic() + PATIENCE_S
    keys = (f"k{number}" for number in itertools.count())
    while not all(stamps.write(client, key) for key in itertools.islice(keys, 10)):
        if time.monotonic() > deadline:
            raise SystemExit("the upgraded cluster stores no stamps")
    reader = [earlier, "-m", "tests.releases.stamps", *(it.address for it in client.admin.status())]
    failures += subprocess.run(reader, check=False).returncode
    return failures + (not nodes[0].is_refused_by(earlier))


def main() -> int:
    """Run it; the argument is the earlier release's interpreter."""
    earlier = os.path.abspath(sys.argv[1])
    failures = 0
    with tempfile.TemporaryDirectory() as name:
        free = free_addresses(2 * len(NAMES))
        members = {each: free.pop() for each in NAMES}
        nodes = [Process(each, Path(name), members, free.pop()) for each in NAMES]
        try:
            for node in nodes:
                node.start(earlier)
            client = dynakv.connect(list(members.values()), connect_timeout=PATIENCE_S)
            wait_for_all(client)
            writer = Writer(client)
            writer.start()
            earlier_client = EarlierClient(earlier, list(members.values()))
            check, incrementers = FeatureCheck(client, nodes), []
            for kind, bucket in COUNTER_BUCKETS.items():
                kind.create_buckets(client)
                incrementers.append(Incrementer(client, bucket))
                incrementers[-1].start()
            failures += check.step()
            for release, python in (("this release", sys.executable), ("back again", earlier)):
                for node in nodes:
                    node.stop()
                    node.start(python)
                    wait_for_all(client)
                    client.admin.create_bucket(release + node.name, r=1, w=1, timeout=PATIENCE_S)
                    failures += check.step()
                earlier_client.check()
                acked = list(writer.acked)
                lost = missing(client, acked)
                failures += lost
                print(f"{release}: {len(acked):,} writes acknowledged, {lost} of them missing")
                if python == sys.executable:
                    listed = sum(1 for _ in client.scan())
                    failures += listed < len(acked)
                    print(f"  {listed:,} keys listed")
            failures += not earlier_client.finish()
            writer.halt()
            print(f"{writer.failed} writes failed meanwhile")
            failures += sum(not each.finish() for each in incrementers)
            print(f"{len(check.tags)} sets of items, data types and Redis keys were compared")
            failures += upgrade_to_stamps(client.with_options(timeout=PATIENCE_S), nodes, earlier)
            client.close()
        finally:
            for node in nodes:
                node.stop()
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
