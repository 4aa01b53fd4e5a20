"""The handler of `cluster crash_test`, which injects a fault and watches the recovery."""

from __future__ import annotations

import contextlib
import os
import signal
import subprocess
import time
from pathlib import Path
from typing import TYPE_CHECKING

from hashell.client.diagnostics import failed
from hashell.client.host import chosen_hosts, last_line, read_local_conf, read_local_node_name
from hashell.client.sources import LiveSource
from hashell.model.diagnostics import HashellError
from hashell.model.exit_codes import ExitCode
from hashell.settings import NodeSettings
from hashell.shell.command_options import Arguments
from hashell.shell.diagnostics import usage_error
from hashell.shell.session import Session

if TYPE_CHECKING:
    from hashell.status.dashboard.board import Board

# Process names under hashell and under Pacemaker or Corosync, by crmsh's option.
_DAEMONS = {
    "--kill-corosync": ("hashelld-membership", "corosync"),
    "--kill-pacemakerd": ("hashelld", "pacemakerd"),
    "--kill-controld": ("hashelld-crmd", "pacemaker-contr"),
    "--kill-based": ("hashelld-cib", "pacemaker-based"),
    "--kill-sbd": ("sbd",),
}
_CRASH = (
    "crash_test [-f] [-l] --kill-corosync|--kill-pacemakerd|--kill-controld|--kill-based|--kill-sbd|"
    "--split-brain|--fence-node NODE [NODE]"
)
_KILL_LOOP_SECONDS = 20.0
# crmsh's option is named after iptables, which is not used here.
_SPLIT = "--split-brain"
_SPLIT_SECONDS = 30
_LEAST_SECONDS = 5.0
_SECONDS = 180.0
# How long each poll waits for the DC to report that it is idle.
_IDLE_SECONDS = 5.0
# Consecutive polls that must find the cluster recovered.
_CALM_POLLS = 4


def crash_test(session: Session, words: Arguments) -> ExitCode:
    """Inject a fault and report the recovery, for at most three minutes."""
    options = list(filter(words.has, (*_DAEMONS, _SPLIT, "--fence-node")))
    names = list(words)
    if len(options) != 1 or len(names) > 1:
        raise usage_error("cluster", _CRASH, "specify exactly one fault to inject")
    board = session.board()
    if options[0] == "--fence-node" and not names:
        raise usage_error("cluster", _CRASH, "missing node name")
    session.confirm("This injects a real fault into the cluster. Continue", yes=words.has("-f"))
    if options[0] == "--fence-node":
        session.run(session.cluster().fence(names[0]))
        session.note(f"{names[0]} was fenced")
    elif options[0] == _SPLIT:
        _isolate_host(session)
    else:
        _kill(session, options[0], names)
        end = time.monotonic() + _KILL_LOOP_SECONDS * words.has("--kill-loop")
        while time.monotonic() < end:
            time.sleep(1.0)
            with contextlib.suppress(HashellError):  # the daemon has not restarted yet
                _kill(session, options[0], names)
    session.connection.count_change()
    return _watch(session, board, _LEAST_SECONDS + _SPLIT_SECONDS * (options[0] == _SPLIT))


def _isolate_host(session: Session) -> None:
    """Simulate a network split by temporarily blocking this host's routes to the other nodes.

    The routes are restored even if this process exits.
    """
    text, here = read_local_conf(NodeSettings()), read_local_node_name()
    links = text.links().values() if text is not None else []
    others = [address for of_link in links for name, address in of_link.items() if name != here]
    if not others:
        raise failed(
            "cannot cause a split-brain: this host has no peer nodes", "see `cluster status`", reason="not-in-cluster"
        )
    ways = [(f"ip {'-6 ' * (':' in address)}route", f"unreachable {address}") for address in others]
    close, open_ = ("; ".join(f"{ip} {verb} {way}" for ip, way in ways) for verb in ("add", "del"))
    result = subprocess.run(["sh", "-c", f"set -e; {close}"], capture_output=True)
    subprocess.Popen(
        ["sh", "-c", f"sleep {_SPLIT_SECONDS * (not result.returncode)}; {open_}"],
        start_new_session=True,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL,
    )
    if result.returncode:
        raise failed(
            f"cannot block the routes to {', '.join(others)}: {last_line(result.stderr)}",
            "run as root",
            reason="firewall-failed",
        )
    session.note(f"this host is cut off from {', '.join(others)} for {_SPLIT_SECONDS} s")


