"""Inspecting, stopping and starting a host's cluster stack (hashell or Pacemaker) through systemd.

A remote command keeps running if its caller is killed or disconnected. Commands on a host are therefore serialized by a
lock, so that each sees the final result of the previous one.
"""

from __future__ import annotations

import shlex
import subprocess
from collections.abc import Mapping, Sequence

from hashell.client.diagnostics import failed
from hashell.client.host import Host, last_line
from hashell.deploy.host_setup.system import GENERATOR, NODE_SECONDS, RELEASE_UNITS, enable_at_boot, set_unit_at_boot
from hashell.deploy.progress_events import ProgressCallback, mark_changed, note
from hashell.deploy.sbd.host_operations import sbd_delay
from hashell.lightclass import dataclass, replace
from hashell.settings import NodeSettings
from hashell.stack.watchdog.stop_proof import find_waiver

_LOCK = "/run/hashell-migration.lock"
_STOPPED_STATES = ("", "inactive", "failed")  # unit states in which no process is left
_SSH_MARGIN_SECONDS = 20.0  # seconds allowed for the ssh round trip, in addition to the command's timeout


@dataclass(frozen=True)
class Stack:
    """A cluster stack: either hashell, or Corosync with Pacemaker."""

    name: str  # as given on the command line
    title: str
    units: tuple[str, ...]  #: in the order in which they start


HASHELL = Stack("hashell", "hashell", ("hashelld",))
PACEMAKER = Stack("pacemaker", "Pacemaker", ("corosync", "pacemaker"))
STACKS = {stack.name: stack for stack in (HASHELL, PACEMAKER)}
# Corosync's quorum device client. If enabled, it also starts Corosync at boot; hashell needs neither.
QDEVICE = "corosync-qdevice"
_UNITS = (*HASHELL.units, *PACEMAKER.units, QDEVICE)
_SHOW_UNITS = f"systemctl show -p Id -p ActiveState -p UnitFileState -p SyslogIdentifier {' '.join(_UNITS)}"


def other_than(stack: Stack) -> Stack:
    return PACEMAKER if stack is HASHELL else HASHELL


@dataclass(frozen=True)
class Services:
    """The state of the hashell, Corosync and Pacemaker systemd units on one host."""

    states: Mapping[str, str]  # ActiveState by unit
    at_boot: frozenset[str] = frozenset()
    installed: frozenset[str] = frozenset()
    proxies: frozenset[str] = frozenset()  #: the units that act on hashelld, because it ran last

    @property
    def stack(self) -> Stack | None:
        """The cluster stack (hashell or Pacemaker) that is running, starting or stopping on the host, if any."""
        return next((stack for stack in STACKS.values() if self.is_active(stack.units[-1])), None)

    @property
    def starting(self) -> Stack | None:
        """The cluster stack (hashell or Pacemaker) that is enabled at boot on the host, if any."""
        return next((stack for stack in STACKS.values() if self.at_boot.issuperset(stack.units)), None)

    def is_active(self, unit: str) -> bool:
        """Return whether a unit is running, starting or stopping, other than as a proxy for hashelld."""
        return self.states.get(unit, "") not in _STOPPED_STATES

    def runs_exclusively(self, stack: Stack) -> bool:
        """Return whether the given cluster stack is running and enabled at boot, while the other one is neither."""
        others = (QDEVICE, *PACEMAKER.units) if stack is HASHELL else HASHELL.units
        return all(self.is_active(unit) for unit in stack.units) and not any(
            self.is_active(unit) or unit in self.at_boot for unit in others
        ) and self.at_boot.issuperset(stack.units)  # fmt: skip


def query_units(host: Host) -> Services:
    """Query the state of the cluster units. Raises HashellError if the host is unreachable or has no systemd."""
    return _check_units(host, run_serialized(host, _SHOW_UNITS))


def _check_units(host: Host, result: subprocess.CompletedProcess[bytes]) -> Services:
    if result.returncode:
        raise failed(
            f"{host.name}: cannot query the cluster's systemd units: {last_line(result.stderr)}",
            "this operation requires systemd",
            reason="systemd-required",
        )
    return parse_units(result.stdout.decode("utf-8", "replace"))


