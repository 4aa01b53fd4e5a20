"""The tool server: a call through it behaves like a separate process, and tools also work without it."""

from __future__ import annotations

import asyncio
import contextlib
import os
import shutil
import subprocess
import sys
from collections.abc import AsyncIterator
from pathlib import Path

import pytest

from hashell.ra.bundled_agents import TOOLS
from hashell.ra.environment import tools_socket
from hashell.settings import NodeSettings
from hashell.stack.lrmd import tool_activation
from tests.agenttools.fake_daemons import Tools
from tests.support.patience import until


@pytest.fixture
def settings(tmp_path: Path) -> NodeSettings:
    return NodeSettings(name="n1", ipc_prefix=f"s{os.getpid()}-", user="", group="", embedded=True, run_dir=tmp_path)


@pytest.fixture
async def serving(settings: NodeSettings) -> AsyncIterator[asyncio.Task[None]]:
    task = asyncio.create_task(tool_activation.serve_tools(settings))
    await asyncio.sleep(0)  # it listens now
    yield task
    task.cancel()
    await asyncio.gather(task, return_exceptions=True)


async def test_tool_reads_its_callers_standard_input(settings: NodeSettings, serving: object) -> None:
    tools = Tools(settings)
    await tools.server.start()
    process = await asyncio.create_subprocess_exec(
        str(TOOLS / "set_attributes"), "0", stdin=asyncio.subprocess.PIPE, env=_environment(settings)
    )
    await process.communicate(b"a 5\nb 6 7\n")
    await tools.server.close()
    assert process.returncode == 0 and tools.values == {"a": "5", "b": "6 7"}


async def test_killing_the_caller_ends_the_tool(settings: NodeSettings, serving: object) -> None:
    """After an agent times out and kills `crm_attribute`, the value must not be set later."""
    silent = asyncio.Event()
    reader, gone = await _silent_daemon(settings, silent)
    process = await asyncio.create_subprocess_exec(
        str(TOOLS / "attrd_updater"), "-n", "a", "-U", "5", env=_environment(settings)
    )
    await silent.wait()
    assert not gone.is_set()
    process.kill()
    await process.wait()
    await until(gone.is_set, "the end of the tool's connection")
    reader.close()


async def _silent_daemon(settings: NodeSettings, asked: asyncio.Event) -> tuple[asyncio.Server, asyncio.Event]:
    """Start an attribute manager that never replies, and return it with an event set when the client disconnects."""
    gone = asyncio.Event()

    async def hold(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await reader.read(24)
        asked.set()
        with contextlib.suppress(ConnectionError):
            await reader.read()
        writer.close()
        gone.set()

    name = b"\0" + settings.ipc_name("attrd").encode()
    return await asyncio.start_unix_server(hold, name.ljust(108, b"\0")), gone


def _environment(settings: NodeSettings) -> dict[str, str]:
    return {
        **os.environ,
        "HASHELL_SETTINGS": settings.to_json(),
        "HASHELL_PYTHON": sys.executable,
        "HASHELL_TOOLS": str(tools_socket(settings)),
    }


async def test_tool_runs_directly_if_the_server_cannot_start(
    settings: NodeSettings, serving: object, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(tool_activation, "_SERVER", "hashell.agenttools.missing")
    assert await Tools(settings).run("crm_node", "-n") == (0, "n1\n", "")
    with pytest.raises(OSError):
        await asyncio.open_unix_connection(tools_socket(settings))


def test_tool_without_a_server_runs_the_package_that_contains_it(tmp_path: Path) -> None:
    """The interpreter may have no hashell installed, or another release."""
    package = tmp_path / "hashell" / "agenttools"
    shutil.copytree(TOOLS, package / "bin")
    shutil.copy(TOOLS.parent / "call.py", package)
    (package.parent / "__init__.py").touch()
    (package / "__main__.py").write_text("print(__file__)")
    command, environment = [package / "bin" / "crm_node", "-n"], {"HASHELL_PYTHON": sys.executable}
    printed = subprocess.check_output(command, env=environment, text=True)
    assert Path(printed.strip()) == package / "__main__.py"
