"""The Prometheus alert rules, evaluated by promtool."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
import yaml

pytestmark = pytest.mark.slow

DEPLOY = Path(__file__).resolve().parents[3] / "deploy"


def test_every_alert_is_tested_firing_and_not_firing() -> None:
    groups = yaml.safe_load((DEPLOY / "alerts.yml").read_text())["groups"]
    alerts = {rule["alert"] for group in groups for rule in group["rules"]}
    tested = {
        (name, bool(check["exp_samples"]))
        for test in yaml.safe_load((DEPLOY / "alerts_test.yml").read_text())["tests"]
        for check in test["promql_expr_test"]
        for name in re.findall(r'alertname="(\w+)"', check["expr"])
    }
    assert tested == {(alert, fires) for alert in alerts for fires in (False, True)}


@pytest.mark.extended
def test_the_rules_pass_their_unit_tests() -> None:
    path = os.pathsep.join([str(Path(sys.executable).parent), *os.get_exec_path()])
    promtool = shutil.which("promtool", path=path)
    if promtool is None:
        pytest.skip("promtool is not installed; .ci/run installs it")
    command = [promtool, "test", "rules", DEPLOY / "alerts_test.yml"]
    done = subprocess.run(command, capture_output=True, text=True, timeout=120)
    assert done.returncode == 0, done.stdout + done.stderr
