"""`crm_node`: show the local node's name and id, the membership and quorum, or remove a node."""

from __future__ import annotations

import argparse
import sys

from hashell.agenttools.errors import ToolError
from hashell.agenttools.local_node import own_name, own_node
from hashell.agenttools.options import Options
from hashell.client.factory import connect, fetch_cib
from hashell.client.sources import LiveSource
from hashell.model.cib.document import CallOption
from hashell.model.cib.hidden_parts import require_visible
from hashell.model.exit_codes import ExitCode
from hashell.model.text.xml_format import xpath_literal
from hashell.settings import NodeSettings
from hashell.system.launcher import CIB_VARIABLES


def _parse(words: list[str]) -> argparse.Namespace:
    options = Options("crm_node", "Show this node and the members of its cluster.")
    options.command("-n", "--name", text="show the name of the local node")
    options.command("-N", "--name-for-id", operand="ID", text="show the name of the node with this id")
    options.command("-i", "--cluster-id", text="show the id of the local node")
    options.command("-l", "--list", text="list all nodes with their id, name and state")
    options.command("-p", "--partition", text="list the nodes in the local partition")
    options.command("-q", "--quorum", text="print 1 if the local partition has quorum, otherwise 0")
    options.command("-R", "--remove", operand="NODE", text="remove a stopped node from the CIB and the daemons' caches")
    options.switch("-f", "--force", text="confirm --remove")
    given = options.parse(words)
    if not given.command:
        options.error("a command is required: -n, -N, -i, -l, -p, -q or -R")
    if given.command == "remove" and not given.force:
        options.error("--remove cannot be undone; add --force to confirm it")
    return given


def list_ignored_variables(words: list[str]) -> tuple[str, ...]:
    """Return all CIB variables for a removal, which goes to the controller."""
    return CIB_VARIABLES if _parse(words).command == "remove" else ()


async def run(settings: NodeSettings, words: list[str]) -> int:
    """Run `crm_node` and return the exit code. Raises HashellError, IpcError or TimeoutError without a cluster."""
    given = _parse(words)
    if given.command == "name":
        print(await own_name(settings))
    elif given.command in ("cluster-id", "quorum"):
        node = await own_node(settings)
        print(node.id if given.command == "cluster-id" else int(node.quorate))
    elif given.command == "remove":
        await _remove(settings, given.operand)
    else:
        nodes = await _nodes(settings)
        if given.command == "name-for-id":
            name = next((name for ident, name, _ in nodes if ident == given.operand), "")
            if not name:
                print(f"crm_node: Node {given.operand} is not known", file=sys.stderr)
                return ExitCode.NOSUCH
            print(name)
        elif given.command == "list":
            print(*(" ".join(node) for node in nodes), sep="\n")
        else:
            print(*(name for _, name, state in nodes if state == "member"))
    return ExitCode.OK


async def _remove(settings: NodeSettings, name: str) -> None:
    """Remove a node, given by name or id. Raises ToolError if it is a member, whose resources would be forgotten."""
    from hashell.agenttools.cib_access import open_cib

    for ident, known, state in await _nodes(settings):
        if name.lower() in (ident, known.lower()):
            name = known
            if state == "member":
                raise ToolError(f"cannot remove {name}: it is a member; stop it first", ExitCode.UNSAFE)
    async with connect(LiveSource(settings)) as cluster:
        await cluster.forget_node(name)
    match = f"[@uname={xpath_literal(name)}]"
    async with open_cib(settings, "crm_node") as cib:
        for path in (f"/cib/configuration/nodes/node{match}", f"/cib/status/node_state{match}"):
            await cib.call("cib_delete", section=path, options=CallOption.XPATH)


async def _nodes(settings: NodeSettings) -> list[tuple[str, str, str]]:
    """Return (id, name, "member" or "lost") for each cluster node."""
    cib = await fetch_cib(LiveSource(settings))
    require_visible(cib, "the membership")
    present = {
        state.get("id")
        for state in cib.iterfind("status/node_state")
        if state.get("in_ccm") not in (None, "0", "false")
    }
    nodes = cib.iterfind("configuration/nodes/node")
    return [
        (node.get("id", ""), node.get("uname", ""), "member" if node.get("id") in present else "lost")
        for node in nodes
        if node.get("type", "member") == "member"
    ]
