"""The executor in virtual time; its agents are those of `tests.simulation.machine`."""

from __future__ import annotations

from functools import partial

from lxml import etree

from hashell.model.operation import OperationResult
from hashell.model.result_codes import ExecStatus, OcfCode
from hashell.ra.agent_types import AgentJob
from hashell.stack.effects import FetchMetadata, KillRun, RunAgent
from hashell.stack.lrmd.state_machine import Executor
from hashell.stack.wire.stonithd import messages
from tests.simulation.daemons.process import Connection, Process, connect
from tests.simulation.daemons.replica_watch import WatchedAgents
from tests.simulation.sites import REDIS, REPLICATED

_METADATA = """<resource-agent name="Dummy" version="1.1"><version>1.1</version><parameters/><actions>
<action name="start" timeout="20s"/><action name="stop" timeout="20s"/><action name="monitor" timeout="20s"/>
</actions></resource-agent>"""
_CANCELLED = OperationResult(0, ExecStatus.CANCELLED)
_OK = OperationResult(OcfCode.OK, ExecStatus.DONE)


class ExecutorProcess(Process):
    name = "lrmd"
    on_ring = False
    core: Executor

    def start(self) -> None:
        self.core = Executor(self.now())
        self.runs: dict[int, str] = {}  #: the resource that each run is about
        self._fencing = FenceResources(self)
        self._watched = WatchedAgents(self) if self.world.settings.replication == REDIS else None
        self.actions |= {RunAgent: self._run, KillRun: self._kill}
        self.actions[FetchMetadata] = lambda asked: self.world.at(
            self.world.latency(), lambda: self.take(lambda: self.perform(self.core.metadata(asked.agent, _METADATA)))
        )
        self.node.machine.executor_gone()  # what a former one had begun is ended before the first request
        self.ready = True

    def now(self) -> float:
        return self.node.monotonic

    def opened(self, client: Connection) -> None:
        self.core.connected(client.id)

    def _run(self, asked: RunAgent) -> None:
        if asked.job.resource in self.runs.values():
            self.world.violated(f"two agents deal with {asked.job.resource} on {self.node.name}")
        self.runs[asked.run] = asked.job.resource
        run = self._fencing.run if asked.job.agent.klass == "stonith" else self.node.machine.run
        if self._watched and asked.job.resource == REPLICATED:
            run = self._watched.run
        run(asked.job, partial(self._ended, asked.run))

    def _kill(self, asked: KillRun) -> None:
        """Kill the agent, which exits after a short delay."""
        self.node.machine.interrupt(self.runs.get(asked.run, ""))
        if self._watched and self.runs.get(asked.run) == REPLICATED:
            self._watched.kill()
        self.world.at(self.world.latency(), partial(self._ended, asked.run, _CANCELLED))

    def _ended(self, run: int, result: OperationResult) -> None:
        def tell() -> None:
            if run in self.runs:
                del self.runs[run]
                self.perform(self.core.agent_ended(run, result, self.now(), self.node.epoch))

        self.take(tell)

    def fencer_lost(self) -> None:
        self.perform(self.core.fencer_lost(self.now()))


class FenceResources:
    """Simulates `hashell.stack.lrmd.fence_resources`."""

    def __init__(self, executor: ExecutorProcess) -> None:
        self._executor = executor
        self._running: dict[str, None] = {}
        self._fencer: Connection | None = None
        self._calls: dict[str, tuple[AgentJob, partial[None]]] = {}

    def run(self, job: AgentJob, done: partial[None]) -> None:
        if job.action == "monitor" and not job.interval:
            missing = OperationResult(OcfCode.NOT_RUNNING, ExecStatus.ERROR, "No fence device")
            self._later(done, _OK if job.resource in self._running else missing)
        elif job.action == "monitor" and job.resource not in self._running:
            self._later(done, OperationResult(1, ExecStatus.ERROR, "Lost connection to fencer"))
        elif self._fencer is None:
            connect(self._executor, "stonithd", self._heard, self._lost, lambda link: self._connected(link, job, done))
        else:
            self._ask(job, done)

    def _later(self, done: partial[None], result: OperationResult) -> None:
        self._executor.world.at(self._executor.world.latency(), lambda: done(result))

    def _connected(self, link: Connection, job: AgentJob, done: partial[None]) -> None:
        link.send(etree.Element("stonith_command", t=messages.TYPE, st_op="register", st_clientname="lrmd"))
        self._fencer = link
        self._ask(job, done)

    def _ask(self, job: AgentJob, done: partial[None], monitor: bool = False) -> None:
        assert self._fencer is not None
        call = str(self._executor.world.number())
        self._calls[call] = (job, done)
        data = etree.Element("st_device_id", id=job.resource, st_origin="simulation")
        op = {"start": "st_device_register", "stop": "st_device_remove"}.get(job.action, "st_execute")
        if op == "st_execute" or monitor:
            op = "st_execute"
            data = etree.Element("st_device_id", st_device_id=job.resource, st_device_action="monitor")
        elif op == "st_device_register":
            data.set("agent", job.agent.type)
            etree.SubElement(data, "attributes", dict(job.params))
        self._fencer.send(messages.command(op, call, 0, job.timeout or 20.0, data))

    def _heard(self, element: etree._Element) -> None:
        job, done = self._calls.pop(element.get("st_callid") or "", (None, None))
        if element.tag != "st-reply" or job is None or done is None:
            return
        outcome = messages.read_outcome(element)
        if not outcome.ok:
            done(OperationResult(OcfCode.UNKNOWN_ERROR, ExecStatus.ERROR, outcome.reason))
        elif job.action == "start" and element.get("st_op") == "st_device_register":
            self._ask(job, done, monitor=True)
        else:
            if job.action == "start":
                self._running[job.resource] = None
            elif job.action == "stop":
                self._running.pop(job.resource, None)
            done(_OK)

    def _lost(self) -> None:
        self._fencer = None
        ran, self._running = bool(self._running), {}
        while self._calls:
            _, (job, done) = self._calls.popitem()
            lost = OperationResult(OcfCode.UNKNOWN_ERROR, ExecStatus.NOT_CONNECTED, "No connection to the fencer")
            done(_OK if job.action == "stop" else lost)
        if ran:
            self._executor.fencer_lost()
