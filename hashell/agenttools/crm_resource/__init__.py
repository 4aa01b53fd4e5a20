"""The tool `crm_resource`, which queries, configures, moves and cleans up resources."""

from __future__ import annotations

import argparse

from hashell.agenttools.cib_access import read_cib, select_source, select_user
from hashell.agenttools.crm_resource.changes import delete_resource, perform_change
from hashell.agenttools.crm_resource.queries import QUERIES
from hashell.agenttools.errors import ToolError
from hashell.agenttools.node_lookup import require_node
from hashell.agenttools.options import Options, assignment, duration
from hashell.agenttools.output import Output
from hashell.client.cib_file import CibFile
from hashell.client.factory import connect
from hashell.grammar.editable_cib import Cib
from hashell.grammar.syntax_tree import RESOURCES
from hashell.model.cib.hidden_parts import Hidden, require_visible
from hashell.model.exit_codes import ExitCode
from hashell.model.values.ids import base_name
from hashell.settings import NodeSettings
from hashell.system.launcher import CIB_VARIABLES

_CIB_EDITS = ("set-parameter", "delete-parameter", "move", "ban", "clear", "delete")
_RESOURCE_OPTIONAL = ("list", "list-raw", "list-operations", "list-all-operations", "cleanup", "refresh", "wait", "why")
_AGENT_QUERIES = (
    "list-standards",
    "list-ocf-providers",
    "list-ocf-alternatives",
    "list-agents",
    "show-metadata",
    "list-options",
)
_AGENT_ACTIONS = ("validate", "force-check", "force-start", "force-stop", "force-promote", "force-demote")
_ANALYSES = ("constraints", "stack", "why", "digests")
_NEEDING_STATE = ("list", "list-operations", "list-all-operations", "query-xml", "cleanup", "refresh", "restart")
#: The options that are valid only with some commands.
_MODIFIERS = {
    "expired": ("clear",),
    "element": ("get-parameter", "set-parameter", "delete-parameter"),
    "agent": ("validate",),
    "option": ("validate",),
}


def _add_agent_options(options: Options) -> None:
    options.command("--list-standards", text="list the agent classes")
    options.command("--list-ocf-providers", text="list the OCF providers")
    options.command("--list-ocf-alternatives", operand="AGENT", text="list the OCF providers of an agent")
    options.command("--list-agents", operand="CLASS[:PROVIDER]", text="list the installed agents")
    options.command("--show-metadata", operand="AGENT", text="show the metadata of CLASS:[PROVIDER:]TYPE")
    options.command(
        "--list-options", operand="TYPE", text="list the options of a TYPE of resource: primitive or fencing"
    )
    options.switch("--all", text="has no effect: --list-options always includes the advanced options")
    options.command("--validate", operand="[LEVEL]", text="let the agent check the resource's parameters, or --option")
    options.command("--force-check", operand="[LEVEL]", text="monitor the resource here, bypassing the cluster")
    for action in ("start", "stop", "promote", "demote"):
        options.command(f"--force-{action}", text=f"{action} the resource here, bypassing the cluster")
    options.value("--class", text="with --validate: the agent's class", dest="standard", default="")
    options.value("--provider", text="with --validate: the agent's provider", default="")
    options.value("--agent", text="with --validate: the agent to use instead of a resource")
    options.value("--option", text="with --agent: NAME=VALUE", type=assignment, action="append", default=[])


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
    options.command("-a", "--constraints", text="show the resource's location and colocation constraints")
    options.command("-A", "--stack", text="like --constraints, and follow the colocations")
    options.command("-Y", "--why", text="show which settings keep resources from running")
    options.command("--digests", text="show the parameter digests on --node; NAME=VALUE overrides a parameter")
    options.command("-D", "--delete", text="delete the resource; needs --resource-type")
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
    options.command("--restart", text="stop and start the resource or, with --node, one instance of a clone")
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
    options.value("-T", "--timeout", text="time limit for --wait, --validate and --force-*", type=duration)
    options.switch(
        "-f", "--force", text="accept the risks; act on exactly this resource; with --move, also ban the current node"
    )
    options.switch("-Q", "--quiet", text="show only the requested values")
    options.switch("-e", "--expired", text="with --clear: remove only the constraints whose lifetime has ended")
    options.switch("--element", text="get, set or delete an XML attribute of the resource instead of a parameter")
    options.value("-t", "--resource-type", text="for --delete: primitive, group, clone or bundle", choices=RESOURCES)
    _add_agent_options(options)
    options.add_output()
    options.set_defaults(command="list", tag="instance_attributes")
    given = options.parse(words, assignments=True)
    _check_usage(options, given)
    return given


