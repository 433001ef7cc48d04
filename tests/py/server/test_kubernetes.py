"""deploy/autoscaling on a real control plane, installed as the manual says."""

import re
import shlex
import shutil
import subprocess
import sys
import threading
from contextlib import ExitStack
from pathlib import Path

import pytest

from tests.kube.control_plane import ControlPlane
from tests.kube.kubelet import Kubelet

ROOT = Path(__file__).resolve().parents[3]

pytestmark = pytest.mark.extended
CONTROLLER = "system:serviceaccount:dynakv:dynakv-controller"


class Deployment:
    def __init__(self, stack, machines):
        self._machines, self.directory = machines, machines.directory
        first = machines.port("control plane")
        self.plane = ControlPlane(stack, self.directory, range(first, first + 3), machines.wait)
        self.kubelet, self.kubectl = Kubelet(self.plane, machines), self.plane.kubectl
        self._install()
        self.plane.start_controllers()
        self.kv, self.written = None, {}
        self.reach(3)
        self.kv = stack.enter_context(
            machines.connect("dynakv-0", tls=self.directory / "certs/controller")
        )

    def _install(self):
        manifest = (
            shutil.copytree(ROOT / "deploy", self.directory / "deploy") / "autoscaling/cluster.yaml"
        )
        manifest.write_text(manifest.read_text().replace("--cooldown=120", "--cooldown=5"))
        page = (ROOT / "docs/operations/scaling.md").read_text()
        commands = re.search(r"### Installation.*?```console\n(.*?)```", page, re.DOTALL)[1]
        script = 'dynakv() { "$0" -m dynakv "$@"; }\n' + re.sub(r"(?m)^\$ ", "", commands)
        subprocess.run(
            ["bash", "-ec", script, sys.executable],
            cwd=self.directory,
            env=self.plane.environment(),
            check=True,
        )

    def wait(self, condition, what=""):
        def holds():
            self.kubelet.sync()
            if self.kv is not None:
                key = b"%d" % len(self.written)
                self.kv.put(key, self.written.setdefault(key, key * 5000))
            return condition() or threading.Event().wait(0.2)

        self._machines.wait(holds, what, 240)

    def status(self):
        resource = self.plane.get("dynakvcluster/dynakv")
        status = resource.get("status", {})
        return (
            status if status.get("observedGeneration") == resource["metadata"]["generation"] else {}
        )

    def reach(self, count, state="steady"):
        self.wait(
            lambda: self.status().items() >= {"replicas": count, "state": state}.items(),
            f"{count} {state}",
        )

    def scale(self, count):
        self.kubectl("scale", "dynakvcluster/dynakv", f"--replicas={count}")

    def kill_controller(self):
        self._machines.kill(*(name for name in self._machines.processes if "controller" in name))

    def check_data(self):
        assert {it.key: set(it.values) for it in self.kv.scan()} == {
            key: {value} for key, value in self.written.items()
        }


@pytest.fixture
def deployment(machines):
    if not shutil.which("kube-apiserver"):
        pytest.skip("./dev test --stage kubernetes installs Kubernetes")
    with ExitStack() as stack:
        yield Deployment(stack, machines)


def test_kubectl_scale_moves_the_data_before_a_pod_stops(deployment):
    deployment.scale(6)
    deployment.reach(6)
    deployment.kubectl("apply", "-f", deployment.directory / "deploy/autoscaling/cluster.yaml")
    assert [
        it["spec"]["replicas"] for it in deployment.plane.get("dynakvcluster,sts")["items"]
    ] == [6, 6]
    deployment.kv.admin.backup("before")
    saved = set(deployment.written)
    deployment.scale(3)
    deployment.reach(6, "moving")
    deployment.kill_controller()
    deployment.reach(5, "stopping")
    deployment.kill_controller()
    deployment.reach(3, "stopping")
    deployment.scale(6)
    deployment.reach(6)
    assert deployment.kubelet.events == [f"stopped dynakv-{it}" for it in (5, 4, 3)]
    deployment.check_data()

    for key in saved:
        deployment.kv.delete(key)
    snapshots = list(deployment.directory.glob("volumes/*/data/backups/before"))
    assert (len(snapshots), deployment.kv.admin.restore(snapshots).restored) == (6, len(saved))
    deployment.check_data()


def test_an_autoscaler_sets_the_count_and_a_lost_pod_removes_no_member(deployment):
    def autoscaler_says(reason):
        return lambda: reason in str(deployment.plane.get("hpa/dynakv")["status"])

    deployment.kubectl("apply", "-f", ROOT / "deploy/autoscaling/autoscaler.yaml")
    # With a selector it asks for metrics, and there is no server for them.
    deployment.wait(autoscaler_says("FailedGetResourceMetric"))
    deployment.kubectl("patch", "hpa/dynakv", '-p={"spec": {"minReplicas": 4}}')
    deployment.wait(autoscaler_says("InvalidSelector"))
    deployment.reach(4)
    deployment.wait(autoscaler_says("FailedGetResourceMetric"))
    deployment.kubectl("delete", "hpa/dynakv")

    deployment.kubelet.unschedulable.add("dynakv-3")
    deployment.kubectl("delete", "pod/dynakv-3", "--wait=false")
    deployment.reach(4, "waiting")
    deployment.scale(3)
    deployment.reach(4, "waiting")
    assert deployment.status()["message"] == "not responding: dynakv-3"
    deployment.kubelet.unschedulable.clear()
    deployment.reach(3)
    deployment.check_data()


