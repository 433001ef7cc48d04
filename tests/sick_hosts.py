"""Three hosts in network namespaces, the last of which can fall sick.

The program must have network and mount namespaces of its own: start it behind `UNSHARE`.
"""

import os
import signal
import subprocess
import sys
from contextlib import contextmanager
from pathlib import Path

UNSHARE = ("unshare", "--net", "--mount", "--map-root-user")
HOSTS = ["10.77.0.1", "10.77.0.2", "10.77.0.3"]
ADDRESSES = [f"{host}:7400" for host in HOSTS]
_NOWHERE = "lladdr 02:00:00:00:00:99 nud permanent"
_SYNCS = r"""
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <unistd.h>
#define DELAYED(name, parameters, arguments) int name parameters { \
  const int before = errno; /* Cassandra checks it even after a success. */ \
  while (!access(HOME "/hung", F_OK)) usleep(20000); \
  if (!access(HOME "/slow", F_OK)) usleep(400000); \
  errno = before; \
  return ((int (*) parameters)dlsym(RTLD_NEXT, #name)) arguments; }
DELAYED(fsync, (int file), (file))
DELAYED(fdatasync, (int file), (file))
DELAYED(msync, (void* at, size_t size, int flags), (at, size, flags))
"""


def ip(*commands):
    for command in commands:
        subprocess.run(["ip", *command.split()], check=True)


def create_switch():
    """Create the bridge `switch`, to which this program is connected as 10.77.0.9."""
    links = subprocess.check_output(["ip", "-o", "link", "show", "up"], text=True)
    assert not links, "this is not a new network namespace"
    subprocess.run(["mount", "-t", "tmpfs", "none", "/run"], check=True)
    ip("link set lo up", "link add switch up type bridge", "addr add 10.77.0.9/24 dev switch")


def add_host(i: int, address: str, switch: str = "switch"):
    """Create the namespace h<i>, and connect it to a bridge through port<i>."""
    ip(
        f"netns add h{i}",
        f"link add port{i} up master {switch} type veth peer eth0 netns h{i}",
        f"-n h{i} addr add {address}/24 dev eth0",
        f"-n h{i} link set eth0 up",
        f"-n h{i} link set lo up",
    )


def slow_disk_library(home: Path) -> Path:
    """Preloaded, it delays syncs by 400 ms while `home` has a file `slow`; `hung` stops them."""
    library = home / "syncs.so"
    command = ["cc", "-xc", "-", "-shared", "-fPIC", f'-DHOME="{home}"', "-o", library]
    subprocess.run(command, input=_SYNCS, text=True, check=True)
    return library


class SickHosts:
    def __init__(self, home: Path):
        create_switch()
        self.home, self._library = home, slow_disk_library(home)
        for i, host in enumerate(HOSTS):
            add_host(i, host)

    def prefix(self, i: int) -> list[str]:
        """Return the words that run a command on a host."""
        disk = ["env", f"LD_PRELOAD={self._library}"] if i == 2 else []
        return ["nsenter", f"--net=/run/netns/h{i}", *disk]

    def serve(self, i: int) -> list[str]:
        """Return the command of a node with default settings."""
        members = "".join(f'n{each} = "{at}"\n' for each, at in enumerate(ADDRESSES))
        config = self.home / f"n{i}.toml"
        config.write_text(
            f'name = "n{i}"\ndata_dir = "{self.home}/n{i}"\ninsecure = true\n[members]\n{members}'
            '[buckets.strong]\nconflict = "strong"\n'
        )
        return [*self.prefix(i), sys.executable, "-m", "dynakv", "serve", "-c", str(config)]

    @contextmanager
    def cut_off(self):
        """Lose the packets between the last host and the other two. Clients reach all three."""
        pairs = [(0, 2), (1, 2), (2, 0), (2, 1)]
        ip(*(f"-n h{i} neigh replace {HOSTS[j]} dev eth0 {_NOWHERE}" for i, j in pairs))
        yield
        ip(*(f"-n h{i} neigh del {HOSTS[j]} dev eth0" for i, j in pairs))

    @contextmanager
    def cannot_dial(self):
        """The last host accepts connections, but those that it opens carry nothing."""
        rule = "iif lo ipproto tcp dport 7400 blackhole"
        ip(f"-n h2 rule add {rule}")
        yield
        ip(f"-n h2 rule del {rule}")

    @contextmanager
    def small_mtu(self):
        """The switch drops the last host's large packets, and tells nobody."""
        ip(*(f"-n h{i} link set eth0 gso_max_segs 1" for i in range(3)))
        ip("link set switch mtu 1499 gso_max_segs 1", "link set port2 mtu 1000")
        yield
        ip("link set port2 mtu 1500")

    @contextmanager
    def slow_disk(self):
        (self.home / "slow").touch()
        yield
        (self.home / "slow").unlink()


@contextmanager
def signalled(pid: int, number: int):
    os.kill(pid, number)
    yield
    os.kill(pid, signal.SIGCONT)
