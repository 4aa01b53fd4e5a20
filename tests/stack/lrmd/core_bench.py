"""Drives the executor's core in virtual time."""

from __future__ import annotations

from lxml import etree

from hashell.model.operation import OperationResult
from hashell.model.result_codes import ExecStatus
from hashell.model.text.xml_format import parse
from hashell.stack.effects import Effect, RunAgent, SendEvent
from hashell.stack.lrmd.state_machine import Executor

OK = OperationResult(0, ExecStatus.DONE)


class Bench:
    """An executor with a clock and one registered client `c`; resource D is registered."""

    def __init__(self, options: int = 1) -> None:
        self.now = 100.0
        self.core = Executor(started=90.0)
        self.core.connected("c")
        self.ask('<lrmd_command t="lrmd" lrmd_op="register" lrmd_clientname="crmd" lrmd_protocol_version="1.2"/>')
        self.register("D", options)

    def ask(self, text: str, client: str = "c") -> list[Effect]:
        return self.check(self.core.client_request(client, 1, parse(text), self.now))

    def check(self, effects: list[Effect]) -> list[Effect]:
        self.core.check_invariants()
        return effects

    def register(self, name: str, options: int = 1, kind: str = "Dummy") -> list[Effect]:
        return self.ask(
            f'<lrmd_command t="lrmd" lrmd_op="lrmd_rsc_register" lrmd_callopt="{options}"><lrmd_calldata>'
            f'<lrmd_rsc lrmd_rsc_id="{name}" lrmd_class="ocf" lrmd_provider="pacemaker" lrmd_type="{kind}"/>'
            "</lrmd_calldata></lrmd_command>"
        )

    def exec(
        self,
        action: str,
        interval: int = 0,
        delay: int = 0,
        options: int = 4,
        rsc: str = "D",
        client: str = "c",
        userdata: str = "u",
        parameters: str = "",
    ) -> list[Effect]:
        return self.ask(
            f'<lrmd_command t="lrmd" lrmd_op="lrmd_rsc_exec" lrmd_callopt="{options}"><lrmd_calldata>'
            f'<lrmd_rsc lrmd_rsc_id="{rsc}" lrmd_rsc_action="{action}" lrmd_rsc_userdata_str="{userdata}" '
            f'lrmd_rsc_interval="{interval}" lrmd_timeout="20000" lrmd_rsc_start_delay="{delay}">'
            f'<attributes CRM_meta_timeout="20000" {parameters}><param name="1st" value="v"/></attributes></lrmd_rsc>'
            "</lrmd_calldata></lrmd_command>",
            client,
        )

    def cancel(self, action: str, interval: int) -> list[Effect]:
        return self.ask(
            '<lrmd_command t="lrmd" lrmd_op="lrmd_rsc_cancel"><lrmd_rsc lrmd_rsc_id="D" '
            f'lrmd_rsc_action="{action}" lrmd_rsc_interval="{interval}"/></lrmd_command>'
        )

    def finish(self, run: int, result: OperationResult = OK, seconds: float = 0.0) -> list[Effect]:
        self.now += seconds
        return self.check(self.core.agent_ended(run, result, self.now, 1_000_000 + self.now))

    def fire(self, name: str, seconds: float = 0.0) -> list[Effect]:
        self.now += seconds
        return self.check(self.core.timer(name, self.now))


def runs(effects: list[Effect]) -> list[tuple[int, str]]:
    return [(e.run, e.job.action) for e in effects if isinstance(e, RunAgent)]


def events(effects: list[Effect]) -> list[etree._Element]:
    return [e.element for e in effects if isinstance(e, SendEvent)]


def add_monitor(bench: Bench, interval: int = 10000, result: OperationResult = OK, parameters: str = "") -> int:
    ((run, _action),) = runs(bench.exec("monitor", interval, parameters=parameters))
    bench.finish(run, result)
    return run
