"""The child processes that do the monitor's slow work, so that it never blocks the UI."""

from __future__ import annotations

import asyncio
import os
import signal
from asyncio.subprocess import DEVNULL, PIPE, Process
from collections.abc import Mapping, Sequence
from contextlib import suppress

from hashell.system.launcher import with_hashell_pythonpath

#: The maximum length of a line from a child process, in bytes.
_LONGEST = 1 << 27


async def start_child(command: Sequence[str], environ: Mapping[str, str] = os.environ, stdin: int = PIPE) -> Process:
    """Start a hashell program in its own session, so that its children, such as ssh, can be killed with it."""
    env = with_hashell_pythonpath(environ)
    return await asyncio.create_subprocess_exec(
        *command, env=env, stdin=stdin, stdout=PIPE, stderr=DEVNULL, limit=_LONGEST, start_new_session=True
    )


async def kill_child(process: Process) -> None:
    """Kill a child process and its own children, and wait for its exit."""
    with suppress(ProcessLookupError):
        os.killpg(process.pid, signal.SIGKILL)
    await process.wait()


async def read_output(command: Sequence[str], environ: Mapping[str, str]) -> bytes:
    """Run a hashell program and return its output. Cancelling this kills it."""
    process = await start_child(command, environ, DEVNULL)
    try:
        return (await process.communicate())[0]
    finally:
        if process.returncode is None:
            await kill_child(process)
