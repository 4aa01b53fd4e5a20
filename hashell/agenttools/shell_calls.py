"""Calls of the shell, for the tools whose work spans several nodes."""

from __future__ import annotations

import os
import signal
import subprocess

from hashell.agenttools.errors import ToolError
from hashell.client.sources import LiveSource, find_source
from hashell.settings import NodeSettings
from hashell.system.launcher import python_command, with_hashell_pythonpath


def run_shell(settings: NodeSettings, words: list[str], *, stdin: bytes = b"", silent: bool = False) -> int:
    """Run a `hashell` command on the local node's cluster, and return its exit code.

    `silent` discards its standard output. Raises ToolError if the shell would choose another cluster.
    """
    source = find_source()
    if not isinstance(source, LiveSource) or source.settings.run_dir != settings.run_dir:
        raise ToolError(f"this tool works only on this host's cluster, not on {source}; use `hashell {words[0]}`")
    command = [*python_command("hashell.cli"), *words]
    environment = with_hashell_pythonpath(os.environ)
    stdout = subprocess.DEVNULL if silent else None
    # Ctrl-C reaches the shell too, which needs time to roll back.
    previous = signal.signal(signal.SIGINT, lambda *_: None)
    try:
        code = subprocess.run(command, env=environment, input=stdin, stdout=stdout, check=False).returncode
    finally:
        signal.signal(signal.SIGINT, previous)
    return code if code >= 0 else 128 - code
