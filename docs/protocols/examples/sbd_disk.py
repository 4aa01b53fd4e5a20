"""SBD's shared disk (sbd.md 1): the real sbd reads what this writes, and the other way round.

    sbd_disk.py DEVICE create [WATCHDOG MSGWAIT] | dump | list | allocate NODE | message NODE COMMAND | watch NODE

DEVICE is a block device; a loop device will do.
"""

from __future__ import annotations

import fcntl
import mmap
import os
import struct
import sys
import time
import uuid
from typing import Any

HEADER = struct.Struct(">8sBB2x5IB16s")  # magic version slots sector watchdog allocate loop msgwait minor uuid
COMMANDS = ["clear", "test", "reset", "off", "exit", "crashdump"]


class Disk:
    """One device; every transfer is one sector, past the page cache."""

    def __init__(self, path: str) -> None:
        self.fd = os.open(path, os.O_RDWR | os.O_SYNC | os.O_DIRECT)
        self.size = struct.unpack("i", fcntl.ioctl(self.fd, 0x1268, bytes(4)))[0]  # BLKSSZGET; block devices only
        self.page = mmap.mmap(-1, max(self.size, 4096))  # O_DIRECT wants aligned memory

    def read(self, sector: int) -> bytes:
        os.preadv(self.fd, [memoryview(self.page)[: self.size]], sector * self.size)
        return self.page[: self.size]

    def write(self, sector: int, data: bytes) -> None:
        self.page[: self.size] = data.ljust(self.size, b"\0")
        os.pwritev(self.fd, [memoryview(self.page)[: self.size]], sector * self.size)

    def header(self) -> dict[str, Any]:
        names = ["magic", "version", "slots", "sector", "watchdog", "allocate", "loop", "msgwait", "minor", "uuid"]
        head = dict(zip(names, HEADER.unpack_from(self.read(0))))
        if (head["magic"], head["version"], head["sector"]) != (b"SBD_SBD_", 2, self.size):
            raise SystemExit("no SBD header")
        return head

    def create(self, watchdog: int = 5, msgwait: int = 10) -> None:
        self.write(0, HEADER.pack(b"SBD_SBD_", 2, 255, self.size, watchdog, 2, 1, msgwait, 1, uuid.uuid4().bytes))
        for sector in range(1, 511):
            self.write(sector, b"")

    def slots(self) -> dict[int, str]:
        read = {slot: self.read(1 + 2 * slot) for slot in range(self.header()["slots"])}
        return {slot: text(data) for slot, data in read.items() if data[0]}

    def slot(self, node: str) -> int:
        found = [slot for slot, name in self.slots().items() if name.lower() == node.lower()]
        if not found:
            raise SystemExit(f"no slot for {node}")
        return found[0]

    def allocate(self, node: str) -> None:
        """Write, wait, look again: another node may have wanted the same slot."""
        while node.lower() not in map(str.lower, self.slots().values()):
            taken = self.slots()
            free = next(slot for slot in range(255) if slot not in taken)
            self.write(1 + 2 * free, b"\1" + node.encode()[:63])
            time.sleep(self.header()["allocate"])

    def message(self, node: str, command: str) -> None:
        head, sector = self.header(), 2 + 2 * self.slot(node)
        data = (bytes([COMMANDS.index(command)]) + os.uname().nodename.encode()[:63]).ljust(self.size, b"\0")
        self.write(sector, data)
        if self.read(sector) != data:
            raise SystemExit("not written")
        if command != "exit":
            time.sleep(head["msgwait"])

    def watch(self, node: str) -> None:
        """The disk servant: one look a second; a message to reset is obeyed by whoever called us."""
        self.allocate(node)
        head, sector = self.read(0), 2 + 2 * self.slot(node)
        own = self.read(sector - 1)
        self.write(sector, b"")
        while True:
            time.sleep(self.header()["loop"])
            if self.read(0) != head or self.read(sector - 1) != own:
                raise SystemExit("disk lost: header or slot changed")
            data = self.read(sector)
            if data[0]:
                print(COMMANDS[data[0]] if data[0] < 6 else "unknown", "from", text(data), flush=True)
                if data[0] not in (1, 4):
                    return
                self.write(sector, b"")
                if data[0] == 4:
                    return


def text(data: bytes) -> str:
    return data[1:65].split(b"\0")[0].decode("utf-8", "replace")


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    disk, verb, words = Disk(sys.argv[1]), sys.argv[2], sys.argv[3:]
    if verb == "create":
        disk.create(*map(int, words))
    elif verb == "dump":
        head = disk.header()
        print({**head, "uuid": str(uuid.UUID(bytes=head["uuid"]))})
    elif verb == "list":
        for number, name in disk.slots().items():
            box = disk.read(2 + 2 * number)
            print(number, name, COMMANDS[box[0]], text(box), sep="\t")
    else:
        getattr(disk, verb)(*words)
