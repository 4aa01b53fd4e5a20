"""Random faults against the instances of ocf:hashell:postgresql alone, without the daemons.

A seed costs a small part of a whole cluster's, and its cluster is worse than any real one: it never fences, its views
are outdated, and it promotes any instance that has a score. The record is a register that only a majority can change.

`python -m tests.simulation.election_scenario FIRST COUNT` runs many seeds, and prints the log of a single one.
"""

from __future__ import annotations

import asyncio
import sys
from collections.abc import Callable
from contextlib import suppress
from functools import partial

from hashell.model.election import Record, Standing, count_copies
from hashell.model.operation import OperationResult
from hashell.model.result_codes import OcfCode
from hashell.ra.agent_types import AgentId, AgentJob
from hashell.ra.postgresql.interfaces import StepError, View
from hashell.stack.lrmd.election_link import ElectionLink
from tests.simulation.cluster import Cluster, Violation
from tests.simulation.daemons.process import Process
from tests.simulation.expectations import find_missing_redundancy
from tests.simulation.node import Node
from tests.simulation.script import COMBINED, Settings
from tests.simulation.sites import ELECTING, REPLICATED

_AGENT = AgentId("ocf", "hashell", ELECTING)
_LAYOUTS = ((3, 0), (3, 0), (2, 1), (4, 0), (5, 0))
_TICK, _MONITOR_SECONDS, _PATIENCE = 0.25, 5.0, 200.0
_PAUSES = (0.0, 0.02, 0.1, 0.3, 1.0, 2.0, 5.0, 8.0)
_STOPPED, _STANDBY, _PRIMARY, _FAILED = "stopped", "standby", "primary", "failed"
_ROLES = {"start": _STANDBY, "demote": _STANDBY, "promote": _PRIMARY, "stop": _STOPPED}
_REPORTS = {OcfCode.OK: _STANDBY, OcfCode.NOT_RUNNING: _STOPPED, OcfCode.PROMOTED: _PRIMARY}


class _Member:
    """What the cluster knows on one node, and about it."""

    def __init__(self, node: Node) -> None:
        self.node = node
        self.record: Record | None = None  #: its copy
        self.peers: dict[str, Standing] = {}
        self.online: frozenset[str] = frozenset()
        self.has_quorum = self.is_eligible = False
        self.standing: Standing | None = None
        self.link: _Link | None = None
        self.role = self.action = ""  #: by the last result, or '' before a probe; the action under way
        self.monitor_at = self.banned_until = self.stale_until = 0.0


class _Link(ElectionLink):
    """Keeps only the real link's clock and waits."""

    def __init__(self, scenario: ElectionScenario, member: _Member, *_process: object) -> None:
        super().__init__(REPLICATED, member.node.name, None, None)
        self._scenario, self._member, member.link = scenario, member, self

    async def close(self) -> None:
        """Do nothing, because there is no connection."""

    async def read(self) -> View:
        member = self._member
        nodes = frozenset(node.name for node in self._scenario.cluster.nodes.values())
        copies = count_copies(len(nodes))
        return View(member.record, member.peers, nodes, member.online, member.has_quorum, True, copies)

    async def take_order(self) -> str:
        return ""

    async def publish(self, standing: Standing | None, *, is_eligible: bool) -> None:
        await asyncio.sleep(0.002)
        self._member.standing, self._member.is_eligible = standing, is_eligible

    async def commit(self, former: Record | None, record: Record, *, is_patient: bool = False) -> None:
        scenario, member = self._scenario, self._member
        for expected in (former, record):  # A change can take effect although its reply is lost.
            await asyncio.sleep(scenario.random.choice((0.005, 0.005, 0.05, 0.3)))
            if not scenario.has_majority(member.node):
                await asyncio.sleep(1.0)
                raise StepError("there is no quorum")
            member.record = scenario.record
            if scenario.record != expected:
                raise StepError("the record has just changed")
            if record != expected:
                scenario.cluster.note(f"{member.node.name} commits {record.format()}")
            member.record = scenario.record = record


