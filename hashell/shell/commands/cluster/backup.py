"""Handlers of `cluster backup` and `cluster restore`."""

from __future__ import annotations

from collections.abc import Sequence
from copy import deepcopy
from dataclasses import replace
from pathlib import Path

from lxml import etree

from hashell.authoring.record_keeping import check_adoptions, describe_lost_election, keep_records
from hashell.client.diagnostics import Warned, failed
from hashell.client.host import Host, all_hosts, local_or_first, map_hosts, this_host
from hashell.deploy import node_control
from hashell.deploy.archive import backup as archive
from hashell.deploy.archive import restore as plans
from hashell.deploy.archive.backup import Backup
from hashell.deploy.corosync import conf_updates
from hashell.deploy.host_setup import ssh_keys
from hashell.deploy.host_setup.system import enable_running
from hashell.deploy.join_records import describe_empty_list, unlist_blank_nodes
from hashell.deploy.nodelist_lock import lock_node_list
from hashell.deploy.setup_plan import execute_plan
from hashell.grammar.record_merge import without_elections
from hashell.grammar.selectors import changed_statements
from hashell.model.cib.document import empty_cib
from hashell.model.cib.revoked_tokens import read_revoked, write_revoked
from hashell.model.cib.version import COUNTERS, CibVersion
from hashell.model.diagnostics import HashellError
from hashell.model.election import list_recorded
from hashell.model.exit_codes import ExitCode
from hashell.model.replica_list import split_nodes
from hashell.model.rolling_markers import find_rolling_markers
from hashell.operations.commit import announce_risks, commit_workspace
from hashell.operations.configuration_risks import find_configuration_risks
from hashell.settings import NodeSettings
from hashell.shell.commands.cluster.session_cluster import SessionCluster, exclusive
from hashell.shell.commands.cluster.setup import require_real_host
from hashell.shell.commands.configure.load_command import apply_loaded, xml_statements
from hashell.shell.commit_preview import preview_if_disruptive
from hashell.shell.session import Session
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText


def backup(session: Session, words: list[str]) -> None:
    """Save the CIB and the files of all nodes in one archive."""
    require_real_host(session)
    path = Path(words[0]).absolute()
    if path.exists() and not path.is_file():
        raise failed(f"cannot write {path}: it is not a regular file", "name a file", reason="cannot-write")
    settings = all_hosts(session.environ())[0].settings
    _read_settled_cib(session)  # an upgrade holds the lock while its --run command may be taking a backup
    found = _collect(session)
    session.out(f"back up cluster {found.conf.cluster} to {path}:\n  the configuration")
    for node, files in found.files.items():
        session.out(f"  from {node}: {' '.join(str(file.path) for file in files)}")
    if path.exists():
        session.confirm(f"Overwrite {path}")
    archive.save(found, path, settings)
    session.note(f"{path} contains keys and passwords, so only root can read it; keep a copy outside the cluster")


@exclusive
def _collect(session: Session) -> Backup:
    session.end_line()  # the node may have restarted during the wait for the lock
    cib = _read_settled_cib(session)
    reached = [host for host in all_hosts(session.environ()) if _is_included(session, host)]
    conf_updates.compare_files(session.tell, reached)
    return archive.collect(reached, cib)


def _read_settled_cib(session: Session) -> etree._Element:
    """Return the live CIB. Raises HashellError while a rolling operation has its temporary settings in it."""
    cib = session.connection.read_cib()
    if markers := find_rolling_markers(cib):
        raise failed(
            "an upgrade or migration must be finished first", markers[0].command, reason="operation-unfinished"
        )
    return cib


def _is_included(session: Session, host: Host) -> bool:
    try:
        host.run("true")
    except HashellError as error:
        cause = error.diagnostics[0].text()
        if not session.options.force:
            remedies = [error.diagnostics[0].remedy(), "to leave that node out: hashell -F cluster backup FILE"]
            raise failed(cause, "; ".join(filter(None, remedies)), reason="host-unreachable") from None
        session.tell(Warned(message=f"{cause}; a restore will give it the files of this node"))
        return False
    return True


def restore(session: Session, words: list[str]) -> ExitCode:
    """Restore a backup onto the running cluster, or rebuild the cluster from it if no node is running."""
    here = this_host()
    found = archive.load(Path(words[0]), here.settings)
    require_real_host(session)
    is_running, is_unfinished = node_control.is_cluster_running(here.settings), plans.is_rebuild_unfinished(found, here)
    code = _rebuild(session, found, is_unfinished=is_unfinished) if is_unfinished or not is_running else ExitCode.OK
    # Nodes that an interrupted rebuild has started may have been changed since.
    return _restore_running(session, found) if is_running and not code else code


