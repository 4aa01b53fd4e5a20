"""What leaves a running service without a node: the services are named, and somebody has to agree.

Whoever names every node means the cluster as a whole, and is not asked.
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
    """Ask before nodes stop that others cannot replace. Raises HashellError unless somebody agreed.

    False: no cluster runs here that could tell what is lost.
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
        session.confirm(f"{harm}. Do it all the same")
    _agree(session, found)
    return True


def _agree_by_votes(session: Session, names: Sequence[str]) -> bool:
    """For a machine that is told nothing of services; one that votes knows the votes."""
    try:
        lost = bool(_servers(session)) and _takes_quorum(session, names)
    except HashellError:
        return False
    if lost:
        session.confirm(
            f"Without {', '.join(names)} the other nodes have no quorum: services would stop. Do it all the same"
        )
    return lost


def _servers(session: Session) -> tuple[str, ...]:
    """The nodes that run resources, if this machine only votes; else none."""
    source = find_source(session.base_environ(), session.options.node)
    return nodes_to_ask(source.settings) if isinstance(source, LiveSource) else ()


def _known_cib(session: Session) -> Cib:
    """The CIB; on a machine that only votes, that of a node in its ring. Raises HashellError."""
    from hashell.deploy.witness import witness_among

    if servers := _servers(session):
        members = [node.name for node in _ring(session).nodes if node.state == "member" and node.name in servers]
        if (witness := witness_among(Host(name, NodeSettings()) for name in members)) is not None:
            return Cib(witness.cib)
    return session.cib()


def agree_to_standby(session: Session, names: Sequence[str]) -> None:
    """Ask before nodes are put in standby that run what others cannot. Raises HashellError unless somebody agreed."""
    from hashell.status.simulation.leaving import in_standby

    if not session.has_agreed and not session.is_file:
        cib = session.cib()
        _agree(session, None if _is_all(cib, names) else in_standby(cib.root, names))


def agree_to_change(session: Session, edit: Callable[[Cib], object], *, agreed: bool = False) -> None:
    """Ask before a change that leaves services without a node. Raises HashellError unless somebody agreed."""
    from hashell.status.simulation.leaving import changed

    if not agreed and not session.has_agreed and not session.is_file:
        _agree(session, changed(session.cib().root, edit))


def agree_to_start_voters(session: Session, names: Sequence[str]) -> None:
    """Ask before voters give a part of the cluster the quorum with which it fences the rest. Raises HashellError unless
    somebody agreed."""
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
            f"With that vote {' '.join(left_out)} would be fenced; `cluster start --all` spares what is only stopped. "
            "Do it all the same"
        )


def agree_to_address(session: Session, edit: Callable[[Cib], object]) -> None:
    """Ask before a remote node becomes another machine, if its services would run twice. Raises HashellError unless
    somebody agreed."""
    if session.is_file:
        return
    before = session.cib()
    after = Cib(deepcopy(before.root))
    edit(after)
    if tell_doubled(session, before.root, after.root):
        session.confirm("Change it all the same")


def also_lost(session: Session, names: Sequence[str]) -> str:
    """What stops for good with these nodes, to be added to a question."""
    if session.has_agreed:
        return ""
    from hashell.status.simulation.leaving import unseen

    try:
        cib = _known_cib(session)
        words = "no node is left for any service" if _is_all(cib, names) else unseen(cib.root, names)
        found = None if words else _lost_without(session, cib, names)
    except HashellError:
        return ", and this machine cannot tell what stops by that"
    words = words or (found.words() if found is not None else "")
    return f", and {words}" if words else ""


def _is_all(cib: Cib, names: Sequence[str]) -> bool:
    return set(cib.member_names()) <= set(names)


def _lost_without(session: Session, cib: Cib, names: Sequence[str]) -> Leaving | None:
    """What would be lost if nodes stopped; None when they are all there are. Raises HashellError."""
    from hashell.status.simulation.leaving import stopping

    if _is_all(cib, names) or (not _servers(session) and session.is_file):
        return None
    return stopping(cib.root, names, quorum_lost=_takes_quorum(session, names))


def _ring(session: Session) -> Quorum:
    """The votes as the ring of this machine counts them. Raises HashellError."""
    from hashell.shell.commands.corosync import answer
    from hashell.status.ring.services import quorum

    source = find_source(session.base_environ(), session.options.node)
    assert isinstance(source, LiveSource)
    return answer(session, quorum(source.settings))


def _takes_quorum(session: Session, names: Sequence[str]) -> bool:
    """Whether the votes of the nodes that stay are too few, and were enough."""
    found = _ring(session)
    going = sum(node.votes for node in found.nodes if node.name in names and node.state == "member")
    return found.quorate and found.total - going < found.needed


def _agree(session: Session, found: Leaving | None) -> None:
    words = found.words() if found is not None else ""
    if found is not None and found.services:
        session.confirm(f"{words[:1].upper()}{words[1:]}. Do it all the same")
    elif words:
        session.tell(Warned(message=words, hint="no service stops by that"))
