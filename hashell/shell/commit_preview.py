"""Preview of the actions that committing the working copy would cause."""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.authoring.record_keeping import check_adoptions
from hashell.client.diagnostics import Warned
from hashell.model.cib.hidden_parts import Hidden, read_hidden
from hashell.model.diagnostics import HashellError
from hashell.operations.commit import list_risks, warn_of_unfit_hosts
from hashell.operations.shadows import with_live_status
from hashell.shell.lease_state import read_expired_node_ids, read_lease_state
from hashell.shell.session import Session

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.prediction.plan import Plan


def show_plan(session: Session) -> None:
    """Print the actions that a commit would cause. Raises HashellError if it conflicts with the current CIB."""
    plan = _compute_plan(session, with_live_status(session, session.workspace.outcome()))
    if plan is not None:
        print_plan(session, plan)


def show_disruption(session: Session, before: _Element, after: _Element) -> bool:
    """Print the actions that a proposed CIB would cause if they interrupt a resource or fence a node.

    Returns whether anything was printed.
    """
    plan = _compute_plan(session, after)
    if plan is None or not (plan.disturbed or plan.fencing):
        return False
    _print_effects(session, plan, before, after)
    return True


def preview_if_disruptive(session: Session, *, replace: bool = False) -> bool:
    """Print the actions that a commit would cause if they interrupt a resource or fence a node.

    Returns whether anything was printed. Nothing is printed if the user has just seen the same actions. Raises
    HashellError if the commit conflicts with the current CIB or, in an interactive shell, is certain to be refused.
    """
    plan = _compute_plan(session, session.workspace.outcome(replace=replace))
    if plan is None or not (plan.disturbed or plan.fencing) or session.workspace.knows(plan):
        return False
    if session.interactive:
        session.workspace.require_committable()
    print_plan(session, plan, replace=replace)
    if session.interactive:  # the user is about to be asked
        warn_of_unfit_hosts(session, session.workspace.present(), session.workspace.outcome(replace=replace))
    return True


def print_plan(session: Session, plan: Plan, *, replace: bool = False) -> None:
    """Print the actions that a commit would cause, and how it would change failover behaviour."""
    before, after = session.workspace.present(), session.workspace.outcome(replace=replace)
    _print_effects(session, plan, before, after)
    if plan.stopped and not session.checks_risks:  # the commit to a running cluster announces this itself
        from hashell.prediction.outages import describe_disconnect_risk

        if harm := describe_disconnect_risk(before, after):
            session.warn_once(Warned(message=harm))


def warn_of_risks(session: Session, *, replace: bool = False) -> None:
    """Print the risks that committing the working copy would announce, for a command that only shows the plan."""
    space = session.workspace
    before, after = space.present(), space.outcome(replace=replace)
    risks = [*session.find_quorum_risks(), *list_risks(session, before, after)]
    session.warn_once(*check_adoptions(before, after), *(risk.as_diagnostic() for risk in risks))
    if names := ",".join(sorted({str(risk.hazard) for risk in session.list_unaccepted(risks)})):
        session.note(f"in a script, the commit would be refused without --accept-risk {names}")
    warn_of_unfit_hosts(session, before, after)


def _print_effects(session: Session, plan: Plan, before: _Element, after: _Element) -> None:
    session.print_lines(plan.lines())
    _note_held_fencing(session, plan)
    lease = read_lease_state(session)
    if lease is not None:
        from hashell.status.failover_summary import changed_takeovers

        for line in changed_takeovers(before, after, lease):
            session.out(f"  {line}")


def _note_held_fencing(session: Session, plan: Plan) -> None:
    """Point out each fencing in a plan that the DC is already holding, which the scheduler does not know."""
    if not plan.fencing or session.is_file:
        return
    from hashell.client.dc_waits import read_waits
    from hashell.status.dc_waits import find_postponed_fencing

    held = find_postponed_fencing(session.run(read_waits(session.cluster().source)))
    for node in sorted(held.keys() & plan.fencing.keys()):
        session.note(
            f"{node} was lost before this change, and the DC is holding its fencing; that fencing and the recovery "
            f"of its resources happen only if {node} does not return in time (`status` shows the deadline)"
        )


def _compute_plan(session: Session, cib: _Element) -> Plan | None:
    """Return the scheduler's plan for a CIB, or None if the CIB has no status, is incomplete or is rejected.

    A rejection is printed but does not block the commit.
    """
    if cib.find("status/node_state") is None or read_hidden(cib) >= Hidden.SETTINGS:
        return None
    from hashell.prediction.cleanup import plan_after_cleanup

    try:
        return plan_after_cleanup(cib, read_expired_node_ids(session, cib))
    except HashellError as error:
        session.tell(*error.diagnostics)
        return None
