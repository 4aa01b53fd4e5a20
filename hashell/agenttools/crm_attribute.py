"""`crm_attribute`: query and change node attributes, cluster options, and resource and operation defaults."""

from __future__ import annotations

import argparse
import asyncio
import os
from collections.abc import Awaitable, Callable
from functools import partial
from typing import NamedTuple

from lxml import etree

from hashell.agenttools.attrd_updater import create_client
from hashell.agenttools.cib_access import (
    CibAccess,
    find_all,
    is_agent_call,
    is_file_selected,
    open_cib,
    query_all,
    require_complete,
    select_source,
)
from hashell.agenttools.errors import ToolError
from hashell.agenttools.hazard_gate import rehearse
from hashell.agenttools.local_node import own_name
from hashell.agenttools.node_lookup import Node, agent_meta, attribute_target, query_node
from hashell.agenttools.options import Options
from hashell.agenttools.output import Output
from hashell.agenttools.value_guard import guard_pair
from hashell.model.cib.document import CallOption, Rc, expand_score
from hashell.model.cib.hidden_parts import Hidden, level_of_value
from hashell.model.exit_codes import ExitCode
from hashell.model.options.cluster import ignores_newer_names, is_renamed, list_names
from hashell.model.text.xml_format import xpath_literal
from hashell.model.values import regular_expressions
from hashell.model.values.ids import sanitize_nvpair_id
from hashell.settings import NodeSettings
from hashell.stack.wire.cib.client import CibClient, CibError
from hashell.stack.wire.cib.messages import COMMIT

_TOOL = "crm_attribute"
_RETRY_SECONDS = 0.5
_LIFETIMES = {"reboot": "status", "forever": "nodes"}
_ESCAPES = str.maketrans({'"': '\\"', "\n": "\\n", "\r": "\\r", "\t": "\\t"})

Values = list[tuple[str, str]]
NODE_SECTIONS = ("nodes", "status")
SECTIONS = (*NODE_SECTIONS, "crm_config", "rsc_defaults", "op_defaults")


def build_parser(tool: str) -> Options:
    """Build the command-line parser that `crm_attribute` and `crm_master` share."""
    options = Options(tool, "Query and change node attributes and cluster options.")
    options.command("-G", "--query", "--get-value", text="show the value of the attribute (default)")
    options.command("-v", "--update", "--attr-value", operand="VALUE", text="set the attribute to VALUE")
    options.command("-D", "--delete", "--delete-attr", text="remove the attribute")
    options.value("-n", "--name", "--attr-name", text="name of the node attribute or cluster option")
    options.value("-P", "--pattern", text="act on all existing attributes whose names match this regular expression")
    options.add_argument(
        "-p",
        "--promotion",
        nargs="?",
        const="",
        metavar="RESOURCE",
        help="operate on the promotion score of RESOURCE (default: the calling agent's resource)",
    )
    options.value("-i", "--id", "--attr-id", text="XML id of the attribute")
    options.value("-s", "--set-name", text="XML id of the attribute's set")
    options.value("-d", "--default", text="with --query: the value to show if the attribute is unset")
    options.value("-N", "--node", "-U", "--uname", "--node-uname", text="the node whose attribute to query or change")
    options.value(
        "-t",
        "--type",
        "-l",
        "--lifetime",
        text=f"the attribute's lifetime or CIB section: {', '.join((*_LIFETIMES, *SECTIONS))}",
        type=str.lower,
    )
    options.value(
        "-W",
        "--wait",
        text="wait until the change is visible on this node (local) or all nodes (cluster), or do not wait (no)",
        choices=("no", "local", "cluster"),
    )
    options.switch("-z", "--utilization", text="treat the attribute as a utilization attribute")
    options.switch("--score", text="has no effect: value++ and value+=N are always treated as increments")
    options.switch("-q", "--quiet", "-Q", text="show only the attribute's value, without its name and scope")
    options.switch("--force", text="accept all risks of the change")
    options.add_output()
    options.set_defaults(command="query")
    return options


