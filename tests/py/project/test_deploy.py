"""What a node is deployed with: the systemd unit, the alert rules, the configuration file."""

from __future__ import annotations

import json
import os
import re
import shutil
import signal
import socket
import ssl
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

import dynakv
import pytest
import yaml
from dynakv._server.certificates import certify, make_authority

pytestmark = pytest.mark.thorough

ROOT = Path(__file__).resolve().parents[3]
DEPLOY = ROOT / "deploy"


def test_a_service_manager_hears_how_a_node_goes(tmp_path: Path) -> None:
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        manager.bind(str(tmp_path / "notify"))
        manager.settimeout(30)
        command = [sys.executable, "-m", "dynakv", "serve", "-n", "1", "--data-dir"]
        command += [str(tmp_path / "data"), "--listen", "127.0.0.1:0"]
        environment = {"NOTIFY_SOCKET": str(tmp_path / "notify"), "PATH": "/usr/bin:/bin"}
        with subprocess.Popen(command, env=environment) as process:
            try:
                assert manager.recv(1000).startswith(b"READY=1")
                assert manager.recv(1000) == b"STATUS=ready"
                process.send_signal(signal.SIGTERM)
                assert manager.recv(1000) == b"STOPPING=1"
                assert process.wait(timeout=20) == 0
            finally:
                process.kill()


def test_the_unit_is_one(tmp_path: Path) -> None:
    text = (DEPLOY / "dynakv.service").read_text()
    assert "Type=notify" in text
    if (verify := shutil.which("systemd-analyze")) is None:
        return
    unit = tmp_path / "dynakv.service"
    unit.write_text(re.sub("^ExecStart=[^ ]+", "ExecStart=/bin/true", text, flags=re.M))
    done = subprocess.run([verify, "verify", str(unit)], capture_output=True, text=True)
    # Where systemd does not run, it says so as well.
    assert "dynakv.service:" not in done.stderr, done.stderr


def _unit_setting(name: str) -> list[str]:
    text = (DEPLOY / "dynakv.service").read_text()
    return " ".join(re.findall(rf"^{name}=(.*)", text, re.MULTILINE)).split()


def test_the_unit_retries_only_what_may_pass(tmp_path: Path) -> None:
    def is_retried(settings: str) -> bool:
        (tmp_path / "node.toml").write_text(f'n = 1\ndata_dir = "{tmp_path}/data"\n{settings}')
        command = [sys.executable, "-m", "dynakv", "serve", "--config", tmp_path / "node.toml"]
        code = subprocess.run(command, capture_output=True, timeout=60).returncode
        assert code != 0
        return str(code) not in _unit_setting("RestartPreventExitStatus")

    assert not is_retried("lisen = 1")
    assert not is_retried('listen = "0.0.0.0:0"')
    with socket.create_server(("127.0.0.1", 0)) as holder:
        for port in ("listen", "http", "resp"):
            assert is_retried(f'{port} = "127.0.0.1:{holder.getsockname()[1]}"')
    with dynakv.Node(dynakv.NodeConfig(name="n0", data_dir=tmp_path / "data", n=1, r=1, w=1)):
        assert is_retried("")


def test_the_unit_allows_the_documented_places_for_snapshots() -> None:
    page = (ROOT / "docs/operations/deployment.md").read_text()
    (places,) = re.findall(r"`backup_dir` below (.*?)\.", page, re.DOTALL)
    # Without the hyphen, a place that does not exist would stop the unit.
    assert _unit_setting("ReadWritePaths") == [f"-{it}" for it in re.findall("`(.*?)`", places)]


def _mount_secrets(pod: str, secrets: Path, root: Path) -> None:
    """Copy below `root` what the manifest mounts into a pod from the Secrets in `secrets`."""
    documents = yaml.safe_load_all((DEPLOY / "kubernetes.yaml").read_text())
    spec = next(d for d in documents if d["kind"] == "StatefulSet")["spec"]["template"]["spec"]
    (volume,) = spec["volumes"]
    files = {
        item["path"]: secrets / source["secret"]["name"] / item["key"]
        for source in volume["projected"]["sources"]
        for item in source["secret"]["items"]
    }
    (container,) = spec["containers"]
    for mount in container["volumeMounts"]:
        if mount["name"] == volume["name"]:
            target = root / mount["mountPath"].lstrip("/")
            target.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(files[mount["subPathExpr"].replace("$(POD_NAME)", pod)], target)


