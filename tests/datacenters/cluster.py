"""``dynakv serve -c`` with TLS on the hosts of a `Network`. Each node owns all keys."""

import http.client
import shutil
import ssl
import subprocess
import sys
from contextlib import closing

import dynakv

from tests.datacenters.timing import wait_until

DYNAKV = (sys.executable, "-u", "-m", "dynakv")
THREE_AND_THREE = ("dc1",) * 3 + ("dc2",) * 3
PORT, HTTP_PORT = 7400, 7480
_CONFIG = """\
name = "{node.name}"
data_dir = "{node.name}"
tls = "certs/{node.name}"
zone = "{node.host.datacenter}/{node.name}"
listen = "0.0.0.0:{port}"
advertise = "{node.address}"
http = "127.0.0.1:{http_port}"
n = {n}
members = {{{members}}}
buckets.crdt.conflict = "crdt"
buckets.strong.conflict = "strong"
"""


class Node:
    def __init__(self, home, name, host, domain):
        self.name, self.host = name, host
        self.host_name = f"{name}.{domain}" if domain else host.ip
        self.address = f"{self.host_name}:{PORT}"
        self._home, self._log, self._process = home, home / f"{name}.log", None
        self._log.touch()
        client = home / "certs/client"
        self._tls = ssl.create_default_context(cafile=client / "ca.crt")
        self._tls.load_cert_chain(client / "tls.crt", client / "tls.key")

    def configure(self, members):
        listed = ", ".join(f'{each.name} = "{each.address}"' for each in members)
        (self._home / f"{self.name}.toml").write_text(
            _CONFIG.format(
                node=self, port=PORT, http_port=HTTP_PORT, n=len(members), members=listed
            )
        )

    def start(self):
        command = [*DYNAKV, "serve", "-c", f"{self.name}.toml"]
        with self.host.entered(), self._log.open("a") as log:
            self._process = subprocess.Popen(command, cwd=self._home, stdout=log, stderr=log)

    def kill(self):
        if self._process:
            self._process.kill()
            self._process.wait()

    def wipe(self):
        self.kill()
        shutil.rmtree(self._home / self.name)

    def log(self):
        return self._log.read_text()

    def metrics(self):
        """Read the metrics on the node's own host, so that they never cross the link."""
        assert self._process.poll() is None, f"{self.name} has exited"
        server = http.client.HTTPSConnection("127.0.0.1", HTTP_PORT, timeout=30, context=self._tls)
        with self.host.entered(), closing(server):
            server.request("GET", "/metrics")
            lines = server.getresponse().read().decode().splitlines()
        samples = (line.rpartition(" ") for line in lines if line.startswith("dynakv_"))
        return {name: float(value) for name, _, value in samples}

    def reports(self, **expected):
        """Return whether the node answers, and its metrics dynakv_<name> have these values."""
        try:
            metrics = self.metrics()
        except ConnectionError:
            return False
        return all(metrics.get(f"dynakv_{name}") == value for name, value in expected.items())


class Cluster:
    """A node for each entry of `datacenters`. With a `domain`, the nodes use host names."""

    def __init__(self, network, home, datacenters=THREE_AND_THREE, domain=""):
        self._home = home
        names = [f"n{number + 1}" for number in range(len(datacenters))]
        self._certs("init")
        self._certs("node", *names, "--host", "127.0.0.1")
        self._certs("client", "client")
        self.nodes = [
            Node(home, name, network.add_host(datacenter), domain)
            for name, datacenter in zip(names, datacenters, strict=True)
        ]
        for node in self.nodes:
            node.configure(self.nodes)

    def __enter__(self):
        return self

    def __exit__(self, kind, error, traceback):
        for node in self.nodes:
            node.kill()
        for node in self.nodes if error else ():
            print(f"--- {node.name}", *node.log().splitlines()[-15:], sep="\n", file=sys.stderr)

    def start(self):
        for node in self.nodes:
            node.start()
        self.wait_until_whole()

    def nodes_in(self, datacenter):
        return [node for node in self.nodes if node.host.datacenter == datacenter]

    def connect(self, datacenter, connect=dynakv.connect, **options):
        """Return a client with local quorums. Create and use it on a host of that datacenter."""
        return connect(
            [node.address for node in self.nodes_in(datacenter)],
            tls=self._home / "certs/client",
            connect_timeout=60,
            prefer=datacenter,
            r="local_quorum",
            w="local_quorum",
            **options,
        )

    def wait_for_metrics(self, timeout_s=120, **expected):
        wait_until(
            lambda: all(node.reports(**expected) for node in reversed(self.nodes)),
            f"all nodes report {expected}",
            timeout_s,
        )

    def wait_until_whole(self, timeout_s=120):
        peers = len(self.nodes) - 1
        self.wait_for_metrics(
            timeout_s, ready=1, recovering=0, strong_slots_to_copy=0, members_connected=peers
        )

    def _certs(self, action, *words):
        command = [*DYNAKV, "certs", action, self._home / "certs", *words]
        subprocess.run(command, stdout=subprocess.DEVNULL, timeout=120, check=True)
