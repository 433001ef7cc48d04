"""Is this machine fit to run a node? One line per check, with the remedy where there is one."""

from __future__ import annotations

import errno
import os
import re
import shutil
import socket
import statistics
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from importlib import metadata
from importlib.util import find_spec
from pathlib import Path
from typing import Literal

from dynakv import _core
from dynakv._system import machine

__all__ = ["Finding", "examine"]

State = Literal["ok", "warn", "fail"]

PYTHON_MIN = (3, 11)
OPEN_FILES_MIN = 4096  # connections that a node accepts by default
FREE_BYTES_MIN = 1 << 30
FREE_PARTS_MIN = 0.10  # below it a node reports low disk space
SYNC_SECONDS_MAX = 0.010
CERTIFICATE_DAYS_MIN = 14
SYNC_COUNT = 15
CLUSTER_SECONDS_MAX = 2.0
# What may be missing -> what it is for.
EXTRAS = {"matplotlib": ("viz", "figures"), "nbclient": ("notebooks", "running notebooks")}


@dataclass(frozen=True)
class Finding:
    """The result of one check."""

    name: str
    state: State
    detail: str
    remedy: str = ""


def examine(
    directory: Path,
    listen: str,
    certificate: str | None = None,
    at: str | None = None,
    memory: str | None = None,
) -> list[Finding]:
    """Run all checks.

    Parameters
    ----------
    directory : Path
        Where a node would keep its data.
    listen : str
        Where it would listen, "host:port".
    certificate : str, optional
        Directory with its certificate.
    at : str, optional
        A node of its cluster. Default: `listen`, if that is in use.
    memory : str, optional
        Its memory budget.

    Returns
    -------
    list of Finding
        In a fixed order; a check that itself breaks is a finding too.
    """
    checks: list[tuple[str, Callable[[], Iterator[Finding]]]] = [
        ("python", check_python),
        ("extension", check_extension),
        ("build", check_build),
        ("rocksdb", check_rocksdb),
        ("extras", check_extras),
        ("disk", lambda: check_space(directory)),
        ("fsync", lambda: check_sync(directory)),
        ("memory", lambda: check_memory(memory)),
        ("open files", check_open_files),
        ("port", lambda: check_port(listen)),
        ("clock", check_clock),
    ]
    if not _core.has_rocksdb:
        checks = [each for each in checks if each[0] not in ("rocksdb", "disk", "fsync")]
    if certificate is not None:
        checks.append(("certificate", lambda: check_certificate(certificate)))
    checks.append(("settings", lambda: check_settings(at, listen)))
    findings: list[Finding] = []
    for name, check in checks:
        try:
            findings += check()
        except Exception as error:
            findings.append(
                Finding(name, "fail", f"internal error: {error!r}", "report this as a bug")
            )
    return findings


def check_python() -> Iterator[Finding]:
    """The interpreter is new enough."""
    have = ".".join(map(str, sys.version_info[:3]))
    need = ".".join(map(str, PYTHON_MIN))
    if sys.version_info >= PYTHON_MIN:
        yield Finding("python", "ok", have)
    else:
        yield Finding("python", "fail", have, f"install Python {need} or newer")


def check_extension() -> Iterator[Finding]:
    """The native module loads and is of this version."""
    remedy = "reinstall DynaKV: pip install --force-reinstall with its source directory or wheel"
    native = _core.version
    try:
        installed = metadata.version("dynakv")
    except metadata.PackageNotFoundError:
        yield Finding("extension", "warn", f"{native}, not installed as a package", remedy)
        return
    state: State = "ok" if native == installed else "fail"
    detail = native if state == "ok" else f"{native}, but the package is {installed}"
    yield Finding("extension", state, detail, "" if state == "ok" else remedy)


def check_build() -> Iterator[Finding]:
    """What this build has, and what it lacks."""
    parts = dict.fromkeys(("client", "TLS", "simulator", "nodes in memory"), True)
    parts |= dict.fromkeys(("nodes on disk", "node processes"), _core.has_rocksdb)
    parts["Lua scripts"] = _core.has_lua
    yield Finding("build", "ok", "has " + ", ".join(name for name, has in parts.items() if has))
    if lacked := ", ".join(name for name, has in parts.items() if not has):
        yield Finding("build", "warn", f"lacks {lacked}", "for these, use Linux or containers")