def test_a_pod_mounts_only_its_own_key(tmp_path: Path) -> None:
    certs = make_authority(tmp_path / "certs")
    pods = [certify(certs, f"dynakv-{number}", is_node=True) for number in range(3)]
    for pod in pods:
        _mount_secrets(pod.name, certs, tmp_path / pod.name)
        mounted = [path.read_text() for path in (tmp_path / pod.name).rglob("*") if path.is_file()]
        assert [text for text in mounted if "PRIVATE KEY" in text] == [
            (pod / "tls.key").read_text()
        ]


class _Pod:
    """A pod of the manifest, as a process on this machine."""

    def __init__(self, number: int, certs: Path, ports: list[int]) -> None:
        own = certs / "pods" / certify(certs, f"dynakv-{number}", is_node=True).name
        _mount_secrets(own.name, certs, own)
        text = (DEPLOY / "kubernetes.yaml").read_text().replace("$(POD_NAME)", own.name)
        text = text.replace("$(POD_NAMESPACE)", "default")
        for each in range(3):
            text = text.replace(f"dynakv-{each}.dynakv:7400", f"127.0.0.1:{ports[each]}")
        text = text.replace("0.0.0.0:7400", f"127.0.0.1:{ports[number]}")
        text = text.replace("0.0.0.0:7480", f"127.0.0.1:{ports[number + 3]}")
        text = text.replace("0.0.0.0:6379", f"127.0.0.1:{ports[number + 6]}")
        text = text.replace("/var/lib/dynakv", str(own))
        probe = re.search(r"readinessProbe:.*?\[sh, -c, '(.*?)'\]", text, re.DOTALL)
        assert probe
        place = f"curl --connect-to ::127.0.0.1:{ports[number + 3]}"
        self._probe = " ".join(probe[1].split()).replace("curl", place)
        tls = re.search(r"DYNAKV_TLS, value: (\S+)}", text)
        assert tls
        self._environment = os.environ | {"DYNAKV_TLS": f"{own}{tls[1]}", "POD_NAME": own.name}
        arguments = re.findall(r"- (\S+)", text.partition("args:\n")[2].partition("ports:")[0])
        command = [sys.executable, "-m", "dynakv", *arguments]
        self.process = subprocess.Popen(command, env=self._environment)

    def is_ready(self) -> bool:
        command = ["sh", "-c", self._probe]
        return subprocess.run(command, env=self._environment, capture_output=True).returncode == 0


@pytest.mark.extended
def test_the_pods_of_the_manifest_form_a_cluster(
    tmp_path: Path, wait_until: Callable[..., None], free_ports: Callable[[int], list[int]]
) -> None:
    if shutil.which("curl") is None:
        pytest.skip("curl is not installed; .ci/run installs it")
    certs = make_authority(tmp_path)
    ports = free_ports(9)
    pods: list[_Pod] = []
    try:
        for number in range(3):
            pods.append(_Pod(number, certs, ports))
        for pod in pods:
            wait_until(pod.is_ready, timeout_s=60, what="a pod is ready")
        with dynakv.connect(f"127.0.0.1:{ports[0]}", tls=certs / "dynakv-1") as kv:
            kv.put("cart", b"milk")
            assert kv.get("cart").value == b"milk"
        own = {"ssl_certfile": "tls.crt", "ssl_keyfile": "tls.key", "ssl_ca_certs": "ca.crt"}
        files = {option: str(certs / "dynakv-1" / name) for option, name in own.items()}
        redis = pytest.importorskip("redis")
        with redis.Redis("127.0.0.1", ports[6], ssl=True, ssl_check_hostname=False, **files) as it:
            assert it.rpush("jobs", "first") == 1
        for pod in pods:
            pod.process.send_signal(signal.SIGTERM)
        assert [pod.process.wait(timeout=60) for pod in pods] == [0, 0, 0]
    finally:
        for pod in pods:
            pod.process.kill()
            pod.process.wait()


