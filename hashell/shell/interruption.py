"""Which running services would stop if objects were deleted from the configuration."""

from __future__ import annotations

from collections.abc import Collection

from lxml import etree

from hashell.authoring.interruption import taken_away
from hashell.client.diagnostics import failed
from hashell.grammar.tree import Statement
from hashell.model.diagnostics import HashellError
from hashell.model.query import CibQuery
from hashell.model.query.fencing import find_fence_primitives
from hashell.shell.session import Session

Element = etree._Element


class WouldInterrupt(HashellError):
    """Something that runs is missing from a text."""


def running(session: Session, names: Collection[str]) -> str:
    """The first of the names that is active, judged by the recorded operations; '' if none is."""
    if not names or session.workspace.present().find("status/node_state") is None:
        return ""
    active = {view.id for view in session.board().resources if view.nodes}
    return next((name for name in names if name in active), "")


def _refuse_unclean(session: Session, gone: Collection[str]) -> None:
    """Raise HashellError when a remote node goes with its connection, on which services may run.

    The cluster would know nothing of them then, and start them elsewhere.
    """
    if not gone or session.workspace.present().find("status/node_state") is None:
        return
    for node in session.board().nodes:
        if node.name in gone and node.kind == "remote" and node.state == "UNCLEAN":
            raise failed(
                f"node {node.name} is UNCLEAN: what runs there is not known, and would be started elsewhere",
                f"make sure that it is off, then: node clearstate {node.name}",
                reason="node-unclean",
            )


def refuse_interruption(session: Session, before: Element, forced: str = "", *, fencing: bool = True) -> None:
    """Raise HashellError when the working copy lacks something that runs and that was in `before`.

    The option -F changes nothing about that: it answers questions, and nobody was asked whether what a text lacks was
    left out on purpose. forced: how all of it is deleted all the same, '' to name the resource in a command. fencing:
    of fencing devices, too, which leave nothing behind.
    """
    devices = [] if fencing else [e.get("id", "") for e in find_fence_primitives(CibQuery(before))]
    gone = taken_away(before, session.workspace.config.root)
    _refuse_unclean(session, gone)
    name = running(session, [name for name in gone if name not in devices])
    if name:
        forced = forced or f"configure delete --force {name}"
        fault = failed(
            f"resource {name} is running, can't delete it",
            f"stop it first: resource stop {name}; or: {forced}",
            reason="resource-running",
        )
        raise WouldInterrupt(*fault.diagnostics)


def refuse_nothing(statements: Collection[Statement]) -> None:
    """Raise HashellError when a text that is to replace others is empty: whatever should have written it has failed."""
    if not statements:
        raise failed(
            "there is nothing in it: nothing was changed",
            "`configure delete` and `configure erase` delete",
            reason="empty-configuration",
        )
