"""The commands of `crm_resource` that list agents, or run one on this host outside the cluster's control."""

from __future__ import annotations

import argparse
import os
import time

from lxml import etree

from hashell.agenttools.cib_access import is_file_selected
from hashell.agenttools.crm_resource.queries import require_resource
from hashell.agenttools.errors import ToolError
from hashell.agenttools.local_node import own_name
from hashell.agenttools.option_metadata import list_options
from hashell.agenttools.output import Output, add_text
from hashell.grammar.editable_cib import Cib
from hashell.lightclass import replace
from hashell.model.diagnostics import HashellError
from hashell.model.exit_codes import ExitCode
from hashell.model.operation import OperationResult
from hashell.model.query.agent import read_agent
from hashell.model.release import FEATURE_SET
from hashell.model.result_codes import ExecStatus, describe_exec_status, describe_exit_code
from hashell.model.text.xml_format import replace_invalid_xml
from hashell.model.values.ids import base_name
from hashell.ra.agent_types import AgentId, AgentJob
from hashell.ra.registry import AgentRegistry, standard_classes
from hashell.ra.secrets import secrets_folder
from hashell.settings import NodeSettings
from hashell.stack.pengine import Variant, find_op, op_meta, parameters
from hashell.status.dashboard.board_builder import read_status

_DEFAULT_TIMEOUT = 20.0
_ACTIONS = {"validate": "validate-all", "force-check": "monitor"}


async def describe_agents(settings: NodeSettings, given: argparse.Namespace, out: Output) -> None:
    """Run a command that lists agents or shows metadata. It needs no cluster."""
    registry = AgentRegistry.of(settings)
    match given.command:
        case "list-options":
            list_options(out, given.operand)
        case "list-standards":
            out.add_list("standards", registry.class_names())
        case "list-agents":
            _list_agents(registry, given.operand, out)
        case "show-metadata":
            await show_metadata(registry, given.operand, out)
        case _:
            _list_providers(registry, given.operand, out)


async def show_metadata(registry: AgentRegistry, name: str, out: Output) -> None:
    """Write the metadata of the agent CLASS:[PROVIDER:]TYPE. Raises ToolError if it is unavailable."""
    try:
        if ":" not in name:
            raise ValueError("expected a name such as ocf:heartbeat:IPaddr2")
        text = await registry.metadata_text(AgentId.parse(name))
    except (ValueError, HashellError) as error:
        raise ToolError(f"cannot read the metadata of {name}: {error}", ExitCode.NOSUCH) from None
    out.add_document("metadata", text)


def _list_agents(registry: AgentRegistry, prefix: str, out: Output) -> None:
    standard, _, provider = prefix.partition(":")
    providers = registry.providers(standard) if standard == "ocf" and not provider else [provider]
    names = [name for each in providers for name in registry.types(standard, each)]
    if provider == "hashell":
        # pcs rejects a short name such as IPaddr2 if two providers list it.
        others = [each for each in registry.providers(standard) if each != provider]
        taken = {name for each in others for name in registry.types(standard, each)}
        names = [name for name in names if name not in taken]
    if not names:
        raise ToolError(f"no agents are installed for {prefix}", ExitCode.ERROR)
    out.print(*names)
    parent = out.add("agents", standard=standard)
    if provider:
        parent.set("provider", provider)
    for name in names:
        add_text(parent, "agent", name)


def _list_providers(registry: AgentRegistry, agent: str | None, out: Output) -> None:
    names = [name for name in registry.providers("ocf") if agent is None or agent in registry.types("ocf", name)]
    if not names:
        raise ToolError(f"no OCF provider has {agent or 'any agent'}", ExitCode.NOSUCH)
    out.print(*names)
    parent = out.add("providers", **({"for": agent} if agent else {"standard": "ocf"}))
    for name in names:
        add_text(parent, "provider", name)


