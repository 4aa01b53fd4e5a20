"""Drives the supervisor's core without processes."""

from __future__ import annotations

import itertools

from hashell.stack.effects import CancelTimer, Exit, LogLine, SetTimer
from hashell.stack.supervisor.state_machine import (
    DAEMONS,
    DaemonSpec,
    Kill,
    Panic,
    ReportState,
    Spawn,
    Supervisor,
    Terminate,
)


class Node:
    """Applies the supervisor's effects to simulated processes in virtual time."""

    def __init__(self, *specs: DaemonSpec) -> None:
        self.core = Supervisor(specs or DAEMONS)
        self.now = 0.0
        self.pids = itertools.count(100)
        self.timers: dict[str, float] = {}
        self.log: list[str] = []
        self.state = ""
        self.apply(self.core.start())

    def apply(self, effects) -> None:
        for effect in effects:
            match effect:
                case Spawn(name):
                    assert not self.core.children[name].pid
                    self.log.append(f"+{name}")
                    self.apply(self.core.spawned(name, next(self.pids), self.now))
                case Terminate(name):
                    self.log.append(f"term {name}")
                case Kill(name):
                    self.log.append(f"kill {name}")
                case Exit(code):
                    self.log.append(f"finish {code}")
                case Panic():
                    self.log.append("panic")
                case ReportState(state):
                    self.state = state
                case SetTimer(name, seconds):
                    self.timers[name] = self.now + seconds
                case CancelTimer(name):
                    self.timers.pop(name, None)
                case LogLine():
                    pass

    def exit(self, name: str, code: int = 1, words: str = "") -> list[str]:
        self.log.clear()
        self.apply(self.core.exited(name, code, words, self.now))
        self.core.check_invariants()
        return list(self.log)

    def run_timers(self, seconds: float) -> list[str]:
        self.log.clear()
        end = self.now + seconds
        while due := [name for name, at in self.timers.items() if at <= end]:
            name = min(due, key=lambda name: self.timers[name])
            self.now = self.timers.pop(name)
            self.apply(self.core.timer(name, self.now))
            self.core.check_invariants()
        self.now = end
        return list(self.log)

    def running(self) -> list[str]:
        return [name for name, child in self.core.children.items() if child.pid]
