"""The README's two commands in a minimal Debian system, as an ordinary user with sudo."""

import os
import re
import subprocess
import time
from pathlib import Path

import pytest

from tests.packages.clean_root import ROOT, clean_root

HOME = "/srv/newcomer"


def copy_tree(target: Path) -> None:
    """Copy the files that a clone would have, with uncommitted changes."""
    target.mkdir(parents=True)
    names = "git ls-files -z --cached --others --exclude-standard"
    copy = f'{names} | tar -c --null -T - --ignore-failed-read | tar -x -C "$0"'
    subprocess.run(["sh", "-ec", copy, target], cwd=ROOT, check=True)


def pip_variables(root) -> str:
    """Return assignments with which pip reaches the index that it uses here."""
    variables = {name: os.environ.get(name) for name in ("PIP_INDEX_URL", "PIP_CERT")}
    if variables["PIP_CERT"]:
        variables["PIP_CERT"] = root.add(Path(variables["PIP_CERT"]))
    return " ".join(f"{name}={value}" for name, value in variables.items() if value)


@pytest.mark.parametrize(
    ("suite", "commands"), [("bookworm", ["demo", "test"]), ("trixie", ["test", "demo"])]
)
def test_the_commands_do_all_their_set_up(suite, commands, tmp_path):
    last_line = {"demo": r"checks passed: (\d+) of \1,", "test": r"\d{4} passed, 0 failed"}
    with clean_root(suite, tmp_path / "root") as root:
        root.install("sudo")
        copy_tree(root.path / HOME[1:] / "dynakv")
        root.run(f"""
            useradd --home-dir {HOME} newcomer && chown -R newcomer {HOME}
            echo 'newcomer ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/newcomer
            rm -r /var/lib/apt/lists/*""")
        user = f"runuser -u newcomer -- env -C {HOME}/dynakv {pip_variables(root)}"
        for command in commands:
            started = time.monotonic()
            output = root.run(f"{user} ./dev {command} 2>&1", online=True, timeout_s=3600)
            print(f"{output}{suite}: ./dev {command} took {time.monotonic() - started:.0f} s")
            assert re.search(last_line[command], output.splitlines()[-1])
