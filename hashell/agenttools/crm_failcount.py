"""`crm_failcount`: show or clear the fail count of a resource on a node."""

from __future__ import annotations

import argparse
import os

from hashell.agenttools.cib_access import find_all, is_file_selected, open_cib, require_complete
from hashell.agenttools.local_node import own_name
from hashell.agenttools.node_lookup import query_node
from hashell.agenttools.options import Options
from hashell.model.cib.hidden_parts import Hidden
from hashell.model.exit_codes import ExitCode
from hashell.model.text.xml_format import xpath_literal
from hashell.model.values.misreadings import exact_milliseconds
from hashell.model.values.scores import add_scores, score, score_text
from hashell.settings import NodeSettings
from hashell.system.launcher import CIB_VARIABLES

_TOOL = "crm_failcount"


def _parse(words: list[str]) -> argparse.Namespace:
    options = Options(_TOOL, "Show or clear the fail count of a resource.")
    options.command("-G", "--query", "--get-value", text="show the fail count")
    options.command("-D", "--delete", "--delete-attr", text="clear the fail count and the failed operations")
    options.value("-r", "--resource", "--resource-id", text="id of the resource")
    options.value("-n", "--operation", text="limit the command to this operation", default="")
    options.value("-I", "--interval", text="the interval of --operation (default: 0)", default="")
    options.value("-N", "--node", "-U", "--uname", text="the node (default: the local node)")
    options.switch("-q", "--quiet", "-Q", text="show only the value")
    given = options.parse(words)
    if not given.command or not given.resource:
        options.error("--resource and either --query or --delete are required")
    given.milliseconds = exact_milliseconds(given.interval or "0")
    if given.interval and (not given.operation or given.milliseconds is None):
        options.error("--interval needs a duration such as 10s, and --operation")
    return given


def list_ignored_variables(words: list[str]) -> tuple[str, ...]:
    """Return all CIB variables for a clean-up, which goes to the controller."""
    return CIB_VARIABLES if _parse(words).command == "delete" else ()


async def run(settings: NodeSettings, words: list[str]) -> int:
    given = _parse(words)
    if given.node is None:
        given.node = os.uname().nodename if is_file_selected() else await own_name(settings)
    if given.command == "delete":
        return await _clear(settings, given)
    async with open_cib(settings, _TOOL) as cib:
        node = await query_node(cib, given.node)
        state = f"/cib/status/node_state[@id={xpath_literal(node.id)}]"
        pairs = await find_all(cib, f"{state}/transient_attributes/instance_attributes/nvpair")
        require_complete(cib, f"the fail count of {given.resource}", Hidden.STATE)
    name = f"fail-count-{given.resource}"
    if given.operation:
        name += f"#{given.operation}_{given.milliseconds}"
    total = 0
    for pair in pairs:
        if pair.get("name") == name or pair.get("name", "").startswith(f"{name}#"):
            total = add_scores(total, score(pair.get("value")))
    print(score_text(total) if given.quiet else f"scope=status  name={name} value={score_text(total)}")
    return ExitCode.OK


async def _clear(settings: NodeSettings, given: argparse.Namespace) -> int:
    from hashell.agenttools import crm_resource  # imported late, because agents only query

    words = ["--cleanup", "--resource", given.resource, "--node", given.node]
    if given.operation:
        words += ["--operation", given.operation, "--interval", f"{given.milliseconds}ms"]
    if given.quiet:
        words.append("--quiet")
    return await crm_resource.run(settings, words)
