"""The handler of `cluster unblock`."""

from __future__ import annotations

from hashell.client.diagnostics import Warned
from hashell.grammar.editable_cib import Cib
from hashell.model.exit_codes import ExitCode
from hashell.model.quorum.start_alone import Verdict
from hashell.model.replica_list import read_primaries
from hashell.operations.goals import Goal, State
from hashell.operations.unblock import may_peer_start_alone, plan_unblock, read_start_alone
from hashell.operations.unblock import unblock as carry_out
from hashell.operations.wait import take_baseline, wait_for_transition
from hashell.shell.command_options import Arguments
from hashell.shell.session import Session


def unblock(session: Session, words: Arguments) -> ExitCode:
    """Give this partition quorum although it is waiting for absent nodes, or lacks their votes.

    The absent nodes are fenced or, with --confirm-down, declared to be powered off. The command then waits until the
    resources have started. A fence device that does not start is only a warning: it often loses power with its node.
    """
    if words.has("--check"):
        return _check(session)
    plan = session.run(plan_unblock(session.cluster(), is_confirmed=words.has("--confirm-down")))
    if plan is None:
        session.note("this partition has quorum; nothing to do")
        return ExitCode.OK
    if plan.nodes:
        either, all_of = " or ".join(plan.nodes), " and ".join(plan.nodes)
        _warn_of_newer_data(session, either)
        subject = "Is it" if len(plan.nodes) == 1 else "Are they all"
        confirm = f"If {either} is still running, resources will run twice. {subject} powered off"
        session.confirm(confirm if plan.is_confirmed else f"Fence {all_of} and start the resources here")
    baseline = take_baseline(session)
    session.run(carry_out(session.cluster(), plan, session.note))
    session.connection.count_change()
    temporary = "; the override is temporary, and wait_for_all applies again at the next cluster start"
    if plan.votes:
        temporary = "; the override ends as the nodes rejoin, or when the cluster restarts. Start them one at a time"
    session.note("this partition has quorum now" + (temporary if plan.abstention is None else ""))
    goals = [Goal(view.id, State.CONFIGURED) for view in session.board().resources if not view.depth]
    return wait_for_transition(session, baseline, goals=goals, optional=_list_fencing_resources(session.cib()))


def _check(session: Session) -> ExitCode:
    """Print whether this node ran last and would start alone. Return OK only if it would, or has quorum already."""
    plan = session.run(plan_unblock(session.cluster(), is_confirmed=True))
    view = session.run(read_start_alone(session.cluster()))
    if plan is None:
        session.out("this partition has quorum" + (f"; {view.describe()}" if view else ""))
        return ExitCode.OK
    if not plan.nodes:
        session.out("this partition will not start alone, but lacks only a voter or a quorum device, which has no data")
        return ExitCode.ERROR
    if plan.abstention is not None and plan.abstention.required_term is not None:
        names = " ".join(plan.nodes)
        cause = f"the voter requires a newer CIB than this node has stored, and {names} may hold newer data"
        session.out(f"this partition will not start alone, because {cause}")
        # Naming this node would mislead, because it cannot know of a later failover.
        for resource, node in read_primaries(session.cib().root).items():
            if node in plan.nodes:
                session.out(f"the last known primary of {resource} ran on {node}")
        return ExitCode.ERROR
    if view is None:
        session.out(f"this partition will not start alone, and {' '.join(plan.nodes)} may hold newer data")
        return ExitCode.ERROR
    session.out(view.describe())
    return ExitCode.OK if view.may_start else ExitCode.ERROR


def _warn_of_newer_data(session: Session, names: str) -> None:
    """Report what is known about whether the missing nodes ran after this one, and what follows from that."""
    view = session.run(read_start_alone(session.cluster()))
    if view is not None and view.state.record.ran_last:
        session.note(view.describe_history())
    if view is None or not view.state.record.is_binding or view.verdict is Verdict.OLDER_CIB:
        message = (
            f"{names} may hold newer data and a newer configuration: if it ran alone after this node went down, "
            "starting here can lose those changes"
        )
        hint = "before you continue, check that DRBD and replicated databases are up to date on this node"
        session.tell(Warned(message=message, hint=hint))
    if may_peer_start_alone(view):
        message = (
            f"{names} may have recorded that it ran last: if it boots and cannot reach this node, "
            "it will fence this node and start with its own data"
        )
        session.tell(Warned(message=message, hint=f"keep {names} powered off until the cluster network works"))


def _list_fencing_resources(cib: Cib) -> list[str]:
    """Return the ids of the fence devices, and of the groups and clones that contain nothing else."""
    return [
        resource.get("id", "")
        for resource in cib.section("resources").iter("primitive", "group", "clone")
        if all(cib.query.is_fence_device(each) for each in resource.iter("primitive"))
    ]
