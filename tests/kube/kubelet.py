"""Stands in for the scheduler, the kubelet, DNS and volumes: pods are processes on loopback."""

import base64
import json
import re
import shutil
import subprocess
import sys
import time

RESTART_DELAY_S = 3


class Kubelet:
    """`machines` gives the ports and keeps the processes and their logs."""

    def __init__(self, plane, machines):
        self._plane, self._machines = plane, machines
        self._started = {}  # by pod name: its UID, and the time
        self._volumes = machines.directory / "volumes"
        self._volumes.mkdir()
        #: What was stopped or deleted, in order.
        self.events = []
        self.unschedulable = set()

    def sync(self):
        items = self._plane.get("pods,pvc")["items"]
        claims = {
            it["metadata"]["name"]: it["metadata"]["uid"] for it in items if it["kind"] != "Pod"
        }
        for volume in self._volumes.iterdir():
            if claims.get(volume.stem) != volume.suffix[1:]:
                self.events.append(f"deleted {volume.stem}")
                shutil.rmtree(volume)
        for pod in (it for it in items if it["kind"] == "Pod"):
            self._sync_pod(pod, claims)

    def _sync_pod(self, pod, claims):
        name, uid = pod["metadata"]["name"], pod["metadata"]["uid"]
        process = self._machines.processes.get(name)
        is_running = process is not None and process.poll() is None
        started_uid, started_at = self._started.get(name, (None, 0))
        if "deletionTimestamp" in pod["metadata"]:
            if is_running:
                process.terminate()
            else:
                self.events.append(f"stopped {name}")
                self._plane.kubectl("delete", "pod", name, "--force", "--wait=false")
        elif is_running:
            self._probe(pod)
        elif name in self.unschedulable:
            return
        elif "nodeName" not in pod["spec"]:
            binding = {"apiVersion": "v1", "kind": "Binding", "metadata": {"name": name}}
            self._plane.attempt("create", "-f-", body=binding | {"target": {"name": "machine"}})
        elif uid != started_uid or time.monotonic() > started_at + RESTART_DELAY_S:
            self._start(pod, claims)
            self._started[name] = uid, time.monotonic()

    def _probe(self, pod):
        """Run the readiness probe until it has succeeded once."""
        name, (container,) = pod["metadata"]["name"], pod["spec"]["containers"]
        if pod["status"]["phase"] == "Running":
            return
        if probe := container.get("readinessProbe"):
            *shell, script = probe["exec"]["command"]
            script += f" --connect-to ::{self._machines.http(name)}"
            environment = {"POD_NAME": name, "DYNAKV_TLS": self.root(name) / "tls"}
            if subprocess.run([*shell, script], env=environment, capture_output=True).returncode:
                return
        status = {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}
        self._plane.attempt(
            "patch", "pod", name, "--subresource=status", "-p", json.dumps({"status": status})
        )

    def root(self, name):
        return self._machines.directory / "pods" / name

    def _localized(self, name, text):
        machines, text = self._machines, text.replace("$(POD_NAME)", name)
        text = re.sub(
            r"(dynakv-\d+)\.dynakv\.dynakv\.svc:7400", lambda it: machines.address(it[1]), text
        )
        for port, address in (
            (7400, machines.address),
            (7480, machines.http),
            (6379, machines.resp),
        ):
            text = text.replace(f"0.0.0.0:{port}", address(name))
        assert not re.search(r"0\.0\.0\.0|\.svc", text)
        return re.sub(
            r"/(tls|etc/dynakv|var/lib/dynakv)", lambda it: f"{self.root(name)}{it[0]}", text
        )

    def _mount(self, name, mount, volume, claims):
        target = self.root(name) / mount["mountPath"][1:]
        target.parent.mkdir(parents=True, exist_ok=True)
        files = {}
        if claim := volume.get("persistentVolumeClaim", {}).get("claimName"):
            target.symlink_to(self._volumes / f"{claim}.{claims[claim]}")
            target.resolve().mkdir(exist_ok=True)
        elif "secret" in volume:
            data = self._plane.get("secret", volume["secret"]["secretName"])["data"]
            files = {key: base64.b64decode(value).decode() for key, value in data.items()}
        elif "configMap" in volume:
            data = self._plane.get("configmap", volume["configMap"]["name"])["data"]
            files = {key: self._localized(name, value) for key, value in data.items()}
        if part := mount.get("subPath", mount.get("subPathExpr")):
            target.write_text(files[self._localized(name, part)])
            return
        for key, text in files.items():
            target.mkdir(exist_ok=True)
            (target / key).write_text(text)

    def _start(self, pod, claims):
        name, spec = pod["metadata"]["name"], pod["spec"]
        (container,) = spec["containers"]
        volumes = {volume["name"]: volume for volume in spec["volumes"]}
        shutil.rmtree(self.root(name), ignore_errors=True)
        for mount in container["volumeMounts"]:
            self._mount(name, mount, volumes[mount["name"]], claims)
        environment = {
            it["name"]: self._localized(name, it.get("value", name)) for it in container["env"]
        }
        if spec.get("automountServiceAccountToken", True):
            token = self._plane.kubectl("create", "token", spec["serviceAccountName"]).strip()
            environment["KUBECONFIG"] = self._plane.write_kubeconfig(name, token)
        words = [self._localized(name, word) for word in container["args"]]
        with (self._machines.directory / f"{name}.log").open("a") as log:
            self._machines.processes[name] = subprocess.Popen(
                [sys.executable, "-u", "-m", "dynakv", *words],
                env=environment,
                stdout=log,
                stderr=log,
            )
