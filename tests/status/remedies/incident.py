"""A simulated cluster whose administrator reads the status and runs the commands that it prints."""

from __future__ import annotations

import re
import sys
from collections.abc import Callable, Collection, Sequence
from contextlib import suppress
from fnmatch import fnmatchcase
from pathlib import Path

from hashell.client.fencing.history import FencingEvent
from hashell.lightclass import replace
from hashell.operations.actions import Action
from hashell.overview.assembly import assemble_status
from hashell.server.console.actions import Menus
from hashell.status.dashboard.board import Board
from hashell.status.dashboard.board_builder import build_board
from hashell.status.dashboard.daemon_state import DaemonState
from hashell.status.dashboard.notices import notices_of
from hashell.status.dashboard.problem import Problem
from hashell.status.dashboard.problem_detection import problems_of
from hashell.status.membership.lease_view import LeaseView
from tests.simulation.node import Node
from tests.simulation.session import Session
from tests.simulation.stalls import Stalls
from tests.simulation.terminal import History, Terminal

_FENCING_VERBS = {"node fence": "fence", "node clearstate": "confirm"}
#: The console has an action for each of these commands.
_BUTTONS = (
    *("maintenance off", "node online", "node ready", "site ticket grant"),
    *(f"resource {verb}" for verb in ("cleanup", "clear", "maintenance", "manage", "promote", "refresh", "start")),
)
_PATIENCE = 240.0


