"""What is under way at a join where one side is a Pacemaker, which knows no marks."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.model.agentcodes import ExecStatus
from hashell.model.operation import PENDING, Operation, OperationResult
from hashell.model.operation.history import AgentTraits, node_history, record
from hashell.model.operation.unfinished import AT_JOIN, TASKS, carry_over, unfinished
from hashell.ra.agent import AgentId
from hashell.stack.crmd.lrmstate import ExecutorState, Resource

AGENT = AgentId("ocf", "pacemaker", "Stateful")


def operation(task: str, call: int, *, pending: bool = False) -> Operation:
    """It was begun `call` seconds after the epoch."""
    code, status = (PENDING.rc, ExecStatus.PENDING) if pending else (0, ExecStatus.DONE)
    result = OperationResult(code, status, run_time=call)
    return Operation("r", task, 0, f"{call}:1:0:{'a' * 36}", result, call_id=-1 if pending else call)


def state(*operations: Operation, origin: str = AT_JOIN) -> etree._Element:
    history = Resource("r", AGENT).element()
    history.extend(entry for op in operations for entry in record(op, "n1", origin, AgentTraits()))
    element = node_history("1", "n1", origin, history)
    element.attrib.update({"in_ccm": "1", "crmd": "1"})
    return element


def marked(known: etree._Element, told: etree._Element) -> list[str]:
    carry_over(known, told)
    cib = etree.fromstring("<cib><status/></cib>")
    cib[0].append(told)
    return [one.task for one in unfinished(cib)]


@pytest.mark.parametrize("task", TASKS)
def test_a_pending_record_becomes_a_mark_that_lasts_until_the_result(task: str) -> None:
    started, known = operation("start", 1), state(operation(task, 2, pending=True))
    assert marked(known, first := state(started)) == [task]
    assert marked(first, second := state(started)) == [task]
    ended = state(started, operation(task, 2)) if task == "migrate_to" else state(operation(task, 2))
    assert marked(second, ended) == []


@pytest.mark.parametrize("last", [operation("promote", 2), operation("stop", 3)], ids=["ended", "overtaken"])
def test_a_record_that_is_out_of_date_is_dropped(last: Operation) -> None:
    assert marked(state(operation("promote", 2, pending=True)), state(last)) == []


def test_a_start_stays_pending() -> None:
    carry_over(state(operation("start", 2, pending=True)), told := state(operation("stop", 1)))
    assert [(entry.get("operation"), entry.get("op-status")) for entry in told.iter("lrm_rsc_op")] == [("start", "-1")]


@pytest.mark.parametrize(("task", "beside"), [("promote", []), ("migrate_to", [("start", "0")])])
def test_a_dc_that_reads_no_marks_is_told_of_a_pending_operation(task: str, beside: list[tuple[str, str]]) -> None:
    executor = ExecutorState()
    executor.resources["r"] = Resource("r", AGENT, started := operation("start", 1))
    executor.running[1] = operation(task, 2, pending=True)
    told = executor.history("1", "n1", marks=False).iter("lrm_rsc_op")
    assert [(entry.get("operation"), entry.get("op-status")) for entry in told] == [(task, "-1"), *beside]
    assert executor.resources["r"].last is started
