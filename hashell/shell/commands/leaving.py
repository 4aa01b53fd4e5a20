"""What leaves a running service without a node: the services are named, and somebody has to agree.

Whoever names every node means the cluster as a whole, and is not asked.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from copy import deepcopy
from typing import TYPE_CHECKING

from hashell.client.diagnostics import Warned
from hashell.client.source import LiveSource, find_source
from hashell.client.voter import nodes_to_ask
from hashell.model.diagnostics import HashellError
from hashell.shell.consequences import tell_doubled
from hashell.shell.session import Session

if TYPE_CHECKING:
    from hashell.grammar.cib import Cib
    from hashell.status.simulation.leaving import Leaving


def agree_to_stop(session: Session, names: Sequence[str]) -> bool:
    """Ask before nodes stop that others cannot replace. Raises HashellError unless somebody agreed.

    False: no cluster runs here that could tell what is lost.
    """
    if _has_agreed(session):
        return True
    source = find_source(session.base_environ(), session.options.node)
    if isinstance(source, LiveSource) and nodes_to_ask(source.settings):
        return _agree_on_a_voter(session, source, names)
    try:
        found = _lost_without(session, names)
        doubled = _left_unfenced(session, names) if found is not None else []
    except HashellError:
        return False
    if doubled:
        session.confirm(
            f"{' '.join(doubled)} would go on running in maintenance, and without fencing be started elsewhere too. "
            "Do it all the same"
        )
    _agree(session, found)
    return True


def _left_unfenced(session: Session, names: Sequence[str]) -> list[str]:
    """Where nothing is fenced, the maintenance of a node keeps its services from others only while it is there."""
    board = session.board()
    resting = {node.name for node in board.nodes if node.name in names and node.maintenance}
    if board.stonith_enabled or board.maintenance:
        return []
    services = (view for view in board.resources if view.kind == "primitive" and not view.agent.startswith("stonith:"))
    return [view.id for view in services if resting.intersection(view.nodes)]


def _agree_on_a_voter(session: Session, source: LiveSource, names: Sequence[str]) -> bool:
    """It knows the votes, and no services."""
    try:
        lost = _takes_quorum(session, source, names)
    except HashellError:
        return False
    if lost:
        session.confirm(
            f"Without {', '.join(names)} the other nodes have no quorum: services would stop. Do it all the same"
        )
    return lost


def agree_to_standby(session: Session, names: Sequence[str]) -> None:
    """Ask before nodes are put in standby that run what others cannot. Raises HashellError unless somebody agreed."""
    from hashell.status.simulation.leaving import in_standby

    if not _has_agreed(session) and not session.is_file:
        cib = session.cib()
        _agree(session, None if _is_all(cib, names) else in_standby(cib.root, names))


def agree_to_change(session: Session, edit: Callable[[Cib], object], *, agreed: bool = False) -> None:
    """Ask before a change that leaves services without a node. Raises HashellError unless somebody agreed."""
    from hashell.status.simulation.leaving import changed

    if not agreed and not _has_agreed(session) and not session.is_file:
        _agree(session, changed(session.cib().root, edit))


def agree_to_end_maintenance(session: Session, edit: Callable[[Cib], object]) -> None:
    """Ask where it is all that keeps services running without quorum, or keeps a node that is away from being fenced.

    Raises HashellError unless somebody agreed.
    """
    from hashell.model.coverage.nodes import is_member
    from hashell.status.simulation.leaving import set_free

    if _has_agreed(session) or session.is_file:
        return
    cib = session.cib().root
    quorate = cib.get("have-quorum") != "0"
    if quorate and all(is_member(state) and state.get("crmd") != "0" for state in cib.iterfind("status/node_state")):
        return
    freed = set_free(cib, edit)
    if freed.stopped and not quorate:
        session.confirm("There is no quorum: services would stop when their maintenance ends. Do it all the same")
    elif fenced := freed.fenced:
        level = "cluster" if session.cib().remote_node(fenced[0]) is None else "resource"
        session.confirm(
            f"{' '.join(fenced)} would be fenced, as services were left running there; `{level} start {fenced[0]}` "
            "first spares that. Do it all the same"
        )
    elif freed.doubled:
        session.confirm(
            f"{' '.join(freed.doubled)} would be started, and may still run on a node that is away and is not fenced. "
            "Do it all the same"
        )


def agree_to_start_voters(session: Session, names: Sequence[str]) -> None:
    """Ask before voters give a part of the cluster the quorum with which it fences the rest. Raises HashellError unless
    somebody agreed."""
    from hashell.shell.commands.corosync import answer
    from hashell.shell.voters import voters_by_id
    from hashell.status.ring.services import quorum

    if _has_agreed(session) or not {*names} & {*voters_by_id(session).values()}:
        return
    try:
        source = session.cluster().source
        if not isinstance(source, LiveSource):
            return
        ring = answer(session, quorum(source.settings))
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
    after = type(before)(deepcopy(before.root))
    edit(after)
    if tell_doubled(session, before.root, after.root):
        session.confirm("Change it all the same")


def also_lost(session: Session, names: Sequence[str]) -> str:
    """What stops for good with these nodes, to be added to a question; "" when that cannot be known."""
    if _has_agreed(session):
        return ""
    from hashell.status.simulation.leaving import unseen

    try:
        words = unseen(session.cib().root, names)
        found = None if words else _lost_without(session, names)
    except HashellError:
        return ""
    words = words or (found.words() if found is not None else "")
    return f", and {words}" if words else ""


def _has_agreed(session: Session) -> bool:
    """Whoever says yes beforehand does not wait for an answer of a cluster that may be sick."""
    return session.options.force or session.options.yes


def _is_all(cib: Cib, names: Sequence[str]) -> bool:
    return set(cib.member_names()) <= set(names)


def _lost_without(session: Session, names: Sequence[str]) -> Leaving | None:
    """What would be lost if nodes stopped; None when they are all there are. Raises HashellError."""
    from hashell.status.simulation.leaving import stopping

    cib = session.cib()
    if session.is_file or _is_all(cib, names):
        return None
    source = session.cluster().source
    assert isinstance(source, LiveSource)
    return stopping(cib.root, names, quorum_lost=_takes_quorum(session, source, names))


def _takes_quorum(session: Session, source: LiveSource, names: Sequence[str]) -> bool:
    """Whether the votes of the nodes that stay are too few, and were enough. The ring counts them."""
    from hashell.shell.commands.corosync import answer
    from hashell.status.ring.services import quorum

    found = answer(session, quorum(source.settings))
    going = sum(node.votes for node in found.nodes if node.name in names and node.state == "member")
    return found.quorate and found.total - going < found.needed


def _agree(session: Session, found: Leaving | None) -> None:
    words = found.words() if found is not None else ""
    if found is not None and found.services:
        session.confirm(f"{words[:1].upper()}{words[1:]}. Do it all the same")
    elif words:
        session.tell(Warned(message=words, hint="no service stops by that"))