def _kill(session: Session, option: str, names: list[str]) -> None:
    from hashell.stack.supervisor.process_cleanup import marked_processes

    host = chosen_hosts(session.environ(), names)[0] if names else None
    source = session.find_base_source()
    settings = host.settings if host is not None else source.settings if isinstance(source, LiveSource) else None
    if settings is None:
        raise failed(
            "cannot kill a daemon: a CIB file has no daemons",
            "crash_test needs a running cluster",
            reason="live-cluster-required",
        )
    if host is not None and not host.local:
        raise failed(
            f"{host.name} is not the local host",
            f"run crash_test there: ssh {host.login.destination}",
            reason="local-node-required",
        )
    marker = settings.ipc_prefix.removesuffix("-")
    everybody = marked_processes(marker) if settings.embedded else [int(p) for p in os.listdir("/proc") if p.isdigit()]
    wanted = tuple(name[:15] for name in _DAEMONS[option])
    found = [pid for pid in everybody if _process_name(pid) in wanted]
    if not found:
        raise failed(
            f"nothing to kill: no process of {', '.join(_DAEMONS[option])} runs here",
            "see `cluster status`",
            reason="cluster-not-running",
        )
    killed = " ".join(f"{_process_name(pid) or option[7:]} ({pid})" for pid in found)
    for pid in found:
        os.kill(pid, signal.SIGKILL)
    session.note(f"killed {killed} on {settings.name or 'this node'}")


def _process_name(pid: int) -> str:
    try:
        return Path(f"/proc/{pid}/comm").read_text().strip()
    except OSError:
        return ""


def _watch(session: Session, before: Board, least: float) -> ExitCode:
    """Print cluster state changes during a crash test, until the cluster recovers or the test times out.

    `least` is the minimum time to watch, in seconds.
    """
    began = time.monotonic()
    seen = ""
    calm = 0
    while time.monotonic() - began < _SECONDS:
        state, well = _check_recovery(session, before)
        if state != seen:
            seen = state
            session.note(f"{time.monotonic() - began:5.1f} s  {state}")
        calm = calm + 1 if well else 0
        if calm >= _CALM_POLLS and time.monotonic() - began > least:
            session.out(f"recovered after at most {time.monotonic() - began:.0f} s")
            return ExitCode.OK
        time.sleep(0.3)
    session.out(f"not recovered after {_SECONDS:.0f} s: {seen}")
    return ExitCode.ERROR


def _check_recovery(session: Session, before: Board) -> tuple[str, bool]:
    """Return a summary of the cluster's state, and whether the cluster has recovered to its state `before` the fault.

    The DC must confirm the recovery, because the CIB keeps showing a healthy cluster while no controller updates it.
    """
    try:
        state, is_restored = _compare_status(before, session.board())
        if is_restored and not session.run(session.cluster().wait_idle(_IDLE_SECONDS)):
            return "waiting for a DC to be elected or to finish its actions", False
    except HashellError as error:
        session.end_line()
        return error.diagnostics[0].text(), False
    return state, is_restored


def _compare_status(before: Board, board: Board) -> tuple[str, bool]:
    """Summarize `board`, and return whether it has a DC and every node and resource that was available `before`."""
    from hashell.status.dashboard.notices import explain_pending_nodes

    pending = explain_pending_nodes(board)
    earlier = {node.name: node.state for node in before.nodes}
    unavailable = [node for node in board.nodes if not node.healthy]
    nodes = [pending.get(node.name, f"{node.name} {node.state}") for node in unavailable]
    running = {view.key for view in board.resources if view.nodes}
    stopped = [view.key for view in before.resources if view.nodes and view.key not in running]
    parts = [f"DC {board.dc or 'none'}", ", ".join(nodes) or "all nodes online"]
    if stopped:
        parts.append(f"stopped: {', '.join(stopped)}")
    are_nodes_back = all(node.state == earlier.get(node.name) and node.state != "UNCLEAN" for node in unavailable)
    return "; ".join(parts), bool(board.dc) and are_nodes_back and not stopped
