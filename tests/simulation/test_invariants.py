"""Each check of the controller's invariants detects the wrong decision that it is meant for."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.model.cib.document import copy_tree
from hashell.model.operation import Operation, TransitionKey
from hashell.model.operation.history import NO_UUID
from hashell.stack.crmd.effects import AttrdUpdate, ExecuteOperation, InvokeScheduler
from hashell.stack.effects import AskCib, Effect, SendPeer
from tests.simulation.forks import Fork
from tests.simulation.invariants import ControllerInvariants
from tests.simulation.judge import Violation
from tests.simulation.sites import REPLICATED
from tests.simulation.switchover_stage import Stage


@pytest.fixture(scope="module")
def stage() -> Stage:
    """n1 has the primary and the virtual IP, and has reported both to the DC n3."""
    with pytest.MonkeyPatch.context() as patch:
        stage = Stage(patch)
    stage.n1.processes["crmd"].invariants._record_join("n3")
    return stage


def check_on_dc(stage: Stage, effect: Effect) -> None:
    ControllerInvariants(stage.n3.processes["crmd"]).check_turn([effect])


@pytest.mark.parametrize("lost", [".", "lrm", "transient_attributes", f".//nvpair[@name='master-{REPLICATED}']"])
def test_status_missing_from_the_scheduler_input_violates_r2(stage: Stage, lost: str) -> None:
    cib = copy_tree(stage.n3.processes["cib"].core.document)
    invocation = InvokeScheduler(stage.n3.processes["crmd"].core.scheduling._awaited, cib)
    check_on_dc(stage, invocation)
    cib.find("status/node_state[@uname='n1']").find(lost).clear()
    with pytest.raises(Violation, match="R2"):
        check_on_dc(stage, invocation)


def test_an_attribute_that_was_deleted_and_set_again_may_still_be_in_transit(stage: Stage) -> None:
    def delete_and_restore() -> None:
        controller = stage.n1.processes["crmd"]
        for step, value in enumerate(("1", None, "1")):
            cib = copy_tree(stage.n3.processes["cib"].core.document)
            controller.perform([AttrdUpdate("n1", (("pingd", value),))])
            stage.net.run(0.5)
            if not step:
                controller.invariants._record_join("n3")
        check_on_dc(stage, InvokeScheduler(stage.n3.processes["crmd"].core.scheduling._awaited, cib))

    assert Fork(delete_and_restore).result()[1] == ""


def test_an_attribute_is_expected_only_once_it_has_been_written(stage: Stage) -> None:
    def join_before_and_after_the_write() -> None:
        controller = stage.n1.processes["crmd"]
        cib = copy_tree(stage.n3.processes["cib"].core.document)
        for node in stage.cluster.nodes.values():
            node.processes["cib"].freeze(1.0)
        controller.perform([AttrdUpdate("n1", (("pingd", "1"),))])
        stage.net.run(0.5)
        assert "pingd" in stage.n1.processes["attrd"].read_own_values()
        controller.invariants._record_join("n3")
        check_on_dc(stage, InvokeScheduler(stage.n3.processes["crmd"].core.scheduling._awaited, cib))
        stage.net.run(1.0)
        controller.invariants._record_join("n3")
        with pytest.raises(Violation, match="pingd"):
            check_on_dc(stage, InvokeScheduler(stage.n3.processes["crmd"].core.scheduling._awaited, cib))

    assert Fork(join_before_and_after_the_write).result()[1] == ""


def test_the_shutdown_request_of_a_crashed_controller_is_not_expected(stage: Stage) -> None:
    def crash_during_shutdown() -> None:
        stage.n1.stop()
        stage.net.run(0.05)
        stage.n1.kill("crmd")
        assert stage.net.run_until(lambda: not stage.n1.up and not stage.n1.machine.active, 40.0)

    assert Fork(crash_during_shutdown).result()[1] == ""


def test_running_node_recorded_as_fenced_violates_r3(stage: Stage) -> None:
    state = etree.Element("node_state", {"uname": "n1", "crm-debug-origin": "send_stonith_update"})
    with pytest.raises(Violation, match="R3"):
        check_on_dc(stage, AskCib(1, "cib_modify", "status", state, 0))


def test_action_executed_before_the_first_join_violates_r3(stage: Stage) -> None:
    with pytest.raises(Violation, match="R3"):
        check_on_dc(stage, ExecuteOperation(1, Operation("vip", "stop", 0, str(TransitionKey(1, 1, 0, NO_UUID)))))


@pytest.mark.parametrize(("task", "resource"), [("start", "vip"), ("promote", REPLICATED)])
def test_action_sent_while_another_instance_is_active_violates_r4(stage: Stage, task: str, resource: str) -> None:
    action = etree.fromstring(f'<rsc_op operation="{task}" on_node="n2"><primitive id="{resource}"/></rsc_op>')
    message = stage.n3.processes["crmd"].core.ctx.request("lrm_invoke", "tengine", "lrmd", payload=action, origin="")
    with pytest.raises(Violation, match="R4"):
        check_on_dc(stage, SendPeer(message, "n2"))
