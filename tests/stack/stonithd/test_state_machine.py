"""The fencer's core, with several instances in a simulated CPG group."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.model.result_codes import ExecStatus
from hashell.model.text.xml_format import compact
from hashell.stack.stonithd.reboot_detection import Process
from hashell.stack.stonithd.state_machine import Fencer
from hashell.stack.stonithd.topology import LevelKey
from hashell.stack.wire.stonithd.messages import FOR_EARLIER_BOOT, FOR_THIS_BOOT, NEW_BOOT_SINCE
from hashell.stack.wire.stonithd.operation import Outcome
from tests.stack.stonithd.bus import BAD, CALL, GOOD, Bus, status


def test_peer_with_the_device_fences_and_all_nodes_record_it() -> None:
    bus = Bus("n1", "n2", "n3")
    bus.device("n2", "F")
    client, watcher = bus.client("n1"), bus.client("n3")
    bus.fence(client, "n3", "reboot")
    bus.run()
    assert bus.runs == [("n2", {"action": action, "nodename": "n3", "plug": "n3"}) for action in ("off", "on")]
    answer = bus.result(client)
    assert status(answer) == ("0", "0") and answer.get("st_delegate") == "n2"
    inner = answer.find("st_calldata/st-reply/st_calldata/st_notify_fence")
    assert inner is not None and inner.get("st_device_action") == "reboot" and inner.get("st_origin") == "n1"
    timeout, notify = bus.events[client]
    assert compact(timeout) == ('<st-async-timeout-value t="st-async-timeout-value" st_callid="2" st_timeout="72"/>')
    assert (
        compact(notify)
        == compact(bus.events[watcher][0]).replace(f' {FOR_THIS_BOOT}="true"', "")
        == (
            '<notify t="st_notify" subt="st_notify_fence" st_op="st_notify_fence" op-status="0" rc-code="0" st_rc="0">'
            '<st_calldata><st_notify_fence state="2" st_target="n3" st_device_action="reboot" st_delegate="n2" '
            f'st_remote_op="{inner.get("st_remote_op")}" st_origin="n1" st_clientid="n1/tool" st_clientname="tool.42"/>'
            "</st_calldata></notify>"
        )
    )
    assert FOR_THIS_BOOT in compact(bus.events[watcher][0])
    for name in bus.cores:
        (op,) = bus.cores[name].history.ops.values()
        assert (op.state, op.delegate, op.target) == (2, "n2", "n3") and op.completed


def test_query_reply_has_pacemakers_format() -> None:
    bus = Bus("n1")
    bus.device("n1", "F", pcmk_reboot_timeout="99s", pcmk_delay_base="2", pcmk_delay_max="5")
    client = bus.client("n1")
    bus.ask(
        client,
        CALL.format(
            "st_query", 4096, '<st_calldata><st_device_id st_target="n9" st_device_action="off"/></st_calldata>'
        ),
    )
    assert compact(bus.result(client)) == (
        '<st-reply st_origin="fenced_construct_reply" t="stonith-ng" op-status="0" rc-code="0" st_rc="0" '
        'st_op="st_query" st_callid="3" st_clientid="n1/tool" st_clientname="tool.42" st_callopt="4096"><st_calldata>'
        '<stonith_query_capable_device_cb st_target="n9" st-available-devices="0"/></st_calldata></st-reply>'
    )
    bus.ask(client, CALL.format("st_query", 0, '<st_calldata><st_device_id st_device_action="off"/></st_calldata>'))
    answer = bus.result(client)
    device = next(answer.iter("st_device_id"))
    assert device.get("st_device_support_flags") == "47" and device.get("st_monitor_verified") == "1"
    assert (device.get("st_delay_max"), device.get("st_delay_base")) == ("5", "2")
    assert device.find("attributes").get("pcmk_host_list") == "n1"  # type: ignore[union-attr]


def test_device_parameters_are_sent_only_to_privileged_clients() -> None:
    """They contain passwords, which ACLs may hide from a member of haclient."""
    bus = Bus("n1")
    bus.device("n1", "F", passwd="secret")
    for privileged in (True, False):
        client = bus.client("n1", privileged=privileged)
        bus.ask(client, CALL.format("st_query", 0, '<st_calldata><st_device_id st_device_action="off"/></st_calldata>'))
        answer = compact(bus.result(client))
        assert 'id="F"' in answer and ("secret" in answer) == privileged


def test_fencing_fails_promptly_if_no_node_has_a_device() -> None:
    bus = Bus("n1", "n2")
    client = bus.client("n1")
    bus.fence(client, "n2")
    bus.run()
    answer = bus.result(client)
    assert status(answer) == ("10", "1") and answer.get("st_rc") == "-19"
    inner = next(answer.iter("st_notify_fence"))
    assert inner.get("state") == "4"
    assert bus.now < 1010, "must not wait for a timeout when all have answered"


def test_failure_without_a_reason_gets_a_default_description() -> None:
    assert Outcome(ExecStatus.DONE, 1).why == "the agent returned 1"
    assert Outcome(ExecStatus.NO_FENCE_DEVICE, 1).why == "no fence device"
    assert Outcome(ExecStatus.ERROR, 1, "wrong password").why == "wrong password"


def test_notification_for_a_remote_node_says_that_it_may_have_returned() -> None:
    bus = Bus("n1", "n2")
    bus.device("n2", "F", pcmk_host_list="far")
    watcher = bus.client("n2")
    bus.fence(bus.client("n1"), "far")
    bus.run()
    assert 1000 <= int(next(bus.events[watcher][0].iter("st_notify_fence")).get(NEW_BOOT_SINCE, 0)) <= bus.now


def test_a_failing_peer_is_replaced() -> None:
    bus = Bus("n1", "n2", "n3")
    bus.device("n1", "F")
    bus.device("n2", "F")
    bus.behaviour = lambda node, o: (1, BAD if node == "n1" else GOOD)
    client = bus.client("n1")
    bus.fence(client, "n3")
    bus.run()
    assert bus.cuts() == ["n1", "n1", "n2"], "one retry by the device, then the next"
    assert bus.result(client).get("st_delegate") == "n2"


def test_a_hanging_peer_times_out_and_is_replaced() -> None:
    bus = Bus("n1", "n2", "n3")
    bus.device("n1", "F")
    bus.device("n2", "F")
    bus.behaviour = lambda node, o: None if node == "n1" else (1, GOOD)
    client = bus.client("n1")
    bus.fence(client, "n3", timeout=30)
    bus.run()
    assert bus.cuts() == ["n1", "n2"]
    assert status(bus.result(client)) == ("0", "0")


def test_another_peer_takes_over_when_the_fencing_peer_dies() -> None:
    bus = Bus("n1", "n2", "n3", "n4")
    bus.device("n2", "F")
    bus.device("n3", "F")
    bus.behaviour = lambda node, o: (20, GOOD)
    client = bus.client("n1")
    bus.fence(client, "n4")
    bus.run(2)
    bus.kill("n2")
    bus.run()
    assert bus.cuts() == ["n2", "n3"]
    assert bus.result(client).get("st_delegate") == "n3"


def test_the_target_dying_early_is_not_taken_for_success() -> None:
    bus = Bus("n1", "n2")
    bus.device("n1", "F")
    bus.behaviour = lambda node, o: (5, BAD)
    client = bus.client("n1")
    bus.fence(client, "n2", timeout=20)
    bus.run(1)
    bus.kill("n2")
    bus.run()
    assert status(answer := bus.result(client)) == ("4", "1") and answer.get("st_delegate") == "n1"


def test_unresponsive_peer_delays_but_does_not_prevent_fencing() -> None:
    bus = Bus("n1", "n2", "n3")
    bus.alive.remove("n2")  # frozen: a member that does not answer
    bus.device("n1", "F", verified=False)
    client = bus.client("n1")
    bus.fence(client, "n3", timeout=10)
    bus.run(11)
    assert bus.fencing_runs() == []
    bus.run()
    assert status(bus.result(client)) == ("0", "0")


def test_verified_device_is_preferred() -> None:
    bus = Bus("n1", "n2", "n3")
    bus.device("n1", "F", verified=False)
    bus.device("n2", "F")
    client = bus.client("n1")
    bus.fence(client, "n3")
    bus.run()
    assert bus.fencing_runs() == [("n2", "off")]


def test_same_request_of_another_client_shares_the_result() -> None:
    bus = Bus("n1", "n2", "n3")
    bus.device("n2", "F")
    bus.behaviour = lambda node, o: (5, GOOD)
    one, two = bus.client("n1", "one"), bus.client("n1", "two")
    bus.fence(one, "n3")
    bus.run(1)
    bus.fence(two, "n3")
    bus.run()
    assert len(bus.cuts()) == 1
    assert status(bus.result(one)) == status(bus.result(two)) == ("0", "0")
    assert [op.state for op in bus.cores["n1"].history.ops.values()] == [2, 2]


def test_fencing_oneself_is_relayed() -> None:
    bus = Bus("n1", "n2")
    bus.device("n2", "F")
    client = bus.client("n1")
    bus.fence(client, "n1", "reboot")
    bus.run()
    assert bus.fencing_runs() == [("n2", "off"), ("n2", "on")]
    assert status(bus.result(client)) == ("0", "0")
    assert len(bus.cores["n1"].history.ops) == 1
    [relay] = (message for message in bus.sent if message.get("st_op") == "st_relay")
    assert not relay.xpath("//@st_origin"), "Pacemaker coordinates only a request without an origin"


def test_request_relayed_by_pacemaker_is_executed() -> None:
    bus = Bus("n1", "n2")
    bus.device("n2", "F")
    what = '<stonith_api_fence st_target="n1" st_device_action="reboot" st_timeout="60"/>'
    frame = 't="stonith-ng" st_op="st_relay" st_remote_op="7" st_clientid="c" st_clientname="stonith_admin.1"'
    message = etree.fromstring(f"<stonith_command {frame}><st_calldata>{what}</st_calldata></stonith_command>")
    bus.apply("n2", bus.cores["n2"].peer_message("n1", message, bus.at()))
    bus.run()
    assert bus.fencing_runs() == [("n2", "off"), ("n2", "on")]


def test_relayed_request_fails_if_the_peer_leaves_before_accepting_it() -> None:
    bus = Bus("n1", "n2", "n3")
    bus.device("n3", "F")
    client = bus.client("n1")
    bus.fence(client, "n1", "reboot")
    bus.kill("n2")
    bus.run()
    assert not bus.fencing_runs() and "n2 left while it was in charge" in bus.result(client).get("exit-reason")
    bus.fence(client, "n1", "reboot")
    bus.run()
    assert bus.fencing_runs() == [("n3", "off"), ("n3", "on")] and status(bus.result(client)) == ("0", "0")


def test_target_uses_its_own_device_only_if_self_fencing_is_allowed() -> None:
    for options, expected in ((2, ("0", "0")), (0, ("10", "1"))):
        bus = Bus("n1", "n2")
        bus.device("n2", "F")
        client = bus.client("n1")
        bus.fence(client, "n2", options=options)
        bus.run()
        assert status(bus.result(client)) == expected


def test_manual_confirmation_runs_no_agent_and_notifies_peers() -> None:
    bus = Bus("n1", "n2")
    client, other = bus.client("n1"), bus.client("n2")
    bus.fence(client, "n3", options=4106, timeout=0)
    bus.run()
    assert bus.result(client).get("st_delegate") == "a human" and bus.runs == []
    assert next(bus.events[other][0].iter("st_notify_fence")).get("st_delegate") == "a human"


@pytest.mark.parametrize("target", ["n1", "N2", "n3"])
def test_manual_confirmation_of_a_running_node_is_refused(target: str) -> None:
    """The targets are the local node, a peer, and a node that is only in the ring. No other node is notified."""
    bus = Bus("n1", "n2")
    bus.cores["n1"].set_membership(["n1", "n2", "n3"])
    client, other = bus.client("n1"), bus.client("n2")
    bus.fence(client, target, options=4106, timeout=0)
    bus.run()
    answer = bus.result(client)
    assert status(answer) == ("9", "107") and target.lower() in (answer.get("exit-reason") or "").lower()
    assert bus.events.get(other) is None and not any(core.history.ops for core in bus.cores.values())


def test_pacemakers_confirmation_of_a_running_node_is_accepted_only_by_the_target() -> None:
    """Pacemaker's fencer accepts it, so its peers would start the target's resources and the target must leave."""
    bus = Bus("n1", "n2")
    clients = [bus.client(name) for name in ("n1", "n2")]
    notice = etree.fromstring(
        '<st-reply t="st_notify" subt="broadcast" st_op="st_notify"><st_calldata><st_notify_fence state="2" '
        'st_target="n2" st_device_action="off" st_delegate="a human" st_remote_op="x" st_origin="n9" op-status="0" '
        'rc-code="0"/></st_calldata></st-reply>'
    )
    for name, core in bus.cores.items():
        bus.apply(name, core.peer_message("n9", notice, bus.at()))
    assert [status(bus.events[client][0]) for client in clients] == [("9", "107"), ("0", "0")]


def test_recent_success_within_the_tolerance_satisfies_the_request() -> None:
    bus = Bus("n1", "n2")
    bus.device("n1", "F")
    client = bus.client("n1")
    for tolerance, runs in ((0, 1), (300, 1), (0, 2)):
        bus.fence(client, "n2", tolerance=tolerance)
        bus.run()
        assert status(bus.result(client)) == ("0", "0") and len(bus.cuts()) == runs


def test_tolerance_ignores_a_success_from_before_the_clock_was_set_back() -> None:
    bus = Bus("n1", "n2")
    bus.device("n1", "F")
    client = bus.client("n1")
    for step, runs in ((0, 1), (-3600, 2)):
        bus.epoch += step
        bus.fence(client, "n2", tolerance=300)
        bus.run(60)
        assert status(bus.result(client)) == ("0", "0") and len(bus.cuts()) == runs


def test_query_reply_after_completion_does_not_fence_again() -> None:
    bus = Bus("n1", "n2", "n3")
    bus.device("n2", "F")
    bus.device("n1", "G", pcmk_host_check="status")
    # Messages take 1 ms: the slow answer comes while the end is on its way to all.
    bus.behaviour = lambda node, o: (0.503 if o["action"] == "status" else 0.5005, GOOD)
    client = bus.client("n1")
    bus.fence(client, "n3")
    bus.run()
    assert bus.fencing_runs() == [("n2", "off")] and status(bus.result(client)) == ("0", "0")


def test_history_reaches_a_joining_node_and_can_be_cleaned() -> None:
    bus = Bus("n1", "n2", "n3")
    bus.device("n1", "F")
    controller, tool = bus.client("n1", "crmd"), bus.client("n2")
    bus.alive.remove("n3")
    bus.fence(controller, "n2", "off")
    bus.run()
    bus.alive.append("n3")
    assert not bus.cores["n3"].history.ops
    bus.ask(controller, CALL.format("st_fence_history", 1048576, ""))
    bus.run()
    (op,) = bus.cores["n3"].history.ops.values()
    assert (op.target, op.state, op.delegate) == ("n2", 2, "n1")
    bus.answers.clear()
    bus.ask(tool, CALL.format("st_fence_history", 0, ""))
    entry = next(bus.result(tool).iter("st_execute"))
    assert entry.get("st_state") == "2" and entry.get("st_date") == "1700001000" and entry.get("st_remote_op") is None
    data = '<st_calldata><stonith_api_history st_target="n2"/></st_calldata>'
    bus.ask(tool, CALL.format("st_fence_history", 524288, data))
    bus.run()
    assert all(not core.history.ops for core in bus.cores.values())
    bus.answers.clear()
    bus.ask(tool, CALL.format("st_fence_history", 0, ""))
    assert bus.result(tool).find("st_calldata") is None


def test_restarted_fencer_learns_the_history_again() -> None:
    from hashell.stack.stonithd.state_machine import Fencer

    bus = Bus("n1", "n2")
    bus.device("n1", "F")
    bus.fence(bus.client("n1"), "n2")
    bus.run()
    bus.alive.remove("n2")
    bus.apply("n1", bus.cores["n1"].members(["n1"], [], ["n2"], bus.at()))
    bus.cores["n2"] = Fencer("n2")
    bus.alive.append("n2")
    bus.apply("n1", bus.cores["n1"].members(["n1", "n2"], ["n2"], [], bus.at()))
    bus.apply("n2", bus.cores["n2"].members(["n1", "n2"], ["n1", "n2"], [], bus.at()))
    bus.run()
    assert list(bus.cores["n2"].history.ops) == list(bus.cores["n1"].history.ops) != []


def test_joining_node_receives_the_history_once_without_asking() -> None:
    """Pacemaker's fencers rely on a Pacemaker DC to trigger the sync, but the DC may run hashell."""
    bus = Bus("n1", "n2", "n3")
    bus.device("n1", "F")
    bus.fence(bus.client("n1"), "n3", "off")
    bus.run()
    bus.cores["n3"].history.ops.clear()
    told = len(bus.sent)
    for name in ("n1", "n2"):
        bus.apply(name, bus.cores[name].members(["n1", "n2", "n3"], ["n3"], [], bus.at()))
    bus.run()
    assert len(bus.cores["n3"].history.ops) == 1
    assert [next(e.iter("st_history"), None) is not None for e in bus.sent[told:]].count(True) == 1


