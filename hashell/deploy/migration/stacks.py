"""The two stacks that can run a node, as services of its machine: which one runs, stopping it and starting it.

A command goes on when whoever gave it is killed, or is cut off. So the commands on one machine wait for each other, and
whoever looks sees how the one before has ended.
"""

from __future__ import annotations

import shlex
import subprocess
from collections.abc import Mapping, Sequence

from hashell.client.diagnostics import failed
from hashell.client.hosts import Host, last_line
from hashell.deploy.machines.unit import GENERATOR, NODE_SECONDS
from hashell.lightclass import dataclass, replace

_LOCK = "/run/hashell-migration.lock"
_OVER = ("", "inactive", "failed")  #: states of a unit of which no process is left
_PATIENCE = 20.0  #: seconds for the way to a machine and back, besides the time that its command takes


@dataclass(frozen=True)
class Stack:
    """What runs a node: either hashell, or Corosync with Pacemaker."""

    name: str  #: as it is typed
    title: str
    units: tuple[str, ...]  #: in the order in which they start


HASHELL = Stack("hashell", "hashell", ("hashelld",))
PACEMAKER = Stack("pacemaker", "Pacemaker", ("corosync", "pacemaker"))
STACKS = {stack.name: stack for stack in (HASHELL, PACEMAKER)}
#: What Corosync needs besides where a third machine votes. At boot it brings Corosync along; hashell needs neither.
QDEVICE = "corosync-qdevice"
_UNITS = (*HASHELL.units, *PACEMAKER.units, QDEVICE)


def other_than(stack: Stack) -> Stack:
    return PACEMAKER if stack is HASHELL else HASHELL


@dataclass(frozen=True)
class Services:
    """What systemd says of the units of both stacks on one machine."""

    states: Mapping[str, str]  #: as systemd calls them
    at_boot: frozenset[str] = frozenset()

    @property
    def stack(self) -> Stack | None:
        """The one that runs there, be it that it only begins, or is about to end."""
        return next((stack for stack in STACKS.values() if self._is_active(stack.units[-1])), None)

    @property
    def starting(self) -> Stack | None:
        """The one that is started at boot."""
        return next((stack for stack in STACKS.values() if self.at_boot.issuperset(stack.units)), None)

    def _is_active(self, unit: str) -> bool:
        return self.states.get(unit, "") not in _OVER

    def is_whole(self, stack: Stack) -> bool:
        """Whether that stack runs and is started at boot, and nothing of the other one."""
        others = (QDEVICE, *PACEMAKER.units) if stack is HASHELL else HASHELL.units
        return all(self._is_active(unit) for unit in stack.units) and not any(
            self._is_active(unit) or unit in self.at_boot for unit in others
        ) and self.at_boot.issuperset(stack.units)  # fmt: skip


def look(host: Host) -> Services:
    """Raises HashellError when the machine is not reached, or has no systemd."""
    result = alone(host, f"systemctl show -p Id -p ActiveState -p UnitFileState -p SyslogIdentifier {' '.join(_UNITS)}")
    if result.returncode:
        raise failed(
            f"{host.name}: {last_line(result.stderr)}", "rolling operations require systemd", reason="systemd-required"
        )
    return read(result.stdout.decode("utf-8", "replace"))


def read(said: str) -> Services:
    """What systemctl says of several units, as data."""
    states, at_boot = {}, set()
    for block in said.split("\n\n"):
        values = dict(line.split("=", 1) for line in block.splitlines() if "=" in line)
        unit = values.get("Id", "").removesuffix(".service")
        is_proxy = values.get("SyslogIdentifier") == GENERATOR
        states[unit] = "inactive" if is_proxy else values.get("ActiveState", "")
        if values.get("UnitFileState") == "enabled":
            at_boot.add(unit)
    return Services(states, frozenset(at_boot))


def stop(host: Host) -> None:
    """Return when no stack runs there any more. Raises HashellError."""
    _do(host, [_stopping(stack) for stack in STACKS.values()])


def start(host: Host, stack: Stack) -> None:
    """Return when it is started. Raises HashellError."""
    _do(host, [_starting(host, stack)])


def exchange(host: Host, stack: Stack) -> None:
    """Stop what runs there, and have this stack run it, now and at boot. Raises HashellError.

    It is one command, which goes on to its end without us: meanwhile the others have one vote less.
    """
    _do(host, [*map(_stopping, STACKS.values()), _at_boot(host, stack), _starting(host, stack)])


@dataclass(frozen=True)
class _Part:
    """A part of a command on a machine, and what is wrong when it fails."""

    script: str
    problem: str


def _stopping(stack: Stack) -> _Part:
    units = " ".join(reversed(stack.units))
    return _Part(
        f"systemctl stop {units} 2>&1 || ! systemctl is-active --quiet {units}", f"{stack.title} does not stop"
    )


def _at_boot(host: Host, stack: Stack) -> _Part:
    """This stack is started at boot, and not the other one. Between the two the machine would start none.

    sbd is enabled again, for it is started with the units that there were when that was done.
    """
    others = f"{QDEVICE} {' '.join(PACEMAKER.units)}" if stack is HASHELL else " ".join(HASHELL.units)
    return _Part(
        f"for one in {others}; do ! systemctl cat $one >/dev/null 2>&1 || systemctl disable --quiet $one || exit 1; "
        f"done 2>&1; systemctl enable --quiet {_units(host, stack)} 2>&1 && "
        "{ ! systemctl is-enabled --quiet sbd 2>/dev/null || systemctl enable --quiet sbd 2>&1; }",
        f"{stack.title} cannot be started at boot",
    )


def _starting(host: Host, stack: Stack) -> _Part:
    """systemd may refuse a unit right after the end of another, and is asked again."""
    units = _units(host, stack)
    return _Part(
        f"for pause in 1 2 0; do systemctl reset-failed {units} 2>/dev/null; systemctl start {units} 2>&1 && exit 0; "
        "sleep $pause; done; exit 1",
        f"{stack.title} does not start",
    )


def _units(host: Host, stack: Stack) -> str:
    """The units of a stack, for a shell there: with a quorum device Corosync needs one more."""
    if stack is HASHELL:
        return " ".join(stack.units)
    conf = shlex.quote(str(host.settings.corosync_conf))
    return f"corosync $(grep -Eqs '^[[:space:]]*device[[:space:]]*[{{]' {conf} && echo {QDEVICE}) pacemaker"


#: The exit code when the first part of a command fails.
_FIRST = 101


def _do(host: Host, parts: Sequence[_Part]) -> None:
    """One command of several parts; the first that fails ends it. Raises HashellError."""
    script = "; ".join(f"( {part.script} ) || exit {code}" for code, part in enumerate(parts, _FIRST))
    result = alone(host, script)
    if result.returncode:
        failing = parts[min(max(result.returncode - _FIRST, 0), len(parts) - 1)]
        raise failed(
            f"{host.name}: {failing.problem}: {last_line(result.stdout)}",
            "see there: journalctl -e",
            reason="systemctl-failed",
        )


def alone(host: Host, command: str, seconds: float = NODE_SECONDS) -> subprocess.CompletedProcess[bytes]:
    """Run a command when those before it have ended on that machine, their children included. Raises HashellError."""
    turn = f"flock -w {seconds:.0f} {_LOCK} sh -c {shlex.quote(command)}"
    return replace(host, seconds=2 * seconds + _PATIENCE).run(turn)
