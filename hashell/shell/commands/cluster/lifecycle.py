"""Handlers that start, stop and report on the cluster services, on real hosts or in an embedded cluster."""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Coroutine
from contextlib import AbstractContextManager
from typing import TYPE_CHECKING, Any

from hashell.client.diagnostics import Warned, failed
from hashell.client.factory import connect
from hashell.client.host import Host, all_hosts, chosen_hosts, read_local_conf, read_local_node_name, this_host
from hashell.client.remote_node import own_remote_node
from hashell.client.sources import LiveSource, is_running
from hashell.client.storage_errors import describe_storage_problems
from hashell.client.voters import nodes_to_ask
from hashell.deploy import node_control
from hashell.deploy.peer_cib import fetch_peer_cib
from hashell.deploy.remote_nodes import connection_resource
from hashell.deploy.rolling_upgrade.stack_control import set_at_boot
from hashell.model.diagnostics import HashellError
from hashell.model.exit_codes import ExitCode
from hashell.model.fencing_lease_policy.unclean_nodes import is_member
from hashell.operations.wait import take_baseline, wait_for_startup, wait_for_transition
from hashell.settings import NodeSettings, embedded_dir
from hashell.shell.command_options import Arguments
from hashell.shell.commands import corosync
from hashell.shell.commands.cluster.outages import confirm_stop, confirm_voter_start, warn_of_stop_outage
from hashell.shell.commands.cluster.session_cluster import SessionCluster
from hashell.shell.diagnostics import usage_error
from hashell.shell.session import Session
from hashell.shell.voters import voters_by_id
from hashell.stack.supervisor.startup_checks import running_pid
from hashell.status.membership.diagnostics import translate_errors
from hashell.status.membership.queries import read_membership

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.stack.embedded.cluster import EmbeddedCluster

ALL = "--all"
_DEFAULT_NODES = 3
_POLL_SECONDS = 0.2
_SERVING_POLLS = 150


def open_embedded(session: Session, nodes: int | None = None, remotes: int | None = None) -> EmbeddedCluster | None:
    """Open the user's embedded cluster, whose nodes all run as processes on this host.

    `nodes` is the number of nodes to use if the cluster does not exist yet. Without `nodes`, return None in that case.
    """
    from hashell.stack.embedded.cluster import EmbeddedCluster, NoCluster

    try:
        return EmbeddedCluster(embedded_dir(session.environ()), nodes, remotes=remotes)
    except HashellError as error:
        said = error.diagnostics[0]
        if nodes is None and isinstance(said, NoCluster) and not said.reason:
            return None
        raise


def _find_running_embedded(session: Session) -> EmbeddedCluster | None:
    """Return the embedded cluster if any of its nodes is running, else None."""
    cluster = open_embedded(session)
    return cluster if cluster is not None and any(n.running for n in cluster.status()) else None


def _parse_count(text: str, usage: str, of: str) -> int:
    """Parse a count of nodes. Raises HashellError if it is not a number."""
    if not text.isdecimal():
        raise usage_error("cluster", usage, f"'{text}' is not a number of {of}")
    return int(text)


def _parse_node_arguments(session: Session, words: Arguments, command: str) -> tuple[int | None, list[str]]:
    """Parse `[--embedded [N]] [--all|NODE…]` into (embedded node count, node names or --all).

    The count is None without --embedded. It defaults to the size of the existing cluster, or 3. Raises HashellError.
    """
    names = [ALL] if words.has(ALL) else list(words)
    if not words.has("--embedded"):
        return None, names
    count = words.get("--embedded")
    if not count or count.startswith(("node", "remote")):  # the number was omitted, and a node's name may follow
        existing = open_embedded(session)
        return len(existing.names) if existing else _DEFAULT_NODES, [count, *names] if count else names
    return _parse_count(count, f"{command} [--embedded [N]] [--all|NODE…]", "nodes"), names


