"""Real etcd, API server and controller manager. They listen only on 127.0.0.1."""

import json
import os
import secrets
import subprocess

from dynakv._server.certificates import certify, make_authority

CONTROLLERS = (
    "statefulset,deployment,replicaset,serviceaccount,pvc-protection,horizontalpodautoscaling,"
    "disruption"
)


class ControlPlane:
    def __init__(self, stack, directory, ports, wait):
        self._stack, self.directory = stack, directory
        client_url, peer_url = (f"http://127.0.0.1:{port}" for port in ports[:2])
        self._server = f"https://127.0.0.1:{ports[2]}"
        self._tls = certify(
            make_authority(directory / "ca"), "api", is_node=True, hosts=["127.0.0.1"]
        )
        token = secrets.token_hex()
        (directory / "tokens").write_text(f"{token},admin,1,system:masters\n")
        self.kubeconfig = self.write_kubeconfig("admin", token)
        self._start(
            "etcd",
            data_dir="etcd",
            listen_client_urls=client_url,
            advertise_client_urls=client_url,
            listen_peer_urls=peer_url,
            initial_advertise_peer_urls=peer_url,
            initial_cluster=f"default={peer_url}",
        )
        self._start(
            "kube-apiserver",
            bind_address="127.0.0.1",
            advertise_address="127.0.0.1",
            endpoint_reconciler_type="none",
            secure_port=ports[2],
            etcd_servers=client_url,
            tls_cert_file=self._tls / "tls.crt",
            tls_private_key_file=self._tls / "tls.key",
            token_auth_file="tokens",
            authorization_mode="RBAC",
            service_cluster_ip_range="10.0.0.0/24",
            service_account_issuer=self._server,
            service_account_key_file=self._tls / "tls.crt",
            service_account_signing_key_file=self._tls / "tls.key",
        )
        wait(lambda: self.attempt("get", "--raw=/readyz").returncode == 0, "the API server")

    def start_controllers(self):
        self._start(
            "kube-controller-manager",
            secure_port=0,
            kubeconfig=self.kubeconfig,
            leader_elect="false",
            controllers=CONTROLLERS,
            horizontal_pod_autoscaler_sync_period="1s",
        )

    def _start(self, program, **options):
        words = [f"--{name.replace('_', '-')}={value}" for name, value in options.items()]
        log = self._stack.enter_context((self.directory / f"{program}.log").open("w"))
        process = subprocess.Popen(
            [program, *words], cwd=self.directory, env=self.environment(), stdout=log, stderr=log
        )
        self._stack.enter_context(process)
        self._stack.callback(process.kill)

    def environment(self):
        """Return one in which no program finds another cluster, or a proxy."""
        return {
            "PATH": os.environ["PATH"],
            "HOME": str(self.directory),
            "KUBECONFIG": str(self.kubeconfig),
        }

    def write_kubeconfig(self, user, token):
        cluster = {"server": self._server, "certificate-authority": str(self._tls / "ca.crt")}
        context = {"cluster": "test", "user": user, "namespace": "dynakv"}
        content = {
            "apiVersion": "v1",
            "kind": "Config",
            "clusters": [{"name": "test", "cluster": cluster}],
            "users": [{"name": user, "user": {"token": token}}],
            "contexts": [{"name": "test", "context": context}],
            "current-context": "test",
        }
        path = self.directory / f"{user}.kubeconfig"
        path.write_text(json.dumps(content))
        return path

    def attempt(self, *words, body=None):
        return subprocess.run(
            ["kubectl", *map(str, words)],
            env=self.environment(),
            input=json.dumps(body),
            capture_output=True,
            text=True,
            timeout=120,
        )

    def kubectl(self, *words, body=None):
        done = self.attempt(*words, body=body)
        assert done.returncode == 0, done.stderr
        return done.stdout

    def get(self, *words):
        return json.loads(self.kubectl("get", "-ojson", *words))
