"""Reads the state of a DRBD resource from inside one of its handlers."""

from __future__ import annotations

import re
import subprocess
from collections.abc import Collection, Mapping
from pathlib import Path

from hashell.agenttools.errors import ToolError
from hashell.lightclass import dataclass

_PROC = Path("/proc/drbd")
_DEVICE = re.compile(r"^ *(\d+): cs:(\S+) ro:(\w+)/\S+ ds:(\w+)/(\w+)", re.MULTILINE)
_UP_TO_DATE = "UpToDate"
_CONNECTED = re.compile(r"Connected|WFBitMap|WFSyncUUID|StartingSync|(Paused)?Sync|Verify|Ahead|Behind")
_TIMEOUT = 10.0


@dataclass(frozen=True)
class Replica:
    """The local node's view of all volumes of a DRBD resource."""

    is_primary: bool
    is_current: bool  #: the local disks are UpToDate
    is_connected: bool  #: to the peer that the handler was called for
    is_in_sync: bool  #: the disks of this node and of all peers are UpToDate


def read_replica(resource: str, environment: Mapping[str, str]) -> Replica:
    """Return the state of a resource, given the environment of its handler. Raises ToolError or OSError."""
    try:
        text = _PROC.read_text()
    except FileNotFoundError:
        raise ToolError("DRBD is not loaded on this node; only DRBD itself should run this handler") from None
    # In DRBD 8.4, drbdsetup can wait for the promotion that has called the handler. DRBD 9 has no devices in /proc.
    if text.startswith("version: 8."):
        return parse_proc(text, environment.get("DRBD_MINOR", "").split())
    command = ["drbdsetup", "events2", "--now", resource]
    try:
        output = subprocess.run(command, capture_output=True, text=True, timeout=_TIMEOUT, check=True).stdout
    except subprocess.SubprocessError as error:
        raise ToolError(f"cannot read the state of {resource}: {error}") from None
    return parse_events(output, environment.get("DRBD_PEER_NODE_ID", ""))


def parse_proc(text: str, minors: Collection[str]) -> Replica:
    """Parse DRBD 8.4's /proc/drbd for the devices of one resource. Raises ToolError if one is not configured."""
    devices = [row[1:] for row in _DEVICE.findall(text) if row[0] in minors]
    if not devices or len(devices) < len(minors):
        raise ToolError("the resource is not up, or DRBD_MINOR does not name its devices")
    connections, roles, disks, peer_disks = map(set, zip(*devices))
    return Replica(
        is_primary="Primary" in roles,
        is_current=disks == {_UP_TO_DATE},
        is_connected=all(map(_CONNECTED.match, connections)),
        is_in_sync=disks == peer_disks == {_UP_TO_DATE},
    )


def parse_events(text: str, peer: str) -> Replica:
    """Parse DRBD 9's `drbdsetup events2 --now` for one resource. `peer` is a node id, or "" for all peers.

    Raises ToolError if the resource is not up.
    """
    objects: dict[str, list[dict[str, str]]] = {"resource": [], "connection": [], "device": [], "peer-device": []}
    for kind, fields in re.findall(r"^exists (\S+) (.*)", text, re.MULTILINE):
        objects.get(kind, []).append(dict(re.findall(r"([\w-]+):(\S+)", fields)))
    if not objects["device"]:
        raise ToolError("the resource is not up")
    disks = {each.get("disk") for each in objects["device"]}
    peer_disks = {each.get("peer-disk") for each in objects["peer-device"] if each.get("peer-client") != "yes"}
    connections = {each.get("connection") for each in objects["connection"] if peer in ("", each.get("peer-node-id"))}
    return Replica(
        is_primary=any(each.get("role") == "Primary" for each in objects["resource"]),
        is_current=disks == {_UP_TO_DATE},
        is_connected=connections == {"Connected"},
        is_in_sync=disks == peer_disks == {_UP_TO_DATE},
    )