def test_different_histories_converge_and_the_sync_ends() -> None:
    bus = Bus("n1", "n2", "n3")
    bus.device("n1", "F")
    bus.device("n2", "F")
    one, two = bus.client("n1"), bus.client("n2")
    everybody = list(bus.alive)
    for client, alone in ((one, "n1"), (two, "n2")):
        bus.alive[:] = [alone]
        for name in bus.alive:
            bus.cores[name].members([name], [], [], bus.at())
        bus.fence(client, "n3")
        bus.run()
    bus.alive[:] = everybody
    bus.cores["n3"] = Fencer("n3", process=Process("rebooted"))
    for name in everybody:
        bus.apply(name, bus.cores[name].members(everybody, everybody, [], bus.at()))
    bus.ask(one, CALL.format("st_fence_history", 1048576, ""))
    bus.run()
    assert not bus.agenda
    histories = [sorted(core.history.ops) for core in bus.cores.values()]
    assert histories[0] == histories[1] == histories[2] and len(histories[0]) == 2


def test_operation_is_recorded_as_failed_when_its_owner_leaves() -> None:
    bus = Bus("n1", "n2", "n3")
    bus.device("n2", "F")
    bus.behaviour = lambda node, o: (50, GOOD)
    bus.fence(bus.client("n1"), "n3")
    watcher = bus.client("n2")
    bus.run(1)
    bus.kill("n1")
    (op,) = bus.cores["n2"].history.ops.values()
    assert op.state == 4 and op.outcome and "left" in op.outcome.reason
    assert next(bus.events[watcher][0].iter("st_notify_fence")).get("state") == "4"