def check_rocksdb() -> Iterator[Finding]:
    """Which RocksDB this process has loaded."""
    try:
        maps = Path("/proc/self/maps").read_text()
    except OSError:
        yield Finding("rocksdb", "warn", "version cannot be determined on this system")
        return
    found = re.search(r"\S*/librocksdb\S*", maps)
    if found:
        yield Finding("rocksdb", "ok", Path(found[0]).name)
    else:
        yield Finding(
            "rocksdb",
            "warn",
            "no shared library is loaded; RocksDB is statically linked or missing",
            "if nodes do not start: apt-get install librocksdb-dev, then reinstall DynaKV",
        )


def check_extras() -> Iterator[Finding]:
    """What optional packages are there."""
    for name, (extra, purpose) in EXTRAS.items():
        if find_spec(name):
            yield Finding("extras", "ok", f"{name} {metadata.version(name)}")
        else:
            remedy = f"for {purpose}: pip install 'dynakv[{extra}]'"
            yield Finding("extras", "warn", f"{name} is not installed", remedy)


def check_space(directory: Path) -> Iterator[Finding]:
    """There is room for data."""
    try:
        usage = shutil.disk_usage(_existing(directory))
    except OSError as error:
        yield Finding("disk", "fail", str(error), "choose an accessible directory with --dir")
        return
    detail = f"{usage.free / 1e9:.1f} GB free of {usage.total / 1e9:.1f} GB"
    tight = usage.free < FREE_BYTES_MIN or usage.free < FREE_PARTS_MIN * usage.total
    remedy = (
        "free up space or choose another directory with --dir; nodes refuse puts on a full disk"
    )
    yield Finding("disk", "warn" if tight else "ok", detail, remedy if tight else "")


def _existing(directory: Path) -> Path:
    """Return the directory, or the nearest one above it that exists."""
    directory = directory.absolute()
    return next(path for path in (directory, *directory.parents) if os.path.exists(path))


def check_sync(directory: Path) -> Iterator[Finding]:
    """How long a write takes to become durable; acknowledgements wait for it."""
    seconds = []
    try:
        with tempfile.NamedTemporaryFile(dir=_existing(directory), prefix="dynakv-doctor-") as file:
            for _ in range(SYNC_COUNT):
                started = time.perf_counter()
                os.write(file.fileno(), bytes(4096))
                os.fsync(file.fileno())
                seconds.append(time.perf_counter() - started)
    except OSError as error:
        yield Finding("fsync", "fail", str(error), "choose a writable directory with --dir")
        return
    median = statistics.median(seconds)
    detail = f"{median * 1e3:.2f} ms (median of {SYNC_COUNT}, slowest {max(seconds) * 1e3:.2f} ms)"
    if _file_system(directory) in ("tmpfs", "ramfs"):
        yield Finding(
            "fsync",
            "warn",
            f"{detail}, in-memory file system",
            "use persistent storage; data here is lost on reboot",
        )
    elif median > SYNC_SECONDS_MAX:
        yield Finding(
            "fsync",
            "warn",
            detail,
            "use a faster disk, or durability = 'os', which does not survive a power loss",
        )
    else:
        yield Finding("fsync", "ok", detail)


def _file_system(directory: Path) -> str:
    """Return the type of the file system below a directory; empty when it cannot be told."""
    path = _existing(directory).resolve()
    try:
        mounts = [line.split() for line in Path("/proc/mounts").read_text().splitlines()]
    except OSError:
        return ""
    below = [(len(at), kind) for _, at, kind, *_ in mounts if path.is_relative_to(at)]
    return max(below)[1] if below else ""


def check_memory(memory: str | None) -> Iterator[Finding]:
    """A node with this budget, or with the default sizes, fits into this process's cgroup."""
    from dynakv import ConfigError, NodeConfig
    from dynakv._server import memory_limits

    try:
        NodeConfig(storage="memory", memory=memory)
        memory_limits.check_machine_has(memory)
    except ConfigError as error:
        yield Finding("memory", "fail", error.message, "correct --memory")
        return
    if warning := memory_limits.memory_warning(memory):
        yield Finding("memory", "warn", *warning)
    elif limit := memory_limits.cgroup_limit():
        yield Finding("memory", "ok", f"the cgroup's limit is {limit >> 20}MiB")
    else:
        yield Finding("memory", "ok", f"{machine.machine_memory() >> 20}MiB, no cgroup limit")


def check_open_files() -> Iterator[Finding]:
    """The process may open enough files and connections."""
    hard = machine.open_files_max()  # a node raises its soft limit
    enough = hard is None or hard >= OPEN_FILES_MIN
    remedy = f"raise the hard limit to {OPEN_FILES_MIN} with LimitNOFILE= or in limits.conf"
    detail = "unlimited" if hard is None else str(hard)
    yield Finding("open files", "ok" if enough else "warn", detail, "" if enough else remedy)


