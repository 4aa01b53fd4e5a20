"""`cluster remove`: permanently remove nodes from a cluster."""

from __future__ import annotations

import shlex
import time
from collections.abc import Sequence
from contextlib import ExitStack
from functools import partial

from hashell.client.diagnostics import failed
from hashell.client.host import Host, last_line, local_or_first
from hashell.client.undo.history_file import FORGET
from hashell.deploy.backups import BUNDLE_PATH, archive_cib_directory
from hashell.deploy.corosync import conf_updates
from hashell.deploy.corosync.conf_validation import hosts_in_conf, validate_conf
from hashell.deploy.corosync.removed_nodes import detect_removal
from hashell.deploy.corosync.stale_start import add_option, list_trusting_replicas, report_setting, require_reloadable
from hashell.deploy.corosync.token_timeout import plan_short_token_warning
from hashell.deploy.host_setup.system import NODE_SECONDS, RELEASE_UNITS, UNIT, run_hashell_on
from hashell.deploy.join_records import require_current_records
from hashell.deploy.local_cluster import LocalCluster
from hashell.deploy.nodelist_lock import lock_node_list
from hashell.deploy.peer_cib import PeerCib, fetch_peer_cib
from hashell.deploy.progress_events import ProgressCallback, note, warn
from hashell.deploy.sbd import host_operations as sbdmachine
from hashell.deploy.sbd import rollout
from hashell.deploy.sbd.host_operations import sbd_delay
from hashell.deploy.setup_plan import Plan, Step, execute_plan
from hashell.grammar.edit.nodes import node_attribute
from hashell.grammar.editable_cib import Cib
from hashell.lightclass import replace
from hashell.model.diagnostics import HashellError
from hashell.model.exit_codes import ExitCode
from hashell.model.hazards import Hazard
from hashell.model.values.scalars import is_true
from hashell.stack.corosyncconf.editor import CorosyncEditor
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText

# Prints "yes" if hashell is uninstalled and no cluster daemon is running. Only pgrep's exit code 1 means no match.
_CHECK_UNINSTALLED = (
    "PATH=$PATH:/usr/local/bin; command -v hashell >/dev/null || "
    "{ pgrep '^(hashelld|corosync|pacemaker)' >/dev/null; [ $? != 1 ] || echo yes; }"
)
_FORGET_SECONDS = 120.0
_POLL_SECONDS = 0.5


def check(gone: Sequence[Host], hosts: Sequence[Host], *, force: bool) -> None:
    """Raise HashellError if `cluster remove`, run on this host, may not remove the given nodes."""
    if gone[0].settings.embedded:
        raise failed(
            "cannot remove nodes from an embedded cluster",
            f"to stop a node: cluster stop {gone[0].name}; to change the number of nodes: cluster destroy, "
            "then cluster start --embedded N",
            reason="unsupported-on-embedded",
        )
    if (len(gone) == len(hosts) or any(host.local for host in gone)) and not force:
        raise failed(
            "the nodes to remove include the local node",
            "run this command on a node that stays in the cluster, or use -F",
            reason="local-node-named",
        )
    # A removed host has a stale corosync.conf, which would overwrite that of the other nodes.
    if not all(host.local for host in gone) and (removed := detect_removal(hosts)) is not None:
        raise failed(removed.text(), removed.remedy(), reason="not-in-cluster")


def remove(
    progress: ProgressCallback, running: LocalCluster, hosts: Sequence[Host], names: Sequence[str], *, force: bool
) -> None:
    """Permanently remove the named nodes from the cluster. Raises HashellError.

    `force` also removes unreachable nodes, and skips the check that quorum lasts.
    """
    with ExitStack() as locks:
        for host in hosts:  # the lock is on the first listed host, which changes as nodes are removed
            locks.enter_context(lock_node_list(progress, [host]))
            if host.name not in names:
                break
        gone = [host for host in hosts if host.name in names]
        # Other nodes may have joined while we waited for the lock.
        left = [host for host in hosts_in_conf(local_or_first(hosts).conf(), hosts) if host.name not in names]
        absent = _find_absent_hosts(progress, running, gone, left, force=force)
        if not force:
            _check_votes([host for host in gone if host not in absent], left)
        execute_plan(plan(running, gone, left, absent), progress)


