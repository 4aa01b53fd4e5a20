"""One-sentence summaries of how each resource fails over when its node is lost.

A resource either starts elsewhere as soon as the node's fencing lease expires, or has to wait until the node is fenced.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import TYPE_CHECKING

from hashell.lightclass import dataclass
from hashell.model.cib.node_kinds import list_bundle_nodes
from hashell.model.fencing_lease_policy import Coverage, Obstacle, ObstacleReason, coverage_of
from hashell.model.fencing_lease_policy.agent_traits import Trait, trait_of
from hashell.model.fencing_lease_policy.early_failover import active_histories
from hashell.model.fencing_lease_policy.unclean_nodes import any_failure_fences, find_possibly_unclean, is_member
from hashell.model.fencing_lease_policy.unsafe_states import (
    find_active_without_lease,
    find_member_to_unfence,
    uses_unfencing,
)
from hashell.model.options.self_fencing import parse_option
from hashell.model.query import CibQuery
from hashell.model.query.fencing import WATCHDOG_AGENT, find_fence_devices, find_fence_primitives, is_fencing_enabled
from hashell.model.timing.dropout_tolerance import read_hold_tolerance
from hashell.model.timing.formulas import compute_fencing_hold, compute_self_fencing_wait
from hashell.model.values.scalars import integer
from hashell.status.membership.suspended_leases import SuspendedLease, list_suspended_leases

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.status.membership.lease_view import LeaseView

# Seconds for dispatching actions and collecting their results, excluding agent run time.
_DISPATCH_SECONDS = 0.1
# Minimum start time, in seconds, for which cloning the server is suggested.
_WORTH_A_CLONE = 0.1

_BECAUSE = {
    ObstacleReason.DATA: "because {id} is stateful",
    ObstacleReason.PROMOTABLE: "because {id} has a promoted role",
    ObstacleReason.BUNDLE: "because of the containers of {id}",
    ObstacleReason.NAMESPACE: "because {id} is in another network namespace, where the lease cannot block its traffic",
    ObstacleReason.UNKNOWN: "because it is not known whether {id} shares data",
    ObstacleReason.REQUIRES: "because {id} requires it",
    ObstacleReason.REFUSED: "because {id} opts out with fencing-lease",
    ObstacleReason.NO_ADDRESS: "because {id} is not tied to a virtual IP",
    ObstacleReason.REMOTE: "because {id} runs Pacemaker Remote",
    ObstacleReason.REMOTE_ADDRESS: "because {id} may run on a remote or guest node, which has no lease",
    ObstacleReason.ACTIVE_WITHOUT_LEASE: "because it or a resource tied to it is active on {id}, which has no lease",
    ObstacleReason.UNFENCING: "because {id} has not been unfenced yet",
    ObstacleReason.FENCES_ON_FAILURE: "because the configuration uses on-fail=fence or loss-policy=fence",
}
_REMEDIES = {
    ObstacleReason.REMOTE_ADDRESS: "`configure location {id}-members {id} rule -inf: '#kind' ne cluster` changes that",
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
    suspended: SuspendedLease | None = None  # a node whose lack of a lease delays the failover
    is_delay_certain: bool = True  # False if it does so only when it becomes the DC
    tolerance: float = 0.0  # `dropout-tolerance` in seconds, if it can delay fencing

    def text(self, lease: LeaseView) -> str:
        """Describe what happens to the resource when its node is lost, and how to change that."""
        if not lease.spare:
            return "stays down when its node is lost: the cluster would lose quorum until a node returns"
        if lease.held and self.covered:
            if self.suspended:
                return self._describe_suspension(self.suspended, self._describe_fencing(lease))
            if not lease.seconds:  # the queried node has no lease, so the duration is unknown
                return "fails over before fencing when its node is lost (lease)"
            seconds = lease.seconds + _DISPATCH_SECONDS + self.starts
            more = f" plus the start time of {' '.join(self.untimed)}" if self.untimed else ""
            return f"is unavailable for about {seconds:.1f} s{more} when its node is lost (lease)"
        if self.obstacle is None:
            what = "this node's virtual IPs are blocked" if lease.state == "muted" else "nodes have no lease"
            reasons = [f"because {what}: {lease.reason}", lease.advise()]
        else:
            names = {"id": self.obstacle.id}
            reasons = [
                _BECAUSE[self.obstacle.why].format(**names),
                _REMEDIES.get(self.obstacle.why, "").format(**names),
            ]
        return f"waits for {self._describe_fencing(lease)} when its node is lost, {'; '.join(filter(None, reasons))}"

    def _describe_fencing(self, lease: LeaseView) -> str:
        fencing = f"fencing by {self.device}" if self.device else "fencing"
        if lease.ring is not None and compute_fencing_hold(lease.ring, self.tolerance):
            return f"up to {self.tolerance:g} s (dropout-tolerance) and then for {fencing}"
        return fencing

    def _describe_suspension(self, lease: SuspendedLease, fencing: str) -> str:
        if self.is_delay_certain:
            verb, node = "waits", f"the DC {lease.node}" if lease.is_dc else lease.node
        else:
            verb, node = "may wait", f"{lease.node} may become the DC and"
        return (
            f"{verb} for {fencing} when its node is lost, because {node} has no lease: "
            f"{lease.reason}; `{lease.command}` changes that"
        )

    def advice(self) -> str:
        """Return advice on making this resource fail over faster, or "" if there is little to gain.

        The advice is to run its server software as a clone on all nodes, so that only the virtual IP has to move.
        """
        if self.covered and self.servers >= _WORTH_A_CLONE:
            sooner = f"{self.resource} could fail over {self.servers:.1f} s faster"
            return f"{sooner} if its server were cloned on all nodes and only the virtual IP moved"
        return ""


def takeovers(cib: _Element, expired: Collection[int] = ()) -> dict[str, Takeover]:
    """Return the failover behaviour of each top-level primitive and group by id; empty if fencing is disabled.

    `expired` holds the ids of the lost nodes whose leases have expired.
    """
    configuration = cib.find("configuration")
    query = CibQuery(cib)
    if configuration is None or not is_fencing_enabled(query):
        return {}
    coverage = coverage_of(cib)
    devices = [each.get("id", "") for each in find_fence_primitives(query)]
    device = devices[0] if len(devices) == 1 else ""
    tolerance = _read_delaying_tolerance(query)
    took = _start_times(cib) if coverage.covered else {}
    obstacles = coverage.waiting | _find_runtime_obstacles(cib, coverage, expired)
    suspended = list_suspended_leases(cib)
    hosts = {each.get("id"): state for state in cib.iterfind("status/node_state") for each in active_histories(state)}
    found = {}
    for top in configuration.iterfind("resources/*"):
        members = [top] if top.tag == "primitive" else top.findall("primitive") if top.tag == "group" else []
        ids = [member.get("id", "") for member in members if not query.is_fence_device(member)]
        if ids:
            waiting = next((obstacles[id] for id in ids if id in obstacles), None)
            covered = waiting is None and all(id in coverage.covered for id in ids)
            delay = _find_delaying_node(cib, hosts.get(ids[0]), suspended if covered else [])
            serving = [each.get("id", "") for each in members if trait_of(query.agent(each)) is Trait.HARMLESS]
            servers, untimed = sum(took.get(id, 0.0) for id in serving), tuple(id for id in serving if id not in took)
            starts = sum(took.get(id, 0.0) for id in ids)
            found[top.get("id", "")] = Takeover(
                top.get("id", ""), covered, device, waiting, starts, servers, untimed, *delay, tolerance
            )
    return found


def _read_delaying_tolerance(query: CibQuery) -> float:
    """Return `dropout-tolerance` in seconds, or 0 if there is no hold or the wait for a watchdog outlasts it."""
    tolerance = read_hold_tolerance(query)
    if any(device.agent != WATCHDOG_AGENT for device in find_fence_devices(query)):
        return tolerance
    option = parse_option(query.option("stonith-watchdog-timeout")) / 1000
    return tolerance if tolerance > compute_self_fencing_wait(option, 0, 0) else 0.0


def _find_runtime_obstacles(cib: _Element, coverage: Coverage, expired: Collection[int]) -> dict[str, Obstacle]:
    """Map the covered resources that would wait for fencing in the cluster's current state to the reason."""
    if uses_unfencing(cib) and (node := find_member_to_unfence(cib)):
        return dict.fromkeys(coverage.covered, Obstacle(ObstacleReason.UNFENCING, node))
    # The DC then distrusts every member with a non-zero result, which includes the probe of a stopped resource.
    doubtful = find_possibly_unclean(cib, strict=True) if any_failure_fences(cib) else set()
    for state in filter(is_member, cib.iterfind("status/node_state")):
        if state.get("id") in doubtful:
            return dict.fromkeys(coverage.covered, Obstacle(ObstacleReason.FENCES_ON_FAILURE, state.get("uname", "")))
    nodes = find_active_without_lease(cib, set(map(str, expired)))
    causes = {id: Obstacle(ObstacleReason.ACTIVE_WITHOUT_LEASE, node) for id, node in nodes.items()}
    # Nothing is probed on a bundle node, so every start waits until that node is fenced along with its host.
    bundles = {node.name: node.resource for bundle in cib.iter("bundle") for node in list_bundle_nodes(bundle)}
    for state in cib.iterfind("status/node_state") if bundles else ():
        active = {each.get("id", "") for each in active_histories(state)}
        if hosted := active & bundles.keys():
            obstacle = Obstacle(ObstacleReason.BUNDLE, bundles[min(hosted)])
            causes |= dict.fromkeys(active & coverage.covered.keys(), obstacle)
    return {id: causes[min(ids)] for chain in coverage.chains if (ids := chain & causes.keys()) for id in chain}


