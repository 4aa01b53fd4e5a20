"""The profile of DRBD, and a parser for the state of a DRBD 9 resource as `drbdsetup events2 --now` prints it."""

import re

from hashell.model.workloads.profile import Profile

DRBD = Profile(
    "drbd", services=("drbd",), device=("drbd_resource", "/dev/drbd/by-res/{}"), tools=("cibadmin", "crmadmin"),
    always_replicates=True, compares_replicas=True, scores_standbys=True, has_write_timeout=lambda *_: True,
)  # fmt: skip
PROFILES = {"drbd": DRBD}
DRBD_CONFIG = "/etc/drbd.conf"
#: A regular expression for the values of DRBD's `quorum` that one host cannot reach alone.
SAFE_QUORUM = "majority|all|[2-9]|[1-9][0-9]"


def list_objects(events: str, kind: str) -> list[dict[str, str]]:
    """Return the fields of each object of a kind: resource, device, connection, path or peer-device."""
    lines = re.findall(rf"^exists {re.escape(kind)} (.*)", events, re.MULTILINE)
    return [dict(re.findall(r"([\w-]+):(\S+)", line)) for line in lines]


def has_safe_quorum(settings: str) -> bool:
    """Return whether the output of `drbdsetup show` has a quorum that one replica cannot reach alone."""
    return bool(re.search(rf"^\s*quorum\s+({SAFE_QUORUM});", settings, re.MULTILINE))