def test_malformed_requests_are_refused_or_ignored() -> None:
    bus = Bus("n1")
    client = bus.client("n1")
    bus.ask(client, CALL.format("nonsense", 0, ""))
    answer = bus.result(client)
    assert (*status(answer), answer.get("st_rc")) == ("9", "76", "-71")
    bus.fence(client, "", "off")
    assert status(bus.result(client)) == ("9", "76")
    bus.fence(client, "n1", "explode")
    assert status(bus.result(client)) == ("9", "2")
    bus.ask(
        client,
        CALL.format(
            "st_execute", 0, '<st_calldata><st_device_id st_device_id="F" st_device_action="list"/></st_calldata>'
        ),
    )
    answer = bus.result(client)
    assert (*status(answer), answer.get("exit-reason"), answer.get("st_rc")) == ("10", "1", "'F' not found", "-19")
    for text in (
        "<x/>",
        '<stonith_command st_op="st_query"/>',
        '<st-reply st_op="st_notify"/>',
        '<stonith_command st_op="st_fence" st_timeout="x"/>',
        '<stonith_command st_op="st_relay"/>',
        '<stonith_command st_op="st_fence_history"><st_execute st_state="9"/></stonith_command>',
    ):
        from hashell.model.text.xml_format import parse

        bus.apply("n1", bus.cores["n1"].peer_message("n1", parse(text), bus.at()))
    bus.run()


