"""Lookup in corosync.conf of voters: nodes that vote for quorum but run no resources.

Voters are not in the CIB, so without this lookup commands would report them as unknown nodes.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING

from hashell.client.host import read_local_conf
from hashell.client.sources import LiveSource
from hashell.grammar.diagnostics import NoNode
from hashell.lightclass import replace
from hashell.model.diagnostics import Diagnostic, HashellError

if TYPE_CHECKING:
    from hashell.shell.session import Session


def voters_by_id(session: Session) -> dict[str, str]:
    """Return the voters' names by node id, or {} if corosync.conf cannot be read."""
    return _read_node_names(session, voting=True)


def servers_by_id(session: Session) -> dict[str, str]:
    """Map node ids to names for the nodes in corosync.conf, omitting quorum-only nodes."""
    return _read_node_names(session, voting=False)


def _read_node_names(session: Session, *, voting: bool) -> dict[str, str]:
    try:
        source = session.find_base_source()
        text = read_local_conf(source.settings) if isinstance(source, LiveSource) else None
    except HashellError:
        return {}
    if text is None:
        return {}
    listed = zip(text.names(), text.nodes())
    return {node.get("nodeid", ""): name for name, node in listed if (name in text.voters()) is voting}


def explain_voter_errors(session: Session, told: Iterable[Diagnostic]) -> Iterator[Diagnostic]:
    """Yield the diagnostics, rewording "no such node" errors that refer to a quorum-only node (voter).

    Such a node belongs to the cluster but is not in the CIB, so the original error would mislead the user.
    """
    for one in told:
        if isinstance(one, NoNode) and one.node in voters_by_id(session).values():
            message = f"{one.node} is a voter: it runs no resources and is never fenced"
            yield replace(one, message=message, hint=f"`cluster stop {one.node}` removes it from the membership")
        else:
            yield one