def _find_absent_hosts(
    progress: ProgressCallback, running: LocalCluster, gone: Sequence[Host], left: Sequence[Host], *, force: bool
) -> list[Host]:
    """Return the hosts being removed that are unreachable or have joined another cluster.

    Raises HashellError for an unreachable host, unless `force` is set and its node is known to be down.
    """
    for host in left:
        host.run("true")
    absent = []
    for host in gone:
        try:
            if host.run(_CHECK_UNINSTALLED).stdout.strip() == b"yes":
                raise failed(f"hashell is no longer installed on {host.name}", reason="not-installed")
        except HashellError as error:
            _check_node_down(running, left, host.name, error.diagnostics[0].text())
            if not force:
                raise failed(
                    error.diagnostics[0].text(),
                    "retry when hashell is reachable there; -F removes the node without stopping it or deleting its "
                    "files",
                    reason="host-unreachable",
                ) from None
            warn(
                progress,
                f"{error.diagnostics[0].text()}: its cluster files were not deleted",
                "delete /etc/corosync/corosync.conf on that host, so that it cannot start as a cluster node",
            )
            absent.append(host)
    return [host for host in gone if host in absent or _has_left(progress, running, host, left)]


def _check_votes(gone: Sequence[Host], left: Sequence[Host]) -> None:
    """Raise HashellError if the removal would cost quorum because some remaining nodes are stopped."""
    stopped = [host.name for host in left if not _is_running_on(host)]
    if not stopped:
        return
    voting, leaving = len(left) - len(stopped), sum(map(_is_running_on, gone))
    has_quorum = 2 * (voting + leaving) > len(left) + len(gone)
    # The votes are scarcest when the last node has stopped, and is still listed.
    if has_quorum and leaving and 0 < 2 * voting <= len(left) + 1:
        raise failed(
            "during the removal, the cluster would lose quorum and stop all resources, "
            f"because {' '.join(stopped)} is stopped",
            f"first: cluster start {' '.join(stopped)}; or use -F to remove anyway",
            reason="quorum-at-risk",
        )


def _is_running_on(host: Host) -> bool:
    """Return whether the cluster is running on `host`. A host without hashell is assumed to run Pacemaker."""
    try:
        return run_hashell_on(host, "cluster status >/dev/null").returncode == 0
    except HashellError:
        return True


def _has_left(progress: ProgressCallback, running: LocalCluster, host: Host, left: Sequence[Host]) -> bool:
    """Return whether `host` has moved to another cluster, and so must not be stopped. Raises HashellError."""
    own = conf_updates.read_cluster_conf(host) if left and not host.local else None
    if own is None or {*own.names()} & {each.listed_name for each in left}:
        return False
    elsewhere_now = f"{host.name} now belongs to cluster {own.cluster} (nodes: {' '.join(own.names())})"
    _check_node_down(running, left, host.name, elsewhere_now)
    note(progress, f"{elsewhere_now}: that host's services and files are left untouched")
    return True


def _check_node_down(running: LocalCluster, left: Sequence[Host], name: str, trouble: str) -> None:
    """Raise HashellError unless the cluster knows that node `name`, which cannot be stopped from here, is down.

    A deleted node is not fenced, so its resources would start elsewhere even if they are still active on it.
    """
    try:
        state = running.node_state(name)
    except HashellError:
        # This node is stopped or a voter, but the cluster may be running on the others.
        for host in left:
            if not host.local and run_hashell_on(host, "node show >/dev/null").returncode == 0:
                raise failed(
                    f"cannot determine from this host whether resources are still running on {name}: {trouble}",
                    f"run the removal on {host.name}",
                    reason="node-unclean",
                ) from None
        return
    if state == "UNCLEAN":
        raise failed(
            f"{name} is lost and was not fenced: its resources may still run there, "
            "and would be started elsewhere if the node were removed",
            f"power the node off, then: node clearstate {name}",
            reason="node-unclean",
        )
    if state not in ("offline", "unknown"):
        raise failed(
            f"the cluster still runs on {name}, and cannot be stopped from here: {trouble}",
            "run `cluster stop` on that node, or power the node off; then repeat the removal with -F",
            reason="node-active",
        )


