"""The tools that agents call, run by their names in `bin/` against fake daemons."""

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


async def test_attributes_are_set_shown_and_removed(tools: Tools) -> None:
    assert await tools.run("attrd_updater", "-n", "a", "-B", "5", "-d", "5s") == (0, "", "")
    assert await tools.run("attrd_updater", "-n", "a", "-Q") == (0, 'name="a" host="n1" value="5"\n', "")
    assert await tools.run("crm_attribute", "-n", "a", "-l", "reboot", "-G", "-q") == (0, "5\n", "")
    assert (await tools.run("attrd_updater", "-d", "-d", "0", "-S", "status", "-n", "b", "-v", "6"))[0] == 0
    assert (await tools.run("attrd_updater", "-n", "a", "-D"))[0] == 0 and tools.values == {"b": "6"}
    assert (await tools.run("attrd_updater", "-n", "a", "-Q"))[0] == 78


@pytest.mark.parametrize("call", ["attrd_updater -n a -U 5", "crm_attribute -n a -l reboot -v 5"])
async def test_only_an_agent_waits_for_a_restarting_attribute_manager(tools: Tools, call: str) -> None:
    await tools.server.close()
    agent = asyncio.create_task(tools.run(*call.split(), OCF_RESKEY_CRM_meta_on_node="n1"))
    for _ in range(2):  # the agent's call has found no manager by the time that two later calls have failed
        assert (await tools.run(*call.split()))[0] == 102
    await tools.server.start()
    assert (await agent)[0] == 0 and tools.values == {"a": "5"}


async def test_promotion_score_is_named_after_the_calling_resource(tools: Tools) -> None:
    mine = {"OCF_RESOURCE_INSTANCE": "db"}
    assert (await tools.run("crm_master", "-l", "reboot", "-v", "7", **mine))[0] == 0
    assert await tools.run("crm_attribute", "-p", "-G", **mine) == (0, "scope=status name=master-db value=7\n", "")
    assert tools.values == {"master-db": "7"}
    assert (await tools.run("crm_attribute", "-p", "db", "-v", "-INFINITY"))[0] == 0
    assert tools.values == {"master-db": "-INFINITY"}
    assert (await tools.run("crm_node", "-n"))[1] == "n1\n"


@pytest.mark.parametrize(
    ("words", "env", "code"),
    [
        (["attrd_updater", "--nonsense"], {}, 64),
        (["attrd_updater", "-U", "5"], {}, 64),
        (["crm_master", "-v", "5"], {"OCF_RESOURCE_INSTANCE": ""}, 64),
        (["crm_attribute", "-n", "a", "-l", "never"], {}, 64),
        (["crm_node", "-l"], {}, 102),
        (["crm_attribute", "-n", "a", "-l", "reboot", "-G"], {}, 105),
        (["attrd_updater", "-n", "a", "-D"], {"HASHELL_SETTINGS": "[]"}, 78),
    ],
)
async def test_failing_call_gives_its_exit_code_and_a_one_line_error(
    tools: Tools, words: list[str], env: dict[str, str], code: int
) -> None:
    returned, _, errors = await tools.run(*words, **env)
    assert returned == code and len(errors.splitlines()) == 1, errors


@pytest.mark.parametrize(
    "script", ['CIB_file=<(cat "$1") "$0" --as-xml', 'cat "$1" | CIB_file=/proc/self/fd/0 "$0" --as-xml']
)
async def test_cib_file_may_be_a_pipe_of_the_caller(tools: Tools, script: str) -> None:
    cib = Path(__file__).with_name("data") / "cib.xml"
    code, output, errors = await tools.run("/bin/bash", "-c", script, str(TOOLS / "crm_mon"), str(cib))
    assert code == 0, errors
    assert etree.XML(output).xpath("/crm_mon/summary/current_dc/@name") == ["Alpha"]