def test_a_restart_waits_for_every_member_but_for_no_spare(deployment):
    def stopped():
        return sorted(set(deployment.kubelet.events))

    deployment.kubelet.unschedulable.update(["dynakv-0", "dynakv-3"])
    deployment.scale(4)
    deployment.reach(3, "starting")
    deployment.kubectl("delete", "pod/dynakv-0", "--wait=false")
    deployment.wait(stopped)
    deployment.kubectl("rollout", "restart", "sts/dynakv")
    log = deployment.directory / "restart.log"
    with ExitStack() as stack:
        restart = subprocess.Popen(
            [ROOT / "deploy/restart.sh", "-n", "dynakv"],
            env=deployment.plane.environment(),
            stdout=stack.enter_context(log.open("w")),
        )
        stack.callback(stack.enter_context(restart).kill)
        deployment.wait(lambda: "waiting" in log.read_text())
        assert "deletionTimestamp" not in str(deployment.plane.get("pod/dynakv-1", "pod/dynakv-2"))
        assert stopped() == ["stopped dynakv-0"]
        deployment.kubelet.unschedulable.remove("dynakv-0")
        deployment.wait(lambda: restart.poll() is not None)
    assert (restart.returncode, stopped()) == (0, [f"stopped dynakv-{it}" for it in range(3)])
    deployment.check_data()


def test_the_controller_owns_no_field_of_the_manifest(deployment):
    deployment.wait(lambda: "selector" in deployment.plane.get("pdb/dynakv")["spec"])
    manifest = deployment.directory / "deploy/autoscaling/cluster.yaml"
    applied = deployment.plane.attempt("apply", "--server-side", "--dry-run=server", "-f", manifest)
    # Only the installation, which was no server-side apply, may be named as another manager.
    assert set(re.findall(r'conflicts? with "([^"]+)"', applied.stderr)) <= {
        "kubectl-client-side-apply"
    }
    assert "poddisruptionbudget.policy/dynakv serverside-applied" in applied.stdout


def test_rights_and_keys_are_confined(deployment):
    attempt = deployment.plane.attempt
    for words in (
        "scale sts/dynakv --replicas=2",
        "scale sts/dynakv --replicas=0",
        'patch sts/dynakv -p={"spec":{"replicas":null}}',
    ):
        assert "hand over their data" in attempt(*words.split()).stderr
    deployment.kubectl("rollout", "restart", "sts/dynakv")
    for count in (2, 13):
        assert (
            "spec.replicas"
            in attempt("scale", "dynakvcluster/dynakv", f"--replicas={count}").stderr
        )
    for action in ("get secrets", "delete pvc/data-dynakv-5", "delete pods", "patch sts/dynakv"):
        assert attempt("auth", "can-i", f"--as={CONTROLLER}", *action.split()).stdout == "no\n"
    mounted = {
        it.name: it.read_text() for it in (deployment.kubelet.root("dynakv-1") / "tls").iterdir()
    }
    assert mounted == {
        it.name: it.read_text() for it in (deployment.directory / "certs/dynakv-1").iterdir()
    }


@pytest.mark.parametrize("manifest", ["kubernetes.yaml", "autoscaling/cluster.yaml"])
def test_a_server_side_apply_upgrades_the_manifests_of_0_3_0(machines, tmp_path, manifest):
    if not shutil.which("kube-apiserver"):
        pytest.skip("./dev test --stage kubernetes installs Kubernetes")
    old = subprocess.run(
        ["git", "show", f"0502ff45:deploy/{manifest}"], cwd=ROOT, capture_output=True
    )
    if old.returncode:
        pytest.skip("not permitted in a clone without that release")
    (tmp_path / "old.yaml").write_bytes(old.stdout)
    step = re.search(r"`kubectl (patch .*?)`", (ROOT / "CHANGELOG.md").read_text())
    first = machines.port("control plane")
    with ExitStack() as stack:
        plane = ControlPlane(stack, machines.directory, range(first, first + 3), machines.wait)
        apply = "apply", "--server-side", "-f"
        plane.kubectl(*apply, ROOT / "deploy/autoscaling/definitions.yaml")
        machines.wait(lambda: not plane.attempt(*apply, tmp_path / "old.yaml").returncode, "CRD")
        plane.kubectl(*shlex.split(step[1]))
        for _ in range(2):
            plane.kubectl(*apply, ROOT / "deploy" / manifest)
        assert plane.get("sts/dynakv")["spec"]["updateStrategy"] == {"type": "OnDelete"}
