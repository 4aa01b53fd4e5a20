"""Classic BPF programs, with which the kernel discards the packets that a raw socket does not need."""

from __future__ import annotations

import ctypes
import socket
import struct
from collections.abc import Sequence

#: The operations. LOAD_BYTE counts from the offset that LOAD_HEADER_LENGTH or LOAD_ZERO has set.
LOAD_HEADER_LENGTH, LOAD_ZERO, LOAD_BYTE, LOAD_HALF, TEST_BITS, TEST_EQUAL = 0xB1, 0x01, 0x50, 0x28, 0x45, 0x15
ACCEPT, DISCARD = (0x06, 0, 0, 0xFFFFFFFF), (0x06, 0, 0, 0)
_SO_ATTACH_FILTER = 26


def attach_filter(target: socket.socket, instructions: Sequence[tuple[int, int, int, int]]) -> None:
    """Attach a program. An instruction has its operation, the jumps on a match and otherwise, and its operand."""
    program = ctypes.create_string_buffer(b"".join(struct.pack("=HBBI", *each) for each in instructions))
    reference = struct.pack("HP", len(instructions), ctypes.addressof(program))
    target.setsockopt(socket.SOL_SOCKET, _SO_ATTACH_FILTER, reference)
