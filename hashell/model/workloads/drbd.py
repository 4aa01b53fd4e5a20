"""The profile of DRBD, and the query for the state of a resource's disks and connections."""

import re
from collections.abc import Generator, Mapping

from hashell.model.replica_state import Answer, Command, State
from hashell.model.workloads.profile import Profile

DRBD_CONFIG = "/etc/drbd.conf"
#: A regular expression for the values of DRBD's `quorum` that one host cannot reach alone.
SAFE_QUORUM = "majority|all|[2-9]|[1-9][0-9]"
_REPLICATING = ("Established", "Connected", "VerifyS", "VerifyT")


def list_objects(events: str, kind: str) -> list[dict[str, str]]:
    """Return the fields of each object of a kind: resource, device, connection, path or peer-device."""
    lines = re.findall(rf"^exists {re.escape(kind)} (.*)", events, re.MULTILINE)
    return [dict(re.findall(r"([\w-]+):(\S+)", line)) for line in lines]


def has_safe_quorum(settings: str) -> bool:
    """Return whether the output of `drbdsetup show` has a quorum that one replica cannot reach alone."""
    return bool(re.search(rf"^\s*quorum\s+({SAFE_QUORUM});", settings, re.MULTILINE))


def query_drbd(params: Mapping[str, str], node: str) -> Generator[Command, str, Answer]:
    events = yield Command(("drbdsetup", "events2", "--now", "--statistics", params["drbd_resource"]))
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
    if stale := [
        device["disk"] for device in devices if device["disk"] != "UpToDate" and device.get("client") != "yes"
    ]:
        return Answer(State.BEHIND, f"its disk is {stale[0]}")
    if any(peer["replication"] in ("Behind", "WFBitMapT", "StartingSyncT", "WFSyncUUID") for peer in peers):
        return Answer(State.BEHIND, "it waits for a resynchronization")
    # A hanging disk stays UpToDate. It shows only as requests that are pending while none completes.
    done = sum(int(device.get(name, 0)) for device in devices for name in ("read", "written"))
    pending = sum(int(device.get("lower-pending", 0)) for device in devices)
    return Answer(State.CURRENT, position=done + pending if pending else None, applied=done)


DRBD = Profile(
    "drbd", services=("drbd",), device=("drbd_resource", "/dev/drbd/by-res/{}"), tools=("cibadmin", "crmadmin"),
    always_replicates=True, compares_replicas=True, scores_standbys=True, has_write_timeout=lambda *_: True,
    query=query_drbd,
)  # fmt: skip
PROFILES = {"drbd": DRBD}