def start(session: Session, words: Arguments) -> ExitCode:
    usage = "start --embedded [N] --remotes N"
    remotes = _parse_count(words.get("--remotes"), usage, "remote nodes") if words.has("--remotes") else None
    count, names = _parse_node_arguments(session, words, "start")
    session.end_line()
    wanted = count is not None or remotes is not None or names or not _is_node()
    cluster = open_embedded(session, count, remotes) if wanted else None
    if cluster is None:
        _check_start(session, names)
        confirm_voter_start(session, names)
        session.end_line()
        return _control_hosts(session, "start", names)
    names = _explicit_names(names)
    baseline = take_baseline(session) if session.options.wait else None
    session.end_line()
    for name in names:
        _switch_nodes(session, cluster, cluster.start_node(name))
        session.note(f"{name} is started")
    if not names:
        if cluster.is_new:
            forget_changes(cluster.node_settings(cluster.names[0]))
        _switch_nodes(session, cluster, cluster.start())
        session.run(_wait_for_cibs(cluster))
        _report_started(session, cluster)
    return wait_for_transition(session, baseline or take_baseline(session)) if session.options.wait else ExitCode.OK


def _check_start(session: Session, names: list[str]) -> None:
    """Raise HashellError if an unfinished key rotation could keep the named nodes, or this one, from joining."""
    if _is_node() and not session.options.force:
        from hashell.deploy.corosync.key_rotation import list_marked, prepare_start

        starting = chosen_hosts(session.environ(), _explicit_names(names)) if names else [this_host()]
        if marked := list_marked(starting):
            prepare_start(session.tell, marked, all_hosts(session.environ()))


def _switch_nodes(session: Session, cluster: EmbeddedCluster, work: Coroutine[Any, Any, object]) -> None:
    """Run a coroutine that starts or stops embedded nodes.

    The command is reported as having changed the cluster only if the set of running nodes changed.
    """

    def list_running() -> list[str]:
        return [*filter(cluster.node_running, cluster.names), *filter(cluster.remotes.running, cluster.remotes.names)]

    before = list_running()
    try:
        session.run(work)
    finally:
        if list_running() != before:
            session.connection.count_change()


def forget_changes(node: NodeSettings) -> None:
    """Delete the rollback log of a cluster that no longer exists."""
    from hashell.client.undo.history_file import Record

    Record(LiveSource(node)).forget()


def _report_started(session: Session, cluster: EmbeddedCluster) -> None:
    from hashell.stack.embedded.plan import own_agents

    session.note(f"{len(cluster.names)} embedded nodes are running: {' '.join(cluster.names)}")
    if remotes := cluster.remotes.names:
        plan = cluster.plan
        statements = [connection_resource.statement(name, plan.address(name), str(plan.port)) for name in remotes]
        SessionCluster(session).configure("\n".join(statements))
        several = f"{len(remotes)} remote nodes are running: {remotes[0]} to {remotes[-1]}"
        session.note(several if len(remotes) > 1 else f"1 remote node is running: {remotes[0]}")
    typed = "" if session.interactive else "hashell "
    example = "" if _has_services(session) else f", or {typed}configure load update examples/web-cluster.crm"
    session.note(f"commands to try next: {typed}status, {typed}monitor{example}")
    session.note(f"to add the custom agent ocf:PROVIDER:NAME, install it as {own_agents(cluster.base)}/PROVIDER/NAME")


def _has_services(session: Session) -> bool:
    """Return whether the CIB has any resources other than fence devices and remote node connections.

    Loading an example configuration might overwrite such resources.
    """
    try:
        query = session.cib().query
    except HashellError:  # the nodes are still starting
        return False
    return any(not (agent.is_fencing or agent.is_remote) for agent in map(query.agent, query.primitives()))


def _is_node() -> bool:
    """Return whether this host is configured as a cluster node, meaning that it has a corosync.conf.

    If so, `cluster start` starts this node by default rather than an embedded cluster.
    """
    return NodeSettings().corosync_conf.exists()


def _explicit_names(names: list[str]) -> list[str]:
    """Return the node names given on the command line, or an empty list if --all is among them."""
    return [] if ALL in names else names


def refuse_on_remote_node(session: Session, command: str) -> None:
    """Raise HashellError if this host is a remote node, suggesting to run `command` on a cluster member."""
    if (own := session.run(own_remote_node(NodeSettings()))) is not None:
        raise own.refusal(command)


