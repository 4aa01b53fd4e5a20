"""The commands of `crm_resource` that change the configuration or act on the cluster."""

from __future__ import annotations

import argparse
import contextlib
import io
import os
import subprocess

from lxml import etree

from hashell.agenttools.cib_access import CibAccess, is_agent_call, open_cib, select_source
from hashell.agenttools.crm_resource.queries import locate
from hashell.agenttools.errors import ToolError
from hashell.agenttools.hazard_gate import admit_change, rehearse
from hashell.agenttools.output import Output
from hashell.agenttools.value_guard import guard_edit
from hashell.client.cluster import Cluster
from hashell.client.sources import find_source
from hashell.grammar.edit import meta_attributes, nvpairs, relocation
from hashell.grammar.editable_cib import Cib
from hashell.grammar.syntax_tree import RESOURCES
from hashell.model.cib.document import copy_tree
from hashell.model.exit_codes import ExitCode
from hashell.model.values.ids import base_name
from hashell.settings import NodeSettings
from hashell.system.launcher import python_command, with_hashell_pythonpath

_WAIT_SECONDS = 3600.0
_ELEMENT_ATTRIBUTES = ("description", "class", "provider", "type", "template")
_CLONES = ("clone", "master")


async def perform_change(cluster: Cluster, cib: Cib, given: argparse.Namespace, out: Output) -> list[str]:
    """Run a modifying `crm_resource` command, such as --cleanup or --move, and return its output lines."""
    report: list[str] = []
    match given.command:
        case "cleanup" | "refresh":
            report = [await _forget_history(cluster, cib, given)]
        case "fail":
            await cluster.fail(given.resource, given.node or _only_node(list(locate(cib, given.resource)), given))
        case "wait":
            if not await cluster.wait_idle(given.timeout or _WAIT_SECONDS):
                raise ToolError(
                    "timed out waiting for the cluster to become idle; `hashell status` shows the pending actions",
                    ExitCode.TIMEOUT,
                )
        case "restart":
            _exec_restart(cluster, cib, given)
        case _:
            change = _edit_parameter if given.command.endswith("-parameter") else _edit_placement
            if given.element or given.expired:
                change = _edit_element if given.element else _clear_expired

            def edit(current: Cib) -> None:
                with guard_edit(current):
                    report[:] = change(current, given)

            if not is_agent_call():
                before = await cluster.cib()
                with contextlib.redirect_stderr(io.StringIO()):  # the real edit prints the notes
                    edit(trial := Cib(copy_tree(before)))
                await admit_change(before, trial.root, cluster.source, given)
            _, changed = await cluster.change(edit)
            if given.command == "set-parameter" and not given.element:
                _add_settings(changed, given, out.add("resource-settings"))
    return report


async def delete_resource(settings: NodeSettings, given: argparse.Namespace) -> None:
    """Delete a resource, if it exists. The request fails if a constraint or tag still refers to it."""
    from hashell.agenttools.schema_validation import validate_request

    data = etree.Element(given.resource_type, id=given.resource)
    async with open_cib(settings, "crm_resource") as cib:
        await validate_request(cib, "cib_delete", "resources", data)

        async def delete(client: CibAccess) -> None:
            await client.call("cib_delete", section="resources", data=data)

        await rehearse(cib, select_source(settings), given, delete)
        await delete(cib)


def _add_settings(cib: Cib, given: argparse.Namespace, parent: etree._Element) -> None:
    """Add each nvpair that --set-parameter has written to the XML output, within its set and resource."""
    for owner in _select_owners(cib.resource(base_name(given.resource)), given):
        pair = nvpairs.find_pair(owner, given.tag, given.operand)
        if pair is not None:
            resource = etree.SubElement(parent, owner.tag, id=owner.get("id", ""))
            block = etree.SubElement(resource, given.tag, id=next(pair.iterancestors()).get("id", ""))
            etree.SubElement(block, "nvpair", id=pair.get("id", ""), value=pair.get("value", ""), name=given.operand)


