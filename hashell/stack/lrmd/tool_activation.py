"""Socket activation of the server for tools that agents call, such as crm_attribute.

The server (`hashell.agenttools.server`) starts on the first call and exits after some idle minutes. The tools also work
without it, at ten times the CPU cost.
"""

from __future__ import annotations

import asyncio
import logging
import os
import socket
from pathlib import Path

from hashell.ra.environment import tools_socket
from hashell.ra.subprocess_runner import RunningProcess
from hashell.settings import NodeSettings
from hashell.system.launcher import python_command, with_hashell_pythonpath

_SERVER = "hashell.agenttools.server"
_PAUSE_SECONDS = 60.0
_WAITING_CALLS = 128

log = logging.getLogger(__name__)


async def serve_tools(settings: NodeSettings) -> None:
    """Start on demand the server that speeds up agents' calls to tools such as crm_attribute.

    This runs until cancelled. If the server fails, its socket is closed for a while. The tools then work without the
    server, but more slowly.
    """
    path = tools_socket(settings)
    try:
        while True:
            with _listener(path) as listener:
                failure = ""
                while not failure:
                    await _wait_for_call(listener)
                    failure = await _run_server(listener)
            log.warning(
                "the agent tool server failed; resource agents' calls to tools such as crm_attribute "
                "will be slower until the server restarts automatically: %s",
                failure,
            )
            await asyncio.sleep(_PAUSE_SECONDS)
    except OSError as error:
        log.warning("cannot start the agent tool server; calls such as crm_attribute will be slower: %s", error)
    finally:
        path.unlink(missing_ok=True)


def _listener(path: Path) -> socket.socket:
    path.unlink(missing_ok=True)
    listener = socket.socket(socket.AF_UNIX)
    try:
        listener.bind(str(path))
        path.chmod(0o600)  # before listening, because calls run with this process's privileges
        listener.listen(_WAITING_CALLS)
        listener.setblocking(False)
    except OSError:
        listener.close()
        raise
    return listener


async def _wait_for_call(listener: socket.socket) -> None:
    loop, called = asyncio.get_running_loop(), asyncio.Event()
    loop.add_reader(listener, called.set)
    try:
        await called.wait()
    finally:
        loop.remove_reader(listener)


async def _run_server(listener: socket.socket) -> str:
    """Run the server that speeds up agents' calls to tools such as crm_attribute, and wait until it exits.

    Return its error message, or "" on success.
    """
    environment = with_hashell_pythonpath(os.environ)
    try:
        process = await RunningProcess.begin(
            python_command(_SERVER), env=environment, cwd=Path("/"), stdin=listener.fileno()
        )
    except OSError as error:
        return str(error)
    result = await process.wait()
    return (result.stderr.strip() or f"exit code {result.returncode}") if result.returncode else ""
