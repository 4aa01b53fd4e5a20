"""The remote nodes of an embedded cluster: starting, stopping and killing their daemons on this machine."""

from __future__ import annotations

import asyncio
import contextlib
import os
import secrets
import shutil
import signal
from collections.abc import Iterable
from pathlib import Path

from hashell.stack.embedded import plan as embedded_plan
from hashell.stack.embedded.plan import Plan
from hashell.stack.embedded.remote_node_launcher import daemon_file
from hashell.stack.supervisor.process_cleanup import NODE_VARIABLE, kill_marked, marked_processes
from hashell.system.atomicfile import write_atomically
from hashell.system.launcher import python_command, with_hashell_pythonpath

_KEY_BYTES = 256
_POLL_SECONDS = 0.05
_START_SECONDS = 30.0


class Remotes:
    """Controls the remote nodes of the embedded cluster in `base`. Write failures raise OSError."""

    def __init__(self, plan: Plan, base: Path) -> None:
        self._plan = plan
        self._base = base

    @property
    def names(self) -> list[str]:
        return self._plan.remote_names

    def running(self, name: str) -> bool:
        """Return whether an embedded remote node has any live process: its daemon or a service it started."""
        return bool(marked_processes(self._plan.marker(name)))

    async def start(self, names: Iterable[str]) -> list[str]:
        """Start the named remote nodes if stopped, wait until they listen, and return those that failed to."""
        waiting = [name for name in names if not self.running(name)]
        if not waiting:
            return []
        for name in waiting:  # a boot empties /run, where agents record that their resources are active
            shutil.rmtree(embedded_plan.remote_settings(self._plan, self._base, name).agent_dir, ignore_errors=True)
        files = [str(self._write(name)) for name in waiting]
        process = await asyncio.create_subprocess_exec(
            *python_command("hashell.stack.embedded.remote_node_launcher"),
            *files,
            stdin=asyncio.subprocess.DEVNULL,
            stdout=asyncio.subprocess.DEVNULL,
            stderr=asyncio.subprocess.DEVNULL,
            env={**with_hashell_pythonpath(os.environ), NODE_VARIABLE: self._plan.marker(waiting[0])},
            start_new_session=True,
        )
        await process.wait()
        served = await asyncio.gather(*map(self._wait_for_port, waiting))
        return [name for name, serves in zip(waiting, served) if not serves]

    def _write(self, name: str) -> Path:
        key = embedded_plan.remote_key(self._base)
        if not key.exists():
            write_atomically(key, secrets.token_bytes(_KEY_BYTES), mode=0o600)
        settings = embedded_plan.remote_settings(self._plan, self._base, name)
        path = settings.state_dir.parent / "remote.json"
        path.parent.mkdir(parents=True, exist_ok=True)
        write_atomically(path, settings.to_json() + "\n", mode=0o644)
        return path

    async def _wait_for_port(self, name: str) -> bool:
        """Wait for a node's port to open; return False if its daemon exits or times out."""
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(_START_SECONDS):
                while self.running(name):
                    with contextlib.suppress(OSError):
                        _, writer = await asyncio.open_connection(self._plan.address(name), self._plan.port)
                        writer.close()
                        return True
                    await asyncio.sleep(_POLL_SECONDS)
        return False

    async def stop(self, name: str, seconds: float) -> None:
        """Stop a remote node gracefully, and kill whatever remains after `seconds`."""
        run_dir = embedded_plan.remote_settings(self._plan, self._base, name).run_dir
        marker = self._plan.marker(name)
        with contextlib.suppress(OSError, ValueError, TimeoutError):
            pid = int(daemon_file(run_dir).read_text())
            if pid in marked_processes(marker):
                os.kill(pid, signal.SIGTERM)
                async with asyncio.timeout(seconds):
                    while pid in marked_processes(marker):
                        await asyncio.sleep(_POLL_SECONDS)
        await self.kill(name)

    async def kill(self, name: str) -> None:
        """Kill all processes of a node, as a power loss would."""
        await asyncio.to_thread(kill_marked, self._plan.marker(name))