def parse_units(said: str) -> Services:
    """Parse the output of `systemctl show` for several units."""
    states, at_boot, installed, proxies = {}, set(), set(), set()
    for block in said.split("\n\n"):
        values = dict(line.split("=", 1) for line in block.splitlines() if "=" in line)
        unit = values.get("Id", "").removesuffix(".service")
        is_proxy = values.get("SyslogIdentifier") == GENERATOR
        states[unit] = "inactive" if is_proxy else values.get("ActiveState", "")
        if values.get("UnitFileState") == "enabled":
            at_boot.add(unit)
        if values.get("UnitFileState") in ("enabled", "disabled"):
            installed.add(unit)
        if is_proxy:
            proxies.add(unit)
    return Services(states, frozenset(at_boot), frozenset(installed), frozenset(proxies))


def set_at_boot(progress: ProgressCallback, host: Host, *, wanted: bool) -> None:
    """Enable or disable the start of a host's cluster stack at boot. Raises HashellError.

    Only the node's own stack is enabled. Both are disabled, because Pacemaker would otherwise start in place of
    hashelld.
    """
    query = f"test ! -d /run/systemd/system || {_SHOW_UNITS}"
    before = _check_units(host, host.run(query))
    # A stopped node on which hashelld has replaced only Corosync also has Pacemaker.
    has_pacemaker = before.is_active("pacemaker") or (before.proxies == {"corosync"} and before.stack is None)
    if wanted and _find_own_stack(host, before) is PACEMAKER:
        _run_parts(host, [_enable_script(host, PACEMAKER)])
    elif wanted:
        set_unit_at_boot(host, wanted=True)
        enable_at_boot(progress, host)
        if has_pacemaker:  # on hashelld's ring
            _run_parts(host, [_Part("systemctl enable --quiet pacemaker 2>&1", "cannot enable Pacemaker at boot")])
    else:
        has_hashelld = set_unit_at_boot(host, wanted=False)
        units = " ".join(sorted(before.at_boot))
        # Corosync without Pacemaker is the administrator's choice of a ring for hashelld, which must not get lost.
        if units and (has_pacemaker or "pacemaker" in before.at_boot or not has_hashelld):
            _run_parts(host, [_Part(f"systemctl disable --quiet {units} 2>&1", f"cannot disable {units}")])
    after = _check_units(host, host.run(query))
    if after.at_boot != before.at_boot:
        mark_changed(progress)
    enabled = f" (enabled: {', '.join(sorted(after.at_boot))})" if after.at_boot else ""
    note(progress, f"{host.name}: the cluster will {'' if wanted else 'not '}start at boot{enabled}")


def _find_own_stack(host: Host, services: Services) -> Stack:
    """Return the stack that a node runs, ran last or has enabled. Raises HashellError if it could be either."""
    if services.stack is not None:
        return services.stack
    if services.proxies or "hashelld" in services.at_boot or "pacemaker" not in services.installed:
        return HASHELL
    if "pacemaker" in services.at_boot:
        return PACEMAKER
    raise failed(
        f"{host.name}: cannot enable the cluster at boot: the node is stopped, and could run hashelld or Pacemaker",
        "start it first, with `cluster start` for hashelld or `systemctl start pacemaker`, then repeat the command",
        reason="cluster-not-running",
    )


def stop(host: Host) -> None:
    """Stop hashell, Pacemaker and Corosync on a host, and wait until they are down. Raises HashellError."""
    _run_parts(host, _list_stop_scripts())


def start(host: Host, stack: Stack) -> None:
    """Start a cluster stack (hashell or Pacemaker) on a host, and wait until it is up. Raises HashellError."""
    _run_parts(host, [_start_script(host, stack)])


def exchange(host: Host, stack: Stack) -> None:
    """Switch a host between hashell and Pacemaker: stop the running stack, then enable and start the given one.

    All steps run as one remote command, which completes even if the calling process dies. The node could otherwise stay
    stopped, and the cluster would lack its quorum vote. Raises HashellError.
    """
    _run_parts(host, [*_list_stop_scripts(), _enable_script(host, stack), _start_script(host, stack)])


