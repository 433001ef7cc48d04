"""Forwards frames between two TAP devices as a long link would. Not all kernels have netem.

Each line of input is a `Conditions` in JSON, and is acknowledged with an empty line.
"""

import fcntl
import json
import math
import os
import random
import select
import struct
import sys
import time
from collections import deque
from contextlib import suppress
from typing import NamedTuple

DEVICES = ("wan1", "wan2")
#: A frame that would wait longer for the link is dropped, as by a router with a full buffer.
QUEUE_S = 0.1
_TUNSETIFF, _IFF_TAP, _IFF_NO_PI = 0x400454CA, 0x2, 0x1000
_ETHER_TYPE, _ARP = slice(12, 14), b"\x08\x06"
_ADDRESSES_AND_PORTS = slice(26, 38)


class Conditions(NamedTuple):
    round_trip_s: float = 0.0
    mbit_per_s: float = math.inf
    """In each direction."""
    loss: float = 0.0
    """The probability that a packet is dropped."""
    drops_old_connections: bool = False
    """Only new connections work, as after the restart of a stateful firewall."""


class Direction:
    def __init__(self, source, target, rng):
        self.source, self._target, self._rng = source, target, rng
        self._frames = deque()
        self._busy_until = 0.0
        self._connections = set()

    def receive(self, conditions):
        with suppress(BlockingIOError):
            while frame := os.read(self.source, 2048):
                now = time.monotonic()
                # Without ARP, drops would not be silent: senders would get EHOSTUNREACH.
                if frame[_ETHER_TYPE] == _ARP or not self._drops(frame, conditions, now):
                    transmission = len(frame) * 8e-6 / conditions.mbit_per_s
                    self._busy_until = max(self._busy_until, now) + transmission
                    self._frames.append((self._busy_until + conditions.round_trip_s / 2, frame))

    def deliver(self):
        """Deliver the frames that are due, and return the seconds until the next call."""
        now = time.monotonic()
        while self._frames and self._frames[0][0] <= now:
            os.write(self._target, self._frames.popleft()[1])
        # One wakeup for each frame would take CPU time from the nodes.
        return max(self._frames[0][0] - now, 0.001) if self._frames else 1.0

    def _drops(self, frame, conditions, now):
        if not conditions.drops_old_connections:
            self._connections.add(frame[_ADDRESSES_AND_PORTS])
        elif frame[_ADDRESSES_AND_PORTS] in self._connections:
            return True
        return self._busy_until > now + QUEUE_S or self._rng.random() < conditions.loss


def open_tap(name):
    tap = os.open("/dev/net/tun", os.O_RDWR | os.O_NONBLOCK)
    fcntl.ioctl(tap, _TUNSETIFF, struct.pack("16sH22x", name.encode(), _IFF_TAP | _IFF_NO_PI))
    return tap


def main(seed):
    one, other = map(open_tap, DEVICES)
    rng, conditions = random.Random(seed), Conditions()
    directions = [Direction(one, other, rng), Direction(other, one, rng)]
    while True:
        timeout = min(each.deliver() for each in directions)
        readable, _, _ = select.select([sys.stdin, one, other], [], [], timeout)
        for each in directions:
            if each.source in readable:
                each.receive(conditions)
        if sys.stdin in readable:
            if not (line := sys.stdin.readline()):
                return
            conditions = Conditions(*json.loads(line))
            print(flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
