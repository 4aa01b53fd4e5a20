"""Handlers of `cluster health`, checks of the whole, and `cluster crash_test`, which breaks something and watches."""

from __future__ import annotations

import contextlib
import os
import signal
import subprocess
import time
from collections.abc import Callable
from pathlib import Path
from typing import TYPE_CHECKING

from hashell.client.diagnostics import failed
from hashell.client.hosts import all_hosts, last_line, own_cluster
from hashell.client.secrets.health import check_secrets
from hashell.client.voter import nodes_to_ask
from hashell.deploy.ring.former import removal_here
from hashell.grammar.fencingrace import RACE
from hashell.lightclass import dataclass, replace
from hashell.model.commandcodes import ExitCode
from hashell.model.diagnostics import HashellError, Severity
from hashell.model.query import CibQuery
from hashell.model.query.fencing import has_fence_device, has_watchdog_fencing
from hashell.model.silentdaemons import EXECUTOR
from hashell.settings import NodeSettings
from hashell.shell.commandoptions import Arguments
from hashell.shell.diagnostics import WrongArguments
from hashell.shell.session import Session
from hashell.stack.corosyncconf.text import is_open
from hashell.status.board.notices import notices_of
from hashell.status.board.problems import problems_of
from hashell.status.board.unfenced import doubted_nodes

if TYPE_CHECKING:
    from hashell.status.board.views import Board

#: Daemons by the original's option: ours and the original's process name.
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
_AGAIN_SECONDS = 20.0
#: crmsh's name has its way of doing it, which is not the only one.
_SPLIT = "--split-brain"
_SPLIT_SECONDS = 30
_LEAST_SECONDS = 5.0
#: Checks of crmsh that are about other programs, and what to do instead.
_ELSEWHERE = {
    "hawk2": (
        "hawk2 is a program of its own, and hashell needs no key of its user hacluster",
        "`hashell monitor --help` tells how to see the cluster in a browser",
    ),
    "sles16": ("whether SLES can be upgraded is not looked at", "cluster health checks the whole"),
}
_SECONDS = 180.0
#: Seconds for a machine to say which release it has.
_PATIENCE = 15.0
#: What holds where there is no problem of a kind.
_WELL = {
    "cluster": "there is a DC and quorum, and fencing is enabled",
    "node": "no node is lost",
    "resource": "all resources run that should, and none has failed",
    "constraint": "no constraint of move or ban is left over",
}


@dataclass(frozen=True)
class Finding:
    """One thing that was looked at; of what is not good it says what helps."""

    what: str
    good: bool | None = True  #: None for what is neither good nor a problem

    def __str__(self) -> str:
        return f"{ {True: 'ok', False: 'PROBLEM', None: 'note'}[self.good]:<7} {self.what}"


def findings(session: Session) -> list[Finding]:
    """The configuration, what `status` says needs attention, and the ring. Raises HashellError without a cluster."""
    from hashell.status.ring.services import node_lists_of, shut_out_of, voters_of

    refused, found = session.workspace.findings(everything=True)
    errors = sum(d.severity is Severity.ERROR for d in (*refused, *found))
    checks = [
        Finding(f"the configuration has {errors} error{'s' * (errors != 1)}: `verify` lists them", False)
        if errors
        else Finding("the configuration is valid")
    ]
    source = session.cluster().source
    voters, lists = session.run(voters_of(source)), session.run(node_lists_of(source))
    shut_out = session.run(shut_out_of(source))
    board = replace(session.board(), voters=tuple(voters.items()), lists=lists, shut_out=shut_out)
    checks += _check_fencing(session.workspace.config.query, board)
    if not board.have_quorum and not session.is_file and (removed := removal_here(session.environ())) is not None:
        return [Finding(f"{removed.text()}: {removed.remedy()}", False)]  # nothing else here is worth a look
    problems = problems_of(board)
    unwatched = bool(board.unwatched()) or any(daemon == EXECUTOR for _, daemon, _ in board.silent)
    unwatched |= any(resource.lost for resource in board.resources)  # those are told of with their nodes
    for kind, well in _WELL.items():
        checks += [Finding(p.text, False) for p in problems if p.kind == kind] or (
            [] if kind == "resource" and unwatched else [Finding(well)]
        )
    checks += [Finding(*found) for found in check_secrets(session.workspace.present(), source)]
    checks += [Finding(notice.text, None) for notice in notices_of(board)]
    return checks + (
        []
        if session.is_file
        else [*_race(session), *_check_timing(session), *_ring(session), *_lease(session), *_machines(session, board)]
    )


