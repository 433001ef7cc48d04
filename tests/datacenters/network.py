"""Hosts in two datacenters, with one link between them and no route to any other network.

Start the program behind `ISOLATE`. It is itself a host of dc1.
"""

import ctypes
import itertools
import json
import subprocess
import sys
from contextlib import contextmanager

from tests.datacenters import relay
from tests.sick_hosts import UNSHARE, add_host, create_switch, ip

#: In a PID namespace, no node outlives the program.
ISOLATE = (*UNSHARE, "--pid", "--kill-child", "--mount-proc")
LONG_LINK = relay.Conditions(round_trip_s=0.1, mbit_per_s=20)
_SWITCHES = {"dc1": "switch", "dc2": "switch2"}
_libc = ctypes.CDLL(None, use_errno=True)


def _set_namespace(file):
    if _libc.setns(file.fileno(), 0) != 0:
        raise OSError(ctypes.get_errno(), f"cannot enter {file.name}")


class Host:
    def __init__(self, number, datacenter):
        self.datacenter, self.ip = datacenter, f"10.77.0.{number}"
        self._namespace = f"/run/netns/h{number}"
        add_host(number, self.ip, _SWITCHES[datacenter])

    @contextmanager
    def entered(self):
        """Move the calling thread to this host. What it opens or starts there stays there."""
        with open("/proc/thread-self/ns/net") as previous, open(self._namespace) as own:
            _set_namespace(own)
            try:
                yield
            finally:
                _set_namespace(previous)

    def reset_connections(self):
        """Abort all established TCP connections."""
        with self.entered():
            aborted = subprocess.check_output(["ss", "-HKnt", "state", "established"])
        assert aborted, "no connection was reset; the kernel needs CONFIG_INET_DIAG_DESTROY"


class Network:
    def __init__(self, seed=0):
        create_switch()
        # A bridge's MAC address would otherwise change as ports are added.
        ip("link set switch address 02:00:00:00:00:09")
        # With ARP, this bridge would answer for the program's address, and bypass the link.
        ip("link add switch2 up arp off type bridge")
        for device, switch in zip(relay.DEVICES, _SWITCHES.values(), strict=True):
            ip(f"tuntap add {device} mode tap", f"link set {device} up master {switch} qlen 10000")
        self._numbers = itertools.count(10)
        self._relay = subprocess.Popen(
            [sys.executable, relay.__file__, str(seed)],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
        )
        self.set_link()

    def add_host(self, datacenter):
        return Host(next(self._numbers), datacenter)

    def set_link(self, **changes):
        """Give the link the conditions of `LONG_LINK`, except for these."""
        print(json.dumps(LONG_LINK._replace(**changes)), file=self._relay.stdin, flush=True)
        assert self._relay.stdout.readline(), "the relay has exited"

    def link_bytes(self):
        """Return the bytes that the link has delivered in both directions, including headers."""
        devices = json.loads(subprocess.check_output(["ip", "-json", "-stats", "link"]))
        ends = [each for each in devices if each["ifname"] in relay.DEVICES]
        return sum(each["stats64"]["rx"]["bytes"] for each in ends)