def _control_hosts(session: Session, verb: str, names: list[str], *, agreed: bool = True) -> ExitCode:
    """Start, stop or restart the cluster services on the named hosts, by default this one.

    `agreed` means that the user has already accepted any resulting resource outage. If it is false, each host checks
    for itself whether stopping it would cause an outage.
    """
    if verb == "start" and (own := session.run(own_remote_node(NodeSettings()))) is not None:
        session.note(f"this host is {own.words}; its daemon is running, so there is nothing to start")
        return ExitCode.OK
    refuse_on_remote_node(session, f"resource {verb} NODE")
    if names:
        hosts, voters = chosen_hosts(session.environ(), _explicit_names(names)), voters_by_id(session).values()
        if verb != "start" and len(hosts) > 1 and not session.options.force:
            _check_stoppable(session, verb, hosts)
        node_control.control_nodes(session.tell, verb, hosts, agreed=agreed, last=voters if verb == "start" else ())
    elif verb == "start":
        node_control.start(session.tell)
    else:
        node_control.stop(session.tell, is_restart=verb == "restart")
        if verb == "restart":
            node_control.start(session.tell)
    return ExitCode.OK


def _check_stoppable(session: Session, verb: str, hosts: list[Host]) -> None:
    """Raise HashellError if a running node cannot be stopped, and so would take over the resources of the others."""
    obstacles = node_control.find_stop_obstacles(hosts)
    if not obstacles:
        return
    members = _list_members(session, [host for host in hosts if host.name not in obstacles])
    if blocking := [obstacle for name, obstacle in obstacles.items() if name in members]:
        raise failed(
            f"cluster {verb}: no node was stopped, because not all running nodes can be stopped: {'; '.join(blocking)}",
            f"correct that, or run `cluster {verb}` on each node; with -F, the other nodes {verb} anyway",
            reason="failed-on-nodes",
        )


def _list_members(session: Session, reachable: list[Host]) -> list[str]:
    """Return the names of the members, as known to this node or else to the first running one of the given hosts."""
    with contextlib.suppress(HashellError):
        return [host.name for host in corosync.list_members(session)]
    peer = fetch_peer_cib(reachable)
    states = peer.cib.findall("status/node_state") if peer else []
    return [state.get("uname", "") for state in states if is_member(state)]


async def _wait_for_cibs(cluster: EmbeddedCluster) -> None:
    """Wait until every node's CIB is readable, so that the next command finds the cluster."""
    for name in cluster.names:
        for _ in range(_SERVING_POLLS):
            if is_running(cluster.node_settings(name)) or not cluster.node_running(name):
                break
            await asyncio.sleep(_POLL_SECONDS)


def _warn_before_stop(session: Session, names: list[str]) -> _Element | None:
    """Warn about nodes that have not stored the latest CIB, a shutdown that would hang, locked resources and resets.

    `names` lists the nodes to stop, and is empty for all nodes. A user who will not be asked is also warned of an
    outage.

    The check gives up after three seconds, so that a hung daemon cannot block the stop. Otherwise it returns the CIB.
    """
    from hashell.operations.risks import find_blocked_shutdown, find_shutdown_locks, find_start_alone_resets
    from hashell.status.membership.status_collector import read_ring

    async def warn() -> _Element:
        async with asyncio.timeout(3.0):
            async with connect(session.connection.place()) as cluster:
                reports = await cluster.storage_reports()
                session.tell(*describe_storage_problems(each for each in reports if each.has_write_problem))
                cib = await cluster.cib()
                session.tell(*find_blocked_shutdown(cib, names))
                session.tell(*find_start_alone_resets(cib, await read_membership(cluster.source), names))
                if names and session.has_agreed and isinstance(cluster.source, LiveSource):
                    warn_of_stop_outage(session, cib, await read_ring(cluster.source.settings), names)
                session.tell(*find_shutdown_locks(cib, names))
                return cib

    with contextlib.suppress(HashellError, TimeoutError), translate_errors():
        return session.run(warn())
    return None


def _confirm_stop(session: Session, cluster: EmbeddedCluster | None, names: list[str]) -> bool:
    """Ask the user to confirm any outage that stopping the nodes would cause. Raises HashellError if declined.

    Return True if the stop was confirmed or needs no confirmation, as when all nodes are stopped. Return False if this
    host cannot predict the outage.
    """
    names = _list_stopping_nodes(cluster, names)
    if (cib := _warn_before_stop(session, names)) is not None and names:
        from hashell.operations.node_loss import confirm_switchovers

        confirm_switchovers(session, cib, names)
    return not names or confirm_stop(session, names)


def _list_stopping_nodes(cluster: EmbeddedCluster | None, names: list[str]) -> list[str]:
    """Return the nodes that `cluster stop NAMES` stops, or [] for all nodes."""
    return [] if ALL in names or (cluster is not None and not names) else names or [read_local_node_name()]