def _check_timing(session: Session) -> list[Finding]:
    """Check the timeouts of watchdog fencing, sbd and tickets, if the cluster uses any of them."""
    from hashell.shell.timing import check_cluster_timing

    report = check_cluster_timing(session)
    if report is None:
        return []
    found = [Finding(f"{hazard.text()}: {hazard.remedy()}", False) for hazard in report.hazards]
    found += [Finding(f"timeouts were not fully checked: cannot read {what}", None) for what in report.unreadable]
    return found or [Finding("the timeouts on this node let a lost node stop before its resources are recovered")]


def _check_fencing(query: CibQuery, board: Board) -> list[Finding]:
    """Report how nodes are fenced. Nodes that cannot be fenced are listed among the board's problems instead."""
    if has_fence_device(query):
        return [] if board.unfenced or doubted_nodes(board) else [Finding("each node has a fencing device")]
    if not has_watchdog_fencing(query):
        return [Finding("no fencing device is defined: `help Fencing` tells how to do it", False)]
    return [Finding("watchdog fencing is configured")] if board.stonith_enabled and not board.unguarded else []


def _race(session: Session) -> list[Finding]:
    """A note only: a device may wait by means of its own."""
    from hashell.shell.commands.corosync import may_race

    with contextlib.suppress(HashellError):  # not everybody may ask the ring
        if may_race(session):
            return [Finding("; ".join(RACE), None)]
    return []


def _machines(session: Session, board: Board) -> list[Finding]:
    """Whether all nodes run one release, with one corosync.conf and the tools they need. Only root can ask them."""
    from hashell.deploy.machines.tools import find_missing_tools
    from hashell.deploy.migration.releases import apart, look
    from hashell.deploy.ring.unlike import unlike

    lost = {node.name for node in board.nodes if node.state in ("offline", "UNCLEAN")}
    lost |= {name for name, here in board.voters if not here}
    try:
        hosts = [host for host in all_hosts(session.environ()) if host.local or host.name not in lost]
    except HashellError:
        return []
    if os.geteuid() or not hosts or hosts[0].settings.embedded:
        return []
    hosts = [replace(host, seconds=_PATIENCE) for host in hosts]
    answers = look(hosts)
    silent = sorted({host.name for host in hosts} - {one.name for one in answers})
    who = "the nodes that answer" if silent or lost else "the nodes"
    found = [one for one in answers if one.installed]
    releases = [Finding(f"{one.text()}: {one.remedy()}", False) for one in apart(found)]
    if found and not releases:
        having, what = (who, "hashell") if found == answers else ("the nodes with hashell", "it")
        releases = [Finding(f"{having} have one release of {what}: {found[0].installed}")]
    if silent:
        unknown = f"the release and the corosync.conf of {' '.join(silent)} are not known"
        releases.insert(0, Finding(f"{unknown}: check that this works without a password: ssh {silent[0]} true", None))
    reachable = [host for host in hosts if host.name not in silent and host.name not in dict(board.voters)]
    tools = [Finding(problem, False) for problem in find_missing_tools(session.workspace.config.query, reachable)]
    if (other := unlike(hosts)) is not None:
        return [*tools, *releases, Finding(f"{other.text()}: {other.remedy()}", False)]
    return [*tools, *releases, Finding(f"{who} have one corosync.conf")]


def _ring(session: Session) -> list[Finding]:
    """Whether strangers can send packets to the ring. An embedded one has no network but this machine's own."""
    from hashell.shell.commands.corosync import ring_values

    try:
        values = ring_values(session, ("totem.transport", "totem.secauth", "totem.crypto_hash"))
        unsealed = None if values is None else is_open(*values)
    except HashellError:
        # Not every member of haclient may ask the ring, but everybody may read its file.
        text = own_cluster(NodeSettings())
        unsealed = None if text is None else text.is_open()
    if unsealed is None:
        return []
    if not unsealed:
        return [Finding("the ring is encrypted")]
    what = "the ring is OPEN: whoever reaches its network can disturb the cluster"
    return [Finding(f"{what}; `help Encryption` tells how to close it", False)]


