"""The supervisor's state machine. No I/O; see docs/protocols/daemons.md 3.11.

- Daemons are spawned together, in the order of DAEMONS, and each waits for its dependencies. They stop one at a time in
  reverse order, by SIGTERM and after a timeout SIGKILL. A daemon that dies while the controller is still moving
  resources away is restarted, unless it needs membership and that is gone.
- A daemon that dies is restarted immediately. Repeated early deaths increase the delay, and after RESPAWN_LIMIT in a
  row the node stops.
- An optional daemon never stops the node. It is restarted however it exits, and however often.
- A hung daemon is killed and restarted.
- A failed fork is retried indefinitely.
- If membership exits with code 0, it was asked to, and the node stops.
- Exit code 100, or a fatal error that the daemon reports, stops the node with that code; 101 requests a panic. Once the
  node has been up, membership is restarted despite reported errors, because its file or port may yet be fixed.
- A stop is clean only if the controller exits cleanly, having moved all resources away. Otherwise the watchdog stays
  armed, which the other nodes rely on. An sbd disk would not outlast such a stop, so the node panics instead.
- Unmanaged resources outlive a clean stop. A node with a watchdog or sbd therefore passes two checks by its fencer: one
  before the stop begins, and one between the controller's exit and the disarming.
- A dead controller leaves its resources running, so a new one is started even for a stop, and gets time to connect
  before SIGTERM.
- When membership dies, its dependent daemons exit or are killed, and all restart in order. The executor stays, so
  resources keep running.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import StrEnum

from hashell.model.events import EventId
from hashell.model.exit_codes import ExitCode
from hashell.model.faults import RECURRING, Fault, FaultId
from hashell.stack.effects import CancelTimer, Effect, Exit, LogLine, SetTimer
from hashell.stack.wire.pacemaker.shutdown_states import COMPLETE, STOPPING

QUICK_DEATH_SECONDS = 20.0
RESPAWN_LIMIT = 30
RING_GRACE_SECONDS = 1.0
_FREE_RESPAWNS = 2
_LONGEST_DELAY_SECONDS = 10.0
_FORK_AGAIN_SECONDS = 1.0
CONNECT_SECONDS = 3.0
# Exit code of a controller that was stopped before it had connected, and so moved no resources.
STOPPED_EARLY = ExitCode.NOT_RUNNING


@dataclass(frozen=True, slots=True)
class DaemonSpec:
    name: str
    module: str
    privileged: bool = False  #: stays root in production
    on_ring: bool = False  # depends on membership
    priority: int = 0  #: its nice value
    stop_seconds: float = 60.0  # time to exit after SIGTERM
    services: tuple[str, ...] = ()  #: the IPC services that it offers
    first_use: tuple[str, ...] = ()  # lazily imported modules to preload
    is_optional: bool = False  # the node keeps running if it fails for good


MEMBERSHIP = "membership"
EXECUTOR = "lrmd"
CONTROLLER = "crmd"
PACEMAKERD = "pacemakerd"

DAEMONS: tuple[DaemonSpec, ...] = (
    DaemonSpec(
        MEMBERSHIP,
        "hashell.stack.membership.daemon",
        privileged=True,
        priority=-15,
        stop_seconds=20.0,
        services=("cmap", "cpg", "quorum", "votequorum", "cfg"),
    ),
    DaemonSpec(
        PACEMAKERD, "hashell.stack.supervisor.pacemakerd", privileged=True, stop_seconds=10.0, services=("pacemakerd",)
    ),
    DaemonSpec(
        "cib",
        "hashell.stack.cib.daemon",
        on_ring=True,
        priority=-5,
        services=("cib_rw", "cib_ro", "cib_shm"),
        first_use=("hashell.stack.wire.peers.cpg_connection",),  # used by every daemon with peers
    ),
    DaemonSpec(
        "stonithd",
        "hashell.stack.stonithd.daemon",
        privileged=True,
        on_ring=True,
        services=("stonith-ng",),
        first_use=("hashell.ra.subprocess_runner",),  # the disk may have failed by the time it must fence
    ),
    DaemonSpec(
        EXECUTOR,
        "hashell.stack.lrmd.daemon",
        privileged=True,
        priority=-10,
        services=("lrmd",),
        first_use=("hashell.ra.systemd_jobs", "hashell.ra.systemd_agent_stops"),
    ),
    DaemonSpec(
        "attrd",
        "hashell.stack.attrd.daemon",
        on_ring=True,
        services=("attrd",),
        first_use=("re2",),  # every cleanup needs it, also while no file can be opened
    ),
    DaemonSpec(
        "schedulerd",
        "hashell.stack.schedulerd.daemon",
        services=("pengine",),
        first_use=("hashell.stack.pengine.scheduler_stages",),  # otherwise a new DC would import it during a failover
    ),
    # After a node loss, recovery depends on membership, CIB manager, controller and executor, so they have priority.
    DaemonSpec(
        CONTROLLER, "hashell.stack.crmd.daemon", on_ring=True, priority=-10, stop_seconds=1260.0, services=("crmd",)
    ),
)

# added if corosync.conf has a quorum device
QDEVICE = DaemonSpec("qdevice", "hashell.stack.qdevice.daemon", privileged=True, on_ring=True, stop_seconds=10.0)
# added on a node that runs resources and is not embedded
TICKLE = DaemonSpec("tickle", "hashell.stack.tickle.daemon", privileged=True, stop_seconds=2.0, is_optional=True)
# The daemons that a stop's last check needs. The others exit before it.
_CHECKING = (MEMBERSHIP, QDEVICE.name, PACEMAKERD, "cib", "stonithd")


class Phase(StrEnum):
    INIT = "init"
    RUNNING = "running"
    STOPPING = "stopping"
    STOPPED = "stopped"


class StopCheck(StrEnum):
    """The fencer's check for which a stop waits."""

    NONE = ""
    BEGIN = "begin"  # the node still runs as usual
    DISARM = "disarm"  # its controller has exited


