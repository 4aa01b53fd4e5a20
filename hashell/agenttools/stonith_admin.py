"""`stonith_admin`: fence nodes, and query fence devices and the fencing history."""

from __future__ import annotations

import argparse
import math
import os
import sys
import time
from datetime import datetime

from lxml import etree

from hashell.agenttools.cib_access import read_cib
from hashell.agenttools.errors import ToolError
from hashell.agenttools.node_lookup import list_nodes, match_node
from hashell.agenttools.options import Options, assignment, duration
from hashell.agenttools.output import Output, add_document, add_text
from hashell.client.factory import connect
from hashell.client.fencing.history import FencingEvent
from hashell.client.sources import LiveSource
from hashell.model.exit_codes import ExitCode
from hashell.model.options.fencing import is_fencer_option
from hashell.model.result_codes import ExecStatus
from hashell.overview.crm_mon.fencing import describe_event, fence_event
from hashell.settings import NodeSettings
from hashell.stack.wire.stonithd.client import FenceOutcome, FencerClient
from hashell.stack.wire.stonithd.messages import CallOption
from hashell.status.dashboard.board_builder import build_board
from hashell.status.membership.queries import connected
from hashell.system.launcher import CIB_VARIABLES

_TOOL = "stonith_admin"
_AGENT_COMMANDS = ("list-installed", "metadata", "validate")
_QUERIES = (*_AGENT_COMMANDS, "history", "last", "list", "list-registered", "query")
_ACTIONS = {"fence": "off", "reboot": "reboot", "unfence": "on"}


def _parse(words: list[str]) -> argparse.Namespace:
    options = Options(_TOOL, "Fence nodes, and query fence devices and the fencing history.")
    options.command("-F", "--fence", operand="NODE", text="fence a node by turning it off")
    options.command("-B", "--reboot", operand="NODE", text="fence a node by rebooting it")
    options.command("-U", "--unfence", operand="NODE", text="unfence a node")
    options.command("-C", "--confirm", operand="NODE", text="declare that a lost node is powered off")
    options.command(
        "-H",
        "--history",
        operand="NODE",
        text="show the last fencing of NODE ('*' for every node); --verbose shows earlier ones too",
    )
    options.command("-h", "--last", operand="NODE", text="show when a node was last fenced")
    options.command("-l", "--list", operand="NODE", text="list the devices that can fence a node")
    options.command("-L", "--list-registered", text="list the fence devices registered on this node")
    options.command("-Q", "--query", operand="DEVICE", text="check that a fence device responds")
    options.command("-I", "--list-installed", text="list the installed fence agents")
    options.command("-M", "--metadata", text="show the metadata of --agent")
    options.command("-K", "--validate", text="let --agent check the parameters given with --option")
    options.value("-a", "--agent", text="the fence agent for --metadata or --validate")
    options.value("-o", "--option", text="NAME=VALUE for --validate", type=assignment, action="append", default=[])
    options.switch("-b", "--broadcast", text="with --history: first merge the histories of all nodes")
    options.switch("-c", "--cleanup", text="with --history: clear the fencing history")
    options.value("-t", "--timeout", text="seconds to wait for the fence device", type=duration, default=120.0)
    options.value("-y", "--delay", text="seconds to wait before fencing; -1 skips all delays", type=int, default=0)
    options.value(
        "--tolerance",
        text="do not fence a node that was already fenced within this many seconds",
        type=duration,
        default=0.0,
    )
    options.value("-T", "--tag", text="a label that identifies the request in the fencing history")
    options.switch("-q", "--quiet", text="show only the values")
    options.add_output()
    options.refer("-R", "--register", to="configure primitive")
    options.refer("-r", "--register-level", "-d", "--deregister-level", to="configure fencing_topology")
    given = options.parse(words)
    if not given.command or given.operand == "":
        options.error("a command such as --reboot NODE is required")
    if given.command in ("metadata", "validate") and not given.agent:
        options.error(f"--{given.command} needs --agent")
    if (given.agent or given.option) and given.command not in _AGENT_COMMANDS:
        options.error("--agent and --option apply only to --metadata and --validate")
    return given


def list_ignored_variables(words: list[str]) -> tuple[str, ...]:
    """Return all CIB variables for a change, which goes to the fencer."""
    given = _parse(words)
    return () if given.command in _QUERIES and not given.cleanup else CIB_VARIABLES


async def run(settings: NodeSettings, words: list[str]) -> int:
    given = _parse(words)
    with Output(_TOOL, words, given) as out:
        perform = _use_agents if given.command in _AGENT_COMMANDS else _use_fencer
        await perform(settings, given, out)
    return out.code


