"""Reads the state of a DRBD resource from inside one of its handlers."""

from __future__ import annotations

import re
import subprocess
from collections.abc import Collection, Mapping
from pathlib import Path

from hashell.agenttools.errors import ToolError
from hashell.lightclass import dataclass
from hashell.model.workloads.drbd import has_safe_quorum, list_objects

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
    #: The handler was called for a diskless peer, and all replicas were up to date then and still are.
    has_all_replicas: bool = False
    #: A restarted disk may be UpToDate without having met its peer, because there is a third host but no quorum.
    may_be_stale: bool = False


def read_replica(resource: str, environment: Mapping[str, str]) -> Replica:
    """Return the state of a resource, given the environment of its handler. Raises ToolError or OSError."""
    try:
        text = _PROC.read_text()
    except FileNotFoundError:
        raise ToolError("DRBD is not loaded on this node; only DRBD itself should run this handler") from None
    # In DRBD 8.4, drbdsetup can wait for the promotion that has called the handler. DRBD 9 has no devices in /proc.
    if text.startswith("version: 8."):
        return parse_proc(text, environment.get("DRBD_MINOR", "").split())
    events = _run_drbdsetup("events2", "--now", resource)
    settings = _run_drbdsetup("show", resource) if len(list_objects(events, "connection")) > 1 else ""
    peer, up_to_date = environment.get("DRBD_PEER_NODE_ID", ""), environment.get("UP_TO_DATE_NODES", "")
    return parse_events(events, peer, up_to_date, settings)


def _run_drbdsetup(*words: str) -> str:
    command = ["drbdsetup", *words]
    try:
        return subprocess.run(command, capture_output=True, text=True, timeout=_TIMEOUT, check=True).stdout
    except subprocess.SubprocessError as error:
        raise ToolError(f"cannot read the state of {words[-1]}: {error}") from None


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


def parse_events(text: str, peer: str, up_to_date: str = "", settings: str = "") -> Replica:
    """Parse DRBD 9's `drbdsetup events2 --now` for one resource. Raises ToolError if the resource is not up.

    `peer` is a node id, or "" for all peers. `up_to_date` is the handler's UP_TO_DATE_NODES, and `settings` is the
    output of `drbdsetup show`.
    """
    disks = {each.get("disk") for each in list_objects(text, "device")}
    if not disks:
        raise ToolError("the resource is not up")
    peer_disks = [each for each in list_objects(text, "peer-device") if each.get("peer-client") != "yes"]
    replicas = {each.get("peer-node-id", "") for each in peer_disks}
    connections = list_objects(text, "connection")
    states = {each.get("connection") for each in connections if peer in ("", each.get("peer-node-id"))}
    is_in_sync = disks == {each.get("peer-disk") for each in peer_disks} == {_UP_TO_DATE}
    return Replica(
        is_primary=any(each.get("role") == "Primary" for each in list_objects(text, "resource")),
        is_current=disks == {_UP_TO_DATE},
        is_connected=states == {"Connected"},
        is_in_sync=is_in_sync,
        has_all_replicas=is_in_sync and peer not in ("", *replicas) and replicas <= _parse_node_mask(up_to_date),
        may_be_stale=len(connections) > 1 and not has_safe_quorum(settings),
    )


def _parse_node_mask(text: str) -> set[str]:
    """Return the node ids whose bits are set in a hexadecimal mask, or none if the text is not such a mask."""
    mask = int(text, 16) if re.fullmatch(r"0x[0-9A-Fa-f]+", text) else 0
    return {str(node) for node in range(mask.bit_length()) if mask >> node & 1}