def test_confirmation_is_accepted_by_a_peer_whose_membership_lags() -> None:
    """Membership changes and CPG messages arrive separately, and the confirming node had received both."""
    bus = Bus("n1", "n2")
    bus.cores["n2"].set_membership(["n1", "n2", "n3"])
    client, other = bus.client("n1"), bus.client("n2")
    bus.fence(client, "n3", options=4106, timeout=0)
    bus.run()
    assert status(bus.result(client)) == status(bus.events[other][0]) == ("0", "0")


def test_a_peer_without_a_name_can_leave_while_an_operation_waits_for_answers() -> None:
    bus = Bus("n1", "n2", "n3")
    bus.device("n2", "F")
    bus.alive.remove("n2")  # silent, but not yet known to be gone
    client = bus.client("n1")
    bus.fence(client, "n3")
    bus.run(1)
    bus.apply("n1", bus.cores["n1"].members(["n1", "n2", "n3"], [], [""], bus.at()))
    assert not bus.answers[client] and bus.cores["n1"].history.has_node_to_fence()


def test_a_peer_that_leaves_before_it_answered_is_not_waited_for() -> None:
    """The peer that replied has failed, so the operation proceeds at once rather than at the timeout."""
    bus = Bus("n1", "n2", "n3", "n4")
    bus.device("n1", "F")
    bus.behaviour = lambda node, options: (0.1, BAD)
    bus.alive.remove("n2")  # silent, but not yet known to be gone
    client = bus.client("n1")
    bus.fence(client, "n4")
    bus.run(5)
    assert not bus.answers[client]
    bus.alive.append("n2")
    bus.kill("n2")
    bus.run(5)
    assert status(bus.result(client)) == ("4", "1")


