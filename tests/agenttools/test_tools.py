"""The tools that agents call, run by their names in `bin/` against fake daemons."""

from __future__ import annotations

import asyncio
from pathlib import Path

import pytest
from lxml import etree

from hashell.ra.bundled_agents import TOOLS
from tests.agenttools.fake_daemons import Tools, tools

__all__ = ["tools"]  # fixtures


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
