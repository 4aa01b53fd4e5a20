"""Fake daemons, against which the agents' tools run by their names in `bin/`."""

from __future__ import annotations

import asyncio
import os
import sys
from collections.abc import AsyncIterator
from pathlib import Path

import pytest
from lxml import etree

from hashell.ra.bundled_agents import TOOLS
from hashell.ra.environment import tools_socket
from hashell.settings import NodeSettings
from hashell.stack.lrmd.tool_activation import serve_tools
from hashell.stack.wire.pacemaker.ipc_server import Client, PacemakerServer, Request


class Tools:
    """The tools of node n1, with a fake attribute manager."""

    def __init__(self, settings: NodeSettings) -> None:
        self.values: dict[str, str] = {}
        self.settings = settings.to_json()
        self.socket = str(tools_socket(settings))
        self.server = PacemakerServer(settings, "attrd", on_request=self._asked)

    def _asked(self, client: Client, request: Request) -> None:
        name, value = request.element.get("attr_name", ""), request.element.get("attr_value")
        if request.element.get("task") != "query":
            self.values.pop(name, None)
            if value is not None:
                self.values[name] = value
            client.ack(request, 112)
            return
        answer = etree.Element("attrd-query-reply", t="attrd", subt="query")
        if name in self.values:
            answer.set("attr_name", name)
            etree.SubElement(answer, "node", attr_host="n1", attr_value=self.values[name])
        client.respond(request, answer)

    async def run(self, tool: str, *words: str, **env: str) -> tuple[int, str, str]:
        process = await asyncio.create_subprocess_exec(
            str(TOOLS / tool),
            *words,
            stdout=asyncio.subprocess.PIPE,
            stderr=asyncio.subprocess.PIPE,
            env={
                **os.environ,
                "HASHELL_SETTINGS": self.settings,
                "HASHELL_PYTHON": sys.executable,
                "HASHELL_TOOLS": self.socket,
                **env,
            },
        )
        out, errors = await process.communicate()
        assert process.returncode is not None
        return process.returncode, out.decode(), errors.decode()


@pytest.fixture(params=["served", "alone"])
async def tools(request: pytest.FixtureRequest, tmp_path: Path) -> AsyncIterator[Tools]:
    """Provide the tools, once with the executor's tool server and once without it."""
    prefix = f"t{abs(hash(tmp_path)) % 10**9}-"
    settings = NodeSettings(name="n1", ipc_prefix=prefix, user="", group="", embedded=True, run_dir=tmp_path)
    made = Tools(settings)
    await made.server.start()
    serving = asyncio.create_task(serve_tools(settings)) if request.param == "served" else None
    await asyncio.sleep(0)  # it listens now
    yield made
    if serving:
        serving.cancel()
        await asyncio.gather(serving, return_exceptions=True)
    await made.server.close()
