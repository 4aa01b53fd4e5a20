"""A stand-in for a host that is prepared to be a node."""

from __future__ import annotations

import subprocess
from pathlib import Path
from typing import ClassVar

from hashell.client.host import Host


class Machine(Host):
    """A fake remote host that answers each command by its prefix."""

    answers: ClassVar[dict[str, tuple[int, bytes]]] = {}
    written: ClassVar[dict[str, bytes]] = {}

    def run(self, command: str, data: bytes | None = None) -> subprocess.CompletedProcess[bytes]:
        if "tar -C" in command:
            self.written[command] = data or b""
        code, said = next((a for begin, a in self.answers.items() if command.startswith(begin)), (0, b""))
        return subprocess.CompletedProcess(command, code, said, b"groupadd: not found\n" if code else b"")

    def write(self, path: Path, data: bytes, mode: int = 0o644) -> None:
        self.written[str(path)] = data