def _show_shutdown(session: Session, cluster: EmbeddedCluster | None, names: list[str]) -> AbstractContextManager[None]:
    """Return a context in which a terminal shows what the shutdown of the nodes is waiting for."""
    if not session.shows_progress:
        return contextlib.nullcontext()
    from hashell.shell.wait_progress import report_shutdown

    settings = [NodeSettings()] if cluster is None else map(cluster.node_settings, cluster.names)
    return report_shutdown(session.tell, [LiveSource(each) for each in settings], _list_stopping_nodes(cluster, names))


def stop(session: Session, words: Arguments) -> ExitCode:
    _, names = _parse_node_arguments(session, words, "stop")
    cluster = open_embedded(session) if names else _find_running_embedded(session)
    agreed = _confirm_stop(session, cluster, names)
    with _show_shutdown(session, cluster, names):
        return _stop(session, cluster, names, agreed=agreed)


def _stop(session: Session, cluster: EmbeddedCluster | None, names: list[str], *, agreed: bool) -> ExitCode:
    session.end_line()
    if cluster is None:
        return _control_hosts(session, "stop", names, agreed=agreed)
    names = _explicit_names(names)
    for name in names:
        _switch_nodes(session, cluster, cluster.stop_node(name))
        session.note(f"{name} is stopped")
    if not names:
        session.note(f"stopping {' '.join(cluster.names)}; resources are stopped first")
        _switch_nodes(session, cluster, cluster.stop())
        session.note("the embedded cluster is stopped; its configuration is kept")
    return ExitCode.OK


def restart(session: Session, words: Arguments) -> ExitCode:
    cluster = _find_running_embedded(session)
    if cluster is None:
        _check_restart(session, words)
    count, names = _parse_node_arguments(session, words, "restart")
    is_specific = bool(names) or count is not None
    agreed = _confirm_stop(session, cluster, names)
    pid = running_pid(NodeSettings())
    try:
        with _show_shutdown(session, cluster, names):
            if cluster is None and (is_specific or _is_node()):
                session.end_line()
                return _control_hosts(session, "restart", names, agreed=agreed)
            _stop(session, cluster, names, agreed=agreed)
        if cluster is None:
            return start(session, Arguments())
        return start(session, words if is_specific else Arguments(options=[("--embedded", str(len(cluster.names)))]))
    except KeyboardInterrupt:
        session.tell(_describe_interrupted_restart(cluster, names, pid))
        raise


def _describe_interrupted_restart(cluster: EmbeddedCluster | None, names: list[str], pid: int) -> Warned:
    """Return the state in which Ctrl-C has left the nodes, and the remedy. `pid` is the local node's former process."""
    if cluster is None and not names:
        now = running_pid(NodeSettings())
        if not now:
            state, hint = "is stopped", "`cluster start` starts it"
        elif now == pid:
            state, hint = "continues to shut down, and will stay stopped", "`cluster restart` completes the restart"
        else:
            state, hint = "has stopped and is starting again", "check with `cluster status`"
        return Warned(message=f"the restart was interrupted: this node {state}", hint=hint)
    subject = " ".join(_explicit_names(names)) or "each node"
    hint = f"`cluster restart {' '.join(names) or '--embedded'}` completes the restart"
    if cluster is None and len(_explicit_names(names)) != 1:
        hint += f"; {node_control.STANDBY_HINT}"
    return Warned(message=f"the restart was interrupted: {subject} may be stopping, and may stay stopped", hint=hint)


def _check_restart(session: Session, words: Arguments) -> None:
    """Raise HashellError if a node's configuration files would prevent it from starting and rejoining."""
    from hashell.deploy.corosync.conf_updates import check_files

    names = _parse_node_arguments(session, words, "restart")[1]
    if names:
        hosts = chosen_hosts(session.environ(), _explicit_names(names))
    elif _is_node():
        hosts = [h for h in all_hosts(session.environ()) if h.local]
    else:
        return
    ring = [] if session.options.force else list(hosts)
    if ring:
        with contextlib.suppress(HashellError):  # this node may be stopped
            restarted = {host.name for host in hosts}
            ring += [host for host in corosync.list_members(session) if host.name not in restarted]
    check_files(session.tell, hosts, ring=ring)


