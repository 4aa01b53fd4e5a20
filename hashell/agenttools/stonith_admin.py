"""`stonith_admin`: fence nodes, and query fence devices and the fencing history."""

from __future__ import annotations

import argparse
import math
import time
from datetime import datetime

from lxml import etree

from hashell.agenttools.cib_access import read_cib
from hashell.agenttools.errors import ToolError
from hashell.agenttools.node_lookup import list_nodes, match_node
from hashell.agenttools.options import Options, duration
from hashell.agenttools.xml_io import print_result
from hashell.client.factory import connect
from hashell.client.fencing.history import FencingEvent
from hashell.client.sources import LiveSource
from hashell.model.exit_codes import ExitCode
from hashell.model.result_codes import ExecStatus
from hashell.settings import NodeSettings
from hashell.stack.launcher import CIB_VARIABLES
from hashell.stack.wire.stonithd.client import FenceOutcome, FencerClient
from hashell.stack.wire.stonithd.messages import CallOption
from hashell.status.crm_mon.fencing import describe_event, fence_event
from hashell.status.dashboard.board_builder import build_board
from hashell.status.membership.queries import connected

_TOOL = "stonith_admin"
_QUERIES = ("history", "last", "list", "list-registered", "query")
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
    options.value(
        "--output-as",
        text="the output format: text, or xml (only with --history)",
        choices=("text", "xml"),
        default="text",
    )
    options.refer("-I", "--list-installed", to="ra list")
    options.refer("-M", "--metadata", to="ra info")
    options.refer("-R", "--register", to="configure primitive")
    options.refer("-r", "--register-level", "-d", "--deregister-level", to="configure fencing_topology")
    given = options.parse(words)
    if not given.command or given.operand == "":
        options.error("a command such as --reboot NODE is required")
    if given.output_as == "xml" and (given.command != "history" or given.cleanup):
        options.error("--output-as=xml is supported only for showing --history")
    return given


def list_ignored_variables(words: list[str]) -> tuple[str, ...]:
    """Return all CIB variables for a change, which goes to the fencer."""
    given = _parse(words)
    return () if given.command in _QUERIES and not given.cleanup else CIB_VARIABLES


async def run(settings: NodeSettings, words: list[str]) -> int:
    given = _parse(words)
    target = given.operand or ""
    if target not in ("", "*") and given.command != "query":
        node = match_node(list_nodes(await read_cib(settings, _TOOL)), target)
        target = node.name if node else target  # a device can also fence a host outside the cluster
    if given.command == "confirm":
        await _confirm(settings, target)
        return ExitCode.OK
    async with connected(FencerClient(settings, name=f"{_TOOL}.{given.tag}" if given.tag else _TOOL)) as fencer:
        if given.command in _ACTIONS:
            action, tolerance = _ACTIONS[given.command], math.floor(given.tolerance)
            _check(await fencer.fence(target, action, given.timeout, delay=given.delay, tolerance=tolerance), given)
        elif given.command == "query":
            _check(await fencer.execute(target, "monitor", given.timeout), given)
        elif given.command.startswith("list"):
            devices = await fencer.devices(target, timeout=given.timeout, options=CallOption.ALLOW_SELF)
            _print_list([device.id for device in devices], "fence device")
        elif given.command == "history" and given.cleanup:
            _check(await fencer.cleanup_history(target.strip("*")), given)
            if not given.quiet:
                print(f"cleaning up fencing-history for node {target}")
        else:
            _print_history([FencingEvent.of(op) for op in await fencer.history(target.strip("*"))], given, words)
    return ExitCode.OK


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


def _print_list(lines: list[str], noun: str) -> None:
    print(*lines, f"{len(lines)} {noun}{'s' * (len(lines) != 1)} found", sep="\n")


def _print_history(events: list[FencingEvent], given: argparse.Namespace, words: list[str]) -> None:
    succeeded = [event for event in events if event.state == "success"]
    if given.command == "last":
        when = max((event.when for event in succeeded if event.action != "on"), default=0)
        print(f"Node {given.operand}", f"last fenced at: {time.ctime(when)}" if when else "has never been fenced")
    elif given.output_as == "xml":
        history = etree.Element("list", name="fencing history", count=str(len(events)))
        history.extend(fence_event(event, "" if event.state == "pending" else _format_time(event)) for event in events)
        for pending in history.iterfind("*[@status='pending']"):
            pending.set("extended-status", "pending")  # Pacemaker's controld agent searches for this
        print_result([_TOOL, *words], [history])
    elif given.quiet:
        for event in succeeded[:1]:
            print(event.when)
    else:
        shown = events if given.verbose else succeeded[:1]
        _print_list([describe_event(event, _format_time(event), last=not given.verbose) for event in shown], "event")


def _format_time(event: FencingEvent) -> str:
    return datetime.fromtimestamp(event.moment).astimezone().isoformat(" ", "microseconds").replace("+00:00", "Z")