def _check_same_cluster(host: Host, left: CorosyncText) -> None:
    """Raise HashellError if `host` now belongs to another cluster."""
    own = conf_updates.read_cluster_conf(host)
    if own is not None and own.cluster != left.cluster:
        raise failed(
            f"{host.name} now belongs to cluster {own.cluster}",
            f"delete it from this cluster's CIB: node delete {host.name}",
            reason="different-cluster",
        )


def plan(running: LocalCluster, gone: Sequence[Host], left: Sequence[Host], absent: Sequence[Host] = ()) -> Plan:
    """Return the steps that remove nodes: take them out of the node list in turns, then delete their files.

    A failure rolls back only the current turn, because the former node list could cost quorum. The nodes stay in the
    CIB until the end, so that the same command can resume. No command is run on the hosts listed in `absent`. Raises
    HashellError.
    """
    there = [host for host in gone if host not in absent]
    endings = [Step(f"delete the files of the cluster on {h.name}", partial(_delete_files, h)) for h in there]
    voters = CorosyncText(local_or_first(left).conf()).voters() if left else []
    # The host that coordinates the removal needs the CIB, which voters do not have.
    servers = [host for host in left if host.name not in voters]
    witness = fetch_peer_cib(servers)
    if witness is not None:  # fewer expected votes could give it quorum
        require_current_records(witness.host, witness.cib)
    manager = witness.host if witness is not None else local_or_first(servers or left) if left else None
    checks = [Step("", partial(_check_resources_can_move, running, gone, servers, witness))] if servers else []
    active = [host for host in there if _is_running_on(host)]
    if manager is None:
        turns = [Plan([], [_stop_step(host, is_running=host in active) for host in there])]
    else:
        active.sort(key=lambda host: (host.local, host.name in voters))
        drained = _list_without_standby(witness, active)
        replicas = [] if witness is None else list_trusting_replicas(witness.cib)
        turns = _plan_turns(manager, gone, left, there=there, active=active, drained=drained, replicas=replicas)
        before = manager.conf()
        running.confirm_conf(_remove_from_conf(before, gone), before)
        if add_option(before, CorosyncEditor(_remove_from_conf(before, gone)), replicas):
            require_reloadable(left)
            endings.append(Step("turn on wait_for_all", partial(report_setting, replicas)))
        endings += plan_short_token_warning(before, _remove_from_conf(before, gone))
    for host in gone:
        # Voters have no node entry in the CIB.
        forget = partial(_delete_node, None if host.name in voters else manager, host.name)
        endings.append(Step(f"delete node {host.name} from the cluster", forget))
    if manager is not None:
        endings += [Step("", partial(_warn_about_ssh_key, manager, host.name)) for host in gone]
    endings += [Step("", partial(_warn_about_leftovers, host, [each.name for each in left])) for host in there]
    if manager is not None and manager.local:
        endings.append(Step("", lambda _: rollout.adjust_to_node_count(running, left, [host.name for host in there])))
    *earlier, last = turns
    preparations = [*checks, *(Step(turn.title, partial(execute_plan, turn)) for turn in earlier)]
    title = f"remove {', '.join(host.name for host in gone)} from the cluster:"
    return replace(last, title=title, preparations=preparations, endings=endings)


def _plan_turns(
    manager: Host,
    gone: Sequence[Host],
    left: Sequence[Host],
    *,
    there: Sequence[Host],
    active: Sequence[Host],
    drained: Sequence[Host],
    replicas: Sequence[str],
) -> list[Plan]:
    """Return the plans that shorten the node list: one for all stopped nodes, then one for each `active` node.

    In this order, at most one vote is missing at a time. The `drained` nodes go into standby before the first of them
    stops, so that no resource moves twice. Commands run only on those leaving hosts that are `there`. The last
    plan sets wait_for_all, if the remaining votes make the `replicas` need it.
    """
    conf = manager.conf()
    listed = CorosyncText(conf)
    for host in there:
        if host.listed_name not in listed.names():  # resuming an interrupted removal
            _check_same_cluster(host, listed)
    members = [host for host in active if host.listed_name in listed.names()]
    stopped = [host for host in gone if host not in members]
    reload = partial(conf_updates.reload, manager)
    turns: list[Plan] = []
    for leaving in filter(None, [stopped, *([host] for host in members)]):
        names = [host.name for host in members if host in drained]
        steps = [_standby_step(manager, names)] if names and leaving is not stopped else []
        members = [host for host in members if host not in leaving]
        staying = [*left, *members]
        text = CorosyncEditor(_remove_from_conf(conf, leaving))
        add_option(str(listed), text, () if members else replicas)
        conf = str(text)
        steps += [
            *(_stop_step(host, is_running=host in active) for host in leaving if host in there),
            conf_updates.write_step(conf, manager, staying, [host.listed_name for host in gone]),
            Step(f"reload it on {manager.name}", lambda _: reload(), reload),
        ]
        title = f"take {', '.join(host.name for host in leaving)} out of the node list"
        outcome = "only some of the nodes have left the node list; repeat the command to finish" if turns else ""
        turns.append(Plan(staying, steps, title, rolled_back=outcome))
    return turns