@dataclass(frozen=True, slots=True)
class Spawn(Effect):
    """An instruction from the supervisor's state machine to fork the named cluster daemon.

    The caller must report success with `spawned`, or failure with `not_spawned`, before passing in any other event.
    """

    name: str


@dataclass(frozen=True, slots=True)
class Terminate(Effect):
    name: str


@dataclass(frozen=True, slots=True)
class Kill(Effect):
    name: str


@dataclass(frozen=True, slots=True)
class ReportState(Effect):
    """A request to set the state, such as "running", that the supervisor reports to pacemakerd IPC clients."""

    state: str


@dataclass(frozen=True, slots=True)
class Panic(Effect):
    """Bring the whole node down immediately."""

    reason: str


@dataclass(slots=True)
class _Child:
    spec: DaemonSpec
    pid: int = 0  #: 0 = not running
    started: float = 0.0
    quick_deaths: int = 0
    waiting: bool = False  #: for its respawn timer
    terminating: bool = False
    again: bool = False  # exited while the node remained a member
    ended: bool = False  # has exited at least once
    connecting: bool = False  # still connecting, so SIGTERM is deferred


@dataclass
class Supervisor:
    specs: tuple[DaemonSpec, ...] = DAEMONS
    phase: Phase = Phase.INIT
    exit_code: int = ExitCode.OK
    ring_lost: bool = False
    served: bool = False  # membership has responded at least once
    abandoned: bool = False  #: a controller has died, and resources may have outlived it
    stop_respawns: int = _FREE_RESPAWNS  #: how many controllers may still be started for the stop
    tolerated_pause: float = 0.0  #: seconds for which this host or a peer may stall; extends every stop timeout
    is_guarded: bool = False  #: a watchdog or sbd can reset this host; current at a stop and the controller's exit
    loses_sbd: bool = False  #: a requested stop ends an sbd that has a disk, however that stop goes
    check: StopCheck = StopCheck.NONE
    is_unclean: bool = False  #: the stop has failed to pass its last check
    children: dict[str, _Child] = field(init=False)

    def __post_init__(self) -> None:
        self.children = {spec.name: _Child(spec) for spec in self.specs}

    # -- inputs -------------------------------------------------------------------------------------------

    def start(self) -> list[Effect]:
        """Return the requests that spawn all of the node's daemons, in startup sequence."""
        assert self.phase is Phase.INIT
        self.phase = Phase.RUNNING
        spawns: list[Effect] = [Spawn(name) for name in self.children]
        return [*spawns, ReportState("running")]

    def spawned(self, name: str, pid: int, now: float) -> list[Effect]:
        """Record the PID of a newly forked daemon."""
        child = self.children[name]
        child.pid, child.started, child.waiting, child.terminating = pid, now, False, False
        child.connecting = name == CONTROLLER and self.abandoned
        return [SetTimer(f"connected {name}", CONNECT_SECONDS)] if child.connecting else []

    def not_spawned(self, name: str, reason: str) -> list[Effect]:
        """Handle a failure to fork a daemon for lack of processes, memory or file descriptors."""
        if self.phase is Phase.STOPPING:
            self.children[name].connecting = False
            return [
                LogLine("error", f"cannot start {name}, which is needed to stop cluster services gracefully: {reason}"),
                *self._stop_next(),
            ]
        self.children[name].waiting = True
        return [
            LogLine("error", f"cannot start {name}, retrying: {reason}", fault=RECURRING),
            SetTimer(f"respawn {name}", _FORK_AGAIN_SECONDS),
        ]

    def reconcile(self, running: Mapping[str, int]) -> list[Effect]:
        """Resynchronize the supervisor's state with the running daemons after an error interrupted its work.

        Missing daemons are started, or a shutdown in progress continues. `running` has the PID of each existing daemon.
        """
        for name, child in self.children.items():
            child.pid = running.get(name, 0)
            child.waiting, child.connecting = child.waiting and not child.pid, False
        if self.phase is Phase.STOPPING:
            for child in self.children.values():
                child.terminating = False
            return self._stop_next()
        if self.phase is Phase.STOPPED:
            return [Exit(self.exit_code)]
        on_ring = (MEMBERSHIP, *(child.spec.name for child in self._on_ring())) if self.ring_lost else ()
        effects: list[Effect] = []
        if self.ring_lost:
            effects = self._restart_ring() or [SetTimer("ring grace", RING_GRACE_SECONDS)]
        for name, child in self.children.items():
            if not child.pid and name not in on_ring:
                child.waiting = True
                effects.append(SetTimer(f"respawn {name}", _FORK_AGAIN_SECONDS))
        return effects

    def ready(self) -> list[Effect]:
        """Record that the membership daemon has come up, so that a later exit does not count as a startup failure."""
        self.served = True
        return []

    def exited(self, name: str, code: int, words: str, now: float) -> list[Effect]:
        """Handle a daemon's exit by restarting it, stopping the node, or continuing a shutdown.

        A negative exit code stands for a signal. `words` is the daemon's fatal error message, or ''.
        """
        child = self.children[name]
        child.pid, child.connecting, child.ended = 0, False, True
        if name == CONTROLLER and code == STOPPED_EARLY and not self.abandoned:
            code = ExitCode.OK
            self.is_guarded &= self.phase is Phase.RUNNING  # it has neither started resources nor armed the watchdog
        self.abandoned |= name == CONTROLLER and (code != ExitCode.OK or self.phase is Phase.RUNNING)
        effects: list[Effect] = [self._log_exit(name, code, words)]
        if code == ExitCode.PANIC:
            effects.append(Panic(f"requested by {name}"))
        if self.phase is Phase.STOPPING:
            return effects + self._exited_in_stop(child, code, now)
        if code == ExitCode.PANIC:
            return effects
        if name == MEMBERSHIP and code == ExitCode.OK:
            # A requested shutdown (corosync-cfgtool -H); a failure would have another code.
            return [
                *effects,
                LogLine("notice", "the membership daemon was shut down; stopping cluster services on this node"),
            ] + self.stop()
        if name == QDEVICE.name and code == ExitCode.OK and not self.ring_lost:
            # The device was removed from the configuration. A new one takes effect at the next start.
            return effects
        hopeless = bool(words) and code > 0 and not (name == MEMBERSHIP and self.served)
        if (code == ExitCode.FATAL or hopeless) and not child.spec.is_optional:
            return effects + self.stop(exit_code=code)
        quick = now - child.started < QUICK_DEATH_SECONDS
        child.quick_deaths = child.quick_deaths + 1 if quick else 0
        if child.spec.is_optional:
            child.quick_deaths = min(child.quick_deaths, RESPAWN_LIMIT)
        if child.quick_deaths > RESPAWN_LIMIT:
            effects.append(LogLine("critical", f"{name} keeps exiting; stopping cluster services on this node"))
            return effects + self.stop(exit_code=ExitCode.FATAL)
        if name == MEMBERSHIP and not self.ring_lost:
            self.ring_lost = True
            effects.append(LogLine("error", "the membership daemon exited; restarting it and its dependent daemons"))
            effects += [CancelTimer(f"respawn {c.spec.name}") for c in self._on_ring() if c.waiting]
            effects.append(SetTimer("ring grace", RING_GRACE_SECONDS))
        if self.ring_lost and (child.spec.on_ring or name == MEMBERSHIP):
            return effects + self._restart_ring()
        child.again = True
        return effects + self._respawn(child)

    def timer(self, name: str, now: float) -> list[Effect]:
        """Handle an expired supervisor timer, such as one to respawn a daemon or kill one that is slow to stop."""
        verb, _, rest = name.partition(" ")
        if name == "ring grace":
            if not self.ring_lost or self.phase is not Phase.RUNNING:
                return []
            return [Kill(c.spec.name) for c in self._on_ring() if c.pid]
        child = self.children[rest]
        if verb == "respawn" and not child.pid and child.waiting:
            child.waiting = False
            is_needed = self.phase is Phase.RUNNING or (self._needs_daemons() and self._may_help(child))
            return [Spawn(rest)] if is_needed else []
        if verb == "connected" and child.connecting:
            child.connecting = False
            return self._stop_next() if self.phase is Phase.STOPPING else []
        if verb == "kill" and child.pid:
            self.stop_respawns = 0
            return [LogLine("warning", f"{rest} did not stop in time; killing it"), Kill(rest)]
        return []

    def request_stop(self, *, has_sbd_disk: bool) -> list[Effect]:
        """Handle the administrator's request to stop, which on a guarded host waits for `pass_check`."""
        if self.phase is not Phase.RUNNING:
            return []
        if not self.is_guarded or CONTROLLER not in self.children:
            return self.stop()
        self.loses_sbd = has_sbd_disk
        self.check = StopCheck.BEGIN
        return [ReportState(Phase.RUNNING.value)]

    def pass_check(self, check: StopCheck) -> list[Effect]:
        """Continue the stop, if it still waits for this check."""
        if check is not self.check or check is StopCheck.NONE:
            return []
        self.check = StopCheck.NONE
        if check is StopCheck.BEGIN:
            return self.stop()
        self.loses_sbd = False
        return [ReportState(COMPLETE), *self._stop_next()]

    def fail_check(self) -> list[Effect]:
        """Continue the stop with the watchdog armed, because the last check cannot be completed."""
        if self.check is not StopCheck.DISARM:
            return []
        self.check, self.is_unclean = StopCheck.NONE, True
        text = "cannot notify the other nodes that resources may keep running here; this host will be reset"
        return [LogLine("error", text), *self._stop_next()]

    def stop(self, exit_code: int = ExitCode.OK) -> list[Effect]:
        """Begin a graceful shutdown of the node's daemons, after which the supervisor exits with `exit_code`.

        Do nothing if a shutdown has already begun.
        """
        if self.phase in (Phase.STOPPING, Phase.STOPPED):
            return []
        self.phase, self.exit_code, self.ring_lost = Phase.STOPPING, exit_code, False
        self.check = StopCheck.NONE
        effects: list[Effect] = [ReportState(STOPPING), CancelTimer("ring grace")]
        controller = self._controller_for_stop()
        for name, child in self.children.items():
            if child.waiting:
                child.waiting = False
                effects.append(CancelTimer(f"respawn {name}"))
                effects += [Spawn(name)] if self._controller_works() and self._may_help(child) else []
        return effects + (controller or self._stop_next())

    def extend_stop(self, name: str) -> list[Effect]:
        """Postpone killing a stopping daemon that has asked for more time, by restarting its stop timeout."""
        child = self.children[name]
        return [self._set_kill_timer(child)] if child.pid and child.terminating else []

    def stop_now(self) -> list[Effect]:
        """Kill all daemons instead of waiting for a graceful stop."""
        self.stop_respawns, self.check, self.loses_sbd = 0, StopCheck.NONE, False
        effects = self.stop()
        running = [child for child in self.children.values() if child.pid]
        for child in running:
            child.terminating, child.connecting = True, False
        return effects + [Kill(child.spec.name) for child in running]

    def unresponsive(self, name: str) -> list[Effect]:
        """Kill a hung daemon, so that it is restarted."""
        child = self.children.get(name)
        if child is None or not child.pid or not (self.phase is Phase.RUNNING or self.check):
            return []
        return [LogLine("error", f"{name} is not responding; killing and restarting it"), Kill(name)]

    def resumes(self, name: str) -> bool:
        """Return whether a daemon is being started on an already running node, as opposed to at node startup."""
        return self.children[name].again or self._runs(CONTROLLER) or self.check is StopCheck.DISARM

    # -- rules --------------------------------------------------------------------------------------------

    def _on_ring(self) -> list[_Child]:
        return [child for child in self.children.values() if child.spec.on_ring]

    def _exited_in_stop(self, child: _Child, code: int, now: float) -> list[Effect]:
        name = child.spec.name
        if self._should_restart_during_shutdown(child, now):
            return self._respawn(child)
        effects: list[Effect] = [CancelTimer(f"kill {name}")]
        if name != CONTROLLER:
            return effects + (self.fail_check() if self.check and not self._can_check() else self._stop_next())
        if code == ExitCode.OK and self.is_guarded:
            self.check = StopCheck.DISARM
            return effects + ([ReportState(STOPPING), *self._stop_next()] if self._can_check() else self.fail_check())
        if code == ExitCode.OK:
            self.loses_sbd = False
            return [*effects, ReportState(COMPLETE), *self._stop_next()]
        if code not in (ExitCode.FATAL, ExitCode.PANIC) and (controller := self._controller_for_stop()):
            return effects + controller
        warning = LogLine(
            "error",
            "cluster services are stopping without a controller to stop the resources: "
            "they may keep running until this node is fenced",
        )
        return [*effects, warning, *self._stop_next()]

    def _controller_for_stop(self) -> list[Effect]:
        """Restart a crashed controller during node shutdown, if possible, so that it stops the node's resources."""
        controller = self.children.get(CONTROLLER)
        if controller is None or controller.pid or not self.abandoned or not self.stop_respawns:
            return []
        if self.exit_code != ExitCode.OK or not self._has_ring():
            return []
        self.stop_respawns -= 1
        controller.connecting = True
        return [Spawn(CONTROLLER)]

    def _controller_works(self) -> bool:
        return self._runs(CONTROLLER) or (CONTROLLER in self.children and self.children[CONTROLLER].connecting)

    def _needs_daemons(self) -> bool:
        return self._controller_works() or self.check is StopCheck.DISARM

    def _can_check(self) -> bool:
        service = self.children.get(PACEMAKERD)
        return self._has_ring() and (service is None or bool(service.pid or service.waiting))

    def _has_ring(self) -> bool:
        return self._runs(MEMBERSHIP) or MEMBERSHIP not in self.children

    def _should_restart_during_shutdown(self, child: _Child, now: float) -> bool:
        """Return whether to restart a daemon that died while the node is shutting down.

        The controller needs other daemons to finish the shutdown: the attribute manager announces it, and the scheduler
        moves the resources away. If they were not restarted, the controller would wait forever.
        """
        if not self._may_help(child):
            return False
        child.quick_deaths = child.quick_deaths + 1 if now - child.started < QUICK_DEATH_SECONDS else 0
        return (self._runs(CONTROLLER) or bool(self.check)) and child.quick_deaths <= RESPAWN_LIMIT

    def _may_help(self, child: _Child) -> bool:
        if child.terminating or child.spec.name in (MEMBERSHIP, CONTROLLER):
            return False
        if self.check is StopCheck.DISARM and child.spec.name not in _CHECKING:
            return False
        return not child.spec.on_ring or self._has_ring()

    def _runs(self, name: str) -> bool:
        """Return whether the named daemon is running under this supervisor.

        Return False for a daemon that this node does not use, such as the controller on a quorum-only node.
        """
        return name in self.children and bool(self.children[name].pid)

    def _respawn(self, child: _Child) -> list[Effect]:
        delay = self._delay(child)
        if not delay:
            return [Spawn(child.spec.name)]
        child.waiting = True
        return [SetTimer(f"respawn {child.spec.name}", delay)]

    def _delay(self, child: _Child) -> float:
        repeated = child.quick_deaths - _FREE_RESPAWNS
        return 0.0 if repeated <= 0 else float(min(_LONGEST_DELAY_SECONDS, 2.0 ** (repeated - 1)))

    def _restart_ring(self) -> list[Effect]:
        """Restart membership and its dependent daemons once all of them have exited."""
        membership = self.children[MEMBERSHIP]
        for child in self._on_ring():
            child.waiting = child.again = False
        if membership.pid or any(child.pid for child in self._on_ring()):
            return []
        self.ring_lost = False
        effects: list[Effect] = [CancelTimer("ring grace")]
        delay = self._delay(membership)
        for child in [membership, *self._on_ring()]:
            if delay:
                child.waiting = True
                effects.append(SetTimer(f"respawn {child.spec.name}", delay))
            else:
                effects.append(Spawn(child.spec.name))
        return effects

    def _stop_next(self) -> list[Effect]:
        for name in reversed(self.children):
            child = self.children[name]
            if self.check and name in _CHECKING:
                return []
            if child.connecting or (child.pid and child.terminating):
                return []
            if not child.pid:
                continue
            child.terminating = True
            return [Terminate(name), self._set_kill_timer(child)]
        self.phase = Phase.STOPPED
        if self.loses_sbd and (self.abandoned or self.is_unclean):
            return [Panic("resources may still run, and the other nodes rely on sbd, which stops with this node")]
        return [Exit(self.exit_code)]

    def _set_kill_timer(self, child: _Child) -> SetTimer:
        return SetTimer(f"kill {child.spec.name}", child.spec.stop_seconds + self.tolerated_pause)

    def _log_exit(self, name: str, code: int, words: str) -> LogLine:
        how = f"was terminated by signal {-code}" if code < 0 else f"exited with code {code}"
        expected = (self.phase is Phase.STOPPING and code <= 0) or (name == QDEVICE.name and code == ExitCode.OK)
        event = EventId.DAEMON_EXITED.create(daemon=name, code=code)
        # A daemon that exits because another one did is not at fault.
        is_consequence = code == ExitCode.DISCONNECT or (self.ring_lost and self.children[name].spec.on_ring)
        fault = None if expected or is_consequence else Fault(FaultId.RESTARTS, name)
        text = f"{name} {how}" + (f": {words}" if words else "")
        return LogLine("info" if expected else "error", text, event, fault=fault)

    def check_invariants(self) -> None:
        for child in self.children.values():
            assert not (child.pid and child.waiting), "a running daemon waits for its start"
            assert child.quick_deaths <= RESPAWN_LIMIT + 1
            if self.phase in (Phase.STOPPING, Phase.STOPPED) and child.spec.name in (MEMBERSHIP, CONTROLLER):
                assert not child.waiting
        if self.phase is Phase.STOPPED:
            assert not any(child.pid for child in self.children.values())
        if self.phase is Phase.STOPPING and not self.check:
            assert (
                sum(1 for child in self.children.values() if child.pid and (child.terminating or child.connecting)) == 1
            )
        if self.ring_lost:
            assert self.phase is Phase.RUNNING
            assert not self.children[MEMBERSHIP].pid
            assert any(child.pid for child in self._on_ring())