async def run_agent(settings: NodeSettings, cib: Cib | None, given: argparse.Namespace, out: Output) -> None:
    """Run --validate or a --force-* command for a resource or, without a CIB, for the agent on the command line."""
    environment = dict(os.environ)
    if given.verbose > 1:
        environment |= {"OCF_TRACE_RA": "1", "OCF_TRACE_FILE": "/dev/stderr"}
    registry = AgentRegistry(standard_classes(settings, inherited=environment), secrets_folder(settings.state_dir))
    action = _ACTIONS.get(given.command, given.command.removeprefix("force-"))
    if cib is not None:
        local = os.uname().nodename if is_file_selected() else await own_name(settings)
        job = _build_job(cib, local, action, given)
    else:
        agent = AgentId(given.standard, given.provider, given.agent)
        if not registry.installed(agent):
            raise ToolError(f"the agent {agent} is not installed; check --class, --provider and --agent")
        job = AgentJob(agent, "test", action, _DEFAULT_TIMEOUT, params=dict(given.option))
    if job.agent.klass not in ("ocf", "lsb"):
        hint = "; use systemctl for a systemd unit" if job.agent.klass == "systemd" else ""
        raise ToolError(f"--{given.command} runs only OCF and LSB agents{hint}", ExitCode.UNIMPLEMENT_FEATURE)
    timeout = given.timeout or job.timeout
    params = {**job.params, "CRM_meta_timeout": f"{timeout * 1000:.0f}", "crm_feature_set": FEATURE_SET}
    if given.operand:
        params["OCF_CHECK_LEVEL"] = given.operand
    result = await registry.run(replace(job, timeout=timeout, params=params | given.assignments))
    _write_result(job.agent, result, given, out)
    out.code = result.rc


def _build_job(cib: Cib, local: str, action: str, given: argparse.Namespace) -> AgentJob:
    status = read_status(cib.root, time.time())
    resource = require_resource(status, given.resource)
    if resource.variant == Variant.CLONE:
        if resource.active_nodes and action in ("start", "promote", "demote") and not given.force:
            raise ToolError(
                f"{resource.id} is active in the cluster, so a {action} here is unsafe; stop it, or add --force",
                ExitCode.UNSAFE,
            )
        resource = next(iter(resource.children), resource)
    if resource.variant != Variant.PRIMITIVE or resource.is_bundled():
        raise ToolError(f"--{given.command} needs a primitive outside bundles", ExitCode.UNIMPLEMENT_FEATURE)
    node = status.find_node(local)
    params = {f"CRM_meta_{name.replace('-', '_')}": value for name, value in resource.meta.items()}
    params |= parameters(status, resource, node)
    timeout_ms = op_meta(status, resource, node, action, 0, find_op(resource, action, 0))["timeout"]
    name = resource.id if resource.unique else base_name(resource.id)
    return AgentJob(AgentId(*read_agent(resource.xml)), name, action, int(timeout_ms) / 1000, params=params)


def _write_result(agent: AgentId, result: OperationResult, given: argparse.Namespace, out: Output) -> None:
    element = out.add("resource-agent-action", **{"action": given.command, "class": agent.klass, "type": agent.type})
    owner = {"rsc": given.resource} if given.resource else {}
    if given.resource:
        element.set("rsc", given.resource)
    if agent.provider:
        element.set("provider", agent.provider)
    overrides = etree.SubElement(element, "overrides")
    for name, value in given.assignments.items():
        etree.SubElement(overrides, "override", {"name": name, "value": value, **owner})
    code, message, execution = str(int(result.rc)), describe_exit_code(result.rc), describe_exec_status(result.status)
    status = etree.SubElement(element, "agent-status", code=code, message=message)
    status.set("execution_code", str(int(result.status)))
    status.set("execution_message", execution)
    if result.reason:
        status.set("reason", replace_invalid_xml(result.reason))
    subject = f"{given.command} for {given.resource}" if given.resource else given.command
    reason = f": {result.reason}" if result.reason else ""
    if result.status == ExecStatus.DONE:
        out.print(f"Operation {subject} ({agent}) returned {code} ({message}{reason})")
    else:
        out.print(f"Operation {subject} ({agent}) could not be executed ({execution}{reason})")
    if result.output:
        out.print(result.output)
        add_text(etree.SubElement(element, "command", code=code), "output", result.output, source="stderr")
