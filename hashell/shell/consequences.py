"""What the cluster would do if the working copy were committed now."""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.client.diagnostics import Warned
from hashell.model.diagnostics import HashellError
from hashell.shell.lease import ring_lease, silent_now
from hashell.shell.session import Session

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.status.simulation.plans import Plan


def show_plan(session: Session) -> None:
    """Show the plan, where there is one. Raises HashellError when the commit would fail on what the cluster is now."""
    plan = _plan(session, session.workspace.outcome())
    if plan is not None:
        tell_plan(session, plan)


def show_disruption(session: Session, cib: _Element) -> None:
    """Print the plan for a CIB if it interrupts a resource or fences a node."""
    plan = _plan(session, cib)
    if plan is not None and (plan.disturbed or plan.fencing):
        session.out("\n".join(plan.lines()))


def disturbs(session: Session, *, replace: bool = False) -> bool:
    """Whether a commit would stop, move or restart something that runs; then its plan is shown, unless it just was.

    Raises HashellError when the commit would fail on what the cluster is now.
    """
    plan = _plan(session, session.workspace.outcome(replace=replace))
    if plan is None or not (plan.disturbed or plan.fencing) or session.workspace.knows(plan):
        return False
    tell_plan(session, plan, replace=replace)
    return True


def tell_plan(session: Session, plan: Plan, *, replace: bool = False) -> None:
    """The plan, and what changes for the time when a node is lost."""
    for line in plan.lines():
        session.out(line)
    workspace = session.workspace
    tell_doubled(session, workspace.present(), workspace.outcome(replace=replace))
    if plan.stopped and not session.terminal:  # on one it is a question
        from hashell.status.simulation.leaving import disconnected

        if harm := disconnected(workspace.present(), workspace.outcome(replace=replace)):
            session.tell(Warned(message=harm))
    lease = ring_lease(session)
    if lease is not None:
        from hashell.status.takeover import changed_takeovers

        for line in changed_takeovers(workspace.present(), workspace.outcome(replace=replace), lease):
            session.out(f"  {line}")


def tell_doubled(session: Session, before: _Element, after: _Element) -> bool:
    """Warn of services that would run twice, as their remote node becomes another machine. Whether there are any."""
    from hashell.status.newmachines import new_machines, warning

    found = list(new_machines(before, after))
    theirs = [each for each in found if not session.run(session.cluster().is_ours(each[1]))]
    for node, host in theirs:
        message, hint = warning(node, host)
        session.tell(Warned(message=message, hint=hint))
    return bool(theirs)


def _plan(session: Session, cib: _Element) -> Plan | None:
    """None for a CIB without state, and for one that the policy engine refuses: that is told, and holds nobody up."""
    if cib.find("status/node_state") is None:
        return None
    from hashell.status.simulation.forgiven import plan_in_the_end

    try:
        return plan_in_the_end(cib, silent_now(session, cib))
    except HashellError as error:
        session.tell(*error.diagnostics)
        return None