def test_peer_that_leaves_while_fencing_is_not_used_for_later_levels() -> None:
    bus = Bus("n1", "n2", "n3")
    for core in bus.cores.values():
        core.topology.add(LevelKey("target", "n3"), 1, ["A"])
        core.topology.add(LevelKey("target", "n3"), 2, ["B"])
    for tag in "AB":
        bus.device("n2", tag, tag=tag)
    bus.device("n1", "B", tag="B", verified=False)
    bus.behaviour = lambda node, options: None if node == "n2" else (0.1, GOOD)
    client = bus.client("n1")
    bus.fence(client, "n3")
    bus.run(5)
    bus.kill("n2")
    bus.run(5)
    assert status(bus.result(client)) == ("0", "0")
    assert [(node, o["tag"]) for node, o in bus.runs] == [("n2", "A"), ("n1", "B")]


def test_loss_caused_by_a_fencing_does_not_trigger_another() -> None:
    """The node was a member when the device acted, so the controller sees its loss as a new one."""
    bus = Bus("n1", "n2", "n3")
    fencer = bus.cores["n1"]
    fencer.set_membership(["n1", "n2", "n3"])
    bus.device("n2", "F")
    bus.behaviour = lambda node, o: (5, GOOD)
    client = bus.client("n1")
    bus.fence(client, "n3", "reboot")
    bus.run(2)
    fencer.set_membership(["n1", "n2"])
    bus.fence(client, "n3", "reboot")
    bus.run()
    assert len(bus.cuts()) == 1
    assert [status(answer) for answer in bus.answers[client]] == [("0", "0")] * 2