@dataclass(frozen=True)
class _Part:
    """One step of a shell script that controls a host's cluster stack, with the error to show if it fails."""

    script: str
    problem: str


def _list_stop_scripts() -> list[_Part]:
    # Pacemaker nodes cannot acknowledge a stop in maintenance mode, but this node returns before the maintenance ends.
    waiver = find_waiver(NodeSettings())
    waive = _Part(f"test ! -w {waiver.parent} || touch {waiver} 2>&1", f"cannot create {waiver}")
    return [waive, *map(_stop_script, STACKS.values())]


def _stop_script(stack: Stack) -> _Part:
    units = " ".join(reversed(stack.units))
    return _Part(f"systemctl stop {units} 2>&1 || ! systemctl is-active --quiet {units}", f"cannot stop {stack.title}")


def _enable_script(host: Host, stack: Stack) -> _Part:
    """Return a shell script that enables either hashell or Pacemaker at boot.

    The other one is disabled first, so that both are never enabled together. If sbd.service is enabled, the script
    enables it again. That attaches sbd to any cluster units that were installed after it was first enabled.
    """
    others = f"{QDEVICE} {' '.join(PACEMAKER.units)}" if stack is HASHELL else " ".join(HASHELL.units)
    # Enabling a proxy would enable hashelld again.
    release = "" if stack is HASHELL else f"{RELEASE_UNITS} && systemctl daemon-reload 2>&1 && "
    return _Part(
        f"for one in {others}; do ! systemctl cat $one >/dev/null 2>&1 || systemctl disable --quiet $one || exit 1; "
        f"done 2>&1; {release}systemctl enable --quiet {_units(host, stack)} 2>&1 && "
        "{ ! systemctl is-enabled --quiet sbd 2>/dev/null || systemctl enable --quiet sbd 2>&1; }",
        f"cannot enable {stack.title} at boot",
    )


def _start_script(host: Host, stack: Stack) -> _Part:
    """Return a shell script that starts the systemd units of hashell or Pacemaker.

    It retries, because systemd may refuse right after a unit stops.
    """
    units = _units(host, stack)
    return _Part(
        f"for pause in 1 2 0; do systemctl reset-failed {units} 2>/dev/null; systemctl start {units} 2>&1 && exit 0; "
        "sleep $pause; done; exit 1",
        f"cannot start {stack.title}",
    )


def _units(host: Host, stack: Stack) -> str:
    """Return a shell expression for the stack's units, including corosync-qdevice if one is configured."""
    if stack is HASHELL:
        return " ".join(stack.units)
    conf = shlex.quote(str(host.settings.corosync_conf))
    return f"corosync $(grep -Eqs '^[[:space:]]*device[[:space:]]*[{{]' {conf} && echo {QDEVICE}) pacemaker"


#: The exit code when the first part of a command fails.
_FIRST = 101


def _run_parts(host: Host, parts: Sequence[_Part]) -> None:
    """Run shell script fragments on a host as one command, stopping at the first failure. Raises HashellError."""
    script = "; ".join(f"( {part.script} ) || exit {code}" for code, part in enumerate(parts, _FIRST))
    result = run_serialized(host, script, NODE_SECONDS + sbd_delay())  # all nodes have the same delay
    if result.returncode:
        failing = parts[min(max(result.returncode - _FIRST, 0), len(parts) - 1)]
        raise failed(
            f"{host.name}: {failing.problem}: {last_line(result.stdout)}",
            "check on that host: journalctl -e",
            reason="systemctl-failed",
        )


def run_serialized(host: Host, command: str, seconds: float = NODE_SECONDS) -> subprocess.CompletedProcess[bytes]:
    """Run a shell command on a host, under a lock that allows only one migration command at a time.

    The command waits until any earlier command and its child processes have exited. Raises HashellError.
    """
    turn = f"flock -w {seconds:.0f} {_LOCK} sh -c {shlex.quote(command)}"
    return replace(host, seconds=2 * seconds + _SSH_MARGIN_SECONDS).run(turn)