def kill(session: Session, words: list[str]) -> None:
    """Simulate a power failure of an embedded node."""
    cluster = open_embedded(session)
    if cluster is None:
        raise failed(
            "`cluster kill` works only on embedded nodes, and no embedded cluster exists",
            "to power off a real node: node fence NODE",
            reason="embedded-cluster-required",
        )
    session.end_line()
    session.run(cluster.kill_node(words[0]))
    session.connection.count_change()
    session.note(f"simulated a power failure of {words[0]}; `status` shows the recovery")


def destroy(session: Session, words: list[str]) -> ExitCode:
    cluster = open_embedded(session)
    if cluster is None:
        leave = "to remove a real node, run on another node: hashell cluster remove NODE"
        hint = leave if _is_node() else "nothing to delete"
        raise failed("there is no embedded cluster", hint, reason="embedded-cluster-required")
    session.end_line()
    session.confirm(f"Delete the embedded cluster in {cluster.base} with its configuration")
    with _show_shutdown(session, cluster, []):
        _switch_nodes(session, cluster, cluster.stop())
    forget_changes(cluster.node_settings(cluster.names[0]))
    cluster.remove()
    session.connection.count_change()
    with contextlib.suppress(OSError):  # keep any files that hashell did not create
        cluster.base.rmdir()
    session.note("the embedded cluster and its configuration were deleted")
    return ExitCode.OK


def status(session: Session, words: list[str]) -> ExitCode:
    cluster = open_embedded(session)
    running = False
    for one in cluster.status() if cluster is not None else []:
        state = f"running, {one.processes} processes" if one.running else "stopped"
        session.out(f"embedded {one.name} ({one.address}): {state}")
        running = running or one.running
    if cluster is not None:
        for name in cluster.remotes.names:
            session.out(f"embedded {name}: {'running' if cluster.remotes.running(name) else 'stopped'}")
    if (own := session.run(own_remote_node(NodeSettings()))) is not None:
        session.out(f"this host: {own.words}")
        return ExitCode.OK if running or own.name else ExitCode.NOT_RUNNING
    state, here = _describe_local_state(NodeSettings())
    session.out(f"this host: {state}")
    if here:
        _print_link_status(session)
    return ExitCode.OK if running or here else ExitCode.NOT_RUNNING


def _describe_local_state(own: NodeSettings) -> tuple[str, bool]:
    """Return a description of this host's cluster state, and whether it is an active member."""
    if is_running(own):
        return "running", True
    if not own.corosync_conf.exists():
        return "not a cluster node", False
    ask = nodes_to_ask(own)
    if not running_pid(own):
        return f"stopped{'; it only votes' if ask else ''}", False
    return ("running; it votes, and runs no resources", True) if ask else ("starting", False)


def _print_link_status(session: Session) -> None:
    """Print the cluster name and link status, or the error if the user may not read them."""
    own = read_local_conf(NodeSettings())
    if own is not None:
        session.out(f"cluster: {own.cluster}")
    try:
        corosync.status(session, [])
    except HashellError as error:
        session.tell(*error.diagnostics)


def wait(session: Session, words: list[str]) -> ExitCode:
    text = words[0] if words else "60"
    if not text.replace(".", "", 1).isdecimal():
        raise usage_error("cluster", "wait_for_startup [SECONDS]", f"'{text}' is not a number of seconds")
    settings = NodeSettings()
    if running_pid(settings) and nodes_to_ask(settings):
        session.note("this host is a voter and is running; there are no resources to wait for")
        return ExitCode.OK
    return wait_for_startup(session, float(text), until_joined=True)


def set_autostart(verb: str, session: Session, words: Arguments) -> ExitCode:
    """Handle `cluster enable` or `cluster disable`. It is named as `cluster.lifecycle:set_autostart VERB`."""
    hosts = chosen_hosts(session.environ(), words)
    if not words and not words.has(ALL):
        hosts = [host for host in hosts if host.local]
    if not hosts:
        raise failed(
            "this host is not a node of the cluster", f"name a node: cluster {verb} NODE", reason="not-in-cluster"
        )
    if hosts[0].settings.embedded:
        raise failed(
            "embedded nodes are not started at boot",
            "start them by hand: cluster start --embedded",
            reason="unsupported-on-embedded",
        )
    for host in hosts:
        set_at_boot(session.tell, host, wanted=verb == "enable")
    return ExitCode.OK