@exclusive
def _restore_running(session: Session, found: Backup) -> ExitCode:
    hosts = all_hosts(session.environ())
    own = local_or_first(hosts)
    plans.check_same_cluster(found, own.name, CorosyncText(own.conf()), force=session.options.force)
    if session.pending:
        raise failed("there are uncommitted changes", "commit or discard them first", reason="uncommitted-changes")
    revoked = read_revoked(_read_settled_cib(session))
    if session.run(session.cluster().lacks_quorum()):
        raise failed("this node has no quorum", "`cluster health` shows details", reason="no-quorum")
    plan = plans.plan_running(session.tell, found, hosts)
    session.drop_workspace()
    try:
        space = session.workspace
        space.is_restoring = True
        apply_loaded(session, xml_statements(etree.tostring(found.cib), "cib.xml"), "replace", in_order=True)
        with space.change():
            write_revoked(space.config.root, revoked)
        refused, known = space.findings()
        if refused:
            raise HashellError(*refused)
        changed = changed_statements(space.config, space.original)
        if not plan.steps and not space.pending:
            session.note("the cluster already matches the backup")
            return ExitCode.OK
        session.out("\n".join(plan.lines()))
        if space.pending:
            session.out(f"  replace the configuration{', which changes: ' * bool(changed)}{' '.join(changed)}")
            preview_if_disruptive(session)
            announce_risks(session, space.present(), space.outcome())
        session.confirm("Restore this backup")
        execute_plan(plan, session.tell)
        try:
            # The findings were made before the agents were restored, and the configuration has been in use.
            commit_workspace(session, space, force=True, last=True, known=known)
        except HashellError:
            session.tell(Warned(message="the files remain restored", hint="repeat the command for the configuration"))
            raise
    finally:
        session.drop_workspace()
    session.note("the backup was restored")
    return ExitCode.OK


def _rebuild(session: Session, found: Backup, *, is_unfinished: bool) -> ExitCode:
    settings = NodeSettings()
    hosts = plans.list_hosts(found, settings)
    voters = [host.name for host in hosts if host.listed_name in found.conf.voters()]
    plans.check_hosts(session.tell, found, [host for host in hosts if host.local], force=session.options.force)
    terminal = session.terminal and not session.options.decline
    hosts = [host if host.local else ssh_keys.reach(session.tell, host, terminal=terminal) for host in hosts]
    with lock_node_list(session.tell, hosts):
        plans.check_hosts(session.tell, found, hosts, force=session.options.force)
        stopped = [host for host, runs in zip(hosts, map_hosts(hosts, node_control.has_daemons)) if not runs]
        if len(stopped) < len(hosts) and not is_unfinished:
            raise failed(
                f"the cluster is running on {' '.join(host.name for host in hosts if host not in stopped)}",
                "restore the backup there; to bring this host back, use `cluster start` or `cluster replace`",
                reason="cluster-running",
            )
        found = _with_current_records(session, found, hosts)
        plan = plans.plan_rebuild(session.tell, found, hosts, stopped)
        session.out("\n".join([*plan.lines(), "  start all nodes, and with them the resources"]))
        session.confirm("Any former hosts of these nodes must be off. Restore this backup")
        execute_plan(plan, session.tell)
        session.end_line()
        try:
            node_control.control_nodes(session.tell, "start", hosts, last=voters)
        except HashellError:
            session.tell(Warned(message="the files remain restored", hint="repeat the command to start the rest"))
            raise
        for host in hosts:
            enable_running(session.tell, host)
        this_host().remove(plans.locate_rebuild_marker(settings))
    session.note("the backup was restored; check `cluster health`, and test fencing")
    return ExitCode.OK if local_or_first(hosts).name in voters else SessionCluster(session).settle()


def _with_current_records(session: Session, found: Backup, hosts: Sequence[Host]) -> Backup:
    """Return a backup with the data records of the hosts' newest CIB, because their disks may still have that data."""
    stored = plans.read_stored_cibs(hosts, found)
    current = max((cib for cib in stored if cib is not None), key=CibVersion.of, default=empty_cib())
    result = keep_records(current, found.cib)
    session.tell(*result.list_notes(), *check_adoptions(current, result.root))
    session.confirm_risks(find_configuration_risks(current, result.root))
    # The data may have been restored too, or a host that has lost its CIB may have run last.
    elected = list_recorded(result.root)
    known = [*elected, *(name for name in list_recorded(found.cib) if name not in elected)]
    session.tell(*(describe_lost_election(result.root if name in elected else found.cib, name) for name in known))
    cib = deepcopy(without_elections(result.root, elected))
    # After an interrupted restore, a host that still has an older CIB must not appear to have the newest records.
    if CibVersion.of(current) > CibVersion.of(cib):
        cib.attrib.update({name: current.get(name, "0") for name in COUNTERS})
    blank = [n for n, host in enumerate(hosts) if stored[n] is None and host.listed_name not in found.conf.voters()]
    changed = unlist_blank_nodes(cib, found.conf, blank)
    if changed or elected:
        cib.set("epoch", str(CibVersion.of(cib).epoch + 1))
    cause = f"{' '.join(hosts[number].name for number in blank)} may have run last, but has no CIB"
    session.tell(*(describe_empty_list(name, cause) for name, value in changed.items() if not split_nodes(value)))
    return replace(found, cib=cib)