def check_port(listen: str) -> Iterator[Finding]:
    """The address is free."""
    host, _, port = listen.rpartition(":")
    try:
        family, kind, protocol, _, address = socket.getaddrinfo(
            host.strip("[]"), port, type=socket.SOCK_STREAM
        )[0]
        with socket.socket(family, kind, protocol) as probe:
            machine.allow_rebinding(probe)
            probe.bind(address)
    except OSError as error:
        if error.errno == errno.EADDRINUSE:
            remedy = (
                "a node may already be running there; otherwise choose another port with --listen"
            )
            yield Finding("port", "warn", f"{listen} is in use", remedy)
        else:
            yield Finding(
                "port",
                "fail",
                f"{listen}: {error.strerror}",
                "choose another address with --listen",
            )
        return
    yield Finding("port", "ok", f"{listen} is free")


def check_settings(at: str | None, listen: str) -> Iterator[Finding]:
    """A running cluster's disks are sound, and its nodes' configurations agree."""
    from dynakv import DynakvError
    from dynakv._admin.disk_health import corruption, space_warning
    from dynakv._admin.mismatches import mismatches
    from dynakv._admin.obstacles import unchecked_warning
    from dynakv._admin.sick_nodes import sick_nodes
    from dynakv.cli._shared._connecting import connect
    from dynakv.cli._shared._passwords import without_passwords

    if at is None and next(check_port(listen)).state != "warn":
        return
    address = at or re.sub(r"^0\.0\.0\.0:", "127.0.0.1:", listen).replace("[::]:", "[::1]:")
    try:
        with connect(address, CLUSTER_SECONDS_MAX) as client:
            statuses = client.admin.status(timeout=CLUSTER_SECONDS_MAX)
            found = mismatches(client.layout, statuses)
    except DynakvError as error:
        detail = "not checked: " + " ".join(without_passwords(error.message).split())
        yield Finding("settings", "warn", detail, "name a running node with --at")
        return
    for corrupt in corruption(statuses):
        yield Finding("data", "fail", corrupt.problem, corrupt.remedy)
    for unchecked in unchecked_warning(statuses, "such nodes were not checked"):
        yield Finding("nodes", "warn", unchecked, "run this command in the cluster's network")
    for sick in sick_nodes(statuses):
        yield Finding("nodes", "warn", sick.problem, sick.remedy)
    for warning in filter(None, map(space_warning, statuses)):
        yield Finding("data", "warn", warning, "delete data, free space on the disk, or add nodes")
    for mismatch in found:
        yield Finding("settings", "warn", mismatch.problem, mismatch.remedy)
    if not found:
        up = sum(status.state == "up" for status in statuses)
        yield Finding(
            "settings", "ok", f"consistent on the {up} of {len(statuses)} nodes that are up"
        )


def check_clock() -> Iterator[Finding]:
    """The calendar clock is kept right; only ``lww`` buckets and lifetimes depend on it."""
    now = time.strftime("%Y-%m-%d %H:%M:%S UTC", time.gmtime())
    remedy = "run an NTP client such as chrony; lww buckets and TTLs depend on the clock"
    is_synchronised = machine.is_clock_synchronised()
    if is_synchronised is False:
        yield Finding("clock", "warn", f"{now}, not synchronised", remedy)
    elif is_synchronised is None:
        yield Finding("clock", "ok", f"{now}; synchronisation status unavailable")
    else:
        yield Finding("clock", "ok", f"{now}, synchronised")


def check_certificate(directory: str) -> Iterator[Finding]:
    """The files fit each other, and no certificate in the chain is about to expire."""
    from dynakv import ConfigError

    path = os.fsencode(directory)
    try:
        days = (_core.certificate_expiry(path) - time.time()) / 86400
        first = _core.first_certificate_to_expire(path)
    except ConfigError as error:
        yield Finding(
            "certificate", "fail", str(error), "create new certificates with dynakv certs"
        )
        return
    detail = f"{first} is valid for {days:.0f} days"
    if days < CERTIFICATE_DAYS_MIN:
        remedy = (
            "renew it with dynakv certs node or client, or replace a CA certificate on every "
            "machine; nodes load the new files without a restart"
        )
        yield Finding("certificate", "warn", detail, remedy)
    else:
        yield Finding("certificate", "ok", detail)
