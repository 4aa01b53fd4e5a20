"""`crm_node`: show the local node's name and id, the membership and quorum."""

from __future__ import annotations

import sys

from hashell.agenttools.local_node import own_name, own_node
from hashell.agenttools.options import Options
from hashell.client.factory import fetch_cib
from hashell.client.sources import LiveSource
from hashell.model.exit_codes import ExitCode
from hashell.settings import NodeSettings


def list_ignored_variables(words: list[str]) -> tuple[str, ...]:
    """Return no variable, because this tool never changes the cluster."""
    return ()


async def run(settings: NodeSettings, words: list[str]) -> int:
    """Run `crm_node` and return the exit code. Raises HashellError, IpcError or TimeoutError without a cluster."""
    options = Options("crm_node", "Show this node and the members of its cluster.")
    options.command("-n", "--name", text="show the name of the local node")
    options.command("-N", "--name-for-id", operand="ID", text="show the name of the node with this id")
    options.command("-i", "--cluster-id", text="show the id of the local node")
    options.command("-l", "--list", text="list all nodes with their id, name and state")
    options.command("-p", "--partition", text="list the nodes in the local partition")
    options.command("-q", "--quorum", text="print 1 if the local partition has quorum, otherwise 0")
    given = options.parse(words)
    if given.command == "name":
        print(await own_name(settings))
    elif given.command in ("cluster-id", "quorum"):
        node = await own_node(settings)
        print(node.id if given.command == "cluster-id" else int(node.quorate))
    elif given.command:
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
    else:
        options.error("a query option is required: -n, -N, -i, -l, -p or -q")
    return ExitCode.OK


async def _nodes(settings: NodeSettings) -> list[tuple[str, str, str]]:
    """Return (id, name, "member" or "lost") for each cluster node."""
    cib = await fetch_cib(LiveSource(settings))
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