def _parse(words: list[str]) -> argparse.Namespace:
    options = build_parser(_TOOL)
    options.command("-L", "--list-options", operand="cluster", text="list the cluster options")
    options.switch("-a", "--all", text="has no effect: --list-options always includes the advanced options")
    given = options.parse(words)
    if given.command == "list-options" and given.operand != "cluster":
        options.error("--list-options supports only the value 'cluster'")
    return given


def is_attrd_change(given: argparse.Namespace) -> bool:
    """Return whether a call changes a transient attribute through the attribute manager instead of the CIB."""
    return given.command in ("update", "delete") and _select_section(given) == "status" and not is_file_selected()


def list_ignored_variables(words: list[str]) -> tuple[str, ...]:
    """Return CIB_user for a change that goes to the attribute manager."""
    return ("CIB_user",) if is_attrd_change(_parse(words)) else ()


async def run(settings: NodeSettings, words: list[str]) -> int:
    given = _parse(words)
    if given.command != "list-options":
        return await execute(settings, given, words)
    from hashell.agenttools.option_metadata import list_options

    with Output(_TOOL, words, given) as out:
        list_options(out, given.operand)
    return out.code


async def execute(settings: NodeSettings, given: argparse.Namespace, words: list[str]) -> int:
    """Run a parsed `crm_attribute` query, update or deletion, print its result and return the exit code."""
    with Output(_TOOL, words, given) as out:
        _apply_defaults(given)
        if given.command == "update" and "***" in given.operand:
            from hashell.grammar.edit.nvpairs import refuse_mask  # agents should not wait for this import

            refuse_mask(given.name or given.id or "the attribute", given.operand)
        place = f"scope={given.type} id={given.id}" if given.id else f"scope={given.type}"
        for name, value in await _perform(settings, given):
            out.add("attribute", name=name, value=value, scope=given.type)
            out.print(value if given.quiet else f"{place} name={name} value={value.translate(_ESCAPES)}")
    return out.code


def _select_section(given: argparse.Namespace) -> str:
    if given.type:
        return str(_LIFETIMES.get(given.type, given.type))
    if given.promotion is not None:
        return "status"
    return "nodes" if given.node is not None or given.utilization else "crm_config"


def _apply_defaults(given: argparse.Namespace) -> None:
    """Fill in the default attribute name and CIB section in the parsed `crm_attribute` options.

    Raises ToolError for an invalid combination of options.
    """
    if given.promotion is not None:
        resource = given.promotion or os.environ.get("OCF_RESOURCE_INSTANCE", "")
        if not resource:
            raise ToolError(
                "--promotion needs a resource name: no resource is specified, and OCF_RESOURCE_INSTANCE is not set"
            )
        given.name = f"master-{resource}"
    given.type = _select_section(given)
    if given.type not in SECTIONS:
        raise ToolError(f"invalid type or lifetime '{given.type}': expected {', '.join((*_LIFETIMES, *SECTIONS))}")
    if given.name and given.pattern:
        raise ToolError("--name and --pattern exclude each other")
    if given.command != "query" and not (given.name or given.pattern):
        raise ToolError(f"--{given.command} needs --name or --pattern")
    try:
        given.matcher = regular_expressions.compile_posix(given.pattern) if given.pattern else None
    except regular_expressions.PatternError as error:
        raise ToolError(f"invalid --pattern: {error}") from None


async def _perform(settings: NodeSettings, given: argparse.Namespace) -> Values:
    """Query, set or delete the requested attribute. Return the (name, value) pairs that a query finds."""
    if given.command == "update" and given.name:
        tag = _select_set_tag(given.type, given.utilization)
        given.name, given.operand = guard_pair(given.type, tag, given.name, given.operand)
    if _needs_rehearsal(given):
        async with open_cib(settings, _TOOL) as cib:
            scope = await _find_scope(settings, cib, given)
            await rehearse(cib, select_source(settings), given, lambda copy: _use_cib(copy, scope, given))
    live = not is_file_selected()
    by_name_only = given.name and not (given.id or given.set_name)
    if live and given.type == "status" and (given.command != "query" or by_name_only):
        values = await _use_attribute_manager(settings, given)
    else:
        async with open_cib(settings, _TOOL) as cib:
            scope = await _find_scope(settings, cib, given)
            use = partial(_use_cib, cib, scope, given)
            resource = os.environ.get("OCF_RESOURCE_INSTANCE", "").partition(":")[0]
            is_status = given.command == "update" and is_replica_status(given.name, given.operand, resource)
            if is_status and isinstance(cib, CibClient):
                present = [pair.get("value") for pair in await _find_pairs(cib, scope, given)]
                await write_committed(cib, use, is_written=present == [given.operand])
                return []
            values = await use()
    if values or given.command != "query":
        return values
    if given.default is None:
        raise ToolError("Error performing operation: No such device or address", ExitCode.NOSUCH)
    return [(given.name or given.pattern or "", given.default)]


