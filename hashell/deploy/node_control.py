"""Starting and stopping cluster nodes, locally or over ssh."""

from __future__ import annotations

import asyncio
import os
import signal
import subprocess
import time
from collections.abc import Collection, Sequence
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import closing, suppress

from hashell.client.cluster import Cluster
from hashell.client.diagnostics import NO_CLUSTER_HINT, CommandFailed, Progress, failed
from hashell.client.factory import connect
from hashell.client.host import Host, last_line, map_hosts
from hashell.client.loop_thread import LoopThread
from hashell.client.sources import LiveSource, is_running
from hashell.client.transient_attributes import set_transient_together
from hashell.client.transition_progress import Deadline
from hashell.deploy.host_setup.system import NODE_SECONDS, UNIT, has_unit, run_hashell_on
from hashell.deploy.progress_events import ProgressCallback, mark_changed, note
from hashell.deploy.sbd.host_operations import sbd_delay
from hashell.lightclass import replace
from hashell.model.diagnostics import HashellError
from hashell.model.exit_codes import ExitCode
from hashell.model.fencing_lease_policy.unclean_nodes import is_member
from hashell.model.query import CibQuery
from hashell.settings import NodeSettings
from hashell.stack.supervisor.startup_checks import running_pid
from hashell.stack.watchdog import stop_proof
from hashell.stack.watchdog.self_fencing import read_protection
from hashell.system.launcher import python_command

#: How long a stop may take, unless resource operations are still within their timeouts.
_STOP_SECONDS = 180.0
#: The limit for a stop over SSH. The other host ends its own wait, and SSH detects a lost host.
_REMOTE_STOP_SECONDS = 24 * 3600.0
#: How long the preparation of a stop of several nodes may delay it.
_DRAIN_SECONDS = 10.0
_POLL_SECONDS = 0.2
_PROGRESS_SECONDS = 5.0
#: What `start` and `stop` print when there is nothing to do. Other nodes look for these texts, so keep them.
_UNCHANGED = {"start": "the cluster runs already on this machine", "stop": "no cluster runs on this machine"}
STANDBY_HINT = "a node that has not stopped may be in standby, which `node online NODE` ends"
#: Prints why `cluster stop` would fail on a host, if it would.
_STOP_OBSTACLE = (
    "if pid=$(pgrep -ox hashelld); then kill -0 $pid 2>/dev/null || echo only root may stop it; "
    "elif pgrep -x pacemakerd >/dev/null; then echo it runs Pacemaker; fi"
)
_DONE = {"start": "the cluster is started", "stop": "the cluster is stopped", "restart": "the cluster is restarted"}


def is_cluster_running(settings: NodeSettings) -> bool:
    """Return whether hashell or Pacemaker is running on this host."""
    return bool(running_pid(settings)) or is_running(settings)


def has_daemons(host: Host) -> bool:
    """Return whether a node is running or starting on a host, under either stack. Raises HashellError."""
    return host.run("pgrep -x 'hashelld|corosync|pacemakerd'").returncode != 1  # any failure counts as yes


def find_stop_obstacles(hosts: Sequence[Host]) -> dict[str, str]:
    """Return the hosts on which this user could not stop a node, by name, each with the reason."""

    def ask(host: Host) -> str:
        try:
            if not host.local:
                run_hashell_on(host, "--version", host.seconds)
            obstacle = last_line(host.run(_STOP_OBSTACLE).stdout, "")
        except HashellError as error:
            cause = error.diagnostics[0]
            return f"{cause.text().rstrip('.')}; {cause.remedy()}" if cause.remedy() else cause.text()
        return f"{host.name}: {obstacle}" if obstacle else ""

    return {host.name: obstacle for host, obstacle in zip(hosts, map_hosts(hosts, ask)) if obstacle}


def control_nodes(
    progress: ProgressCallback, verb: str, hosts: Sequence[Host], *, agreed: bool = True, last: Collection[str] = ()
) -> None:
    """Run `cluster VERB` (start, stop or restart) on `hosts`. Raises HashellError listing all failures.

    Hosts are handled in parallel. Set `agreed` if the user has already confirmed the command. It is then run with -y on
    remote hosts, which cannot prompt, and the nodes are drained together before any of them stops.

    The hosts named in `last` are handled after all others. This is used when starting quorum-only nodes (voters). Their
    votes could otherwise give the cluster quorum early, and it would fence a node that is still starting.
    """
    drained = _drain_together(progress, hosts) if verb != "start" and agreed and len(hosts) > 1 else []
    turns = [host for host in hosts if host.name not in last], [host for host in hosts if host.name in last]
    bad = [problem for turn in turns for problem in _control_in_parallel(progress, verb, turn, agreed) if problem]
    if bad:
        raise failed(
            f"cluster {verb}: {'; '.join(bad)}",
            "check on the failed nodes: cluster status"
            + ("; the other nodes succeeded" if len(bad) < len(hosts) else "")
            + (f"; {STANDBY_HINT}" if drained else ""),
            reason="failed-on-nodes",
        )