def _remove_from_conf(conf: str, hosts: Sequence[Host]) -> str:
    """Return a corosync.conf without the given nodes. Raises HashellError if it would be invalid."""
    text = CorosyncEditor(conf)
    for host in hosts:
        if host.listed_name in text.names():
            text.remove_node(host.listed_name)
    return validate_conf(str(text), bundled=True)


def _list_without_standby(witness: PeerCib | None, hosts: Sequence[Host]) -> list[Host]:
    """Return the hosts that are nodes in the CIB, and not in permanent standby."""
    if witness is None:
        return []
    cib = Cib(witness.cib)
    known = [host for host in hosts if cib.find_node(host.name) is not None]
    return [host for host in known if not is_true(node_attribute(cib, host.name, "standby"))]


def _standby_step(manager: Host, names: Sequence[str]) -> Step:
    """Return the step that puts nodes in standby together. A failure only warns, because a stop moves resources too."""

    def switch(verb: str) -> None:
        result = run_hashell_on(manager, f"-F node {verb} {shlex.join(names)}")
        if result.returncode:
            message = f"`node {verb} {' '.join(names)}` failed on {manager.name}: {last_line(result.stderr)}"
            raise failed(message, reason="program-failed")

    def do(progress: ProgressCallback) -> None:
        try:
            switch("standby")
        except HashellError as error:
            warn(progress, f"{error.diagnostics[0].text()}; resources move when each node stops")

    return Step(f"move the resources off {', '.join(names)}", do, partial(switch, "online"))


def _check_resources_can_move(
    running: LocalCluster,
    gone: Sequence[Host],
    servers: Sequence[Host],
    witness: PeerCib | None,
    _tell: ProgressCallback,
) -> None:
    """Raise HashellError unless the cluster can take all resources off the nodes being removed (`gone`).

    `servers` are the remaining nodes that can run resources. `witness` holds the CIB from one of them, or is None if
    none responded, which is an error too.
    """
    if witness is None:
        raise failed(
            f"the cluster is not responding on any remaining node ({' '.join(host.name for host in servers)}): "
            "cannot move resources or delete a node",
            f"first: cluster start {servers[0].name}",
            reason="cluster-not-running",
        )
    for host in gone:
        running.check_leaves_nothing(witness.cib, host.name)
        running.review_deletion(witness.cib, host.name)


def _stop_step(host: Host, *, is_running: bool) -> Step:
    """Return the step that stops a node. Its rollback restarts the node if it was running."""

    def do(_tell: ProgressCallback) -> None:
        if run_hashell_on(host, "-y cluster stop || ! hashell cluster status >/dev/null").returncode:
            raise failed(
                f"{host.name}: cannot stop the cluster",
                f"check on that node: cluster status, {host.settings.log_dir}",
                reason="service-stop-failed",
            )

    return Step(f"stop the cluster on {host.name}", do, partial(_start_again, host) if is_running else None)


def _start_again(host: Host) -> None:
    """Restart a node that may still be stopping. Raises HashellError."""
    result = run_hashell_on(host, "-y cluster stop && hashell cluster start", NODE_SECONDS + sbd_delay())
    if result.returncode:
        raise failed(
            f"{host.name} was stopped and failed to restart: {last_line(result.stderr)}",
            "on that node: cluster start",
            reason="service-start-failed",
        )