def _needs_rehearsal(given: argparse.Namespace) -> bool:
    """Return whether a call is a user's change that could have a hazard."""
    name = given.name or ""
    if given.command == "query" or is_agent_call():
        return False
    if given.force:  # it accepts every hazard, but a default can make clones promotable, which may need wait_for_all
        return bool(given.type == "rsc_defaults")
    if name.startswith("hana_"):  # SAP HANA's hooks record the state of the replication through sudo
        return False
    is_score = name.startswith("master-")
    if given.command == "update" and given.operand == "DISCONNECT" and name.endswith("-data-status"):
        return False  # this, like a negative score, only keeps a replica from being promoted
    if given.command == "update" and is_score and given.operand.startswith("-"):
        return False
    return given.type != "status" or is_score or name in ("", "maintenance")


async def _find_scope(settings: NodeSettings, cib: CibAccess, given: argparse.Namespace) -> Scope:
    node = None
    if given.type in NODE_SECTIONS:
        name = attribute_target(given.node)
        if name is None:
            name = agent_meta("on_node") or (os.uname().nodename if is_file_selected() else await own_name(settings))
        node = await query_node(cib, name)
    return Scope(given.type, node, given.set_name, given.utilization)


async def _use_attribute_manager(settings: NodeSettings, given: argparse.Namespace) -> Values:
    """Query or change a transient node attribute through the attribute manager.

    Queries bypass the CIB, so that an agent reads what it has just written.
    """
    name, remote = attribute_target(given.node), False
    if name is not None:
        async with open_cib(settings, _TOOL) as cib:
            name, _, remote = await query_node(cib, name)
    client = create_client(settings, _TOOL)
    try:
        if given.command == "query":
            found = await client.query(given.name, name or agent_meta("on_node") or await own_name(settings)) or {}
            return [(given.name, value) for value in found.values() if value is not None]
        await client.update(
            given.name or given.pattern,
            given.operand,
            name,
            set_type="utilization" if given.utilization else "instance_attributes",
            set_id=given.set_name,
            remote=remote,
            pattern=not given.name,
            sync=None if given.wait == "no" else given.wait,
        )
        return []
    finally:
        await client.close()


async def _use_cib(cib: CibAccess, scope: Scope, given: argparse.Namespace) -> Values:
    pairs = await _find_pairs(cib, scope, given)
    if given.command != "update" and not (pairs and given.name):
        needed = level_of_value(given.name or "")
        if scope.section == "status" and needed is Hidden.SETTINGS:
            needed = Hidden.STATE
        require_complete(cib, given.name or "the list of attributes", needed)
    if given.command == "query":
        return [(given.name or pair.get("name", ""), pair.get("value", "")) for pair in pairs]
    if given.name and len(pairs) > 1:
        ids = ", ".join(pair.get("id", "") for pair in pairs)
        raise ToolError(f"attribute {given.name} is set several times; choose one with --id: {ids}", ExitCode.MULTIPLE)
    names = [given.name] if given.name else [pair.get("name", "") for pair in pairs]
    renamed = [name for name in names if scope.section == "crm_config" and is_renamed(name)]
    if renamed and given.command == "update":
        await _update_renamed_options(cib, scope, given, pairs)
        return []
    if given.command == "delete":
        other_names = {each for name in renamed for each in list_names(name)} - {pair.get("name") for pair in pairs}
        for name in sorted(other_names):
            pairs += await find_all(cib, scope.build_xpath(name, given.id))
        for pair in pairs:
            await _delete(cib, scope, pair, quiet=given.quiet or given.output_as != "text")
        return []
    updates = []
    for pair, name in zip(pairs, names, strict=False):
        value = given.operand if given.name else guard_pair(scope.section, scope.set_tag, name, given.operand)[1]
        updates.append(etree.Element("nvpair", id=pair.get("id", ""), value=value))
    if given.name and not pairs:
        updates = [scope.build_addition(given.name, given.operand, given.id)]
    for update in updates:
        await cib.call("cib_modify", section=scope.section, data=update, options=CallOption.SCORE_UPDATE)
    return []


