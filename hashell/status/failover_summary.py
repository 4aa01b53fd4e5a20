"""One-sentence summaries of how each resource fails over when its node is lost.

A resource either starts elsewhere as soon as the node's fencing lease expires, or has to wait until the node is fenced.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.lightclass import dataclass
from hashell.model.lease_policy import Obstacle, ObstacleReason, coverage_of
from hashell.model.lease_policy.agent_classification import Trait, trait_of
from hashell.model.query import CibQuery
from hashell.model.query.fencing import find_fence_primitives, is_fencing_enabled
from hashell.model.values.scalars import integer

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.status.membership.lease import LeaseView

# Seconds for dispatching actions and collecting their results, excluding agent run time.
_DISPATCH_SECONDS = 0.1
# Minimum start time, in seconds, for which cloning the server is suggested.
_WORTH_A_CLONE = 0.1

_BECAUSE = {
    ObstacleReason.DATA: "because {id} is stateful",
    ObstacleReason.PROMOTABLE: "because {id} is promoted on one node",
    ObstacleReason.BUNDLE: "because of the containers of {id}",
    ObstacleReason.NAMESPACE: "because {id} is in another network namespace, where the lease cannot block its traffic",
    ObstacleReason.UNKNOWN: "because it is not known whether {id} shares data",
    ObstacleReason.REQUIRES: "because {id} requires it",
    ObstacleReason.REFUSED: "because {id} opts out with fencing-lease",
    ObstacleReason.NO_ADDRESS: "because {id} is not tied to a virtual IP",
    ObstacleReason.REMOTE: "because {id} runs Pacemaker Remote",
    ObstacleReason.UNFENCING: "because {id} involves unfencing",
}
_REMEDIES = {
    ObstacleReason.UNKNOWN: "if {id} keeps no data on shared disks: `resource meta {id} set fencing-lease yes`",
    ObstacleReason.REQUIRES: "`resource meta {id} delete requires` restores the default",
    ObstacleReason.REFUSED: "`resource meta {id} delete fencing-lease` restores the default",
}


@dataclass(frozen=True, slots=True)
class Takeover:
    """A prediction of how one resource or group would fail over if its node were lost.

    `covered` is true if the resource may start elsewhere once the node's fencing lease expires, without waiting for
    fencing. `starts` is the resource's last measured start duration in seconds.
    """

    resource: str
    covered: bool
    device: str = ""
    obstacle: Obstacle | None = None
    starts: float = 0.0
    servers: float = 0.0  # the part of `starts` that cloning would save
    untimed: tuple[str, ...] = ()  # servers whose start time has not been measured yet

    def text(self, lease: LeaseView) -> str:
        """Describe what happens to the resource when its node is lost, and how to change that."""
        if not lease.spare:
            return "stays down when its node is lost: the cluster would lose quorum until a node returns"
        if lease.held and self.covered:
            seconds = lease.seconds + _DISPATCH_SECONDS + self.starts
            more = f" plus the start time of {' '.join(self.untimed)}" if self.untimed else ""
            return f"is unavailable for about {seconds:.1f} s{more} when its node is lost (lease)"
        if self.obstacle is None:
            helps = lease.advice().format(f"`{lease.remedy()}`") if lease.remedy() else ""
            what = "this node's virtual IPs are blocked" if lease.state == "muted" else "nodes have no lease"
            reasons = [f"because {what}: {lease.reason}", helps]
        else:
            names = {"id": self.obstacle.id}
            reasons = [
                _BECAUSE[self.obstacle.why].format(**names),
                _REMEDIES.get(self.obstacle.why, "").format(**names),
            ]
        return f"waits for {self.device or 'fencing'} when its node is lost, {'; '.join(filter(None, reasons))}"

    def advice(self) -> str:
        """Return advice on making this resource fail over faster, or "" if there is little to gain.

        The advice is to run its server software as a clone on all nodes, so that only the virtual IP has to move.
        """
        if self.covered and self.servers >= _WORTH_A_CLONE:
            sooner = f"{self.resource} could fail over {self.servers:.1f} s faster"
            return f"{sooner} if its server were cloned on all nodes and only the virtual IP moved"
        return ""


def takeovers(cib: _Element) -> dict[str, Takeover]:
    """Return the failover behaviour of each top-level primitive and group by id; empty if fencing is disabled."""
    configuration = cib.find("configuration")
    query = CibQuery(cib)
    if configuration is None or not is_fencing_enabled(query):
        return {}
    coverage = coverage_of(cib)
    devices = [each.get("id", "") for each in find_fence_primitives(query)]
    device = devices[0] if len(devices) == 1 else ""
    took = _start_times(cib) if coverage.covered else {}
    found = {}
    for top in configuration.iterfind("resources/*"):
        members = [top] if top.tag == "primitive" else top.findall("primitive") if top.tag == "group" else []
        ids = [member.get("id", "") for member in members if not query.is_fence_device(member)]
        if ids:
            covered = all(id in coverage.covered for id in ids)
            waiting = next((coverage.waiting[id] for id in ids if id in coverage.waiting), None)
            serving = [each.get("id", "") for each in members if trait_of(query.agent(each)) is Trait.HARMLESS]
            servers, untimed = sum(took.get(id, 0.0) for id in serving), tuple(id for id in serving if id not in took)
            starts = sum(took.get(id, 0.0) for id in ids)
            found[top.get("id", "")] = Takeover(top.get("id", ""), covered, device, waiting, starts, servers, untimed)
    return found


def changed_takeovers(before: _Element, after: _Element, lease: LeaseView) -> list[str]:
    """Compare two CIBs and return a message for each resource whose failover behaviour is new or changed.

    Return an empty list if fencing leases are not in effect either before or after the change.
    """
    now, then = lease.under(before), lease.under(after)
    if not now.held and not then.held:
        return []
    old = {id: _comparison_key(each, now) for id, each in takeovers(before).items()}
    new = takeovers(after).items()
    return [f"{id} {each.text(then)}" for id, each in new if old.get(id) != _comparison_key(each, then)]


def _comparison_key(takeover: Takeover, lease: LeaseView) -> tuple[object, ...]:
    """Return a key for detecting changes in whether resources can fail over before their node is fenced.

    Failover durations are left out, so that a difference in timing alone does not count as a change.
    """
    return lease.held, lease.reason, takeover.covered, takeover.obstacle


def _start_times(cib: _Element) -> dict[str, float]:
    """Map each resource id to the duration in seconds of its slowest start in the CIB's operation history."""
    found: dict[str, float] = {}
    for record in cib.iterfind("status/node_state/lrm/lrm_resources/lrm_resource/lrm_rsc_op[@operation='start']"):
        id = record.get("id", "").removesuffix("_last_0")
        found[id] = max(found.get(id, 0.0), integer(record.get("exec-time")) / 1000)
    return found