def test_the_dashboard_is_one() -> None:
    panels = json.loads((DEPLOY / "grafana.json").read_text())["panels"]
    assert len({panel["id"] for panel in panels}) == len(panels) > 5
    assert all(target["expr"] for panel in panels for target in panel["targets"])


@pytest.mark.parametrize("name", ["alerts.yml", "grafana.json"])
def test_alerts_and_panels_ask_for_metrics_that_there_are(name: str) -> None:
    source = (ROOT / "cpp/dynakv/node/observe/metrics.cc").read_text()
    there_are = set(re.findall(r'"(dynakv_[a-z_]+)', source))
    rules = (DEPLOY / name).read_text()
    asked = {re.sub("_(bucket|count|sum)$", "", name) for name in re.findall(r"dynakv_\w+", rules)}
    assert asked
    assert asked <= there_are, asked - there_are
    if promtool := shutil.which("promtool"):
        subprocess.run([promtool, "check", "rules", str(DEPLOY / "alerts.yml")], check=True)


def test_a_configuration_file_is_shown_with_the_origin_of_each_value(tmp_path: Path) -> None:
    testing = pytest.importorskip("typer.testing")
    from dynakv.cli._app import app

    def show(*options: str) -> tuple[int, str]:
        result = testing.CliRunner().invoke(app, ["config", "show", str(path), *options])
        return result.exit_code, result.output

    path = tmp_path / "node.toml"
    path.write_text('name = "a"\ndata_dir = "/d"\nmembers = {a = "127.0.0.1:7401"}\nn = 1\n')
    given = json.loads(show("--json")[1])
    assert set(given) == {"name", "data_dir", "members", "n"}
    shown = json.loads(show("--json", "--effective")[1])
    assert shown["listen"] == {"value": "127.0.0.1:7401", "from": "derived"}
    assert shown["w"] == {"value": "quorum", "from": "default"}
    assert shown["durability"] == {"value": "group", "from": "default"}
    path.write_text('name = "a"\ndata_dri = "/d"\n')
    code, output = show()
    assert (code, "did you mean data_dir?" in output.replace("\n", " ")) == (2, True), output


def test_the_documented_certificates_have_the_names_that_clients_use(tmp_path: Path) -> None:
    page = (ROOT / "docs/operations/deployment.md").read_text().partition("## Kubernetes")[2]
    commands = re.findall(r"^\$ dynakv (certs (?:.*\\\n)*.*)", page, re.MULTILINE)
    script = "".join(f'"$0" -m dynakv {command}\n' for command in commands)
    subprocess.run(["bash", "-ec", script, sys.executable], cwd=tmp_path, check=True)
    documents = yaml.safe_load_all((DEPLOY / "kubernetes.yaml").read_text())
    services = [each["metadata"]["name"] for each in documents if each["kind"] == "Service"]
    assert "dynakv-clients" in services
    certs = tmp_path / "certs"
    trust = ssl.create_default_context(cafile=certs / "ca.crt")
    config = dynakv.NodeConfig(
        name="dynakv-0", storage="memory", tls=certs / "dynakv-0", resp="127.0.0.1:0", n=1, r=1, w=1
    )
    with dynakv.Node(config) as node:
        address = "127.0.0.1", int(node.resp_address.rpartition(":")[2])
        for service in services:
            for domain in ("", ".default", ".default.svc", ".default.svc.cluster.local"):
                with socket.create_connection(address, timeout=30) as plain:
                    trust.wrap_socket(plain, server_hostname=service + domain).close()
        named = re.search(r"--resp-advertise=(\S+):", (DEPLOY / "kubernetes.yaml").read_text())[1]
        named = named.replace("$(POD_NAME)", "dynakv-0").replace("$(POD_NAMESPACE)", "default")
        with socket.create_connection(address, timeout=30) as plain:
            trust.wrap_socket(plain, server_hostname=named).close()