def _lease(session: Session) -> list[Finding]:
    """To have no lease is neither good nor a problem, to be mute is one, and so is an address of the cluster that a
    person has put on another node."""
    from hashell.shell.lease import is_embedded, ring_lease

    lease = ring_lease(session)
    if lease is None:
        shared = "these nodes share one machine, so they have no lease: all services wait until a lost one is fenced"
        return [Finding(shared, None)] if is_embedded(session) else []
    root = session.workspace.config.root
    lease = lease.under(root)
    names = {node.get("id"): node.get("uname") for node in root.iterfind("configuration/nodes/node")}
    twice = "{} has {}, too, which the cluster has elsewhere: somebody has put it there; take it off with ip addr del"
    found = [Finding(twice.format(names.get(str(node), f"node {node}"), each), False) for node, each in lease.doubles]
    silent = (
        "{0} is silent here, as this node was cut off. Wait: the node stops it by itself, after what stands on it. "
        "Only if `status` still has it on this node then, `resource restart` helps; if no resource has it any more, "
        "take it off with ip addr del, or keep it with `hashelld --forget {0}`"
    )
    found += [Finding(silent.format(address), False) for address in lease.stale]
    if lease.state == "muted":
        return found if lease.stale else [*found, Finding(f"{lease.text()}; `{lease.remedy()}` here ends it", False)]
    helps = f"; `{lease.remedy()}` changes that" if lease.remedy() else ""
    return [*found, Finding(f"{lease.text()}{helps}", True if lease.held else None)]


def _of_voter(session: Session) -> list[Finding]:
    """What a machine can tell that only votes: it knows the ring."""
    from hashell.client.source import LiveSource
    from hashell.shell.commands.corosync import answer
    from hashell.status.ring.advice import IN_VAIN
    from hashell.status.ring.services import quorum, shut_out_of

    found = answer(session, quorum(NodeSettings()))
    lost = [node.name for node in found.nodes if node.state != "member"]
    if not found.quorate:  # it is more likely that this machine is cut off than that all others are down
        what = f"this machine has no quorum, and does not hear {', '.join(lost) or 'enough votes'}"
        helps = "`hashell status` there tells whether they serve, `corosync status` here whether they are reached"
        return [Finding(f"{what}: {helps}", False), *_ring(session)]
    shut_out = session.run(shut_out_of(LiveSource(NodeSettings())))
    in_vain = f"{IN_VAIN}; `corosync status` on each of them shows which link is down"
    off = "{0} is not in the ring: `cluster start {0}` brings it back"
    return [
        Finding("the ring has quorum"),
        *(Finding((in_vain if name in shut_out else off).format(name), False) for name in lost),
        *([] if lost else [Finding("all nodes are in the ring")]),
        *_ring(session),
    ]


def _asked_instead(session: Session) -> tuple[str, ...]:
    """The nodes that know the resources, where this machine is asked and only votes; else none."""
    from hashell.client.source import LiveSource, find_source

    source = find_source(session.environ())
    return nodes_to_ask(source.settings) if isinstance(source, LiveSource) else ()


def health(session: Session, words: list[str]) -> ExitCode:
    """All checks; OK if all are good."""
    if words and words[0] in _ELSEWHERE:
        raise failed(*_ELSEWHERE[words[0]], reason="unsupported-feature")
    if words:
        raise failed(
            f"there are no checks of '{words[0]}' here", "cluster health checks the whole", reason="unexpected-argument"
        )
    ask = _asked_instead(session)
    checks = _of_voter(session) if ask else findings(session)
    for one in checks:
        session.out(str(replace(one, what=session.directed(one.what))))
    good, bad = (sum(one.good is wanted for one in checks) for wanted in (True, False))
    session.out(f"{good} of {good + bad} checks are good")
    if ask:
        session.note(
            f"this machine only votes; on {' or '.join(ask)}, `hashell cluster health` checks the resources, too"
        )
    return ExitCode.OK if not bad else ExitCode.ERROR


# -- crash test --------------------------------------------------------------------------------------------------


def crash_test(session: Session, words: Arguments) -> ExitCode:
    """Break something and tell how the cluster gets over it, at most three minutes."""
    options = list(filter(words.has, (*_DAEMONS, _SPLIT, "--fence-node")))
    names = list(words)
    if len(options) != 1 or len(names) > 1:
        raise HashellError(WrongArguments(command="cluster.crash_test", usage=_CRASH, problem="say what is to break"))
    board = session.board()
    if options[0] == "--fence-node" and not names:
        raise HashellError(WrongArguments(command="cluster.crash_test", usage=_CRASH, problem="which node?"))
    session.confirm("This breaks something on purpose. Go on", yes=words.has("-f"))
    if options[0] == "--fence-node":
        session.run(session.cluster().fence(names[0]))
        session.note(f"{names[0]} was fenced")
    elif options[0] == _SPLIT:
        _split(session)
    else:
        _kill(session, options[0], names)
        end = time.monotonic() + _AGAIN_SECONDS * words.has("--kill-loop")
        while time.monotonic() < end:
            time.sleep(1.0)
            with contextlib.suppress(HashellError):  # it has not come back yet
                _kill(session, options[0], names)
    session.connection.count_change()
    before = {r.key: r.nodes for r in board.resources if r.nodes}
    return _watch(session, before, _LEAST_SECONDS + _SPLIT_SECONDS * (options[0] == _SPLIT))


