"""The tool `crm_resource`, which queries, configures, moves and cleans up resources."""

from __future__ import annotations

import argparse

from hashell.agenttools.cib_access import read_cib, select_source, select_user
from hashell.agenttools.crm_resource.changes import perform_change
from hashell.agenttools.crm_resource.queries import QUERIES
from hashell.agenttools.errors import ToolError
from hashell.agenttools.node_lookup import require_node
from hashell.agenttools.options import Options, duration
from hashell.client.factory import connect
from hashell.grammar.editable_cib import Cib
from hashell.grammar.syntax_tree import RESOURCES
from hashell.model.exit_codes import ExitCode
from hashell.model.values.ids import base_name
from hashell.settings import NodeSettings

_CIB_EDITS = ("set-parameter", "delete-parameter", "move", "ban", "clear")
_RESOURCE_OPTIONAL = ("list", "list-raw", "list-operations", "list-all-operations", "cleanup", "refresh", "wait")


def _parse(words: list[str]) -> argparse.Namespace:
    options = Options("crm_resource", "Query, configure, move and clean up resources.")
    options.command("-L", "--list", text="list the resources with their states (default)")
    options.command("-l", "--list-raw", text="list the ids of all primitives")
    options.command("-O", "--list-operations", text="list the operations of active resources")
    options.command("-o", "--list-all-operations", text="list all recorded operations")
    options.command(
        "-q", "--query-xml", "-w", "--query-xml-raw", text="show the resource's state and its XML configuration"
    )
    options.command("-W", "--locate", text="show where the resource is active")
    options.command("-g", "--get-parameter", operand="NAME", text="show the value of the resource parameter NAME")
    options.command(
        "-p", "--set-parameter", operand="NAME", text="set the resource parameter NAME to --parameter-value"
    )
    options.command("-d", "--delete-parameter", operand="NAME", text="remove the resource parameter NAME")
    options.command("-M", "--move", text="add a constraint that moves the resource")
    options.command("-B", "--ban", text="add a constraint that keeps the resource off a node")
    options.command("-U", "--clear", text="remove the constraints of --move and --ban")
    options.command("-C", "--cleanup", text="clear the failed operations and fail counts of resources")
    options.command("-R", "--refresh", text="delete the operation history of resources and probe them again")
    options.command("-F", "--fail", text="report the resource as failed")
    options.command("--restart", text="stop and start the resource")
    options.command("--wait", text="wait until the cluster is idle")
    options.value("-r", "--resource", text="id of the resource to act on", default="")
    options.value("-N", "--node", "-H", "--host-uname", text="name of the node that the command applies to")
    options.value("-v", "--parameter-value", text="the value for --set-parameter")
    for short, long, tag in (("-m", "--meta", "meta_attributes"), ("-z", "--utilization", "utilization")):
        options.add_argument(
            short,
            long,
            action="store_const",
            dest="tag",
            const=tag,
            help=f"get, set or delete a value in the resource's {tag} instead of its parameters",
        )
    options.value(
        "-u", "--lifetime", text="how long the constraint of --move or --ban lasts, as an ISO 8601 duration", default=""
    )
    options.switch("--promoted", "--master", text="limit --move or --ban to the promoted role")
    options.value("-n", "--operation", text="limit --cleanup to this operation", default="")
    options.value("-I", "--interval", text="limit --cleanup to this interval of --operation", default="")
    options.value("-T", "--timeout", text="time limit for --wait", type=duration)
    options.switch("-f", "--force", text="act on exactly this resource; with --move, also ban the current node")
    options.switch("-Q", "--quiet", text="show only the requested values")
    options.refer("-Y", "--why", to="why")
    options.refer("-a", "--constraints", "-A", "--stack", to="resource constraints")
    options.refer("-D", "--delete", to="configure delete")
    options.refer("--validate", to="ra validate")
    options.refer("--list-standards", "--list-ocf-providers", to="ra classes")
    options.refer("--list-agents", to="ra list")
    options.refer("--show-metadata", to="ra info")
    options.set_defaults(command="list", tag="instance_attributes")
    given = options.parse(words)
    if not given.resource and given.command not in _RESOURCE_OPTIONAL:
        options.error(f"--{given.command} needs --resource")
    if given.command == "set-parameter" and not given.parameter_value:
        options.error("--set-parameter needs --parameter-value")
    if given.command == "restart" and (given.node is not None or given.timeout):
        options.error("hashell's crm_resource does not support --node or --timeout with --restart")
    return given


def list_ignored_variables(words: list[str]) -> tuple[str, ...]:
    """Return CIB_user for a change that goes to the controller. A CIB file refuses those changes itself."""
    return () if _parse(words).command in (*QUERIES, *_CIB_EDITS, "wait") else ("CIB_user",)


async def run(settings: NodeSettings, words: list[str]) -> int:
    given = _parse(words)
    cib = Cib(await read_cib(settings, "crm_resource"))
    _check_resource(cib, given)
    given.node = "" if given.node is None else require_node(cib.root, given.node).name
    if given.command in QUERIES:
        QUERIES[given.command](cib, given)
        return ExitCode.OK
    async with connect(select_source(settings), select_user()) as cluster:
        cluster.purpose = f"crm_resource --{given.command} {given.resource}"
        report = await perform_change(cluster, cib, given)
    if report and not given.quiet:
        print(*report, sep="\n")
    return ExitCode.OK


def _check_resource(cib: Cib, given: argparse.Namespace) -> None:
    """Raise ToolError if the resource named on the command line does not exist.

    Commands such as --cleanup also accept a deleted resource that still has operation history in the CIB.
    """
    tags = (*RESOURCES, "lrm_resource") if given.command in _RESOURCE_OPTIONAL else RESOURCES
    known = {base_name(element.get("id", "")) for element in cib.root.iter(*tags)}
    if given.resource and base_name(given.resource) not in known:
        raise ToolError(f"Resource '{given.resource}' not found", ExitCode.NOSUCH)