def _check_usage(options: Options, given: argparse.Namespace) -> None:
    for name, commands in _MODIFIERS.items():
        if getattr(given, name) and given.command not in commands:
            options.error(f"--{name} does not apply to --{given.command}")
    if given.assignments and given.command not in (*_AGENT_ACTIONS, "digests"):
        options.error(f"--{given.command} takes no NAME=VALUE arguments")
    if given.resource and (given.agent or given.standard or given.provider or given.option):
        options.error("--resource excludes --class, --provider, --agent and --option")
    if given.command in _AGENT_ACTIONS and given.node is not None:
        options.error(f"--{given.command} runs on this host, so it does not support --node")
    if given.command in _AGENT_ACTIONS and not (given.operand or "0").isdecimal():
        options.error(f"the check level after --{given.command} must be a number")
    if given.command == "list-options" and given.operand not in ("primitive", "fencing"):
        options.error("--list-options needs primitive or fencing")
    if given.command == "delete" and not given.resource_type:
        options.error("--delete needs --resource-type")
    if given.command == "digests" and not given.node:
        options.error("--digests needs --node")
    has_subject = given.resource or given.agent or given.expired
    if not has_subject and given.command not in (*_RESOURCE_OPTIONAL, *_AGENT_QUERIES):
        options.error(f"--{given.command} needs --resource")
    if given.command == "set-parameter" and not given.parameter_value:
        options.error("--set-parameter needs --parameter-value")
    if given.command == "restart" and given.output_as != "text":
        options.error("hashell's crm_resource does not support --output-as with --restart")


def list_ignored_variables(words: list[str]) -> tuple[str, ...]:
    """Return the variables that a change by an agent or the controller ignores. A CIB file refuses the latter."""
    command = _parse(words).command
    if command in (*QUERIES, *_ANALYSES, *_AGENT_QUERIES, *_CIB_EDITS, "validate", "force-check", "wait"):
        return ()
    return CIB_VARIABLES if command in _AGENT_ACTIONS else ("CIB_user",)


async def run(settings: NodeSettings, words: list[str]) -> int:
    given = _parse(words)
    with Output("crm_resource", words, given) as out:
        if given.command in (*_AGENT_QUERIES, *_AGENT_ACTIONS):
            await _use_agents(settings, given, out)
        elif given.command == "delete":
            await delete_resource(settings, given)
        else:
            await _use_cluster(settings, given, out)
    return out.code


async def _use_agents(settings: NodeSettings, given: argparse.Namespace, out: Output) -> None:
    from hashell.agenttools.crm_resource import agents  # imported late, like all that agents do not need

    if given.command in _AGENT_QUERIES:
        await agents.describe_agents(settings, given, out)
    else:
        cib = Cib(await read_cib(settings, "crm_resource")) if given.resource else None
        await agents.run_agent(settings, cib, given, out)


async def _use_cluster(settings: NodeSettings, given: argparse.Namespace, out: Output) -> None:
    cib = Cib(await read_cib(settings, "crm_resource"))
    _check_resource(cib, given)
    _check_visibility(cib, given)
    given.node = "" if given.node is None else require_node(cib.root, given.node).name
    if given.command in QUERIES:
        QUERIES[given.command](cib, given, out)
    elif given.command in _ANALYSES:
        from hashell.agenttools.crm_resource import digests, placement

        analyses = {"why": placement.show_reasons, "digests": digests.show_digests}
        analyses.get(given.command, placement.show_constraints)(cib, given, out)
    else:
        async with connect(select_source(settings), select_user()) as cluster:
            if isinstance(cluster, CibFile):
                cluster.keeps_inode = True
            cluster.purpose = f"crm_resource --{given.command} {given.resource}"
            report = await perform_change(cluster, cib, given, out)
        if not given.quiet:
            out.print(*report)


def _check_resource(cib: Cib, given: argparse.Namespace) -> None:
    """Raise ToolError if the resource named on the command line does not exist.

    Commands such as --cleanup also accept a deleted resource that still has operation history in the CIB.
    """
    tags = (*RESOURCES, "lrm_resource") if given.command in _RESOURCE_OPTIONAL else RESOURCES
    known = {base_name(element.get("id", "")) for element in cib.root.iter(*tags)}
    if given.resource and base_name(given.resource) not in known:
        require_visible(cib.root, f"resource {given.resource}", Hidden.SETTINGS)
        raise ToolError(f"Resource '{given.resource}' not found", ExitCode.NOSUCH)


def _check_visibility(cib: Cib, given: argparse.Namespace) -> None:
    """Raise HashellError if a command depends on what ACLs hide. --locate and --get-parameter check their answers."""
    if given.command in _ANALYSES:
        require_visible(cib.root, f"the answer to --{given.command}", Hidden.SETTINGS)
    elif given.command in _NEEDING_STATE or (given.command in ("move", "ban", "fail") and given.node is None):
        require_visible(cib.root, f"the state of {given.resource or 'the resources'}")