class Incident:
    """The administrator works on n1. The judge still enforces the safety rules of all simulated runs."""

    def __init__(self, stalls: Stalls) -> None:
        self.stalls, self.cluster = stalls, stalls.cluster
        self.n1, self.n2, self.n3 = (self.cluster.hosts.get(number) for number in (1, 2, 3))
        self.lease: LeaseView | None = None  #: what the membership daemon of n1 reports
        self.shows_fencing_history = False
        self.followed: list[tuple[set[str], str]] = []  #: the functions that worded the status, and the command
        self._history = History()
        self.cluster.judge.touch(*self.cluster.nodes)

    def read_board(self) -> Board:
        cib, cores = Session(self.n1).read(), self.cluster.controllers(self.cluster.up())
        dc = next((core for core in cores if core.ctx.is_dc and core.ctx.name == cores[0].ctx.dc), None)
        if dc is not None:  # a real query is an event, which advances the clock of an idle core
            dc.ctx.now = self.cluster.nodes[dc.ctx.node_id].processes["crmd"].now()
        voters = {voter.name: voter.up for voter in self.cluster.voters.values()}
        state = DaemonState(voters=voters, lease=self.lease, waits=tuple(dc.waits()) if dc else ())
        if self.shows_fencing_history:
            ops = self.n1.processes["stonithd"].core.history.newest_first("")
            state = replace(state, fencing=[FencingEvent.of(op) for op in ops])
        return assemble_status(build_board(cib, now=self.n1.epoch), cib, state, self.n1.epoch, "live")

    def read_status(self) -> list[Problem]:
        board = self.read_board()
        return [*problems_of(board), *notices_of(board)]

    def find(self, pattern: str) -> Problem | None:
        return next((each for each in self.read_status() if re.search(pattern, each.text)), None)

    def wait(self, is_reached: Callable[[], object], step: float = 1.0) -> None:
        deadline = self.cluster.now + _PATIENCE
        while not is_reached():
            assert self.cluster.now < deadline, "\n".join(
                [*(each.text for each in self.read_status()), self.cluster.report(), str(self.read_board().waits)]
            )
            self.cluster.net.run(step)

    def settle(self) -> None:
        self.cluster.net.run(2.0)
        self.wait(self.cluster.is_idle)

    def run(self, *lines: str) -> None:
        """Type commands, and wait after each until the cluster is idle."""
        for line in lines:
            self.type(line)
            self.settle()

    def type(self, line: str) -> None:
        """Run a command of the shell. Those that need SSH or sockets are replaced with their requests."""
        command, _, name = line.rpartition(" ")
        session = Session(self.n1, self._history)
        if command == "cluster start":
            for host in self.cluster.hosts.values():
                if name in (host.name, "--all"):
                    host.boot()
        elif verb := _FENCING_VERBS.get(command):
            action = Action(verb, name)
            with suppress(StopIteration):
                action.declaration.request(session, action).send(None)
        else:
            for is_done, _ in Terminal(session, lambda *_: None, lambda _: None).type(line):
                self.wait(is_done, 0.1)

    def follow(
        self,
        pattern: str,
        *commands: str,
        first: Callable[[], object] = lambda: None,
        interrupts: Collection[str] = (),
        causes: str = "$^",
    ) -> None:
        """Wait for a finding, do the manual step `first`, and run the printed commands that begin with `commands`.

        The finding must go away. Only the resources and nodes in `interrupts` may be stopped, demoted or fenced, and
        only problems that match `causes` may be new.
        """
        self.wait(lambda: self.find(pattern), 0.5)
        functions, problem = self._trace(lambda: self.find(pattern))
        known = {(each.kind, each.subject, each.severe) for each in self.read_status()}
        lines = [_select(problem.advice.remedies, start) for start in commands]
        if problem.remedy.is_any(*_BUTTONS):
            assert Menus(self.read_board()).find_action(problem.remedy), f"no button for {problem.remedy}"
        disruptions = self.cluster.judge.disruptions
        disruptions.clear()
        first()
        for line in lines:
            self.type(line)
        self.wait(lambda: not self.find(pattern))
        self.settle()
        self.cluster.net.run(15.0)  # every monitor has run
        self.wait(self.cluster.is_idle)
        status = self.read_status()
        assert not self.find(pattern), problem.text
        assert {each.resource or each.node for each in disruptions} <= set(interrupts)
        new = [each for each in status if not each.notice and (each.kind, each.subject, each.severe) not in known]
        assert [each.text for each in new if not re.search(causes, each.what)] == []
        self.followed += [(functions, line) for line in lines]

    def has_followed(self, suggestion: str) -> bool:
        """Return whether a command such as `notices._standby: node online` was printed and has worked."""
        place, _, command = suggestion.partition(": ")
        return any(place in functions and fnmatchcase(line, f"{command}*") for functions, line in self.followed)

    def _trace(self, read: Callable[[], Problem | None]) -> tuple[set[str], Problem]:
        codes = set()
        sys.setprofile(lambda frame, *_: codes.add(frame.f_code))
        try:
            problem = read()
        finally:
            sys.setprofile(None)
        return {f"{Path(code.co_filename).stem}.{code.co_name}" for code in codes}, problem

    # -- faults ----------------------------------------------------------------------------------------------

    def find_holder(self, resource: str) -> Node:
        return self.stalls.find_holder(resource)

    def find_idle_node(self, resource: str) -> Node:
        return next(node for node in (self.n3, self.n2) if resource not in node.machine.active)

    def break_agent(self, code: int, is_hit: Callable[..., object], nodes: Sequence[Node] = ()) -> Callable[[], None]:
        """Make the jobs that `is_hit` selects end with an exit code, and return the function that repairs them."""
        machines = {node.machine: node.machine._outcome for node in nodes or self.cluster.nodes.values()}
        for machine, outcome in machines.items():
            machine._outcome = lambda job, outcome=outcome: code if is_hit(job) else outcome(job)

        def repair() -> None:
            for machine, outcome in machines.items():
                machine._outcome = outcome

        return repair

    def stop(self, node: Node) -> None:
        node.stop()
        self.wait(lambda: not node.up)

    def start_outside(self, resource: str, node: Node) -> None:
        """Restart a node's cluster services, and start a resource there meanwhile, as an enabled unit would."""
        self.stop(node)
        node.machine.active[resource] = None
        self.cluster.judge.record_overlap(resource)
        node.boot()
        self.wait(lambda: self.cluster.settled(self.cluster.up()))
        self.settle()


def _select(printed: Sequence[str], start: str) -> str:
    assert any(line.startswith(start) for line in printed), printed
    return next(line for line in printed if line.startswith(start))