async def _use_agents(settings: NodeSettings, given: argparse.Namespace, out: Output) -> None:
    """List, describe or validate fence agents, which needs no cluster."""
    from hashell.ra.environment import daemon_environment
    from hashell.ra.fence_agents import FenceAgents
    from hashell.ra.registry import AGENT_WORKING_DIRECTORY

    environment = daemon_environment(settings, os.environ, sys.executable)
    agents = FenceAgents(environment, sys.executable, AGENT_WORKING_DIRECTORY)
    if given.command == "list-installed":
        _print_devices("installed fence devices", agents.types(), out)
    elif agents.path(given.agent) is None:
        raise ToolError(f"{given.agent} is not installed; --list-installed lists the agents", ExitCode.NOSUCH)
    elif given.command == "metadata":
        text = await agents.metadata(given.agent)
        out.print(text)
        add_document(out.root, "metadata", text)
    else:
        arguments = _build_validation(given.option, await agents.metadata(given.agent))
        result = await agents.execute(given.agent, arguments, given.timeout)
        out.code = ExitCode.OK if result.ok else ExitCode.ERROR
        out.print(f"Validation of {given.agent} {'succeeded' if result.ok else 'failed'}")
        validation = out.add("validate", agent=given.agent, valid=str(result.ok).lower())
        command = etree.SubElement(validation, "command", code=str(result.rc))
        for source, text in (("stdout", result.stdout), ("stderr", result.stderr or result.reason)):
            if text:
                out.print(text)
                add_text(command, "output", text, source=source)


def _build_validation(parameters: list[tuple[str, str]], metadata: str) -> list[tuple[str, str]]:
    """Return a fence agent's input for `validate-all`. No parameter can select another action."""
    if any("\n" in name + value for name, value in parameters):
        raise ToolError("--option must not contain a line break")
    values = {name: value for name, value in parameters if not is_fencer_option(name) and name != "action"}
    # The fencer would supply the target, so an agent that requires one gets a placeholder.
    targets = [name for name in ("plug", "port") if f'name="{name}"' in metadata]
    if targets and values.keys().isdisjoint(targets) and ("pcmk_host_argument", "none") not in parameters:
        values[targets[0]] = "unspecified"
    return [*values.items(), ("action", "validate-all")]


async def _use_fencer(settings: NodeSettings, given: argparse.Namespace, out: Output) -> None:
    target = given.operand or ""
    if target not in ("", "*") and given.command != "query":
        node = match_node(list_nodes(await read_cib(settings, _TOOL)), target)
        target = node.name if node else target  # a device can also fence a host outside the cluster
    if given.command == "confirm":
        await _confirm(settings, target)
        return
    async with connected(FencerClient(settings, name=f"{_TOOL}.{given.tag}" if given.tag else _TOOL)) as fencer:
        if given.command in _ACTIONS:
            action, tolerance = _ACTIONS[given.command], math.floor(given.tolerance)
            _check(await fencer.fence(target, action, given.timeout, delay=given.delay, tolerance=tolerance), given)
        elif given.command == "query":
            _check(await fencer.execute(target, "monitor", given.timeout), given)
        elif given.command.startswith("list"):
            devices = await fencer.devices(target, timeout=given.timeout, options=CallOption.ALLOW_SELF)
            _print_devices("registered fence devices", [device.id for device in devices], out)
        elif given.command == "history" and given.cleanup:
            _check(await fencer.cleanup_history(target.strip("*")), given)
            if not given.quiet:
                out.print(f"cleaning up fencing-history for node {target}")
        else:
            if given.broadcast:
                _check(await fencer.broadcast_history(), given)
            _print_history([FencingEvent.of(op) for op in await fencer.history(target.strip("*"))], given, out)


async def _confirm(settings: NodeSettings, name: str) -> None:
    """Manually confirm that a node is down. Like `node clearstate`, refuse if it is still online."""

    async def read_state() -> str:
        return next((node.state for node in build_board(await cluster.cib()).nodes if node.name == name), "")

    async with connect(LiveSource(settings)) as cluster:
        await cluster.confirm_fenced(name, read_state)


def _check(outcome: FenceOutcome, given: argparse.Namespace) -> None:
    if not outcome.ok:
        timed_out = outcome.status == ExecStatus.TIMEOUT
        code = ExitCode.NOSUCH if outcome.no_device else ExitCode.TIMEOUT if timed_out else ExitCode.ERROR
        raise ToolError(f"--{given.command} {given.operand} failed: {outcome.why}", code)


def _print_devices(title: str, names: list[str], out: Output) -> None:
    out.add_list(title, names, name="device")
    out.print(_count(len(names), "fence device"))


def _count(number: int, noun: str) -> str:
    return f"{number} {noun}{'s' * (number != 1)} found"


def _print_history(events: list[FencingEvent], given: argparse.Namespace, out: Output) -> None:
    succeeded = [event for event in events if event.state == "success"]
    if given.command == "last":
        when = max((event.when for event in succeeded if event.action != "on"), default=0)
        state = f"last fenced at: {time.ctime(when)}" if when else "has never been fenced"
        out.print(f"Node {given.operand} {state}")
        if when:
            out.add("last-fenced", target=given.operand, when=time.strftime("%Y-%m-%d %H:%M:%SZ", time.gmtime(when)))
    elif out.is_xml:
        history = out.add("list", name="fencing history", count=str(len(events)))
        history.extend(fence_event(event, "" if event.state == "pending" else _format_time(event)) for event in events)
        for pending in history.iterfind("*[@status='pending']"):
            pending.set("extended-status", "pending")  # Pacemaker's controld agent searches for this
    elif given.quiet:
        for event in succeeded[:1]:
            out.print(str(event.when))
    else:
        shown = events if given.verbose else succeeded[:1]
        out.print(*(describe_event(event, _format_time(event), last=not given.verbose) for event in shown))
        out.print(_count(len(shown), "event"))


def _format_time(event: FencingEvent) -> str:
    return datetime.fromtimestamp(event.moment).astimezone().isoformat(" ", "microseconds").replace("+00:00", "Z")