def _drain_together(progress: ProgressCallback, hosts: Sequence[Host]) -> list[str]:
    """Put the nodes that are about to stop in standby until they leave, all at once, and return their names.

    SSH reaches the hosts at different times, so resources would otherwise move to a node that stops a moment later.
    Standby is used because only a node itself may request its shutdown. Nothing is done if the local cluster does not
    answer or the user may not stop it.
    """
    settings = NodeSettings()
    pid, names = running_pid(settings), []

    async def drain() -> None:
        async with asyncio.timeout(_DRAIN_SECONDS):
            async with connect(LiveSource(settings)) as cluster:
                names.extend(await _select_drainable(cluster, hosts))
                if names:
                    mark_changed(progress)
                    await set_transient_together(cluster, names, "standby", "on")

    if pid:
        with suppress(HashellError, OSError), closing(LoopThread()) as loop:  # a timeout is an OSError
            os.kill(pid, 0)
            loop.run(drain())
    return names


async def _select_drainable(cluster: Cluster, hosts: Sequence[Host]) -> list[str]:
    """Return the online nodes among `hosts` that this command can stop, if there are several."""
    cib = await cluster.cib()
    if CibQuery(cib).is_enabled("shutdown-lock"):  # it keeps resources in place, but only if they are still active
        return []
    members = {state.get("uname") for state in cib.iterfind("status/node_state") if is_member(state)}

    async def is_stoppable(host: Host) -> bool:
        with suppress(HashellError):
            if host.name in members and await cluster.is_ours(host.name):
                probe = replace(host, seconds=_DRAIN_SECONDS / 2).run
                return host.local or not (await asyncio.to_thread(probe, "command -v hashell")).returncode
        return False

    answers = await asyncio.gather(*map(is_stoppable, hosts))
    return [host.name for host, answer in zip(hosts, answers) if answer] if sum(answers) > 1 else []


def _control_in_parallel(progress: ProgressCallback, verb: str, hosts: Sequence[Host], agreed: bool) -> list[str]:
    """Run `cluster VERB` on `hosts` in parallel and return each host's error message, or "" on success."""
    others = [h for h in hosts if not h.local]
    fine = {"start": ExitCode.EXISTS, "stop": ExitCode.NOT_RUNNING}.get(verb)
    seconds = NODE_SECONDS + sbd_delay() if verb == "start" else _REMOTE_STOP_SECONDS  # all nodes have the same delay

    def one(host: Host) -> str:
        try:
            result = run_hashell_on(host, f"{'-y ' if agreed else ''}cluster {verb}", seconds)
        except HashellError as error:
            return error.diagnostics[0].text()
        if result.returncode == 0 and (verb not in _UNCHANGED or _UNCHANGED[verb].encode() not in result.stdout):
            mark_changed(progress)
        return "" if result.returncode in (0, fine) else f"{host.name}: {last_line(result.stderr)}"

    with ThreadPoolExecutor(max_workers=16) as pool:
        waiting = [pool.submit(one, host) for host in others]
        problems = [_control_local_node(progress, verb, fine)] if len(others) < len(hosts) else []
        reported: list[str] = []
        while busy := wait(waiting, _PROGRESS_SECONDS).not_done:
            names = [host.name for host, each in zip(others, waiting) if each in busy]
            if names != reported:
                progress(Progress(message=f"  waiting for {' '.join(names)} to {verb}"))
            reported = names
        for host, problem in zip(others, (each.result() for each in waiting)):
            problems.append(problem)
            if not problem:
                note(progress, f"{host.name}: {_DONE[verb]}")
    return problems


def _control_local_node(progress: ProgressCallback, verb: str, fine: ExitCode | None) -> str:
    try:
        if verb != "start":
            stop(progress, is_restart=verb == "restart")
        if verb != "stop":
            start(progress)
    except HashellError as error:
        if error.exit_code != fine:
            return error.diagnostics[0].text()
        note(progress, error.diagnostics[0].text())
    return ""


