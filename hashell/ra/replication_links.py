"""Ends the replication links of DRBD and PostgreSQL to a fenced node, which would otherwise wait for a timeout.

Each service then behaves as after that timeout. docs/internals/replicas.md gives the argument.
"""

from __future__ import annotations

import asyncio
import os
import re
from collections.abc import Mapping
from pathlib import Path

from lxml import etree

from hashell.model.replica_state import Command
from hashell.model.workloads import profile_of
from hashell.model.workloads.drbd import DRBD, DRBD_CONFIG, list_objects
from hashell.model.workloads.postgresql import PAF, PGSQL, build_psql
from hashell.ra.agent_types import AgentId
from hashell.ra.server_queries import CommandError, run_command

PROC_DRBD = Path("/proc/drbd")
#: Seconds in which a running host accepts or refuses a TCP connection on a replication network.
_ANSWER_SECONDS = 0.2
_COMMAND_SECONDS = 30.0
_TERMINATE = "SELECT pg_terminate_backend(pid) FROM pg_stat_replication WHERE lower(application_name) = lower(:'node')"
#: The errors that leave a link to its timeout. KeyError stands for an unknown user.
ERRORS = (CommandError, OSError, KeyError, ValueError, etree.XMLSyntaxError)


def has_links(agent: AgentId, params: Mapping[str, str]) -> bool:
    """Return whether `end_link` knows the replication links of a resource."""
    if profile_of(agent) is PGSQL:
        return params.get("rep_mode", "none") != "none"
    return profile_of(agent) in (DRBD, PAF)


async def end_link(agent: AgentId, params: Mapping[str, str], node: str) -> bool:
    """End a running resource's link to a fenced node, and return whether it had one. Raises one of ERRORS."""
    if profile_of(agent) is not DRBD:
        return await _terminate_wal_sender(agent, params, node)
    version = PROC_DRBD.read_text()
    if version.startswith("version: 9."):
        return await _disconnect_drbd_9(params, node)
    return version.startswith("version: 8.4") and await _disconnect_drbd_8(params, node)


async def _disconnect_drbd_8(params: Mapping[str, str], node: str) -> bool:
    """Make DRBD 8.4 drop its connection to a node, and wait for a new one."""
    drbdadm, resource = ("drbdadm", "-c", params.get("drbdconf") or DRBD_CONFIG), params["drbd_resource"]
    hosts = etree.fromstring((await _run(*drbdadm, "dump-xml", resource)).encode()).findall("host")
    own = next((host for host in hosts if host.get("name") == os.uname().nodename), None)
    peer = next((host for host in hosts if host is not own and _is_same_host(host.get("name", ""), node)), None)
    if own is None or peer is None or not _is_connected(own):
        return False
    address = peer.find("address")
    if address is None or address.get("family") not in ("ipv4", "ipv6"):
        raise CommandError("DRBD does not use TCP")
    await _require_silence(own.findtext("address", ""), address.text or "", int(address.get("port", "")))
    await _reconnect(drbdadm, resource)
    return True


async def _disconnect_drbd_9(params: Mapping[str, str], node: str) -> bool:
    """Make DRBD 9 drop its only connection, if that is to a node, and wait for a new one.

    With a third host, DRBD would wait for that host to notice the loss too, with a disk that has no promotion score.
    """
    resource = params["drbd_resource"]
    events = await _run("drbdsetup", "events2", "--now", resource)
    connections = list_objects(events, "connection")
    if len(connections) != 1:
        return False
    (peer,) = connections
    if peer["connection"] != "Connected" or not _is_same_host(peer["conn-name"], node):
        return False
    paths = list_objects(events, "path")
    if not paths:
        raise CommandError("DRBD does not report the node's address")
    for path in paths:
        source, _ = _parse_address(path["local"])
        await _require_silence(source, *_parse_address(path["peer"]))
    await _reconnect(("drbdsetup",), resource, peer["peer-node-id"])
    return True


async def _reconnect(program: tuple[str, ...], *connection: str) -> None:
    try:
        await _run(*program, "disconnect", "--force", *connection)
    finally:
        await _run(*program, "connect", *connection)


def _parse_address(text: str) -> tuple[str, int]:
    """Return the host and the port of a path's address, such as `ipv6:[2001:db8::1]:7788`. Raises CommandError."""
    if not (address := re.fullmatch(r"ipv[46]:\[?(.+?)\]?:(\d+)", text)):
        raise CommandError("DRBD does not use TCP")
    return address[1], int(address[2])


def _is_same_host(first: str, second: str) -> bool:
    """Return whether two host names are equal, or one is the other without its domain."""
    shorter, longer = sorted((first.lower(), second.lower()), key=len)
    return shorter in (longer, longer.partition(".")[0])


def _is_connected(host: etree._Element) -> bool:
    """Return whether DRBD knows the role of its peer for a volume of the local `<host>`."""
    connected = re.findall(r"^ *(\d+): cs:\S+ ro:\w+/(?:Primary|Secondary)", PROC_DRBD.read_text(), re.MULTILINE)
    return any(device.get("minor") in connected for device in host.iter("device"))


async def _require_silence(source: str, address: str, port: int) -> None:
    """Raise CommandError if the peer accepts or refuses a connection to its DRBD port.

    If the wrong host was switched off, the connection is all that keeps DRBD from having two primaries.
    """
    try:
        async with asyncio.timeout(_ANSWER_SECONDS):
            _, writer = await asyncio.open_connection(address, port, local_addr=(source, 0))
        writer.close()
    except OSError as error:
        if not isinstance(error, ConnectionError):
            return
    raise CommandError("the node still answers on the replication network")


async def _terminate_wal_sender(agent: AgentId, params: Mapping[str, str], node: str) -> bool:
    """End the process that sends WAL to a node. Both agents make a standby connect under its node's name."""
    command = build_psql(params, _TERMINATE, "-v", f"node={node}", is_paf=profile_of(agent) is PAF)
    return "t" in (await run_command(command, _COMMAND_SECONDS)).split()


async def _run(*argv: str) -> str:
    return await run_command(Command(argv), _COMMAND_SECONDS)