async def _find_pairs(cib: CibAccess, scope: Scope, given: argparse.Namespace) -> list[etree._Element]:
    """Return the nvpairs that a call selects. For a renamed cluster option, use the name that is in effect."""
    names = [given.name]
    if scope.section == "crm_config" and given.name and is_renamed(given.name):
        names = list(list_names(given.name))
        versions = await find_all(cib, "/cib/configuration/crm_config/*/nvpair[@name='dc-version']")
        if given.command == "query" and any(ignores_newer_names(pair.get("value", "")) for pair in versions):
            del names[0]
    for name in names:
        if pairs := await find_all(cib, scope.build_xpath(name, given.id)):
            return [pair for pair in pairs if not given.matcher or given.matcher.search(pair.get("name", ""))]
    return []


async def _update_renamed_options(
    cib: CibAccess, scope: Scope, given: argparse.Namespace, pairs: list[etree._Element]
) -> None:
    """Update the selected nvpairs, or add the option, under all names that it needs and in one request."""
    # Imported late, because agents never set these options.
    from hashell.grammar.edit import nvpairs
    from hashell.grammar.editable_cib import Cib

    edited = Cib(await query_all(cib))
    section = edited.section("crm_config")
    stored = {pair.get("id"): pair for pair in section.iter("nvpair")}
    before = {pair_id: pair.get("value") for pair_id, pair in stored.items()}
    for pair in pairs:
        if pair.get("id") not in stored:
            raise ToolError(f"{pair.get('name')} was deleted meanwhile; repeat the command", ExitCode.NOSUCH)
        _, value = guard_pair(scope.section, scope.set_tag, pair.get("name", ""), given.operand)
        nvpairs.update_pair(edited, stored[pair.get("id")], expand_score("value", pair.get("value"), value))
    if not pairs:
        set_id = scope.set_id or scope.default_set_id()
        block = next((each for each in section if each.get("id") == set_id), None)
        if block is None:
            block = etree.SubElement(section, scope.set_tag, id=set_id)
        value = expand_score("value", None, given.operand)
        if given.id:
            etree.SubElement(block, "nvpair", id=given.id, name=given.name, value=value)
        nvpairs.set_renamed_option(edited, block, given.name, value)
    selected = {pair.get("id") for pair in pairs}
    update = etree.Element("crm_config")
    for block in section:
        changed = [
            pair
            for pair in block.iterchildren("nvpair")
            if pair.get("id") in selected or pair.get("value") != before.get(pair.get("id"))
        ]
        if changed:
            etree.SubElement(update, block.tag, id=block.get("id", "")).extend(changed)
    try:
        await cib.call("cib_modify", section="crm_config", data=update)
    except CibError as error:
        names = " and ".join(sorted({pair.get("name", "") for pair in update.iter("nvpair")}))
        if error.rc != Rc.EACCES or names == given.name:
            raise
        message = f"Permission denied: to take effect on every node, the change needs write access to {names}"
        raise ToolError(message, ExitCode.INSUFFICIENT_PRIV) from None


async def _delete(cib: CibAccess, scope: Scope, pair: etree._Element, *, quiet: bool) -> None:
    pair_id, name = pair.get("id"), pair.get("name")
    await cib.call("cib_delete", section=scope.build_xpath(name, pair_id), options=CallOption.XPATH)
    if not quiet:
        kind = "option" if scope.section == "crm_config" else "attribute"
        in_set = f" set={scope.set_id}" if scope.set_id else ""
        print(f"Deleted {scope.section} {kind}: id={pair_id}{in_set} name={name}")


