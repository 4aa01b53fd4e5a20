"""A node of real processes under the supervisor."""

from __future__ import annotations

import os
import subprocess
import sys
import textwrap
import uuid
from pathlib import Path

from hashell.settings import NodeSettings

REPO = Path(__file__).resolve().parents[3]
CONF = """totem {
    version: 2
    transport: udpu
}
nodelist {
    node {
        ring0_addr: 127.0.0.1
        name: one
        nodeid: 1
    }
}
"""


class Node:
    def __init__(self, folder: Path) -> None:
        self.marker = f"test-{uuid.uuid4().hex[:8]}"
        self.settings = NodeSettings(
            name="one",
            corosync_conf=folder / "corosync.conf",
            ring_dir=folder / "ring",
            state_dir=folder / "state",
            run_dir=folder / "run",
            agent_dir=folder / "agents",
            log_dir=folder / "log",
            ipc_prefix=f"s{uuid.uuid4().hex[:7]}-",
            user="",
            embedded=True,
        )
        self.settings.corosync_conf.write_text(CONF)
        self.settings_file = folder / "settings.json"
        self.settings_file.write_text(self.settings.to_json())
        self.process: subprocess.Popen[str] | None = None

    def script(self, daemons: dict[str, str]) -> list[str]:
        """Return the command line of a hashelld that runs dummy daemons."""
        modules = [
            (name, module if "." in module else f"tests.stack.supervisor.dummies.{module}")
            for name, module in daemons.items()
        ]
        code = f"""
            import sys
            from hashell.stack import hashelld
            from hashell.stack.supervisor.state_machine import DaemonSpec
            ring = ("cib", "stonithd", "attrd", "crmd")
            specs = tuple(DaemonSpec(n, m, on_ring=n in ring, stop_seconds=5.0) for n, m in {modules!r})
            hashelld.choose_daemons = lambda **options: specs
            sys.exit(hashelld.main())
        """
        return [sys.executable, "-c", textwrap.dedent(code), "--settings", str(self.settings_file)]

    def start(self, *options: str, **daemons: str) -> subprocess.Popen[str]:
        self.process = subprocess.Popen(
            [*self.script(daemons), *options],
            cwd=REPO,
            text=True,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            start_new_session=True,
            env={**os.environ, "HASHELL_NODE": self.marker, "PYTHONPATH": str(REPO)},
        )
        return self.process

    def log(self) -> str:
        path = self.settings.log_dir / "hashell.log"
        return path.read_text() if path.exists() else ""

    def idle(self) -> list[int]:
        """Return the process ids of the running idle daemons."""
        pids = [int(path.suffix[1:]) for path in self.settings.run_dir.glob("idle.*")]
        return sorted(pid for pid in pids if os.path.exists(f"/proc/{pid}/environ") and _alive(pid))


def _alive(pid: int) -> bool:
    try:
        return Path("/proc", str(pid), "stat").read_text().rsplit(")", 1)[1].split()[0] != "Z"
    except OSError:
        return False
