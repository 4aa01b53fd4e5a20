"""The handler of `cluster migrate`, which switches nodes between Pacemaker and hashell."""

from __future__ import annotations

from collections.abc import Sequence

from hashell.client.diagnostics import failed
from hashell.client.host import Host
from hashell.deploy.rolling_upgrade import preflight, resume_state
from hashell.deploy.rolling_upgrade.resume_state import RollingJob
from hashell.deploy.rolling_upgrade.stack_control import STACKS
from hashell.deploy.rolling_upgrade.switch_stack import SwitchStack
from hashell.lightclass import replace
from hashell.model.cib.feature_set import pinned_feature_set
from hashell.model.diagnostics import HashellError
from hashell.model.exit_codes import ExitCode
from hashell.operations.rolling_job import Job, abort_job, check_names, member_hosts, run_job
from hashell.settings import NodeSettings
from hashell.shell.command_options import Arguments
from hashell.shell.commands.cluster.rolling_dialog import Dialog, check_job
from hashell.shell.diagnostics import usage_error
from hashell.shell.session import Session

_USAGE = "migrate [-y] [--check] [--maintenance] --to hashell|pacemaker [NODE…]; or: migrate --finish|--abort"
_CHECK, _MAINTENANCE, _FINISH, _ABORT = "--check", "--maintenance", "--finish", "--abort"


def migrate(session: Session, words: Arguments) -> ExitCode:
    _check_arguments(words)
    begun, hosts = resume_state.read(NodeSettings()), member_hosts(session)
    if words.has(_FINISH):
        return _finish(session, begun)
    if words.has(_ABORT):
        _check_is_migration(begun)
        work = SwitchStack(STACKS[begun.work]) if begun is not None else None
        return abort_job(session, hosts, begun, work, Dialog(session))
    check_names(words, hosts)
    ordered = _build_request(words, begun, hosts)
    after = STACKS[ordered.work]
    job = Job(
        ordered,
        SwitchStack(after),
        lambda cib, conf, machines: preflight.check_stack_switch(cib, conf, machines, after),
        lambda cib: preflight.required_files(cib, after),
    )
    if words.has(_CHECK):
        return check_job(session, hosts, job)
    return run_job(session, hosts, job, Dialog(session), begun=begun is not None)


def _check_is_migration(begun: RollingJob | None) -> None:
    if begun is not None and begun.work not in STACKS:
        raise failed("an interrupted upgrade must be finished first", begun.choices, reason="operation-unfinished")


def _finish(session: Session, begun: RollingJob | None) -> ExitCode:
    """Finalize a migration by letting the cluster use the newest CRM feature set that its nodes support.

    Until then the feature set is pinned, so that nodes can return to an older Pacemaker.
    """
    if begun is not None:
        raise failed(
            "cannot finish the migration: some nodes have not been migrated yet",
            begun.words,
            reason="operation-unfinished",
        )
    held = pinned_feature_set(session.cib().root)
    if not held:
        session.note("the cluster already uses the newest feature set that its nodes support")
        return ExitCode.OK
    session.confirm(
        f"Once the migration is finished, no node can return to the older Pacemaker (feature set {held}). Continue"
    )
    session.run(session.cluster().release_feature_set())
    session.note("the cluster now uses the newest feature set that its nodes support")
    return ExitCode.OK


def _check_arguments(words: Arguments) -> None:
    """Raise HashellError if the arguments of `cluster migrate` are invalid."""
    to = words.get("--to")
    if words.has(_ABORT) and (to or words or any(map(words.has, (_CHECK, _MAINTENANCE, _FINISH)))):
        raise _usage_error("--abort takes no other arguments")
    if words.has("--to") and to not in STACKS:
        raise _usage_error(f"invalid --to value '{to}': expected {' or '.join(STACKS)}")
    if not to and (stack := next((name for name in words if name in STACKS), "")):
        raise _usage_error(f"'{stack}' would be read as a node name; use --to {stack}")


def _usage_error(problem: str) -> HashellError:
    return usage_error("cluster", _USAGE, problem)


def _build_request(words: Arguments, begun: RollingJob | None, hosts: Sequence[Host]) -> RollingJob:
    """Return the migration job to run, either a new one or the continuation of an interrupted one.

    `begun` is the interrupted job, if any. Its direction is reversed if `--to` names the other cluster stack. Raises
    HashellError.
    """
    _check_is_migration(begun)
    known = [host.name for host in hosts]
    to = words.get("--to") or (begun.work if begun is not None else "")
    if not to:
        raise _usage_error("missing target stack: use --to hashell or --to pacemaker")
    if begun is None:
        return RollingJob(to, list(words) or known, standby=not words.has(_MAINTENANCE))
    names = list(words) or (list(begun.nodes) if to == begun.work else known)
    if begun.turn in known and begun.turn not in names:
        raise failed(
            f"the migration of {begun.turn} was interrupted and must be finished first",
            f"repeat the command with {begun.turn} in the list of nodes to migrate",
            reason="operation-unfinished",
        )
    return replace(begun, work=to, nodes=names, standby=begun.standby and not words.has(_MAINTENANCE))
