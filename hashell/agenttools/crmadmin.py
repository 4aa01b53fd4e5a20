"""`crmadmin`: query the controllers, and list the nodes."""

from __future__ import annotations

import argparse
import asyncio

from lxml import etree

from hashell.agenttools.cib_access import read_cib
from hashell.agenttools.errors import ToolError
from hashell.agenttools.node_lookup import list_nodes
from hashell.agenttools.options import Options, duration
from hashell.agenttools.output import Output
from hashell.model.cib.hidden_parts import require_visible
from hashell.model.cib.node_kinds import remote_nodes
from hashell.model.exit_codes import ExitCode
from hashell.settings import NodeSettings
from hashell.stack.wire.crmd.client import CrmdClient
from hashell.status.membership.queries import connected

_DEFAULT_TIMEOUT = 30.0
_KINDS = ("cluster", "guest", "remote")


def _parse_kinds(text: str) -> list[str]:
    names = (text or "all").split(",")
    if not set(names) <= {"all", *_KINDS}:
        raise argparse.ArgumentTypeError(f"expected a comma-separated list of all, {', '.join(_KINDS)}")
    return [kind for kind in _KINDS if kind in names or "all" in names]


async def run(settings: NodeSettings, words: list[str]) -> int:
    options = Options("crmadmin", "Query the controllers, and list the nodes.")
    options.command("-S", "--status", operand="NODE", text="show the state of a node's controller")
    options.command("-D", "--dc_lookup", text="show the name of the DC")
    options.add_argument(
        "-N",
        "--nodes",
        nargs="?",
        const="all",
        type=_parse_kinds,
        metavar="TYPES",
        help="list the nodes in the CIB, optionally only those of some types: cluster,guest,remote",
    )
    options.switch("-B", "--bash-export", text="with --nodes: print the nodes as shell export statements")
    options.value("-t", "--timeout", text="time to wait for the reply, such as 5s or 100ms", type=duration)
    options.switch("-q", "--quiet", text="show only the controller state or the node name")
    options.add_output()
    given = options.parse(words)
    if not given.nodes and (not given.command or given.operand == ""):
        options.error("one of --status NODE, --dc_lookup and --nodes is required")
    with Output("crmadmin", words, given) as out:
        if given.nodes:
            _print_nodes(await read_cib(settings, "crmadmin"), given, out)
            return out.code
        try:
            await _print_controller(settings, given, out)
        except TimeoutError:
            raise ToolError(
                f"timed out waiting for a reply from {given.operand or 'the DC'}", ExitCode.UNSATISFIED
            ) from None
    return out.code


async def _print_controller(settings: NodeSettings, given: argparse.Namespace, out: Output) -> None:
    seconds = given.timeout or _DEFAULT_TIMEOUT
    async with asyncio.timeout(seconds), connected(CrmdClient(settings, name="crmadmin")) as controller:
        if given.command == "status":
            names = {name.lower(): name for name in await controller.members()}
            reply = await controller.ping(names.get(given.operand.lower(), given.operand), seconds)
            out.add("crmd", node_name=reply.node, state=reply.state, result="ok")
            out.print(reply.state if given.quiet else f"Controller on {reply.node} in state {reply.state}: ok")
        else:
            reply = await controller.ping_dc(seconds)
            out.add("dc", node_name=reply.node)
            out.print(reply.node if given.quiet else f"Designated Controller is: {reply.node}")


def _print_nodes(cib: etree._Element, given: argparse.Namespace, out: Output) -> None:
    require_visible(cib, "the list of nodes")
    kinds = {node.name: node.kind.value for part in cib.iterfind("configuration") for node in remote_nodes(part)}
    parent = out.add("nodes")
    nodes = list_nodes(cib)
    for kind in given.nodes:
        for node in nodes:
            if kind != kinds.get(node.name, "remote" if node.remote else "cluster"):
                continue
            line = f"export {node.name}={node.id}" if given.bash_export else f"{kind} node: {node.name} ({node.id})"
            etree.SubElement(parent, "node", type=kind, name=node.name, id=node.id)
            out.print(node.name if given.quiet else line)