@pytest.mark.parametrize("came_back", [False, True])
def test_loss_that_may_be_a_new_one_is_fenced_again(came_back: bool) -> None:
    """The node is still in the ring, or has rejoined since the fencing was ordered."""
    bus = Bus("n1", "n2", "n3")
    fencer = bus.cores["n1"]
    fencer.set_membership(["n1", "n2", "n3"])
    bus.device("n2", "F")
    bus.behaviour = lambda node, o: (5, GOOD)
    client = bus.client("n1")
    bus.fence(client, "n3", "reboot")
    bus.run(2)
    if came_back:
        for ring in (["n1", "n2"], ["n1", "n2", "n3"], ["n1", "n2"]):
            fencer.set_membership(ring)
    for _ in range(4 if came_back else 1):  # whoever asks again for the same loss has it covered by one fencing
        bus.fence(client, "n3", "reboot")
        bus.run(1)
    bus.run()
    assert len(bus.cuts()) == 2


@pytest.mark.parametrize("back", ["", "for a moment", "for good"])
def test_notification_says_if_the_target_rejoined_during_the_fencing(back: str) -> None:
    """The device was slow. Otherwise the DC would start elsewhere the resources that the node has started since."""
    bus = Bus("n1", "n2", "n3")
    fencer = bus.cores["n2"]
    fencer.set_membership(["n1", "n2"])
    bus.device("n1", "F")
    bus.behaviour = lambda node, o: (5, GOOD)
    bus.fence(bus.client("n1"), "n3", "reboot")
    other = bus.client("n2")
    bus.run(2)
    if back:
        fencer.set_membership(["n1", "n2", "n3"])
    if back == "for a moment":
        fencer.set_membership(["n1", "n2"])
    bus.run()
    (told,) = [event for event in bus.events[other] if next(event.iter("st_notify_fence"), None) is not None]
    assert any(element.get(NEW_BOOT_SINCE) for element in told.iter()) is bool(back)


