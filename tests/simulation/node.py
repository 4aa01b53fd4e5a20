"""One simulated node: a machine, its supervisor, and the daemons that it keeps running."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import TYPE_CHECKING, Any

from hashell.stack.effects import CancelTimer, Effect, Exit, LogLine, SetTimer
from hashell.stack.stonithd.withdrawal import SaveInformed
from hashell.stack.supervisor import state_machine
from hashell.stack.supervisor.state_machine import COMPLETE, Kill, Panic, ReportState, Spawn, Supervisor, Terminate
from tests.simulation.daemons.attributes import AttributeManager
from tests.simulation.daemons.cib import CibManager
from tests.simulation.daemons.controller import ControllerProcess
from tests.simulation.daemons.executor import ExecutorProcess
from tests.simulation.daemons.fencer import FencerProcess
from tests.simulation.daemons.membership import RingProcess
from tests.simulation.daemons.process import Process, Timers, nothing
from tests.simulation.daemons.scheduler import SchedulerProcess
from tests.simulation.machine import Machine

if TYPE_CHECKING:
    from tests.simulation.cluster import Cluster

EPOCH = 1_795_431_600.0
_KINDS: tuple[type[Process], ...] = (
    RingProcess,
    CibManager,
    FencerProcess,
    ExecutorProcess,
    AttributeManager,
    SchedulerProcess,
    ControllerProcess,
)
_SPECS = tuple(spec for spec in state_machine.DAEMONS if spec.name in {kind.name for kind in _KINDS})
_KILLED = -9
_UNINFORMED = SaveInformed((), is_proved=False)
_RING_AGAIN = 0.5


class Node:
    """A simulated node. `rate` is the speed of its clock: 1.01 gains one second in a hundred."""

    def __init__(self, world: Cluster, node_id: int, rate: float = 1.0, *, is_voter: bool = False) -> None:
        self.world, self.id, self.name, self.rate = world, node_id, f"n{node_id}", rate
        self.machine = Machine(self)
        self.processes: dict[str, Process] = {}
        self.up = False
        self.frozen_until = 0.0
        self.started = 0.0  #: when it was booted
        self.has_completed_stop = False  #: its controller has moved all resources away, and exited
        self.has_left_resources = False  #: some were unmanaged, and kept running after that stop
        self.unmet: set[int] = set()  #: the nodes that it has not met since a stop in a maintenance
        self.boots_at = 0.0  #: the end of its last delayed boot
        self.read_watchdog: Callable[[], int] = lambda: 0  #: returns the timeout in milliseconds, or 0 if not armed
        self.informed = _UNINFORMED  #: as the fencer keeps it until the host loses its power
        self.on_state: Callable[[], None] = lambda: None  #: called when the supervisor has reported a state
        self._losses = 0  #: of its power
        self._died = False  #: a daemon has died, so that others have to look after what runs here
        self._specs = tuple(spec for spec in _SPECS if not is_voter or spec.name == RingProcess.name)
        self.supervisor = Supervisor(self._specs)
        self._timers = Timers(self, lambda name: self._supervise(self.supervisor.timer(name, self.monotonic)))
        self._actions: dict[type[Effect], Callable[[Any], object]] = {
            Spawn: lambda asked: self._spawn(asked.name),
            Terminate: lambda asked: self._signal(asked.name, lambda process: process.shutdown()),
            Kill: lambda asked: self.kill(asked.name),
            ReportState: self._record_state,
            Panic: lambda asked: self._panic(asked.reason),
            Exit: lambda asked: self._stopped(asked.code),
            SetTimer: self._timers.set,
            CancelTimer: self._timers.cancel,
            LogLine: nothing,
        }

    # -- clocks ----------------------------------------------------------------------------------------------

    @property
    def monotonic(self) -> float:
        return self.world.net.now * self.rate

    @property
    def nanoseconds(self) -> int:
        return round(self.monotonic * 1e9)

    @property
    def epoch(self) -> float:
        return EPOCH + self.monotonic + self.machine.clock_shift

    def after(self, seconds: float, action: Callable[[], None]) -> None:
        """Run the action after so many seconds on this node's clock."""
        self.world.at(seconds / self.rate, action)

    def cpu_time(self, process: Process) -> tuple[int, int]:
        return int(self.world.net.now - self.started) // 10, self.id * 1000 + process.number % 1000

    # -- power -----------------------------------------------------------------------------------------------

    @property
    def boot_id(self) -> str:
        """An id that changes with each power cycle, but not when the cluster services restart."""
        return f"{self.name}-{self._losses}"

    def boot(self) -> None:
        if self.up or self.world.hosts.get(self.id) is not self:
            return
        self.world.note(f"boot {self.name}")
        self.up, self.started, self.frozen_until, self._died = True, self.world.net.now, 0.0, False
        self.machine.has_power = True
        self.world.report_event("boot", self.name)
        self.supervisor = Supervisor(self._specs)
        self._supervise(self.supervisor.start())

    def boot_later(self, seconds: float) -> None:
        """Boot after a delay, unless the node is powered off again or started manually before then."""
        then = self._losses, self.started
        self.boots_at = self.world.now + seconds
        self.world.at(seconds, lambda: self.boot() if (self._losses, self.started) == then else None)

    def power_off(self) -> None:
        """End all processes at once, without notifying the peers."""
        self._losses += 1
        self.informed = _UNINFORMED
        self.world.note(f"power off {self.name}")
        self._down()
        self.machine.power_lost()

    def _down(self) -> None:
        self.up = False
        self.world.net.crash(self.id)
        for process in self.processes.values():
            process.alive = process.ready = False
        self.processes.clear()
        self._timers.cancel_all()

    def stop(self) -> None:
        """Stop the cluster services cleanly. The machine stays on."""
        if self.up:
            self.world.report_event("shutdown", self.name)
            self.supervisor.is_guarded = bool(self.read_watchdog())
            self._supervise(self.supervisor.request_stop(has_sbd_disk=False))

    def end_check(self, check: state_machine.StopCheck, *, has_passed: bool) -> None:
        """Report the result of a stop's check, as the pacemakerd service does."""
        self._supervise(self.supervisor.pass_check(check) if has_passed else self.supervisor.fail_check())

    @property
    def thaws_at(self) -> float:
        """Return the time at which all daemons run again."""
        return max([self.frozen_until, *(process.frozen_until for process in self.processes.values())])

    def freeze(self, seconds: float) -> None:
        """Freeze all processes of this node for so many seconds."""
        self.frozen_until = max(self.frozen_until, self.world.net.now + seconds)
        for process in self.processes.values():
            process.freeze(seconds)

    def _record_state(self, asked: ReportState) -> None:
        self.has_completed_stop = asked.state == COMPLETE
        self.has_left_resources = self.has_completed_stop and bool(self.machine.active)
        self.on_state()

    def _panic(self, reason: str) -> None:
        self.world.note(f"panic of {self.name}: {reason}")
        self.power_off()
        self.boot_later(5.0)

    def _stopped(self, code: int) -> None:
        self.world.note(f"{self.name} has stopped with {code}")
        if not self._died:
            self.world.judge.stopped(self)
        self._down()

    # -- daemons ---------------------------------------------------------------------------------------------

    @property
    def ring_is_up(self) -> bool:
        return self.world.net.hosts[self.id].node is not None

    def kill(self, name: str) -> None:
        self._signal(name, lambda process: process.end(_KILLED))

    def _signal(self, name: str, act: Callable[[Process], None]) -> None:
        process = self.processes.get(name)
        if process is not None:
            self.world.at(0.001, lambda: act(process) if process.alive else None)

    def _supervise(self, effects: Iterable[Effect]) -> None:
        for effect in effects:
            if not self.up:  # after a panic
                return
            self._actions[type(effect)](effect)

    def _spawn(self, name: str) -> None:
        if name in self.processes:
            self.world.violated(f"a second {name} is started on {self.name}")
        process = next(kind for kind in _KINDS if kind.name == name)(self)
        self.processes[name] = process
        self._supervise(self.supervisor.spawned(name, process.number, self.monotonic))

        def start() -> None:
            if process.on_ring and not self.ring_is_up:
                self.after(_RING_AGAIN, lambda: process.take(start))
            else:
                process.start()

        self.after(self.world.random.uniform(0.02, 0.15), lambda: process.take(start))

    def ended(self, process: Process, code: int) -> None:
        """Notify the supervisor that a daemon has exited."""
        if self.processes.get(process.name) is not process:
            return
        del self.processes[process.name]
        if code:
            self._died = True
            self.world.note(f"{process.name} of {self.name} ended with {code}")
        link = getattr(process, "link", None)
        if link is not None:
            link.leave()
        self.world.at(0.002, lambda: self._exited(process, code))

    def _exited(self, process: Process, code: int) -> None:
        if self.up and self.supervisor.children[process.name].pid == process.number:
            self.supervisor.is_guarded |= bool(self.read_watchdog())
            self._supervise(self.supervisor.exited(process.name, code, "", self.monotonic))
