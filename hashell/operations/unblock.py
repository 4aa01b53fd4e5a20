"""Safe override of `wait_for_all`, of the voter's abstention and of a lack of votes, to start with nodes missing.

The missing nodes are fenced or confirmed down before the partition gains quorum. No override outlasts their return.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import suppress
from dataclasses import dataclass
from functools import partial

from lxml import etree

from hashell.client.cluster import Cluster
from hashell.client.diagnostics import NeedsLiveCluster, failed
from hashell.client.fencing.devices import fencing_of_nodes
from hashell.client.fencing.unusable_devices import explain_unusable_devices
from hashell.client.sources import LiveSource
from hashell.model.cib.version import CibVersion
from hashell.model.diagnostics import HashellError
from hashell.model.query import CibQuery
from hashell.model.quorum.survivor_record import Mode
from hashell.model.values.durations import milliseconds
from hashell.prediction.plan import plan_of
from hashell.settings import NodeSettings
from hashell.status.dashboard.board import Board
from hashell.status.dashboard.board_builder import read_board, read_node_state
from hashell.status.membership.absent_nodes import Abstention
from hashell.status.membership.diagnostics import translate_errors
from hashell.status.membership.peer_diagnosis import inspect_absent_nodes
from hashell.status.membership.queries import (
    cancel_wait_for_all,
    quorum,
    read_membership,
    set_expected_votes,
    voters_of,
)
from hashell.status.membership.start_alone import StartAloneView, assess_start_alone

_TIMEOUT = 120.0
_SSH_TIMEOUT = 15.0
_QUORUM_DELAY = 15.0
_VOTE_SECONDS = 10.0
#: A missing node can be one term ahead of the voter.
_LEAD = 2
#: A missing majority may have raised its term any number of times, by two for each node that left it.
_MINORITY_LEAD = 1000


@dataclass(frozen=True)
class UnblockPlan:
    """The missing nodes that must be fenced before the `wait_for_all` quorum option is overridden.

    With `is_confirmed`, the user vouches that they are down and no fence device is used.
    """

    source: LiveSource
    nodes: tuple[str, ...]
    is_confirmed: bool
    abstention: Abstention | None = None
    votes: int = 0  #: those of a minority, to which its expected votes are lowered


async def plan_unblock(cluster: Cluster, *, is_confirmed: bool = False) -> UnblockPlan | None:
    """Determine which nodes to fence to override `wait_for_all`; return None if there is quorum already.

    Raises HashellError if the override is unsafe or would not help.
    """
    source = cluster.source
    if not isinstance(source, LiveSource):
        raise HashellError(NeedsLiveCluster(what="ending wait_for_all"))
    with translate_errors():
        found = await quorum(source.settings)
    if found.quorate:
        return None
    membership = await asyncio.to_thread(inspect_absent_nodes, source, await read_membership(source), _SSH_TIMEOUT)
    # Fencing is not enough for a minority: it may be the side that was cut off, and would reboot a working cluster.
    if not membership.is_blocked and not is_confirmed:
        votes = found.votes
        message = f"cannot unblock: this partition has {votes.total} of the {votes.quorum} votes that quorum needs"
        absent = tuple(peer.node for peer in membership.absent) or ("every other node",)
        raise failed(message, f"start more nodes, or {_advise([], absent)}", reason="no-quorum")
    for peer in membership.absent:
        if peer.is_running:
            message = f"cannot unblock: {peer.describe()[0]}, and it may be running resources"
            repair = f"repair the connection, or power {peer.node} off"
            raise failed(message, "see `status`" if peer.cause == "joined" else repair, reason="node-active")
    voters = await voters_of(source)
    nodes = tuple(peer.node for peer in membership.absent if peer.node not in voters)
    if not is_confirmed:
        require_fence_devices(await cluster.cib(), nodes)
    present = max(found.votes.total, sum(found.votes.of.get(node, 0) for node in found.members))
    return UnblockPlan(source, nodes, is_confirmed, membership.abstention, 0 if membership.is_blocked else present)


def require_fence_devices(root: etree._Element, nodes: tuple[str, ...]) -> None:
    """Raise HashellError with the causes unless the CIB provides fencing that proves each of the nodes to be down."""
    fencing = {each.node: each for each in fencing_of_nodes(root)}
    causes, remedies = [], []
    for node in nodes:
        if node not in fencing:
            causes.append(f"{node} is not in the CIB, so its fence devices are unknown")
        elif fencing[node].watchdog:  # a peer that has quorum keeps feeding it
            causes.append(f"fencing of {node} may rely on its watchdog, which does not prove that it is down")
        elif not fencing[node].is_safe:
            cause, remedy = explain_unusable_devices(root, node)
            causes.append(f"{node} cannot be fenced, because {cause}")
            remedies.append(remedy)
    if causes:
        raise failed(f"cannot unblock: {'; '.join(causes)}", _advise(remedies, nodes), reason="no-fence-device")


def _advise(remedies: list[str], nodes: tuple[str, ...]) -> str:
    """Return a hint with the remedies for fencing, and manual confirmation of the nodes as the alternative."""
    repair = "; ".join(dict.fromkeys(remedies))
    subject = f"{' and '.join(nodes)} {'is' if len(nodes) == 1 else 'are'}"
    confirm = f"make sure that {subject} powered off, then run `cluster unblock --confirm-down`"
    return f"{repair}; or {confirm}" if repair else confirm


async def read_start_alone(cluster: Cluster) -> StartAloneView | None:
    """Return the local node's start-alone decision, or None unless it is one of two nodes and its peer is absent."""
    return assess_start_alone(await cluster.cib(), await read_membership(cluster.source))