def _split(session: Session) -> None:
    """Cut this machine off from the other nodes for a while. The way comes back even if this process ends."""
    from hashell.client.hosts import this_machine

    text = own_cluster(NodeSettings())
    links = text.links().values() if text is not None else []
    others = [address for of_link in links for name, address in of_link.items() if name != this_machine()]
    if not others:
        raise failed("this machine is in no cluster with others", "cluster status", reason="not-in-cluster")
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
            f"the ways to {', '.join(others)} stay open: {last_line(result.stderr)}",
            "run as root",
            reason="firewall-failed",
        )
    session.note(f"for {_SPLIT_SECONDS} s this machine does not reach {', '.join(others)}")


def _kill(session: Session, option: str, names: list[str]) -> None:
    from hashell.client.hosts import chosen_hosts
    from hashell.client.source import LiveSource, find_source
    from hashell.stack.supervisor.marked import marked_processes

    host = chosen_hosts(session.environ(), names)[0] if names else None
    source = find_source(session.base_environ())
    settings = host.settings if host is not None else source.settings if isinstance(source, LiveSource) else None
    if settings is None:
        raise failed("a CIB file has no daemons", "crash_test needs a running cluster", reason="live-cluster-required")
    if host is not None and not host.local:
        raise failed(
            f"{host.name} is another machine", f"run crash_test there: ssh {host.name}", reason="local-node-required"
        )
    marker = settings.ipc_prefix.removesuffix("-")
    everybody = marked_processes(marker) if settings.embedded else [int(p) for p in os.listdir("/proc") if p.isdigit()]
    wanted = tuple(name[:15] for name in _DAEMONS[option])
    found = [pid for pid in everybody if _name(pid) in wanted]
    if not found:
        raise failed(
            f"no process of {', '.join(_DAEMONS[option])} runs here", "cluster status", reason="cluster-not-running"
        )
    killed = " ".join(f"{_name(pid) or option[7:]} ({pid})" for pid in found)
    for pid in found:
        os.kill(pid, signal.SIGKILL)
    session.note(f"killed {killed} of {settings.name or 'this node'}")


def _name(pid: int) -> str:
    try:
        return Path(f"/proc/{pid}/comm").read_text().strip()
    except OSError:
        return ""


def _watch(session: Session, before: dict[str, tuple[str, ...]], least: float) -> ExitCode:
    """Tell each new state until everything is as well as before, for at least so many seconds."""
    began = time.monotonic()
    seen = ""
    calm = 0
    while time.monotonic() - began < _SECONDS:
        state, well = _look(session, before)
        if state != seen:
            seen = state
            session.note(f"{time.monotonic() - began:5.1f} s  {state}")
        calm = calm + 1 if well else 0
        if calm >= 10 and time.monotonic() - began > least:
            session.out(f"recovered after at most {time.monotonic() - began:.0f} s")
            return ExitCode.OK
        time.sleep(0.3)
    session.out(f"not recovered after {_SECONDS:.0f} s: {seen}")
    return ExitCode.ERROR


def _look(session: Session, before: dict[str, tuple[str, ...]]) -> tuple[str, bool]:
    look: Callable[[], Board] = lambda: session.board()  # noqa: E731
    try:
        board = look()
    except HashellError as error:
        session.end_line()
        return error.diagnostics[0].text(), False
    bad = [f"{n.name} {n.state}" for n in board.nodes if not n.healthy]
    running = {r.key for r in board.resources if r.nodes}
    stopped = [key for key in before if key not in running]
    state = "; ".join(
        filter(
            None,
            (
                f"DC {board.dc or 'none'}",
                ", ".join(bad) or "all nodes online",
                f"stopped: {', '.join(stopped)}" if stopped else "",
            ),
        )
    )
    return state, bool(board.dc) and not bad and not stopped
