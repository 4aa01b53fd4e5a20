"""The health checks of a node's start without its peer."""

from __future__ import annotations

import time
from collections.abc import Iterable, Iterator
from contextlib import suppress
from itertools import permutations
from typing import TYPE_CHECKING

from hashell.authoring.cluster_agents import ClusterAgents
from hashell.client.fencing.devices import find_power_levels
from hashell.client.fencing.gaps import device_users
from hashell.deploy.corosync.stale_start import allows_stale_quorum, describe_stale_start, list_trusting_replicas
from hashell.health.results import CIB, Check, State
from hashell.model.diagnostics import HashellError
from hashell.model.query.fencing import find_fence_devices
from hashell.model.quorum.start_alone import read_policy
from hashell.model.quorum.survivor_record import Mode
from hashell.status.membership.start_alone import describe_no_report

if TYPE_CHECKING:
    from hashell.health.context import Context

_ID = "start-alone"


def check_start_alone(context: Context) -> Iterator[Check]:
    """Report whether `start-alone` can take effect, if it is set. The status checks cover an absent peer."""
    policy = read_policy(context.cib)
    if policy.mode is Mode.NEVER or not context.is_live:
        return
    setting = f"start-alone={policy.mode}"
    if policy.mode is Mode.ANY_NODE and not policy.replicated and len(context.board.voters) == 1:
        yield Check(_ID, State.OK, "after an outage, any node starts with the voter's vote", examined=CIB)
    elif context.board.membership.survivor is None:
        needs = "exactly two votes, two_node, wait_for_all and hashell's membership daemon"
        yield Check(_ID, State.NOTE, f"{setting} has no effect, because it needs {needs}", "see `help Quorum`")
    elif policy.obstacle:
        yield Check(_ID, State.NOTE, f"{setting} has no effect while {policy.obstacle}", "see `help Quorum`")
    elif not context.board.membership.absent:
        if policy.mode is Mode.ANY_NODE and not policy.replicated:
            yield from _check_power_reports(context)
        else:
            yield Check(
                _ID, State.OK, "after an outage, a node starts alone only if it had outlived its peer", examined=CIB
            )


def _check_power_reports(context: Context) -> Iterable[Check]:
    """Check that each node can find out that its peer is off, as `any-node` requires."""
    agents, metadata = ClusterAgents(context.connection), {}
    for agent in dict.fromkeys(device.agent for device in find_fence_devices(context.query)):
        with suppress(HashellError):
            metadata[agent] = agents.metadata("stonith", "", agent, fresh=False)
    users, found = device_users(context.cib, time.time()), []
    for node, peer in permutations(context.list_online("member"), 2):
        levels = find_power_levels(context.cib, node, peer, users, metadata)
        if not levels:
            message = f"{node} starts alone only if it had outlived {peer}, because {describe_no_report(peer)}"
        elif not any(all(device.meta for device in level) for level in levels):
            message = f"it is unknown whether {node} can see that {peer} is off: cannot read the fence agent's metadata"
        else:
            continue
        found.append(Check(_ID, State.NOTE, message, "see `help Quorum`", node))
    promise = "after an outage, either node starts alone if its fence devices report that its peer is off"
    return found or [Check(_ID, State.OK, promise, examined=CIB)]


def check_stale_start(context: Context) -> Iterator[Check]:
    """Note each replicated resource that could be promoted on a node that has missed the latest writes."""
    if context.has_real_hosts and context.conf and allows_stale_quorum(context.conf):
        for id in list_trusting_replicas(context.cib):
            advice = "set wait_for_all; see `help Quorum`"
            yield Check("stale-start", State.NOTE, describe_stale_start([id]), advice, resource=id)
