"""A minimal Debian system in a directory, in which the tests install the packages."""

from __future__ import annotations

import os
import shutil
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
DIST = ROOT / "dist"

# The mounts and all processes end with the command. Without the host's network, a server has
# every loopback port to itself, and an installation cannot download anything.
_ENTER = """
mount -t proc proc "$1/proc"
mount --rbind /dev "$1/dev"
[ -z "$2" ] || mount --bind -o ro "$2" "$1/opt/python"
[ "$3" = online ] || ip link set lo up
exec chroot "$1" env -i PATH=/usr/sbin:/usr/bin LANG=C.UTF-8 DEBIAN_FRONTEND=noninteractive \
  bash -euo pipefail -c "$4"
"""


@dataclass(frozen=True)
class CleanRoot:
    path: Path

    def run(
        self, script: str, *, online: bool = False, python: Path | None = None, timeout_s: int = 900
    ) -> str:
        """Run a bash script and return its output. `python` is mounted at /opt/python."""
        command = ["unshare", "--mount", "--pid", "--kill-child", *([] if online else ["--net"])]
        command += ["sh", "-ec", _ENTER, "sh", str(self.path), str(python or "")]
        command += ["online" if online else "offline", script]
        done = subprocess.run(
            command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=timeout_s
        )
        assert done.returncode == 0, f"{script}\n{done.stdout[-50_000:]}{done.stderr[-4000:]}"
        return done.stdout

    def install(self, *packages: str) -> str:
        options = "-qq -y --no-install-recommends -o Dpkg::Options::=--force-unsafe-io"
        return self.run(f"apt-get install {options} {' '.join(packages)}", online=True)

    def add(self, file: Path) -> str:
        """Copy a file into the root and return its path there."""
        shutil.copy(file, self.path / "srv")
        return f"/srv/{file.name}"

    def assert_has_no_build_tools(self) -> None:
        assert not self.run("command -v cc c++ gcc g++ clang cmake || true")
        assert not self.run("ldconfig -p | grep -E 'rocksdb|liblua' || true")


def _bootstrapped(suite: str) -> Path:
    path = ROOT / "build" / "roots" / suite
    stamp = path.with_suffix(".bootstrapped")
    if not stamp.exists():
        shutil.rmtree(path, ignore_errors=True)
        path.mkdir(parents=True)
        mirror = os.environ.get("DEBIAN_MIRROR", "").split()
        # In a mount namespace, so that an interrupted run leaves nothing mounted.
        command = ["unshare", "--mount", "debootstrap", "--variant=minbase", suite, str(path)]
        subprocess.run([*command, *mirror], check=True)
        stamp.touch()
    return path


@contextmanager
def clean_root(suite: str, path: Path) -> Iterator[CleanRoot]:
    """Yield a fresh copy of a Debian release's base system, and delete it afterwards."""
    subprocess.run(["cp", "-a", _bootstrapped(suite), path], check=True)
    try:
        for name in ("hosts", "resolv.conf"):
            shutil.copy(Path("/etc", name), path / "etc")
        (path / "opt" / "python").mkdir()
        root = CleanRoot(path)
        root.run("apt-get -qq update", online=True)
        yield root
    finally:
        shutil.rmtree(path)
