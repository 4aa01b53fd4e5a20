"""Confirmation before an action leaves running resources without a node to run on.

A user who names every node intends to stop the whole cluster, and is not asked.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from copy import deepcopy
from typing import TYPE_CHECKING

from hashell.client.diagnostics import Warned
from hashell.client.hosts import Host
from hashell.client.source import LiveSource, find_source
from hashell.client.voter import nodes_to_ask
from hashell.grammar.cib import Cib
from hashell.model.diagnostics import HashellError
from hashell.settings import NodeSettings
from hashell.shell.consequences import tell_doubled
from hashell.shell.session import Session

if TYPE_CHECKING:
    from hashell.status.ring.services import Quorum
    from hashell.status.simulation.leaving import Leaving


def agree_to_stop(session: Session, names: Sequence[str]) -> bool:
    """Ask before stopping nodes whose resources cannot run elsewhere. Raises HashellError unless the user confirms.

    Return False if the effect cannot be predicted because no cluster is running here.
    """
    from hashell.status.simulation.leaving import bared_by_stop, left_by_stop

    if session.has_agreed:
        return True
    try:
        cib = _known_cib(session)
        found = _lost_without(session, cib, names)
        harm = left_by_stop(cib.root, names) if found is not None else ""
        bare = bared_by_stop(cib.root, names) if found is not None else []
    except HashellError:
        return _agree_by_votes(session, names)
    session.tell(*bare)
    if harm:
        session.confirm(f"{harm}. Continue anyway")
    _agree(session, found)
    return True


def _agree_by_votes(session: Session, names: Sequence[str]) -> bool:
    """On a voter without access to a CIB, ask if stopping the nodes would lose quorum. Return whether it would."""
    try:
        lost = bool(_servers(session)) and _takes_quorum(session, names)
    except HashellError:
        return False
    if lost:
        session.confirm(
            f"Without {', '.join(names)} the other nodes have no quorum: services would stop. Continue anyway"
        )
    return lost


def _servers(session: Session) -> tuple[str, ...]:
    """Return the nodes that can run resources if this host is a voter, else ()."""
    source = find_source(session.base_environ(), session.options.node)
    return nodes_to_ask(source.settings) if isinstance(source, LiveSource) else ()


def _known_cib(session: Session) -> Cib:
    """Return the CIB, which a voter fetches from another member. Raises HashellError."""
    from hashell.deploy.witness import witness_among

    if servers := _servers(session):
        members = [node.name for node in _ring(session).nodes if node.state == "member" and node.name in servers]
        if (witness := witness_among(Host(name, NodeSettings()) for name in members)) is not None:
            return Cib(witness.cib)
    return session.cib()


def agree_to_standby(session: Session, names: Sequence[str]) -> None:
    """Ask before putting nodes in standby whose resources cannot run elsewhere. Raises HashellError if declined."""
    from hashell.status.simulation.leaving import in_standby

    if not session.has_agreed and not session.is_file:
        cib = session.cib()
        _agree(session, None if _is_all(cib, names) else in_standby(cib.root, names))


def agree_to_change(session: Session, edit: Callable[[Cib], object], *, agreed: bool = False) -> None:
    """Ask before a change that leaves running resources without a node. Raises HashellError if declined."""
    from hashell.status.simulation.leaving import changed

    if not agreed and not session.has_agreed and not session.is_file:
        _agree(session, changed(session.cib().root, edit))


def agree_to_start_voters(session: Session, names: Sequence[str]) -> None:
    """Ask before starting voters whose votes would let this partition fence absent nodes.

    Raises HashellError unless the user confirms.
    """
    from hashell.shell.voters import voters_by_id

    if session.has_agreed or not {*names} & {*voters_by_id(session).values()}:
        return
    try:
        if session.is_file:
            return
        ring = _ring(session)
        unclean = [] if ring.quorate else [node.name for node in session.board().nodes if node.state == "UNCLEAN"]
    except HashellError:
        return
    away = [node.name for node in ring.nodes if node.state != "member" and node.name in unclean]
    if left_out := [name for name in away if name not in names]:
        session.confirm(
            f"With that vote {' '.join(left_out)} would be fenced; `cluster start --all` avoids that for nodes that "
            "are only stopped. Continue anyway"
        )


def agree_to_address(session: Session, edit: Callable[[Cib], object]) -> None:
    """Ask before pointing a remote node at another host, if its resources would then run twice.

    Raises HashellError unless the user confirms.
    """
    if session.is_file:
        return
    before = session.cib()
    after = Cib(deepcopy(before.root))
    edit(after)
    if tell_doubled(session, before.root, after.root):
        session.confirm("Change it anyway")


def also_lost(session: Session, names: Sequence[str]) -> str:
    """Return a clause for a confirmation prompt that names the resources that cannot run without these nodes, or ""."""
    if session.has_agreed:
        return ""
    from hashell.status.simulation.leaving import unseen

    try:
        cib = _known_cib(session)
        words = "no node is left for any service" if _is_all(cib, names) else unseen(cib.root, names)
        found = None if words else _lost_without(session, cib, names)
    except HashellError:
        return ", and this host cannot determine which resources would stop"
    words = words or (found.words() if found is not None else "")
    return f", and {words}" if words else ""


def _is_all(cib: Cib, names: Sequence[str]) -> bool:
    return set(cib.member_names()) <= set(names)


def _lost_without(session: Session, cib: Cib, names: Sequence[str]) -> Leaving | None:
    """Predict the effect of stopping nodes. Return None for all nodes or for a CIB file. Raises HashellError."""
    from hashell.status.simulation.leaving import stopping

    if _is_all(cib, names) or (not _servers(session) and session.is_file):
        return None
    return stopping(cib.root, names, quorum_lost=_takes_quorum(session, names))


def _ring(session: Session) -> Quorum:
    """Return the local membership daemon's vote count. Raises HashellError."""
    from hashell.shell.commands.corosync import answer
    from hashell.status.ring.services import quorum

    source = find_source(session.base_environ(), session.options.node)
    assert isinstance(source, LiveSource)
    return answer(session, quorum(source.settings))


def _takes_quorum(session: Session, names: Sequence[str]) -> bool:
    """Return whether stopping the nodes would make a quorate partition lose quorum."""
    found = _ring(session)
    going = sum(node.votes for node in found.nodes if node.name in names and node.state == "member")
    return found.quorate and found.total - going < found.needed


def _agree(session: Session, found: Leaving | None) -> None:
    words = found.words() if found is not None else ""
    if found is not None and found.services:
        session.confirm(f"{words[:1].upper()}{words[1:]}. Continue anyway")
    elif words:
        session.tell(Warned(message=words, hint="no service will stop"))
