"""The only DNS server of a `Network`. Its answers can be late or missing."""

import socket
import struct
import subprocess
import threading

_HEADER_BYTES = 12
_TYPE_A = _CLASS_IN = 1
_RESPONSE, _NO_SUCH_NAME = 0x8480, 3


class NameServer:
    def __init__(self, host, home):
        #: The IPv4 address of each name.
        self.records = {}
        #: With None, queries get no answer.
        self.delay_s = 0
        with host.entered():
            self._socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self._socket.bind((host.ip, 53))
        # The mount is visible only in the network's mount namespace.
        (home / "resolv.conf").write_text(f"nameserver {host.ip}\nsearch .\n")
        subprocess.run(["mount", "--bind", home / "resolv.conf", "/etc/resolv.conf"], check=True)
        threading.Thread(target=self._serve, daemon=True).start()

    def _serve(self):
        while True:
            query, client = self._socket.recvfrom(4096)
            if (delay_s := self.delay_s) is not None:
                threading.Timer(delay_s, self._socket.sendto, (self._answer(query), client)).start()

    def _answer(self, query):
        labels, at = [], _HEADER_BYTES
        while length := query[at]:
            labels.append(query[at + 1 : at + 1 + length].decode())
            at += 1 + length
        question = query[_HEADER_BYTES : at + 5]
        address, record = self.records.get(".".join(labels)), b""
        if address and question.endswith(struct.pack("!HH", _TYPE_A, _CLASS_IN)):
            # A record is its question, followed by a TTL and the data with its length.
            record = question + struct.pack("!IH4s", 0, 4, socket.inet_aton(address))
        flags = _RESPONSE if address else _RESPONSE | _NO_SUCH_NAME
        return struct.pack("!2sHHH4x", query[:2], flags, 1, bool(record)) + question + record
