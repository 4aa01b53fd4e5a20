"""`attrd_updater`: set, remove and show transient node attributes through the attribute manager."""

from __future__ import annotations

import argparse
import sys

from hashell.agenttools.local_node import own_name
from hashell.agenttools.node_lookup import LOCAL_NAMES, agent_meta, attribute_target
from hashell.agenttools.options import Options
from hashell.agenttools.value_guard import guard_dampening, guard_pair
from hashell.model.exit_codes import ExitCode
from hashell.settings import NodeSettings
from hashell.stack.wire.attrd.client import AttrdClient
from hashell.system.launcher import CIB_VARIABLES

_RESTART_SECONDS = 3.0


def create_client(settings: NodeSettings, tool: str) -> AttrdClient:
    """Return a client that, in an action run by the cluster, waits for a restarting attribute manager."""
    client = AttrdClient(settings, tool)
    client.connect_wait = _RESTART_SECONDS if agent_meta("on_node") else 0.0
    return client


def _parse(words: list[str]) -> argparse.Namespace:
    # Some agents give -d twice, the first one without a value.
    words = [word for word, after in zip(words, [*words[1:], ""]) if not word == after == "-d"]
    options = Options("attrd_updater", "Set, remove and show node attributes that last until the node restarts.")
    options.value("-n", "--name", text="name of the node attribute")
    options.value("-P", "--pattern", text="act on all existing attributes whose names match this regular expression")
    options.value("-U", "--update", "-v", text="set the attribute to this value; `value++` and `value+=N` increment it")
    options.value("-B", "--update-both", text="set the attribute to this value, and its dampening to --delay")
    options.switch("-Y", "--update-delay", text="set the attribute's dampening to --delay, and keep its value")
    options.value("-d", "--delay", text="dampening: how long to delay the CIB write, such as 5s")
    options.switch("-D", "--delete", text="remove the attribute")
    options.switch("-Q", "--query", text="show the value of the attribute")
    options.switch("-A", "--all", text="with --query: show the attribute's value on every node")
    options.switch("-R", "--refresh", text="write all attributes into the CIB again")
    options.value("-N", "--node", text="the node whose attribute to use (default: the local node)")
    options.value(
        "-l", "--lifetime", "-S", "--section", text="accepted for compatibility with Pacemaker; has no effect"
    )
    options.value("-s", "--set", text="XML id of the attribute set that holds the attribute")
    options.value(
        "-W",
        "--wait",
        text="wait until the change is visible on this node (local) or all nodes (cluster), or do not wait (no)",
    )
    options.switch("-p", "--private", text="never write the attribute to the CIB")
    options.switch("-z", "--utilization", text="treat the attribute as a utilization attribute")
    options.switch("-q", "--quiet", text="accepted for compatibility with Pacemaker; has no effect")
    return options.parse(words)


def list_ignored_variables(words: list[str]) -> tuple[str, ...]:
    """Return all CIB variables for a change, which goes to the attribute manager."""
    given = _parse(words)
    has_value = given.update is not None or given.update_both is not None
    return CIB_VARIABLES if has_value or given.delete or given.refresh or given.update_delay else ()


async def run(settings: NodeSettings, words: list[str]) -> int:
    """Run `attrd_updater` and return the exit code. Raises IpcError or TimeoutError if the daemon is unavailable."""
    given = _parse(words)
    if given.node is None or given.node.lower() in LOCAL_NAMES:
        given.node = attribute_target(None)
    name = given.name or given.pattern
    if not name and not given.refresh:
        print("attrd_updater: Command requires --name or --pattern argument", file=sys.stderr)
        return ExitCode.USAGE
    given.delay = guard_dampening(given.delay)
    client = create_client(settings, "attrd_updater")
    try:
        if given.refresh:
            await client.refresh()
        elif given.update_delay:
            await client.set_dampening(name, given.delay or "0", given.node)
        elif given.delete or given.update is not None or given.update_both is not None:
            await _update(client, name, given)
        else:
            return await _show(settings, client, name, given)
    finally:
        await client.close()
    return ExitCode.OK


async def set_from_stdin(settings: NodeSettings, words: list[str]) -> int:
    """Set several transient node attributes from `NAME VALUE` lines on standard input; return the exit code.

    This avoids starting one process per attribute. The first command-line argument, if any, is the dampening delay for
    all of the attributes. Raises IpcError or TimeoutError if the attribute manager is unavailable.
    """
    client = create_client(settings, "attrd_updater")
    try:
        for line in sys.stdin.read().splitlines():
            name, _, value = line.partition(" ")
            await client.update(name, value, dampen=words[0] if words else "0")
    finally:
        await client.close()
    return ExitCode.OK


async def _update(client: AttrdClient, name: str, given: argparse.Namespace) -> None:
    value = None if given.delete else given.update if given.update is not None else given.update_both
    if value is not None and given.name and not given.private:
        _, value = guard_pair("status", "utilization" if given.utilization else "instance_attributes", name, value)
    await client.update(
        name,
        value,
        given.node,
        dampen=given.delay or "0" if given.update_both is not None else given.delay,
        set_type="utilization" if given.utilization else "instance_attributes",
        set_id=given.set,
        private=given.private,
        pattern=not given.name,
        sync=given.wait if given.wait != "no" else None,
    )


async def _show(settings: NodeSettings, client: AttrdClient, name: str, given: argparse.Namespace) -> int:
    values = await client.query(name, None if given.all else given.node or await own_name(settings))
    if values is None:
        print(f"attrd_updater: Could not query value of {name}: attribute does not exist", file=sys.stderr)
        return ExitCode.CONFIG
    for host, value in values.items():
        print(f'name="{name}" host="{host if given.all else given.node or host}" value="{value or ""}"')
    return ExitCode.OK