def start(progress: ProgressCallback) -> None:
    """Start the local node, through systemd if the unit is installed. Raises HashellError."""
    if running_pid(NodeSettings()):
        note(progress, _UNCHANGED["start"])
        return
    if not NodeSettings().corosync_conf.exists():
        raise failed("this host is not in a cluster", NO_CLUSTER_HINT, reason="not-in-cluster")
    unit = has_unit()
    words = ["systemctl", "start", UNIT] if unit else python_command("hashell.stack.hashelld")
    if unit and (seconds := sbd_delay()):
        note(progress, f"sbd delays the start by {seconds} s so that any pending fencing of this node can finish")
    progress(Progress(message="starting the cluster on this node"))
    began = int(time.time())
    result = subprocess.run(words, capture_output=True, text=True)
    if result.returncode:
        said = _last_journal_line(began) if unit else result.stderr
        if unit and not said and subprocess.run(["systemctl", "is-failed", "--quiet", "sbd.service"]).returncode == 0:
            raise failed(
                "cannot start the node: it requires sbd.service, which failed",
                "journalctl -u sbd shows why; if this cluster does not use sbd: systemctl disable sbd",
                reason="service-start-failed",
            )
        reason = (said.strip().splitlines() or ["no reason was given"])[-1]
        hint = (
            f"for details: journalctl -u {UNIT}"
            if unit
            else "for a cluster to try out: hashell cluster start --embedded 3"
        )
        number = result.returncode
        raise HashellError(
            CommandFailed(
                message=reason.removeprefix("hashelld: ").removeprefix("error: "),
                hint=hint,
                reason="service-start-failed",
            ),
            exit_code=ExitCode(number) if number in ExitCode._value2member_map_ else ExitCode.ERROR,
        )
    mark_changed(progress)
    note(progress, "the cluster is started on this node")


def _last_journal_line(began: int) -> str:
    """Return hashelld's last journal line since a given time, to explain a failed start.

    systemctl does not print the reason itself.
    """
    words = ["journalctl", "-q", "-u", UNIT, "-t", "hashelld", "-S", f"@{began}", "-n", "1", "-o", "cat"]
    return subprocess.run(words, capture_output=True, text=True).stdout


def stop(progress: ProgressCallback, *, is_restart: bool = False) -> None:
    """Stop the local node and wait for it to exit. Raises HashellError.

    With `is_restart`, the error for a timeout also says that the node will not be started.
    """
    settings = NodeSettings()
    pid = running_pid(settings)
    if not pid and is_running(settings):
        raise failed(
            "this host runs Pacemaker, not hashelld",
            "to stop Pacemaker: systemctl stop pacemaker corosync",
            reason="unsupported-on-pacemaker",
        )
    if not pid:
        _cancel_pending_start()
        note(progress, _UNCHANGED["stop"])
        return
    try:
        os.kill(pid, 0)
        _check_stop(settings)
        os.kill(pid, signal.SIGTERM)
    except PermissionError:
        raise failed("cannot stop the cluster: permission denied", "run as root", reason="permission-denied") from None
    mark_changed(progress)
    note(progress, "waiting for the cluster to stop; resources are moved away first")
    deadline = Deadline(_STOP_SECONDS)
    if not _wait_for_exit(settings, pid, deadline):
        abandoned = "; it will not be started again until you run `cluster start`" if is_restart else ""
        raise failed(
            f"the cluster has not stopped on this host after {deadline.seconds:.0f} s{abandoned}",
            f"the shutdown continues; see `status` and the logs in {settings.log_dir}",
            reason="service-stop-failed",
        )
    if has_unit():  # also stops dependent units, such as sbd
        subprocess.run(["systemctl", "stop", UNIT], capture_output=True)
    note(progress, "the cluster is stopped on this node")


def _check_stop(settings: NodeSettings) -> None:
    """Raise HashellError if hashelld would make a stop wait, because a request to stop cannot be cancelled."""
    if not read_protection(settings).there:
        return
    with closing(LoopThread()) as loop:
        reason = loop.run(stop_proof.find_obstacle(settings, is_complete=False))
    if reason:
        raise failed(f"cannot stop the cluster on this node: {reason}", stop_proof.REMEDY, reason="service-stop-failed")


def _wait_for_exit(settings: NodeSettings, pid: int, deadline: Deadline) -> bool:
    """Wait until the local node has exited, or its operations have exceeded their timeouts. Return False on timeout."""
    next_query = 0.0
    with closing(LoopThread()) as loop:
        while running_pid(settings) == pid:
            if deadline.left <= 0:
                return False
            if deadline.needs_cib and time.monotonic() >= next_query:
                loop.run(deadline.observe(LiveSource(settings)))
                next_query = time.monotonic() + _PROGRESS_SECONDS
            time.sleep(_POLL_SECONDS)
    return True


def _cancel_pending_start() -> None:
    """Cancel a running or queued systemd start job, which outlives the command that requested it.

    Raises HashellError if the job cannot be cancelled.
    """
    if not has_unit():
        return
    result = subprocess.run(["systemctl", "--no-ask-password", "stop", UNIT], capture_output=True, text=True)
    state = subprocess.run(["systemctl", "is-active", UNIT], capture_output=True, text=True).stdout.strip()
    if result.returncode and state not in ("inactive", "failed"):
        raise failed(
            f"cannot cancel the pending cluster start: {result.stderr.strip()}",
            f"as root: systemctl stop {UNIT}",
            reason="service-stop-failed",
        )