class ElectionScenario:
    """One seed. Raises Violation if a write is lost, or if the redundancy does not return after a round."""

    def __init__(self, seed: int, rounds: int = 3) -> None:
        nodes, voters = _LAYOUTS[seed % len(_LAYOUTS)]
        settings = Settings(nodes, voters, site=COMBINED, workload=("database",), replication=ELECTING)
        self.cluster = cluster = Cluster(seed, nodes, voters=voters, timing=settings)
        self.random, self._rounds = cluster.random, rounds
        self.record: Record | None = None  #: the committed one
        cluster.judge.copied = cluster.judge.unprotected = frozenset({REPLICATED})
        self._members = [_Member(node) for node in cluster.nodes.values()]
        self._stops_without_quorum = self.random.random() < 0.5
        self._undo: list[Callable[[], object]] = []
        for member in self._members:
            member.node.machine.replica.open_link = partial(_Link, self, member)
            self._start_executor(member)

    def run(self) -> None:
        self.cluster.writer.write_forever()
        self._tick()
        self._recover()
        for _ in range(self._rounds):
            for _ in range(self.random.randint(1, 6)):
                self._inject()
            self._recover()

    # -- the cluster -----------------------------------------------------------------------------------------

    def _list_reachable(self, node: Node) -> list[Node]:
        cells, now = self.cluster.net.cells, self.cluster.now
        hosts = [each for each in self.cluster.hosts.values() if each.machine.has_power and now >= each.frozen_until]
        return [each for each in hosts if cells[each.id] == cells[node.id]] if node in hosts else []

    def has_majority(self, node: Node) -> bool:
        return 2 * len(self._list_reachable(node)) > len(self.cluster.hosts)

    def _tick(self) -> None:
        for member in self._members:
            self._update_view(member)
        quorate = [member for member in self._members if self.has_majority(member.node)]
        for member in self._members:
            if self._list_reachable(member.node) and not member.action:
                self._schedule(member, quorate)
        self.cluster.at(_TICK, self._tick)

    def _update_view(self, member: _Member) -> None:
        reachable = self._list_reachable(member.node)
        if not reachable or self.cluster.now < member.stale_until or self.random.random() < 0.2:
            return
        others = [each for each in self._members if each.node in reachable and each is not member]
        member.peers = {each.node.name: each.standing for each in others if each.standing}
        member.online, member.has_quorum = frozenset(n.name for n in reachable), self.has_majority(member.node)
        if member.has_quorum and member.record != self.record:
            member.record = self.record
            if member.link is not None:
                member.node.processes["lrmd"].take(member.link.wake)

    def _schedule(self, member: _Member, quorate: list[_Member]) -> None:
        now = self.cluster.now
        primaries = [each for each in quorate if each.role == _PRIMARY or each.action == "promote"]
        may_run = now >= member.banned_until and (member.has_quorum or not self._stops_without_quorum)
        if not member.role or (member.role in (_STANDBY, _PRIMARY) and now >= member.monitor_at):
            self._execute(member, "monitor")
        elif member.role == _FAILED or (member.role != _STOPPED and not may_run):
            self._execute(member, "demote" if member.role == _PRIMARY else "stop")
        elif member not in quorate:
            return
        elif member.role == _STOPPED and may_run:
            self._execute(member, "start")
        elif member.role == _STANDBY and member.is_eligible and not primaries and self.random.random() < 0.4:
            self._execute(member, "promote")

    def _execute(self, member: _Member, action: str) -> None:
        def done(result: OperationResult) -> None:
            member.action, member.monitor_at = "", self.cluster.now + _MONITOR_SECONDS
            if action == "monitor":
                member.role = _REPORTS.get(result.rc, _FAILED)
            else:
                member.role = _ROLES[action] if result.rc == OcfCode.OK else _FAILED

        if action != "monitor":
            self.cluster.note(f"{action} on {member.node.name}")
        member.action = action
        member.node.machine.run(AgentJob(_AGENT, REPLICATED, action, 120.0), done)

    def _start_executor(self, member: _Member) -> None:
        node = member.node
        if former := node.processes.get("lrmd"):
            former.alive = False
        node.machine.has_power, node.frozen_until = True, 0.0
        node.machine.executor_gone()
        node.processes["lrmd"] = Process(node)
        node.processes["lrmd"].ready = True
        member.role, member.action, member.link = _FAILED if member.action not in ("", "monitor") else "", "", None

    # -- the faults ------------------------------------------------------------------------------------------

    def _inject(self) -> None:
        """Run one fault, usually against the primary or a candidate, and sometimes wait for the record to change."""
        random, record = self.random, self.record
        running = [member for member in self._members if member.node.machine.has_power]
        leading = [member for member in running if member.node.machine.replica.primary]
        faults = [getattr(self, name) for name in sorted(vars(ElectionScenario)) if name.startswith("_fault_")]
        if running:
            member, fault = (
                random.choice(leading if leading and random.random() < 0.5 else running),
                random.choice(faults),
            )
            seconds = random.choice((0.5, 2.0, 5.0, 10.0, 20.0))
            self.cluster.note(f"TROUBLE {fault.__name__.removeprefix('_fault_')} of {member.node.name}, {seconds} s")
            self.cluster.at(seconds, self._keep_undo(fault(member, seconds)))
        if random.random() < 0.4:
            self.cluster.net.run_until(lambda: self.record != record, 8.0)
        self.cluster.net.run(random.choice(_PAUSES))

    def _keep_undo(self, undo: Callable[[], object] | None) -> Callable[[], None]:
        def run_once() -> None:
            if undo in self._undo:
                self._undo.remove(undo)
                undo()

        self._undo += [undo] if undo else []
        return run_once

    def _fault_power_loss(self, member: _Member, _seconds: float) -> Callable[[], None]:
        member.node.power_off()
        member.standing, member.is_eligible, member.link = None, False, None
        member.role = member.action = ""
        member.peers, member.has_quorum = {}, False
        return partial(self._start_executor, member)

    def _fault_isolation(self, member: _Member, _seconds: float) -> Callable[[], None]:
        net = self.cluster.net
        side = {member.node.id, *self.random.sample(net.members, self.random.randrange(2))}
        net.partition(tuple(side), tuple(n for n in net.members if n not in side))
        member.stale_until = self.cluster.now + self.random.choice(_PAUSES)
        return net.heal

    def _fault_freeze(self, member: _Member, seconds: float) -> None:
        member.node.freeze(seconds)
        member.stale_until = self.cluster.now + seconds + self.random.choice(_PAUSES)

    def _fault_stale_view(self, member: _Member, seconds: float) -> None:
        member.stale_until = self.cluster.now + seconds

    def _fault_broken_link(self, member: _Member, _seconds: float) -> Callable[[], None]:
        member.node.machine.replica.is_link_broken = True
        return partial(setattr, member.node.machine.replica, "is_link_broken", False)

    def _fault_full_disk(self, member: _Member, _seconds: float) -> Callable[[], None]:
        member.node.machine.replica.is_disk_full = True
        return partial(setattr, member.node.machine.replica, "is_disk_full", False)

    def _fault_crash(self, member: _Member, _seconds: float) -> None:
        member.node.machine.replica.end_processes()

    def _fault_killed_executor(self, member: _Member, _seconds: float) -> None:
        if self.cluster.now >= member.node.frozen_until:
            self._start_executor(member)

    def _fault_ban(self, member: _Member, seconds: float) -> None:
        member.banned_until = self.cluster.now + seconds

    def _recover(self) -> None:
        cluster = self.cluster
        cluster.note("peace")
        while self._undo:
            self._undo.pop()()
        calm_at = max(max(each.node.frozen_until, each.stale_until, each.banned_until) for each in self._members)
        deadline = cluster.now + _PATIENCE
        while (reason := find_missing_redundancy(cluster, self.record)) or cluster.now < calm_at:
            if cluster.now > deadline:
                cluster.violated(f"it does not calm down: {reason}")
            cluster.net.run(1.0)


def find_failures(seeds: range) -> dict[int, str]:
    """Run some seeds, and return the message of each that fails."""
    failures = {}
    for seed in seeds:
        try:
            ElectionScenario(seed).run()
        except Violation as violation:
            failures[seed] = str(violation)
    return failures


def main() -> int:
    first, count = map(int, sys.argv[1:])
    if count == 1:
        scenario = ElectionScenario(first)
        with suppress(Violation):
            scenario.run()
        print(*scenario.cluster.log, sep="\n")
    failures = find_failures(range(first, first + count))
    print(*failures.values(), f"{len(failures)} of {count} seeds have failed", sep="\n")
    return bool(failures)


if __name__ == "__main__":
    sys.exit(main())
