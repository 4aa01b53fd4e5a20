"""Confirmation before stopping or starting nodes causes an outage.

A user who names every node intends to stop the whole cluster, and is not asked.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

from hashell.client.diagnostics import Warned
from hashell.client.host import Host
from hashell.client.sources import LiveSource
from hashell.client.voters import nodes_to_ask
from hashell.grammar.editable_cib import Cib
from hashell.model.diagnostics import HashellError
from hashell.settings import NodeSettings
from hashell.shell.commands.corosync import find_settings, query_membership
from hashell.shell.session import Session
from hashell.status.membership.queries import quorum

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.prediction.outages import PredictedOutage
    from hashell.status.membership.queries import Quorum
    from hashell.status.membership.ring_status import RingView


def confirm_stop(session: Session, names: Sequence[str]) -> bool:
    """Ask before stopping nodes whose resources cannot run elsewhere. Raises HashellError unless the user confirms.

    Return False if the effect cannot be predicted because no cluster is running here.
    """
    from hashell.prediction.outages import describe_stop_risk, fencing_warnings_for_stop

    if session.has_agreed:
        return True
    try:
        cib = _fetch_cib(session)
        found = _predict_outage(session, cib, names)
        harm = describe_stop_risk(cib.root, names) if found is not None else ""
        bare = fencing_warnings_for_stop(cib.root, names) if found is not None else []
    except HashellError:
        return _confirm_quorum_loss(session, names)
    session.tell(*bare)
    if harm:
        session.confirm(f"{harm}. Continue anyway")
    _confirm_or_warn(session, found)
    return True


def warn_of_stop_outage(session: Session, cib: _Element, ring: RingView | None, names: Sequence[str]) -> None:
    """Warn of the services that would stop with the nodes, unless these are all the members."""
    from hashell.operations.node_loss import find_members, predict_stop

    if find_members(cib).intersection(Cib(cib).member_names()) <= set(names):
        return
    outage = predict_stop(cib, names, ring)
    if outage.services or outage.is_fatal:
        session.tell(Warned(message=outage.words()))


def _confirm_quorum_loss(session: Session, names: Sequence[str]) -> bool:
    """Ask for confirmation if stopping the nodes would lose quorum, and return whether it would.

    This is the fallback for a voting-only node that cannot read a CIB.
    """
    try:
        if not _servers(session) or not _read_quorum(session).quorate:
            return False
        lost = _read_ring(session).is_quorate_without(names) is False
    except HashellError:
        return False
    if lost:
        session.confirm(
            f"Without {', '.join(names)} the other nodes have no quorum: services would stop. Continue anyway"
        )
    return lost


def _servers(session: Session) -> tuple[str, ...]:
    """On a voting-only node, return the names of the nodes that can run resources; elsewhere return ()."""
    source = session.find_base_source()
    return nodes_to_ask(source.settings) if isinstance(source, LiveSource) else ()


def _fetch_cib(session: Session) -> Cib:
    """Return the cluster's CIB, fetching it from a peer if this is a voting-only node.

    Raises HashellError.
    """
    from hashell.deploy.peer_cib import fetch_peer_cib

    if servers := _servers(session):
        members = [node.name for node in _read_quorum(session).nodes if node.state == "member" and node.name in servers]
        if (witness := fetch_peer_cib(Host(name, NodeSettings()) for name in members)) is not None:
            return Cib(witness.cib)
    return session.cib()


def confirm_voter_start(session: Session, names: Sequence[str]) -> None:
    """Ask for confirmation if starting quorum-only nodes could restore quorum and get absent nodes fenced.

    Raises HashellError unless the user confirms.
    """
    from hashell.shell.voters import voters_by_id

    if session.has_agreed or not {*names} & {*voters_by_id(session).values()}:
        return
    try:
        if session.is_file:
            return
        ring = _read_quorum(session)
        unclean = [] if ring.quorate else [node.name for node in session.board().nodes if node.state == "UNCLEAN"]
    except HashellError:
        return
    away = [node.name for node in ring.nodes if node.state != "member" and node.name in unclean]
    if left_out := [name for name in away if name not in names]:
        session.confirm(
            f"With quorum restored, {' '.join(left_out)} would be fenced; `cluster start --all` avoids the fencing "
            "of nodes that are reachable but have their cluster services stopped. Continue anyway"
        )


def confirm_removal(session: Session, names: Sequence[str], deletions: str = "", *, yes: bool) -> None:
    """Ask before removing nodes, or warn of any outage if the user has agreed already. Raises HashellError."""
    outage = _describe_removal(session, names)
    effect = f"removes {', '.join(names)} from the cluster{outage}"
    if outage and (yes or session.has_agreed):
        session.tell(Warned(message=f"this {effect}"))
    session.confirm(f"This {effect}{deletions}. Continue", yes=yes)


def _describe_removal(session: Session, names: Sequence[str]) -> str:
    from hashell.prediction.outages import describe_partition_risk

    try:
        cib = _fetch_cib(session)
        words = "no node is left for any service" if _is_all(cib, names) else describe_partition_risk(cib.root, names)
        found = None if words else _predict_outage(session, cib, names, is_removal=True)
    except HashellError:
        return ", and this host cannot determine which resources would stop"
    words = words or (found.words() if found is not None else "")
    return f", and {words}" if words else ""


def _is_all(cib: Cib, names: Sequence[str]) -> bool:
    return set(cib.member_names()) <= set(names)


def _predict_outage(
    session: Session, cib: Cib, names: Sequence[str], *, is_removal: bool = False
) -> PredictedOutage | None:
    """Predict the resource outage that stopping or removing the named nodes would cause. Raises HashellError.

    Return None if all nodes are being stopped, or if the session uses a CIB file instead of a cluster.
    """
    from hashell.operations.node_loss import predict_removal, predict_stop

    if _is_all(cib, names) or (not _servers(session) and session.is_file):
        return None
    if is_removal:
        return predict_removal(cib.root, names, _read_quorum(session))
    return predict_stop(cib.root, names, _read_ring(session))


def _read_ring(session: Session) -> RingView:
    """Return the local membership daemon's members and their votes. Raises HashellError."""
    from hashell.status.membership.status_collector import collect

    return query_membership(session, collect(find_settings(session)))


def _read_quorum(session: Session) -> Quorum:
    """Return the local membership daemon's vote count. Raises HashellError."""
    return query_membership(session, quorum(find_settings(session)))


def _confirm_or_warn(session: Session, found: PredictedOutage | None) -> None:
    words = found.words() if found is not None else ""
    if found is not None and found.services:
        session.confirm(f"{words[:1].upper()}{words[1:]}. Continue anyway")
    elif words:
        session.tell(Warned(message=words, hint="no service will stop"))
