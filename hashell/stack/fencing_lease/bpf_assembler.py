"""A minimal eBPF assembler. No I/O.

Users' hosts have no BPF compiler, and the lease filter is short. Little-endian only.
"""

from __future__ import annotations

import struct

R0, R1, R2, R3, R4, R5, R6, R7, R8, R9, FP = range(11)  #: FP, the frame pointer, has 512 bytes of stack below it

_LOAD = {1: 0x71, 2: 0x69, 4: 0x61, 8: 0x79}  # load opcodes by size in bytes
_PUT = {4: 0x62, 8: 0x7A}  # store-immediate opcodes by size
_JUMPS = {"==": 0x15, "!=": 0x55, ">=": 0x35}  # compare with an immediate; add 8 for a register
_MAP, _MAP_VALUE = 1, 2


class Assembler:
    """Builds an eBPF program, one instruction per method call. Labels may be used before they are defined."""

    def __init__(self) -> None:
        self._code: list[bytes] = []
        self._labels: dict[str, int] = {}
        self._jumps: dict[int, str] = {}

    def _add(self, code: int, dst: int = 0, src: int = 0, offset: int = 0, constant: int = 0) -> None:
        self._code.append(struct.pack("<BBhi", code, dst | src << 4, offset, constant))

    def copy(self, dst: int, src: int) -> None:
        self._add(0xBF, dst, src)

    def set(self, dst: int, constant: int) -> None:
        self._add(0xB7, dst, constant=constant)

    def add(self, dst: int, constant: int) -> None:
        self._add(0x07, dst, constant=constant)

    def load(self, dst: int, base: int, offset: int, size: int) -> None:
        """Load `size` bytes at base + offset into `dst`."""
        self._add(_LOAD[size], dst, base, offset)

    def put(self, base: int, offset: int, size: int, constant: int) -> None:
        """Emit an eBPF instruction that stores a `size`-byte constant at `offset` from the address in `base`."""
        self._add(_PUT[size], base, offset=offset, constant=constant)

    def _wide(self, dst: int, kind: int, descriptor: int) -> None:
        self._add(0x18, dst, kind, constant=descriptor)
        self._add(0)

    def map(self, dst: int, descriptor: int) -> None:
        self._wide(dst, _MAP, descriptor)

    def map_value(self, dst: int, descriptor: int) -> None:
        """Load the address of a one-element array map's value into `dst`."""
        self._wide(dst, _MAP_VALUE, descriptor)

    def call(self, function: int) -> None:
        """Call a kernel helper. R1 to R5 are its arguments and are clobbered; R0 is the result."""
        self._add(0x85, constant=function)

    def label(self, name: str) -> None:
        self._labels[name] = len(self._code)

    def jump(self, name: str) -> None:
        self._jumps[len(self._code)] = name
        self._add(0x05)

    def jump_if(self, register: int, relation: str, constant: int, name: str) -> None:
        self._jumps[len(self._code)] = name
        self._add(_JUMPS[relation], register, constant=constant)

    def jump_if_register(self, register: int, relation: str, other: int, name: str) -> None:
        self._jumps[len(self._code)] = name
        self._add(_JUMPS[relation] + 8, register, other)

    def leave(self, result: int) -> None:
        self.set(R0, result)
        self._add(0x95)

    def program(self) -> bytes:
        """Return the bytecode with all jumps resolved."""
        code = list(self._code)
        for place, name in self._jumps.items():
            instruction = code[place]
            distance = self._labels[name] - place - 1
            code[place] = instruction[:2] + struct.pack("<h", distance) + instruction[4:]
        return b"".join(code)
