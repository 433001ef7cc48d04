"""Fails unless requests succeed while a host's links are broken, and the status names that host.

Start it behind `sick_hosts.UNSHARE`, with a directory and the name of a fault of `SickHosts`.
"""

import itertools
import subprocess
import sys
import time
from contextlib import ExitStack
from pathlib import Path

import dynakv

from tests.sick_hosts import ADDRESSES, SickHosts

# Long enough for silent connections to be closed and opened again, twice.
FAULT_S = 25


def load(kv, seconds):
    end = time.monotonic() + seconds
    for number in itertools.takewhile(lambda _: time.monotonic() < end, itertools.count()):
        bucket = kv.bucket(("default", "strong")[number % 2])
        key, value = str(number % 101), b"%5000d" % number
        bucket.put(key, value)
        assert value in bucket.get(key).values


def main(home, fault):
    hosts = SickHosts(Path(home))
    with ExitStack() as stack:
        for host in range(3):
            stack.callback(subprocess.Popen(hosts.serve(host)).kill)
        kv = stack.enter_context(dynakv.connect(ADDRESSES, connect_timeout=60))
        load(kv.with_options(timeout=60), 3)
        with getattr(hosts, fault)():
            load(kv, FAULT_S)
            command = [sys.executable, "-m", "dynakv", "status", "--at", ADDRESSES[0]]
            lines = subprocess.check_output(command, text=True).splitlines()
    assert [line.split()[0] for line in lines if "sick (" in line or " down" in line] == ["n2"], (
        lines
    )


if __name__ == "__main__":
    main(*sys.argv[1:])
