"""Read the CIB of a running cluster, or a section of it, with nothing but Python.

    read_cib.py [--bytes] [SECTION]

To be run on a node of the cluster, as root or as a member of haclient. `--bytes` shows what goes over the wire. The
steps are those of ipc.md 1.3 (handshake), 1.5 (rings), 2.1 (Pacemaker's header) and 3.2 (the CIB manager).
"""

from __future__ import annotations

import bz2
import ctypes
import mmap
import os
import socket
import struct
import sys
import time

MAGIC = 0xA1A1A1A1  # of a chunk that has been written
WANTS_RESPONSE = 0x200
HEADER = struct.Struct("=i4xi4xi4xIIIB3x")  # id, size, error, length of the text, of its bzip2 form, flags, version

libc = ctypes.CDLL(None, use_errno=True)


def trace(*what: str) -> None:
    if "--bytes" in sys.argv:
        print(*what, file=sys.stderr)


class Ring:
    """One direction of a connection: a file of words, and a file that says which of them are used."""

    def __init__(self, base: str) -> None:
        self.state = self._open(base + "-header")
        self.data = self._open(self.state[4108:8204].split(b"\0")[0].decode())
        self.size = 4 * self.get(8)
        self.unread = ctypes.c_char.from_buffer(self.state, 8208)  # a semaphore of the C library
        self.set(8204, self.get(8204) + 1)  # how many have it open

    @staticmethod
    def _open(path: str) -> mmap.mmap:
        file = os.open(path, os.O_RDWR)
        try:
            return mmap.mmap(file, 0)
        finally:
            os.close(file)

    def get(self, offset: int) -> int:
        return int(struct.unpack_from("=I", self.state, offset)[0])

    def set(self, offset: int, value: int) -> None:
        struct.pack_into("=I", self.state, offset, value)

    def _copy(self, offset: int, data: bytes) -> None:
        for place, byte in enumerate(data, offset):  # the end is followed by the beginning
            self.data[place % self.size] = byte

    def write(self, message: bytes) -> None:
        start = 4 * self.get(0)
        self._copy(start, struct.pack("=II", len(message), 0) + message)
        self.set(0, (start // 4 + 2 + -(-len(message) // 4)) % (self.size // 4))
        self._copy(start + 4, struct.pack("=I", MAGIC))
        libc.sem_post(ctypes.byref(self.unread))

    def read(self, seconds: float = 10) -> bytes:
        patience = time.monotonic() + seconds
        while libc.sem_trywait(ctypes.byref(self.unread)):
            if time.monotonic() > patience:
                raise TimeoutError("no answer")
            time.sleep(0.001)
        start = 4 * self.get(4)
        words = self.data[start:] + self.data[:start]
        length, magic = struct.unpack_from("=II", words)
        assert magic == MAGIC
        self._copy(start, struct.pack("=II", 0, 0xD0D0D0D0))
        self.set(4, (start // 4 + 2 + -(-length // 4)) % (self.size // 4))
        return words[8 : 8 + length]


class Connection:
    """A connection to one of Pacemaker's daemons."""

    def __init__(self, service: str) -> None:
        self.number = 0
        self.setup = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
        self.setup.connect(b"\0" + service.encode().ljust(107, b"\0"))  # all 108 bytes count
        hello = struct.pack("=i4xi4xI4x", -1, 24, 524288)
        trace("-> handshake", hello.hex(" ", 4))
        self.setup.sendall(hello)
        answer = self.setup.recv(12328, socket.MSG_WAITALL)
        error, kind = struct.unpack_from("=i4xI", answer, 16)
        if error or kind != 1:
            raise ConnectionError(os.strerror(-error) if error else f"connection of kind {kind}: see ipc.md 1.4")
        names = [answer[at : at + 4096].split(b"\0")[0].decode() for at in (40, 4136, 8232)]
        trace("<- handshake", answer[:40].hex(" ", 4), "and", *names)
        self.requests, self.responses, self.events = map(Ring, names)

    def ask(self, xml: str) -> str:
        """Send one request and wait for its response."""
        self.number += 1
        text = xml.encode() + b"\0"
        size = HEADER.size + len(text)
        message = HEADER.pack(self.number, size, 0, len(text), 0, WANTS_RESPONSE, 1) + text
        trace("-> request", message[:40].hex(" ", 4), "and", xml)
        self.requests.write(message)
        self.setup.send(b"\0")  # wakes the server
        message = self.responses.read()
        _, _, _, _, packed, _, _ = HEADER.unpack_from(message)
        text = bz2.decompress(message[40 : 40 + packed]) if packed else message[40:]
        answer = text.rstrip(b"\0").decode()
        trace("<- response", message[:40].hex(" ", 4), "and", answer[:300])
        return answer


def main(section: str = "") -> None:
    cib = Connection("cib_ro")
    cib.ask('<cib_command t="cib" cib_op="register" cib_clientname="read_cib" cib_callid="1" cib_callopt="4096"/>')
    wanted = f' cib_section="{section}"' if section else ""
    print(cib.ask(f'<cib_command t="cib" cib_op="cib_query"{wanted} cib_callid="2" cib_callopt="4096"/>'))


if __name__ == "__main__":
    main(*[word for word in sys.argv[1:] if word != "--bytes"])
