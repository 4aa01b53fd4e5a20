"""Asks DRBD 8.4 or 9 for the state of a resource's disks and connections."""

from collections.abc import Generator, Mapping

from hashell.model.drbd_events import list_objects
from hashell.model.replica_state import Answer, Command, State

_REPLICATING = ("Established", "Connected", "VerifyS", "VerifyT")


def query_drbd(params: Mapping[str, str], node: str) -> Generator[Command, str, Answer]:
    events = yield Command(("drbdsetup", "events2", "--now", params["drbd_resource"]))
    if not (resources := list_objects(events, "resource")):
        raise LookupError(f"the DRBD resource {params['drbd_resource']} is not up")
    devices, peers = list_objects(events, "device"), list_objects(events, "peer-device")
    current = [peer for peer in peers if peer["replication"] in _REPLICATING and peer["peer-disk"] == "UpToDate"]
    if resources[0]["role"] == "Primary":
        cause = "" if resources[0].get("suspended", "no") == "no" else "DRBD has suspended its I/O"
        if any(device.get("quorum") == "no" for device in devices):
            cause = "it has no DRBD quorum"
        is_followed = {device["volume"] for device in devices} <= {peer["volume"] for peer in current}
        lost = "" if is_followed else "the primary has no connected peer with an UpToDate disk"
        return Answer(State.BLOCKED if cause else State.CURRENT, cause, is_primary=True, lost=lost)
    links = [link for link in list_objects(events, "connection") if link["connection"] == "Connected"]
    if not any(link.get("role") == "Primary" for link in links) and not current:  # a tiebreaker alone does not count
        return Answer(State.DISCONNECTED, "it is connected to no DRBD peer that has the data")
    if stale := [device["disk"] for device in devices if device["disk"] != "UpToDate"]:
        return Answer(State.BEHIND, f"its disk is {stale[0]}")
    if any(peer["replication"] in ("Behind", "WFBitMapT", "StartingSyncT", "WFSyncUUID") for peer in peers):
        return Answer(State.BEHIND, "it waits for a resynchronization")
    return Answer(State.CURRENT)