def _edit_element(cib: Cib, given: argparse.Namespace) -> list[str]:
    from hashell.agenttools.schema_validation import check_change

    resource, name = cib.resource(base_name(given.resource)), given.operand
    if name not in _ELEMENT_ATTRIBUTES:
        raise ToolError(f"--element changes only {', '.join(_ELEMENT_ATTRIBUTES)}", ExitCode.CONFIG)
    before = copy_tree(cib.root)
    if given.command == "set-parameter":
        resource.set(name, given.parameter_value)
        report = f"Set attribute: name={name} value={given.parameter_value}"
    else:
        resource.attrib.pop(name, "")
        report = f"Deleted attribute: {name}"
    if added := check_change(before, cib.root):
        raise ToolError("; ".join(added), ExitCode.CONFIG)
    return [report]


def _clear_expired(cib: Cib, given: argparse.Namespace) -> list[str]:
    from hashell.agenttools.crm_rule import check_date
    from hashell.status.time_formats import host_now

    expired = []
    for location in cib.section("constraints").iter("rsc_location"):
        name, end = location.get("id", ""), location.find("rule/date_expression[@end]")
        if (
            end is None
            or not end.get("id", "").startswith(("cli-ban-", "cli-prefer-"))
            or given.resource not in ("", location.get("rsc"))
        ):
            continue
        nodes = [each.get("value") for each in location.iterfind("rule/expression[@attribute='#uname']")]
        if given.node and given.node not in nodes:
            continue
        if given.promoted and location.get("role") not in ("Promoted", "Master"):
            continue
        if check_date(end, host_now()) == ExitCode.EXPIRED:
            expired.append(name)
    relocation.remove_constraints(cib, expired)
    return [f"Removing constraint: {name}" for name in expired]


async def _forget_history(cluster: Cluster, cib: Cib, given: argparse.Namespace) -> str:
    element = cib.find(base_name(given.resource)) if given.resource and not given.force else None
    name = given.resource if element is None else cib.top_of(element).get("id", "")
    if given.command == "cleanup":
        await cluster.cleanup(name, given.node, given.operation, given.interval)
    else:
        await cluster.refresh(name, given.node)
    return f"Cleaned up {name or 'all resources'} on {given.node or 'all nodes'}"


def _exec_restart(cluster: Cluster, cib: Cib, given: argparse.Namespace) -> None:
    """Restart a resource with `hashell resource restart`, which replaces this process unless there is a timeout.

    A restart temporarily changes the configuration. The hashell command is used because it reverts that change
    even if it is interrupted.
    """
    resource, node = given.resource, given.node
    nodes = locate(cib, resource)
    if not nodes:  # the shell would start it
        raise ToolError(f"cannot restart {resource}: it is not running", ExitCode.NOSUCH)
    if node and node not in nodes:
        raise ToolError(f"cannot restart {resource} on {node}: it is not running there", ExitCode.NOSUCH)
    if not cluster.live or find_source() != cluster.source:
        raise ToolError(
            "--restart works only on this host's cluster, not on a CIB file or another cluster; "
            "use `hashell resource restart`"
        )
    command = [*python_command("hashell.cli"), "resource", "restart", resource]
    if node and cib.top_of(cib.resource(base_name(resource))).tag in (*_CLONES, "bundle"):
        command.append(f"--node={node}")
    environment = with_hashell_pythonpath(os.environ)
    if not given.timeout:
        os.execve(command[0], command, environment)
    code = subprocess.call(["timeout", "--foreground", "--signal=INT", str(given.timeout), *command], env=environment)
    if code == ExitCode.TIMEOUT:
        raise ToolError(
            f"timed out after {given.timeout:g} s, so the restart of {resource} was interrupted; "
            "the cluster starts it again if it has stopped: check with `hashell status`",
            ExitCode.TIMEOUT,
        )
    if code:
        raise ToolError(f"cannot restart {resource}", ExitCode.ERROR)