@pytest.mark.parametrize(
    ("action", "was", "since"),
    [("reboot", "off", True), ("reboot", "cut off", False), ("reboot", "there", False), ("off", "off", False)],
)
def test_target_is_notified_if_it_booted_after_its_reboot_was_requested(action: str, was: str, since: bool) -> None:
    bus = Bus("n1", "n2", "n3")
    bus.device("n1", "F")
    bus.behaviour = lambda node, o: (5, GOOD)
    target, watcher = bus.cores["n3"], bus.client("n3")
    bus.fence(bus.client("n1"), "n3", action)
    bus.run(2)
    if was != "there":
        target.history.ops.clear()
    if was == "off":
        target._process = Process("n3 after its boot")
    if was == "cut off":
        bus.apply("n3", target.members(["n3"], [], ["n1", "n2"], bus.at()))
        bus.apply("n3", target.members(["n1", "n2", "n3"], ["n1", "n2"], [], bus.at(), ["n1", "n2"]))
    bus.run()
    told = [each for event in bus.events[watcher] for each in event.iter("st_notify_fence")]
    assert [bool(each.get(FOR_EARLIER_BOOT)) for each in told] == [since]


@pytest.mark.parametrize("ring_first", [False, True])
@pytest.mark.parametrize("frozen", [False, True])
def test_a_node_that_was_frozen_when_it_was_to_be_fenced_is_fenced_once(frozen: bool, ring_first: bool) -> None:
    """A slow device powers off a node that has returned. That satisfies the request unless the node has restarted."""
    bus = Bus("n1", "n2", "n3")
    bus.device("n2", "F")
    bus.behaviour = lambda node, o: (14, GOOD)
    client, other = bus.client("n1"), bus.client("n2")

    def away() -> None:
        for name in ("n1", "n2"):
            bus.apply(name, bus.cores[name].members(["n1", "n2"], [], ["n3"], bus.at()))
            bus.cores[name].set_membership(["n1", "n2"])

    for core in bus.cores.values():
        core.set_membership(["n1", "n2", "n3"])
    away()
    bus.fence(client, "n3", "reboot")
    bus.run(1.3)
    for name in ("n1", "n2"):
        core, everybody = bus.cores[name], ["n1", "n2", "n3"]
        if ring_first:
            core.set_membership(everybody)
        bus.apply(name, core.members(everybody, ["n3"], [], bus.at(), ["n3"] if frozen else []))
        if not ring_first:
            core.set_membership(everybody)
    bus.run(10)
    away()
    bus.fence(client, "n3", "reboot")
    bus.run()
    assert len(bus.cuts()) == (1 if frozen else 2)
    told = [event for event in bus.events[other] if next(event.iter("st_notify_fence"), None) is not None]
    assert any(element.get(NEW_BOOT_SINCE) for element in told[0].iter()) is not frozen
