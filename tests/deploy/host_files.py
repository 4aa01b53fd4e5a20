"""A stand-in for a host whose files are changed."""

from __future__ import annotations

import signal
import subprocess
from pathlib import Path
from typing import Any

from hashell.client.host import Host
from hashell.settings import NodeSettings
from hashell.stack.corosyncconf.template import generate_corosync_conf

TWO = {"node1": "192.0.2.11", "node2": "192.0.2.12"}


class Disk(Host):
    """A machine whose files are in a folder; `fails` names the beginning of a command that does not work there."""

    def __init__(self, folder: Path, name: str, fails: str = "", press: str = "") -> None:
        settings = NodeSettings(
            corosync_conf=folder / name / "corosync.conf", authkey=folder / name / "authkey", state_dir=folder / name
        )
        super().__init__(name, settings, local=True)
        object.__setattr__(self, "asked", list[str]())
        object.__setattr__(self, "fails", fails)
        object.__setattr__(self, "press", press)
        settings.corosync_conf.parent.mkdir(exist_ok=True)
        settings.corosync_conf.write_text(generate_corosync_conf("office", TWO))

    def write(self, path: Path, data: bytes, mode: int = 0o644, **options: Any) -> None:
        super().write(self.settings.corosync_conf.parent / path.name, data, mode, **options)

    def run(self, command: str, data: bytes | None = None) -> subprocess.CompletedProcess[bytes]:
        self.asked.append(command)
        if self.press and self.press in command:
            signal.raise_signal(signal.SIGINT)
        if "hashell" in command.split(" cat ")[0] and "cluster" in command or "systemctl" in command:
            return subprocess.CompletedProcess(command, int(bool(self.fails) and self.fails in command), b"", b"no\n")
        return super().run(command, data)