def may_peer_start_alone(view: StartAloneView | None) -> bool:
    """Return whether the absent peer may hold a survivor record, and so would take over if it booted without a link."""
    return view is not None and view.policy.mode is not Mode.NEVER and not view.state.record.is_binding


async def unblock(
    cluster: Cluster,
    plan: UnblockPlan,
    report: Callable[[str], None],
    authorize: Callable[[], Awaitable[None]] | None = None,
    client: str = "",
) -> None:
    """Fence the missing nodes or confirm them down, cancel `wait_for_all`, and wait until the DC acts.

    `authorize` runs immediately before the fencing, and refuses it by raising HashellError. `client` names the
    requester in the fencing history, unless that is a user. Raises HashellError. If fencing fails, no resource starts.
    """
    await _wait_until(cluster, lambda board: bool(board.dc), "the election of a DC", report)
    current = await plan_unblock(cluster, is_confirmed=plan.is_confirmed)
    if current is None:
        report("the missing nodes have joined, so none was fenced")
        return
    if current != plan:
        raise failed("cannot unblock quorum: the membership has changed", "run the command again", reason="no-quorum")
    if authorize is not None:
        await authorize()
    for node in plan.nodes:
        if plan.is_confirmed:
            await cluster.confirm_fenced(node, partial(read_node_state, cluster, node))
        else:
            report(f"fencing {node}")
            await _fence(cluster, node, client)

    def is_recorded(board: Board) -> bool:
        return not any(node.name in plan.nodes and node.state == "UNCLEAN" for node in board.nodes)

    await _wait_until(cluster, is_recorded, "the DC to record the fencing", report)
    if plan.abstention is not None and plan.abstention.required_term is not None:
        # The missing nodes' CIB must not undo what happens here from now on.
        await cluster.set_term(plan.abstention.required_term + _LEAD)
    with translate_errors():
        await cancel_wait_for_all(plan.source.settings)
        if plan.votes:
            await _lower_expected_votes(plan.source.settings, plan.votes)
    await _wait_until(cluster, lambda board: board.have_quorum, "quorum", report)
    if plan.votes:
        await _outrank_missing_nodes(cluster)
    # A DC that gains quorum stays idle for a few seconds, which a caller would mistake for having finished.
    planned = await _count_actions(cluster)
    with suppress(TimeoutError):
        async with asyncio.timeout(_QUORUM_DELAY):
            while planned and await _count_actions(cluster) == planned:
                await asyncio.sleep(1)


async def _lower_expected_votes(settings: NodeSettings, votes: int) -> None:
    """Make the present votes a quorum. Raises HashellError, with the expected votes restored, if they cannot be one."""
    expected = (await quorum(settings)).votes.expected
    await set_expected_votes(settings, votes)
    with suppress(TimeoutError):
        async with asyncio.timeout(_VOTE_SECONDS):
            while not (await quorum(settings)).quorate:
                await asyncio.sleep(0.1)
            return
    await set_expected_votes(settings, expected)
    raise failed(
        "cannot unblock: a quorum device or expected_votes_tracking keeps the expected votes too high",
        "bring the device or more nodes back, or see `help Quorum`",
        reason="no-quorum",
    )


async def _outrank_missing_nodes(cluster: Cluster) -> None:
    """Raise a minority's term, so that no returning node's CIB undoes its changes and its records about data.

    This needs quorum, or a failed override would outrank a running majority. A reinstalled node's empty CIB must lose.
    """
    cib = await cluster.cib()
    if cib.find("configuration/resources/*") is not None:
        await cluster.set_term(CibVersion.of(cib).admin_epoch + _MINORITY_LEAD)


async def _count_actions(cluster: Cluster) -> int:
    return len(plan_of(await cluster.cib()).possible)


async def _fence(cluster: Cluster, node: str, client: str) -> None:
    query = CibQuery(await cluster.cib())
    reboots = query.option("stonith-action") == "reboot" and not may_peer_start_alone(await read_start_alone(cluster))
    action = "reboot" if reboots else "off"
    timeout = (milliseconds(query.option("stonith-timeout")) or 0) / 1000 or _TIMEOUT
    try:
        await cluster.fence(node, action, timeout, client=client)
    except HashellError as error:
        message = f"{error.diagnostics[0].text()}; nothing was started"
        raise failed(message, _advise([error.diagnostics[0].remedy()], (node,)), reason="fencing-failed") from None


async def _wait_until(
    cluster: Cluster, is_reached: Callable[[Board], bool], event: str, report: Callable[[str], None]
) -> None:
    if is_reached(await read_board(cluster)):
        return
    report(f"waiting for {event}")
    try:
        async with asyncio.timeout(_TIMEOUT):
            while not is_reached(await read_board(cluster)):
                await asyncio.sleep(0.3)
    except TimeoutError:
        raise failed(f"timed out waiting for {event}", "see `status`", reason="timed-out") from None
