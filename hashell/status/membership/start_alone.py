"""Explains whether this node of a two-node cluster ran last, and whether it would start without its peer."""

from __future__ import annotations

import time
from typing import TYPE_CHECKING

from hashell.client.fencing.devices import fencing_of_nodes, find_power_levels
from hashell.client.fencing.gaps import device_users
from hashell.lightclass import dataclass
from hashell.model.quorum.start_alone import Policy, Verdict, decide, read_policy
from hashell.model.quorum.survivor_record import MAX_STARTS, Evidence, Mode, SurvivorState
from hashell.status.time_formats import format_clock

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.status.membership.absent_nodes import Membership


@dataclass(frozen=True)
class StartAloneView:
    """The start-alone decision of `node`, whose only peer is absent."""

    node: str
    peer: str
    policy: Policy
    state: SurvivorState
    is_waiting: bool  #: for the peer, under wait_for_all; otherwise the decision is for the next start
    can_see_power: bool = True  #: the configuration lets `node` find out that `peer` is off

    @property
    def verdict(self) -> Verdict:
        """Whether the node would start alone, or why not."""
        return decide(self.policy, self.state.record)

    @property
    def may_start(self) -> bool:
        """Whether the node will try to start alone. A record that is not on disk does not survive a restart."""
        is_lost = self.verdict is Verdict.RAN_LAST and bool(self.state.error) and not self.is_waiting
        is_blind = self.verdict is Verdict.ANY_NODE and not self.can_see_power
        return self.verdict.may_start and not is_lost and not is_blind

    @property
    def remaining(self) -> int:
        """The seconds until `start-alone-delay` has passed; negative after that."""
        return round(self.state.began + self.policy.delay - time.monotonic())

    def describe(self) -> str:
        """Return what is known about which node ran last, and what this node will do."""
        return f"{self.describe_history()}; {self._describe_decision()}"

    def describe_history(self) -> str:
        """Return what is known about which node ran last."""
        node, peer, record = self.node, self.peer, self.state.record
        if record.evidence is Evidence.INVALID:
            return f"{peer} may hold newer data, because {node}'s record of which node ran last is damaged or outdated"
        if not record.ran_last:
            if self.is_waiting:
                newer = "a newer configuration" if self.verdict is Verdict.ANY_NODE else "newer data"
                return f"{peer} may have run after {node} went down, and may hold {newer}"
            return f"{node} cannot prove that it ran last"
        event = "was fenced" if record.evidence is Evidence.FENCED else "was stopped"
        end = f"{peer} {event} at {format_clock(record.since, time.time())}"
        if record.is_binding or not self.is_waiting:
            return f"{node} ran last: {end} and has not rejoined"
        return f"{node} probably ran last: {end} and no return was recorded, which is no proof under start-alone=never"

    def _describe_decision(self) -> str:
        if not self.may_start:
            when = "will not start alone" if self.is_waiting else "would not start alone after a restart"
            return f"{self.node} {when}{self._describe_refusal()}"
        condition = f" if {self.peer} is powered off" if self.verdict is Verdict.ANY_NODE else ""
        if not self.is_waiting:
            return f"after a restart, {self.node} would start alone{condition}"
        if (remaining := self.remaining) <= 0:
            return f"{self.node} tries every minute to fence it and start the resources{condition}"
        return f"unless it joins within {remaining} s, {self.node} will fence it and start the resources{condition}"

    def _describe_refusal(self) -> str:
        policy = self.policy
        if self.verdict is Verdict.NO_RECORD:
            return f", because {policy.replicated} keeps replicated data" if policy.mode is Mode.ANY_NODE else ""
        reasons = {
            Verdict.ANY_NODE: describe_no_report(self.peer),
            Verdict.DISABLED: "start-alone is never",
            Verdict.OBSTACLE: policy.obstacle,
            Verdict.OLDER_CIB: "its configuration is older than the one that it last ran with",
            Verdict.REPEATED_STARTS: f"it has not run for an hour after any of its last {MAX_STARTS} automatic starts",
            Verdict.RAN_LAST: f"it cannot store that record ({self.state.error})",
        }
        return f", because {reasons[self.verdict]}" if self.verdict in reasons else ""


def describe_no_report(peer: str) -> str:
    """Return the reason why `any-node` does not apply if the fence devices have no power state."""
    return f"its fence devices cannot report that {peer} is off"


def assess_start_alone(cib: _Element, membership: Membership) -> StartAloneView | None:
    """Return the local node's start-alone decision, or None unless it is one of two nodes and its peer is absent."""
    if membership.survivor is None or len(membership.absent) != 1:
        return None
    (absence,), policy = membership.absent, read_policy(cib)
    if not policy.obstacle and not any(each.node == absence.node and each.is_safe for each in fencing_of_nodes(cib)):
        policy = policy._replace(obstacle=f"no enabled fence device covers {absence.node}")
    elif not policy.obstacle and absence.is_running and membership.waits_for_all:
        policy = policy._replace(obstacle=f"the cluster is running on {absence.node}")
    node, state = membership.survivor
    can_see_power = policy.mode is not Mode.ANY_NODE or bool(
        find_power_levels(cib, node, absence.node, device_users(cib, time.time()))
    )
    return StartAloneView(node, absence.node, policy, state, membership.waits_for_all, can_see_power)
