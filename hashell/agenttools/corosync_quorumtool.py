"""`corosync-quorumtool`: show quorum and membership, and change the expected votes."""

from __future__ import annotations

import argparse
import asyncio
import time

from hashell.agenttools.options import Options
from hashell.model.exit_codes import ExitCode
from hashell.settings import NodeSettings
from hashell.stack.wire.corosync import votequorum
from hashell.stack.wire.corosync.ipc_clients import CfgClient, VotequorumClient
from hashell.stack.wire.corosync.votequorum import InfoReply, NodelistEvent
from hashell.status.membership.queries import connected, node_list
from hashell.system.launcher import CIB_VARIABLES

_NOT_QUORATE = 2
_TIMEOUT = 30.0
_FLAGS = {
    votequorum.INFO_TWONODE: "2Node",
    votequorum.INFO_QUORATE: "Quorate",
    votequorum.INFO_WAIT_FOR_ALL: "WaitForAll",
    votequorum.INFO_LAST_MAN_STANDING: "LastManStanding",
    votequorum.INFO_AUTO_TIE_BREAKER: "AutoTieBreaker",
    votequorum.INFO_ALLOW_DOWNSCALE: "AllowDownscale",
    votequorum.INFO_QDEVICE_REGISTERED: "Qdevice",
}
_DEVICE_FLAGS = {
    votequorum.INFO_QDEVICE_ALIVE: "A",
    votequorum.INFO_QDEVICE_CAST_VOTE: "V",
    votequorum.INFO_QDEVICE_MASTER_WINS: "MW",
}


def _parse(words: list[str]) -> argparse.Namespace:
    options = Options("corosync-quorumtool", "Show quorum and membership.", pacemaker=False)
    options.command("-s", "--status", text="show the quorum status, and exit with 2 without quorum (default)")
    options.command("-l", "--list", text="list the member nodes and their votes")
    options.command("-e", "--expected", operand="VOTES", text="change the expected votes; this can cause split-brain")
    options.switch("-i", "--addresses", text="show the nodes' IP addresses instead of their names")
    options.switch("-p", "--parsable", text="always show the Qdevice column")
    given = options.parse(words)
    if given.command == "expected" and not (given.operand.isdecimal() and 0 < int(given.operand) < 2**31):
        options.error("-e needs a positive number of expected votes")
    return given


def list_ignored_variables(words: list[str]) -> tuple[str, ...]:
    """Return all CIB variables for a change, which goes to the membership daemon."""
    return () if _parse(words).command in (None, "status", "list") else CIB_VARIABLES


async def run(settings: NodeSettings, words: list[str]) -> int:
    given = _parse(words)
    events: asyncio.Queue[object] = asyncio.Queue()
    async with asyncio.timeout(_TIMEOUT), connected(VotequorumClient(settings, on_event=events.put_nowait)) as client:
        if given.command == "expected":
            await client.set_expected(int(given.operand))
            return ExitCode.OK
        await client.track()
        while not isinstance(membership := await events.get(), NodelistEvent):
            pass
        async with connected(CfgClient(settings)) as cfg:
            own = await client.info(await cfg.local_nodeid())
        members = [await client.info(node) for node in sorted(membership.nodes)]
        nodes = await node_list(settings)
    if given.command != "list":
        _print_status(own, membership)
    names = {key: next(iter(node.addresses), "") if given.addresses else node.name for key, node in nodes.items()}
    _print_members(own, members, names, parsable=given.parsable)
    return ExitCode.OK if given.command == "list" or own.flags & votequorum.INFO_QUORATE else _NOT_QUORATE


def _print_section(heading: str, fields: dict[str, object]) -> None:
    print(heading, "-" * len(heading), *(f"{name + ':':<18}{value}" for name, value in fields.items()), sep="\n")


def _print_status(own: InfoReply, membership: NodelistEvent) -> None:
    quorate = own.flags & votequorum.INFO_QUORATE
    general = {
        "Date": time.ctime(),
        "Quorum provider": "corosync_votequorum",
        "Nodes": len(membership.nodes),
        "Node ID": own.nodeid,
        "Ring ID": f"{membership.ring_nodeid:x}.{membership.ring_seq:x}",
        "Quorate": "Yes" if quorate else "No",
    }
    votes = {
        "Expected votes": own.expected_votes,
        "Highest expected": own.highest_expected,
        "Total votes": own.total_votes,
        "Quorum": f"{own.quorum} {' ' if quorate else 'Activity blocked'}",
        "Flags": "".join(f"{name} " for flag, name in _FLAGS.items() if own.flags & flag),
    }
    _print_section("Quorum information", general)
    print()
    _print_section("Votequorum information", votes)


def _print_members(own: InfoReply, members: list[InfoReply], names: dict[int, str], *, parsable: bool) -> None:
    has_device = any(member.flags & votequorum.INFO_QDEVICE_REGISTERED for member in members)
    rows: list[tuple[object, object, str, str]] = [("Nodeid", "Votes", "Qdevice", "Name")]
    for member in members:
        name = names.get(member.nodeid, "") + " (local)" * (member.nodeid == own.nodeid)
        rows.append((member.nodeid, member.votes, _device_state(member.flags), name))
    if has_device and own.flags & votequorum.INFO_QDEVICE_CAST_VOTE:
        rows.append((0, own.qdevice_votes, "", own.qdevice_name))
    elif has_device:
        rows.append((0, 0, "", f"{own.qdevice_name} (votes {own.qdevice_votes})"))
    print()
    _print_section("Membership information", {})
    for nodeid, votes, device, name in rows:
        cells = (nodeid, votes, device) if has_device or parsable else (nodeid, votes)
        print(*(f"{cell:>10}" for cell in cells), name)


def _device_state(flags: int) -> str:
    if not flags & votequorum.INFO_QDEVICE_REGISTERED:
        return "NR"
    return ",".join(name if flags & flag else f"N{name}" for flag, name in _DEVICE_FLAGS.items())
