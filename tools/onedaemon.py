"""Run one daemon in the foreground in a one-node cluster, without root: `python -m tools.onedaemon cib`.

The daemon logs to the terminal. Ctrl-C stops it and the membership daemon, and removes their files.
"""

from __future__ import annotations

import asyncio
import importlib
import logging
import os
import signal
import sys
import tempfile
from pathlib import Path

from hashell.settings import NodeSettings
from hashell.stack.embedded.cluster import EmbeddedCluster
from hashell.stack.process_setup import run_daemon
from hashell.stack.supervisor.state_machine import DAEMONS, MEMBERSHIP
from hashell.system.launcher import python_command

_MODULES = {spec.name: spec.module for spec in DAEMONS if spec.name != MEMBERSHIP}


def run(name: str, folder: Path) -> int:
    """Run the daemon until stopped and return its exit code. Raise HashellError if membership does not start."""
    serve = importlib.import_module(_MODULES[name]).main

    async def main(settings: NodeSettings, stop: asyncio.Event) -> int:
        logging.getLogger().addHandler(logging.StreamHandler())
        code: int = await serve(settings, stop)
        return code

    cluster = EmbeddedCluster(folder, 1, command=[*python_command("hashell.stack.hashelld"), "--only-ring"])
    try:
        asyncio.run(cluster.start())
        print(f"{name} runs as process {os.getpid()}; its clients need HASHELL_EMBEDDED_DIR={folder}", flush=True)
        return run_daemon(cluster.node_settings(cluster.names[0]), name, main)
    finally:
        asyncio.run(cluster.stop())


if __name__ == "__main__":
    if len(sys.argv) != 2 or sys.argv[1] not in _MODULES:
        sys.exit(f"usage: python -m tools.onedaemon {'|'.join(_MODULES)}\nFor membership only: hashelld --only-ring")
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # until the daemon installs its own handler
    with tempfile.TemporaryDirectory(prefix="onedaemon-") as place:
        sys.exit(run(sys.argv[1], Path(place)))
