"""The offer to set wait_for_all, for a replicated resource in a cluster whose extra votes cannot protect it."""

from __future__ import annotations

from contextlib import suppress

from hashell.authoring.validation import downgrade_to_warning
from hashell.client.diagnostics import Warned
from hashell.client.host import all_hosts
from hashell.deploy.corosync import conf_updates
from hashell.deploy.corosync.stale_start import REMEDY, WAIT_FOR_ALL, check_exposure, list_trusting_replicas
from hashell.deploy.setup_plan import execute_plan
from hashell.lightclass import replace
from hashell.model.diagnostics import HashellError
from hashell.shell.commands.cluster.session_cluster import SessionCluster, exclusive
from hashell.shell.commands.corosync import list_members, own_host
from hashell.shell.session import Session
from hashell.stack.corosyncconf.editor import CorosyncEditor

_COST = "With wait_for_all, the cluster waits for all votes after a start or a loss of quorum"


def _ask(session: Session, action: str) -> bool:
    """Return whether the user accepts the offer. -y and -F do not, because the option can keep a cluster down."""
    return session.is_typed and not session.has_agreed and session.ask(f"{_COST}. {action}")


def offer_with_device(session: Session, conf: CorosyncEditor, *, yes: bool) -> None:
    """Offer to add the option to a corosync.conf that is about to get a quorum device, or warn of its absence."""
    resources = []
    with suppress(HashellError):  # the cluster may be stopped
        resources = list_trusting_replicas(session.cib().root)
    if (warning := check_exposure(conf, resources)) is None:
        return
    session.tell(replace(warning, hint=f"to prevent that, {REMEDY} after the restart; see `help Quorum`"))
    if not yes and _ask(session, "Set it together with the device"):
        conf.set(WAIT_FOR_ALL, "1")
        session.note("wait_for_all takes effect together with the device")


def offer_after_commit(session: Session) -> None:
    """Offer to set the option on all nodes of the running cluster. A failure is a warning, as the commit stands."""
    if not _ask(session, "Set it on all nodes and reload corosync.conf now"):
        return
    try:
        _set_everywhere(session)
    except HashellError as error:
        unfinished = Warned(message="wait_for_all is not in effect on all nodes", hint=f"fix the cause, then {REMEDY}")
        session.tell(*map(downgrade_to_warning, error.diagnostics), unfinished)


@exclusive
def _set_everywhere(session: Session) -> None:
    hosts, running = all_hosts(session.environ()), SessionCluster(session)
    plan = conf_updates.plan_live_change(
        session.tell, running, hosts, own_host(session), lambda conf: conf.set(WAIT_FOR_ALL, "1")
    )
    execute_plan(plan, session.tell)
    members = {host.name for host in list_members(session)}
    for host in hosts:
        if host.name not in members:
            session.note(f"{host.name} is not a member now, and applies wait_for_all at its next start")
        elif not host.settings.embedded and host.run("pgrep -x corosync").returncode == 0:
            message = f"{host.name} runs Corosync, which applies wait_for_all only at its next start"
            session.tell(Warned(message=message, hint=f"run `cluster restart {host.name}`"))
        else:
            session.note(f"wait_for_all is in effect on {host.name}")