# `crm_attribute` waits when `pgsql` records a replica's status, because the primary may then write alone.
#
# The agent skips the call if the local CIB already shows the value, as after a monitor that has timed out. The value is
# therefore written only while the cluster can commit it, and the call returns only after that commit.


def is_replica_status(name: str, value: str, resource: str) -> bool:
    """Return whether the agent of `resource` is recording that a standby lacks the primary's writes."""
    return bool(resource) and name == f"{resource}-data-status" and value not in ("LATEST", "STREAMING|SYNC")


async def write_committed(cib: CibClient, write: Callable[[], Awaitable[object]], *, is_written: bool) -> None:
    """Call `write`, and return once its change is in every CIB from which another node can be promoted.

    The agent kills a call after about 4 s and repeats it. Each wait can take 2 s beside a hung disk, so the first is
    skipped if the value `is_written` already. Raises CibError, IpcError or TimeoutError.
    """
    while True:
        if is_written or await _is_committed(cib):
            await write()
            if await _is_committed(cib):
                return
        is_written = False
        await asyncio.sleep(_RETRY_SECONDS)


async def _is_committed(cib: CibClient) -> bool:
    """Wait for the commit of the present CIB. Pacemaker and release 1.5 answer at once."""
    try:
        await cib.call("ping", section=COMMIT)
    except CibError as error:
        return error.rc == Rc.EACCES  # an agent that has dropped its privileges cannot wait
    return True


# Where `crm_attribute` finds and creates name/value pairs in the CIB.


class Scope(NamedTuple):
    """The part of the CIB in which `crm_attribute` works: a section, and optionally a node and attribute set."""

    section: str
    node: Node | None
    set_id: str | None
    utilization: bool

    @property
    def set_tag(self) -> str:
        return _select_set_tag(self.section, self.utilization)

    def build_xpath(self, name: str | None, pair_id: str | None) -> str:
        """Return the XPath that finds an attribute's nvpairs in the selected CIB section, node and attribute set.

        If `name` or `pair_id` is None, any name or id matches.
        """
        owner = f"/cib/configuration/{self.section}"
        if self.node and self.section == "status":
            owner = f"/cib/status/node_state{_predicate('id', self.node.id)}/transient_attributes"
        elif self.node:
            owner += f"/node{_predicate('id', self.node.id)}"
        pair = f"nvpair{_predicate('name', name)}{_predicate('id', pair_id)}"
        return f"{owner}/{self.set_tag}{_predicate('id', self.set_id)}/{pair}"

    def build_addition(self, name: str, value: str, pair_id: str | None) -> etree._Element:
        """Build the XML fragment that adds an nvpair and its missing parent elements when merged into the CIB."""
        section = owner = etree.Element(self.section)
        if self.node and self.section == "status":
            state = etree.SubElement(section, "node_state", id=self.node.id)
            owner = etree.SubElement(state, "transient_attributes", id=self.node.id)
        elif self.node and self.node.remote:
            owner = etree.SubElement(section, "node", type="remote", id=self.node.id, uname=self.node.name)
        elif self.node:
            owner = etree.SubElement(section, "node", id=self.node.id)
        set_id = self.set_id or self.default_set_id()
        pair_id = pair_id or f"{set_id}-{sanitize_nvpair_id(name)}"
        etree.SubElement(etree.SubElement(owner, self.set_tag, id=set_id), "nvpair", id=pair_id, name=name, value=value)
        return section

    def default_set_id(self) -> str:
        if self.node:
            return f"{self.section}-{self.node.id}{'-utilization' if self.utilization else ''}"
        return "cib-bootstrap-options" if self.section == "crm_config" else f"{self.section}-options"


def _select_set_tag(section: str, utilization: bool) -> str:
    if section in NODE_SECTIONS:
        return "utilization" if utilization else "instance_attributes"
    return "cluster_property_set" if section == "crm_config" else "meta_attributes"


def _predicate(attribute: str, value: str | None) -> str:
    return "" if value is None else f"[@{attribute}={xpath_literal(value)}]"
