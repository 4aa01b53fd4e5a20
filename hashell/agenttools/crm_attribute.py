"""`crm_attribute` and `crm_master`: attributes of nodes, transient or permanent, and options of the cluster."""

from __future__ import annotations

import argparse
import os
import sys
from typing import TYPE_CHECKING

from hashell.agenttools.options import Options
from hashell.agenttools.ownnode import own_name
from hashell.model.commandcodes import ExitCode
from hashell.model.query import CibQuery
from hashell.settings import NodeSettings
from hashell.stack.wire.attrd.client import AttrdClient

if TYPE_CHECKING:
    from hashell.client.cluster import Cluster

_TRANSIENT, _PERMANENT = ("reboot", "status"), ("forever", "nodes")
_OPTIONS = ("crm_config", "rsc_defaults", "op_defaults")


def _parse(tool: str, words: list[str]) -> argparse.Namespace:
    options = Options(tool, "Show and change attributes of nodes and options of the cluster.")
    options.value("-n", "--name", "--attr-name", text="name of the attribute")
    options.add_argument(
        "-p",
        "--promotion",
        nargs="?",
        const="",
        metavar="RESOURCE",
        help="the promotion score of a resource, by default the agent's own",
    )
    options.switch("-G", "--query", "--get-value", text="show the value")
    options.value("-v", "--update", "--attr-value", text="set it to VALUE")
    options.switch("-D", "--delete", "--delete-attr", text="remove it")
    options.value("-d", "--default", text="with --query: what to show where it is not set")
    options.value("-N", "--node", "-U", "--uname", "--node-uname", text="the node, by default this one")
    options.value("-l", "--lifetime", text="reboot (until the node restarts) or forever")
    options.value("-t", "--type", text="nodes, status, crm_config, rsc_defaults or op_defaults")
    options.switch("-z", "--utilization", text="a utilization attribute")
    options.switch("-q", "--quiet", "-Q", text="show only the value")
    options.switch("-V", "--verbose", text="accepted and without meaning")
    return options.parse(words)


async def run(settings: NodeSettings, words: list[str], *, promotion: bool = False) -> int:
    """Exit code. Raises HashellError, IpcError and TimeoutError where the cluster does not answer."""
    tool = "crm_master" if promotion else "crm_attribute"
    given = _parse(tool, words)
    if promotion or given.promotion is not None:
        resource = given.promotion or os.environ.get("OCF_RESOURCE_INSTANCE", "")
        if not resource:
            print(f"{tool}: no resource is named, and OCF_RESOURCE_INSTANCE is not set", file=sys.stderr)
            return ExitCode.USAGE
        given.name, given.lifetime = f"master-{resource}", given.lifetime or "reboot"
    scope = given.lifetime or given.type or "nodes"
    if not given.name or scope not in (*_TRANSIENT, *_PERMANENT, *_OPTIONS):
        wrong = f"{scope} is neither a lifetime nor a type" if given.name else "--name is needed"
        print(f"{tool}: {wrong}", file=sys.stderr)
        return ExitCode.USAGE
    if scope in _TRANSIENT:
        return await _transient(settings, given)
    from hashell.client.connect import open_cluster
    from hashell.client.source import LiveSource

    cluster = await open_cluster(LiveSource(settings))
    try:
        return await _permanent(settings, cluster, scope, given)
    finally:
        await cluster.close()


def _shown(scope: str, value: str | None, given: argparse.Namespace) -> int:
    value = given.default if value is None else value
    if value is None:
        print("crm_attribute: Error performing operation: No such device or address", file=sys.stderr)
        return ExitCode.NOSUCH
    print(value if given.quiet else f"scope={scope} name={given.name} value={value}")
    return ExitCode.OK


async def _transient(settings: NodeSettings, given: argparse.Namespace) -> int:
    client = AttrdClient(settings, "crm_attribute")
    try:
        if given.delete or given.update is not None:
            await client.update(given.name, None if given.delete else given.update, given.node)
            return ExitCode.OK
        node = given.node or await own_name(settings)
        return _shown("status", (await client.query(given.name, node) or {}).get(node), given)
    finally:
        await client.close()


async def _permanent(settings: NodeSettings, cluster: Cluster, scope: str, given: argparse.Namespace) -> int:
    from hashell.grammar.cib import Cib
    from hashell.grammar.edit.nodes import node_attribute, set_node_attribute

    changing = given.delete or given.update is not None
    if scope in _OPTIONS:
        if changing:
            print("crm_attribute: agents only read options; `hashell configure property` sets them", file=sys.stderr)
            return ExitCode.UNIMPLEMENT_FEATURE
        query = CibQuery(await cluster.cib())
        values = query.options() if scope == "crm_config" else query.defaults(scope)
        return _shown(scope, values.get(given.name), given)
    node, tag = given.node or await own_name(settings), "utilization" if given.utilization else "instance_attributes"
    if changing:
        value = None if given.delete else given.update
        await cluster.change(lambda cib: set_node_attribute(cib, node, given.name, value, tag=tag))
        return ExitCode.OK
    return _shown("nodes", node_attribute(Cib(await cluster.cib()), node, given.name, tag=tag), given)
