"""The monitor exits when its terminal is gone."""

from __future__ import annotations

import fcntl
import os
import struct
import subprocess
import sys
import termios
from pathlib import Path

from lxml import etree

from tests.status.clusters import cluster
from tests.support.patience import wait_until


def test_monitor_exits_when_its_terminal_closes_without_a_signal(tmp_path: Path) -> None:
    """This happens after `su` when the connection is lost: the terminal is not its controlling one."""
    path = tmp_path / "cib.xml"
    path.write_bytes(etree.tostring(cluster()))
    ours, terminal = os.openpty()
    fcntl.ioctl(terminal, termios.TIOCSWINSZ, struct.pack("HHHH", 24, 80, 0, 0))
    environment = {**os.environ, "CIB_file": str(path), "TERM": "xterm-256color"}
    words = [sys.executable, "-m", "hashell.cli", "monitor"]
    with subprocess.Popen(
        words, stdin=terminal, stdout=terminal, stderr=terminal, env=environment, start_new_session=True
    ) as monitor:
        os.close(terminal)
        seen = b""
        while b"node1" not in seen:
            seen += os.read(ours, 65536)
        os.close(ours)
        try:
            wait_until(lambda: monitor.poll() is not None, "the monitor's exit", timeout=120)
        finally:
            monitor.kill()