def _edit_parameter(cib: Cib, given: argparse.Namespace) -> list[str]:
    resource, name, report = cib.resource(base_name(given.resource)), given.operand, []
    is_meta = nvpairs.find_pair(cib.top_of(resource), "meta_attributes", name) is not None
    if is_meta and given.tag == "instance_attributes" and given.command == "set-parameter" and not given.force:
        raise ToolError(
            f"{name} is set as a meta attribute; add --meta to change it, or --force to set a parameter",
            ExitCode.MULTIPLE,
        )
    for owner in _select_owners(resource, given):
        owner_id = owner.get("id", "")
        if _count_pairs(owner, given.tag, name) > 1:
            raise ToolError(
                f"{owner_id} sets {name} several times, so the value to change is ambiguous; "
                "use `hashell configure edit`",
                ExitCode.MULTIPLE,
            )
        old = nvpairs.find_pair(owner, given.tag, name)
        if given.command == "set-parameter":
            nvpairs.set_parameter(cib, owner_id, name, given.parameter_value, tag=given.tag)
            pair = nvpairs.find_pair(owner, given.tag, name)
            assert pair is not None
            in_set = f" set={next(pair.iterancestors()).get('id')}" if old is None else ""
            report.append(f"Set '{owner_id}' option: id={pair.get('id')}{in_set} name={name} value={pair.get('value')}")
        elif old is not None:
            nvpairs.delete_parameter(cib, owner_id, name, tag=given.tag)
            report.append(f"Deleted '{owner_id}' option: id={old.get('id')} name={name}")
    if not report:
        raise ToolError(f"{name} is not set for {given.resource}", ExitCode.NOSUCH)
    return report


def _select_owners(resource: etree._Element, given: argparse.Namespace) -> list[etree._Element]:
    return _meta_owners(resource, given.operand) if given.tag == "meta_attributes" and not given.force else [resource]


def _count_pairs(owner: etree._Element, tag: str, name: str) -> int:
    return sum(pair.get("name") == name for pair in owner.iterfind(f"{tag}/nvpair"))


def _meta_owners(resource: etree._Element, name: str) -> list[etree._Element]:
    """Return the elements on which to change a meta attribute so that it takes effect for a resource.

    These may be the resource itself, its parent clone, or members that override the attribute.
    """
    setters = [each for each in resource.iter(*RESOURCES) if _count_pairs(each, "meta_attributes", name)]
    parent = Cib.container_of(resource)
    if parent is not None and parent.tag in _CLONES:
        return [resource if resource in setters else parent]
    if resource.tag in _CLONES:
        return [child for child in resource.iterfind("primitive") if child in setters] or [resource]
    return [*(each for each in setters if each is not resource), resource]


def _edit_placement(cib: Cib, given: argparse.Namespace) -> list[str]:
    name = given.resource
    if name != base_name(name):
        raise ToolError(
            f"--{given.command} applies to a clone, not to its instance {name}; omit the :N suffix",
            ExitCode.INVALID_PARAM,
        )
    if given.command == "clear":
        before = _location_ids(cib)
        relocation.clear(cib, name, given.node)
        return [f"Removing constraint: {removed}" for removed in sorted(before - _location_ids(cib))]
    places = locate(cib, name)
    current = [node for node, promoted in places.items() if promoted] or list(places)
    if given.command == "ban" or not given.node:
        return [_ban(cib, given.node or _only_node(current, given), given)]
    given.promoted &= cib.query.is_promotable(meta_attributes.enclosing_clone(cib.resource(name)))
    if given.promoted and not any(places.values()):
        current = []
    if current == [given.node] and not given.force:
        raise ToolError(
            f"{name} is already on {given.node}; --force adds a location constraint for that node anyway",
            ExitCode.EXISTS,
        )
    relocation.prefer(cib, name, given.node, given.lifetime, as_primary=given.promoted)
    return [_ban(cib, current[0], given)] if given.force and len(current) == 1 and current != [given.node] else []


def _ban(cib: Cib, node: str, given: argparse.Namespace) -> str:
    relocation.ban(cib, given.resource, node, given.lifetime, as_primary=given.promoted)
    effect = "be promoted" if given.promoted else "run"
    return f"WARNING: {given.resource} cannot {effect} on {node}, even as the last node; --clear removes the ban"


def _location_ids(cib: Cib) -> set[str]:
    return {location.get("id", "") for location in cib.section("constraints").iter("rsc_location")}


def _only_node(nodes: list[str], given: argparse.Namespace) -> str:
    if len(nodes) != 1:
        raise ToolError(f"{given.resource} is active on {len(nodes)} nodes; specify the node to act on with --node")
    return nodes[0]