def _delete_node(manager: Host | None, name: str, progress: ProgressCallback) -> None:
    """Delete a stopped node and its node-specific configuration from the CIB and the daemons' caches."""
    deadline = time.monotonic() + _FORGET_SECONDS
    command = f"-F node delete {shlex.quote(name)} --all"
    while manager is not None:
        result = run_hashell_on(manager, command)
        if result.returncode == ExitCode.REFUSED:  # the user has accepted the loss of its records, and it has left
            result = run_hashell_on(manager, f"{command} --accept-risk={Hazard.OUTDATED_REPLICA},{Hazard.NO_QUORUM}")
        if result.returncode == 0:
            _relay((result.stdout + result.stderr).decode("utf-8", "replace").splitlines(), progress)
            break
        unknown = f"node show >/dev/null && ! hashell node show {shlex.quote(name)} >/dev/null"
        if run_hashell_on(manager, unknown).returncode == 0:
            break  # it never joined, or was already deleted
        if time.monotonic() > deadline:
            raise failed(
                f"node {name} is stopped but could not be deleted from the CIB: {last_line(result.stderr)}",
                f"to finish the removal: node delete {name}",
                reason="node-not-removed",
            )
        time.sleep(_POLL_SECONDS)
    note(progress, f"{name} was removed from the cluster")


def _relay(said: Sequence[str], progress: ProgressCallback) -> None:
    """Pass the notes and warnings printed by a `node delete` command to the progress callback."""
    for line in said:
        kind, _, text = line.partition(": ")
        if kind == "note" and not text.startswith("hanging"):
            note(progress, text)
        elif kind == "warning":
            warn(progress, text)


def _warn_about_ssh_key(manager: Host, name: str, progress: ProgressCallback) -> None:
    """Warn if the removed node's root ssh key is still authorized. It is kept because it may still be in use."""
    keys = _locate_keys(manager)
    if manager.run(f"grep -q {shlex.quote(f' root@{name}$')} {keys}").returncode == 0:
        forget = f"sed -i '/ root@{name}$/d' {keys}"
        warn(
            progress,
            f"root@{name} still has ssh access to the remaining nodes",
            f'to revoke the access: cluster run "{forget}"',
        )


def _warn_about_leftovers(host: Host, others: Sequence[str], progress: ProgressCallback) -> None:
    """Warn about old CIBs and authorized ssh keys left on a removed host, with commands that delete them.

    The CIBs are kept in case the wrong node was removed, but they may contain passwords. The warning about the keys
    comes last, because the user still needs ssh access to delete the CIBs.
    """
    state = host.settings.state_dir
    stays = " ".join(f"{state}/{name}" for name in ("cib-*", "pengine", "migration"))
    if host.run(f"ls -d {stays} 2>/dev/null | grep -q .").returncode == 0:
        message = f"{host.name} still has old configurations, which may contain passwords"
        warn(progress, message, _command_for_host(host, f"rm -rf {stays}"))
    root = f" root@({'|'.join(others)})$"
    keys = _locate_keys(host)
    if others and host.run(f"grep -qE {shlex.quote(root)} {keys}").returncode == 0:
        forget = f"sed -i -E '/{root}/d' {keys}"
        warn(
            progress,
            f"root on {' '.join(others)} still has ssh access to {host.name}, which has left the cluster",
            _command_for_host(host, forget),
        )


def _locate_keys(host: Host) -> str:
    """Return the shell word for the file that authorizes the other nodes' keys on a host."""
    home = f"~{host.login.user}" if host.login.needs_sudo else "/root"
    return f"{home}/.ssh/authorized_keys"


def _command_for_host(host: Host, command: str) -> str:
    if host.local:
        return command
    # Only root can expand a pattern in a private directory, and some login shells refuse one that matches nothing.
    return f'echo "{command}" | {host.login.format_command("sh")}'


def _delete_files(host: Host, _tell: ProgressCallback) -> None:
    settings = host.settings
    archive_cib_directory(host)
    if sbdmachine.read_config(host).enabled:
        sbdmachine.uninstall(host)
    files = " ".join(shlex.quote(str(path)) for path in (settings.corosync_conf, settings.authkey, BUNDLE_PATH))
    host.run(FORGET)  # it contains passwords
    result = host.run(f"{RELEASE_UNITS}; systemctl disable {UNIT} >/dev/null 2>&1; rm -f -- {files}")
    if result.returncode:
        raise failed(
            f"{host.name}: cannot delete the cluster's files: {last_line(result.stderr)}",
            f"delete by hand: {files}",
            reason="cannot-delete",
        )