def _find_delaying_node(
    cib: _Element, host: _Element | None, suspended: list[SuspendedLease]
) -> tuple[SuspendedLease | None, bool]:
    """Return the suspended lease that delays a failover from the node state `host`, and whether that is certain.

    Both the lost node and the DC need a lease. If the DC itself is lost, any node may succeed it.
    """
    for each in sorted(suspended, key=lambda each: each.is_dc):
        if each.is_dc or (host is not None and each.node == host.get("uname")):
            return each, True
    if suspended and (host is None or host.get("id") == cib.get("dc-uuid")):
        return suspended[0], False
    return None, True


def changed_takeovers(before: _Element, after: _Element, lease: LeaseView) -> list[str]:
    """Compare two CIBs and return a message for each resource whose failover behaviour is new or changed.

    Return an empty list if fencing leases are not in effect either before or after the change.
    """
    now, then = lease.under(before), lease.under(after)
    if not now.held and not then.held:
        return []
    old = {id: _comparison_key(each, now) for id, each in takeovers(before, lease.silent).items()}
    new = takeovers(after, lease.silent).items()
    return [f"{id} {each.text(then)}" for id, each in new if old.get(id) != _comparison_key(each, then)]


def _comparison_key(takeover: Takeover, lease: LeaseView) -> tuple[object, ...]:
    """Return a key for detecting changes in whether resources can fail over before their node is fenced.

    Failover durations are left out, so that a difference in timing alone does not count as a change.
    """
    return lease.held, lease.reason, takeover.covered, takeover.obstacle, takeover.suspended


def _start_times(cib: _Element) -> dict[str, float]:
    """Map each resource id to the duration in seconds of its slowest start in the CIB's operation history."""
    found: dict[str, float] = {}
    for record in cib.iterfind("status/node_state/lrm/lrm_resources/lrm_resource/lrm_rsc_op[@operation='start']"):
        id = record.get("id", "").removesuffix("_last_0")
        found[id] = max(found.get(id, 0.0), integer(record.get("exec-time")) / 1000)
    return found
