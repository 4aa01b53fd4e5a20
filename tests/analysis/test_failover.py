"""Analysis of node losses from logs. The lines are shortened from real clusters."""

from __future__ import annotations

import json
import time
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest

from hashell.analysis.failover import Failover, find_failovers
from hashell.analysis.failover_text import render_timeline
from hashell.history.cluster_events import merge_cluster_events
from hashell.history.failover_steps import Stage
from hashell.history.log_parser import Clock, LogLine, read_lines
from hashell.history.names import Names
from hashell.model.values.dates import format_local_time
from tests.support.hashellcommand import Hashell

NAMES = Names({"1": "node1", "2": "node2", "3": "node3"}, frozenset({"power-node1"}))
OURS = """\
2026-12-23 17:44:59,400 node1 membership[9] NOTICE: A new membership (1.c6) was formed. Members joined: 2
2026-12-23 17:45:15,415 node3 membership[7] NOTICE: Token has not been received for 284 ms, a processor failed, \
forming new configuration
2026-12-23 17:45:15,417 node1 membership[9] NOTICE: Token has not been received for 284 ms, a processor failed, \
forming new configuration
2026-12-23 17:45:15,455 node1 membership[9] NOTICE: A new membership (1.cb) was formed. Members left: 2
2026-12-23 17:45:15,456 node3 membership[7] NOTICE: A new membership (1.cb) was formed. Members left: 2
2026-12-23 17:45:15,456 node3 membership[7] NOTICE: Failed to receive the leave message. failed: 2
2026-12-23 17:45:15,457 node1 membership[9] NOTICE: Failed to receive the leave message. failed: 2
2026-12-23 17:45:15,476 node1 membership[9] NOTICE: Lost nodes are silent, their leases are over: 2
2026-12-23 17:45:15,477 node3 membership[7] NOTICE: Lost nodes are silent, their leases are over: 2
2026-12-23 17:45:15,480 node1 membership[9] NOTICE: Completed service synchronization, ready to provide service.
2026-12-23 17:45:15,543 node3 crmd[5] NOTICE: standing orders for the loss of node2: node3 starts web-ip
2026-12-23 17:45:15,612 node3 crmd[5] NOTICE: result of web-ip_start_0 on node3: rc=0 status=0
2026-12-23 17:45:15,850 node1 crmd[5] NOTICE: transition 9 with 8 actions (/x/pe-warn-21.bz2)
2026-12-23 17:45:15,851 node1 crmd[5] NOTICE: requesting fencing (reboot) of node2
2026-12-23 17:45:18,702 node3 crmd[5] NOTICE: result of power-node1_start_0 on node3: rc=0 status=0
2026-12-23 17:45:26,848 node1 stonithd[3] NOTICE: reboot of node2 by node1 for crmd.5@node1 succeeded
2026-12-23 17:45:26,849 node3 stonithd[3] NOTICE: reboot of node2 by node1 for crmd.5@node1 succeeded
2026-12-23 17:45:26,932 node1 crmd[5] INFO: S_TRANSITION_ENGINE -> S_IDLE on I_TE_SUCCESS
2026-12-23 17:45:31,398 node1 membership[9] NOTICE: A new membership (1.d0) was formed. Members joined: 2
2026-12-23 17:45:34,000 node3 crmd[5] NOTICE: result of later_start_0 on node3: rc=0 status=0
"""
THEIRS = """\
Dec 23 17:32:40.191 [146] node1 corosync notice  [TOTEM ] A processor failed, forming new configuration: \
token timed out (1650ms), waiting 1980ms for consensus.
Dec 23 17:32:42.171 [146] node1 corosync notice  [TOTEM ] A new membership (1.11) was formed. Members left: 3
Dec 23 17:32:42.171 [146] node1 corosync notice  [TOTEM ] Failed to receive the leave message. failed: 3
Dec 23 17:32:42.175 [146] node1 corosync notice  [MAIN  ] Completed service synchronization, ready to provide service.
2026-12-23T17:32:42.265000+00:00 node1 pacemaker-schedulerd[157]:  notice: Calculated transition 3, saving inputs in /x
2026-12-23T17:32:42.300000+00:00 node1 pacemaker-controld[158]:  notice: Requesting fencing (reboot) targeting node3
2026-12-23T17:32:42.400000+00:00 node1 pacemaker-fenced[154]:  notice: Operation 'reboot' targeting node3 by node1 \
for pacemaker-controld.158@node1: OK (Done)
2026-12-23T17:32:42.470000+00:00 node1 pacemaker-controld[158]:  notice: Result of start operation for d1 on node1: OK
2026-12-23T17:32:42.748000+00:00 node1 pacemaker-controld[158]:  notice: Result of start operation for d2 on node1: \
Error occurred
2026-12-23T17:32:42.830000+00:00 node1 pacemaker-controld[158]:  notice: State transition S_TRANSITION_ENGINE -> S_IDLE
"""


@pytest.fixture(autouse=True)
def _in_utc() -> Iterator[None]:
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("TZ", "UTC")
        time.tzset()
        yield
    time.tzset()


def lines(text: str) -> list[LogLine]:
    found = read_lines(text, "", Clock(0.0), 1798100000.0)
    return sorted(found, key=lambda line: line.when)


def only(found: list[LogLine]) -> Failover:
    (loss,) = find_failovers(found, NAMES)
    return loss


def downtime(loss: Failover, resource: str) -> float:
    (outage,) = (each for each in loss.incident.outages if each.resource == resource)
    return outage.seconds


def test_timeline_matches_the_example_in_the_manual() -> None:
    page = (Path(__file__).parents[2] / "docs/operate/fast-failover.md").read_text()
    held = OURS.replace(
        "2026-12-23 17:45:15,851 node1 crmd[5] NOTICE: requesting fencing (reboot) of node2",
        "2026-12-23 17:45:15,850 node1 crmd[5] NOTICE: holding | event=fencing.held node=node2 remaining_ms=5281\n"
        "2026-12-23 17:45:16,396 node1 crmd[5] NOTICE: off | event=fencing.hold-ended node=node2 reason=powered-off\n"
        "2026-12-23 17:45:16,397 node1 crmd[5] NOTICE: fence | event=fencing.requested node=node2 action=reboot",
    )
    assert f"```text\n{render_timeline(only(lines(held)), 'text')}\n```\n" in page


def test_json_and_xml_have_the_same_steps() -> None:
    loss = only(lines(OURS))
    data = json.loads(render_timeline(loss, "json"))
    assert (data["lost"], data["seconds"], data["steps"][1]["event"]) == (["node2"], 0.481, "missed")
    assert '<step seconds="0.481" who="node3" event="started" about="web-ip"/>' in render_timeline(loss, "xml")


def test_corosync_and_pacemaker_are_understood() -> None:
    loss = only(lines(THEIRS))
    steps = [(round(step.after, 2), step.who, step.event, step.about) for step in loss.steps]
    assert steps == [
        (0.0, "ring", Stage.LAST, "node3"),
        (1.65, "ring", Stage.MISSED, "node3"),
        (3.63, "ring", Stage.FORMED, "node3"),
        (3.63, "ring", Stage.TOLD, ""),
        (3.72, "node1", Stage.DECIDED, ""),
        (3.76, "node1", Stage.CONDEMNED, "node3"),
        (3.86, "node1", Stage.FENCED, "node3"),
        (3.93, "node1", Stage.STARTED, "d1"),
        (4.21, "node1", Stage.FAILED, "d2"),
    ]


def test_clock_skew_is_corrected_using_the_new_membership() -> None:
    wrong = [replace(line, when=line.when + 7.5 * (line.node == "node3")) for line in lines(OURS)]
    loss = only(sorted(wrong, key=lambda line: line.when))
    assert round(downtime(loss, "web-ip"), 2) == 0.48


def test_node_that_leaves_cleanly_is_not_lost() -> None:
    assert not list(find_failovers([line for line in lines(OURS) if "leave message" not in line.text], NAMES))


def test_isolated_node_does_not_count_the_others_as_lost() -> None:
    cut = """\
2026-12-23 17:45:16,500 node2 membership[9] NOTICE: A new membership (2.4d) was formed. Members left: 1 3
2026-12-23 17:45:16,500 node2 membership[9] NOTICE: Failed to receive the leave message. failed: 1 3
"""
    assert only(lines(OURS + cut)).nodes == ("node2",)
    later = cut.replace("17:45", "17:55").replace("1 3", "1")
    assert [loss.nodes for loss in find_failovers(lines(OURS + later), NAMES)] == [("node1",), ("node2",)]


def test_headline_notes_a_missing_log_after_a_brief_isolation() -> None:
    """The node's link was down briefly, and then the node that took over is lost."""
    cut = """\
2026-12-23 17:44:30,500 node1 membership[9] NOTICE: A new membership (1.4d) was formed. Members left: 2 3
2026-12-23 17:44:30,501 node1 membership[9] NOTICE: Failed to receive the leave message. failed: 2 3
2026-12-23 17:44:30,510 node1 crmd[5] WARNING: quorum lost
2026-12-23 17:44:31,500 node1 membership[9] NOTICE: A new membership (1.51) was formed. Members joined: 2 3
"""
    own = [line for line in lines(cut + OURS.replace("node3 crmd", "node1 crmd")) if line.node == "node1"]
    headline = render_timeline(only(own), "text").partition("\n")[0]
    assert headline.startswith("web-ip was down for 0.48 s")
    assert headline.endswith("; less if it ran on node3 meanwhile, whose log is missing")


def test_node_lost_twice_shows_both_losses_and_returns() -> None:
    """Its link was down briefly, and then it was fenced."""
    twice = """\
2026-12-23 17:45:16,500 node1 membership[9] NOTICE: A new membership (1.cc) was formed. Members joined: 2
2026-12-23 17:45:24,400 node1 membership[9] NOTICE: A new membership (1.cd) was formed. Members left: 2
2026-12-23 17:45:24,401 node1 membership[9] NOTICE: Failed to receive the leave message. failed: 2
2026-12-23 17:45:24,420 node1 membership[9] NOTICE: Lost nodes are silent, their leases are over: 2
"""
    wanted = (Stage.SILENT, Stage.ORDERED, Stage.BACK)
    events = [step.event for step in only(lines(OURS + twice)).steps if step.event in wanted]
    assert events == [*wanted, Stage.SILENT, Stage.BACK]
    assert only(lines(OURS + twice)).unheard == ("node2",) and not only(lines(OURS)).unheard


def test_failed_fencing_and_manual_confirmation_are_shown() -> None:
    failing = """\
2026-12-23 17:45:18,000 node1 stonithd[3] ERROR: reboot of node2 by node3 for crmd.5@node1 failed (No route to host)
2026-12-23 17:45:18,001 node3 stonithd[3] ERROR: reboot of node2 by node3 for crmd.5@node1 failed (No route to host)
2026-12-23 17:45:19,000 node1 crmd[5] NOTICE: requesting fencing (reboot) of node2
2026-12-23 17:45:21,000 node1 stonithd[3] ERROR: reboot of node2 for crmd.5@node1 failed (timeout)
"""
    text = OURS.replace("reboot of node2 by node1 for crmd.5@node1 s", "off of node2 by a human for hashell@node1 s")
    told = [
        line.partition(" s  ")[2] for line in render_timeline(only(lines(text + failing)), "text").splitlines()[-6:-1]
    ]
    assert told == [
        "node1  requests fencing of node2",
        "node3  node2 could not be fenced",
        "node1  requests fencing of node2",
        "node1  node2 could not be fenced",
        "node1  node2 is manually confirmed down",
    ]


def test_unknown_node_is_shown_by_its_id() -> None:
    (loss,) = find_failovers(lines(OURS), Names())
    assert loss.nodes == ("node 2",)


def test_loss_without_a_recovered_resource_has_no_downtime() -> None:
    text = render_timeline(only([line for line in lines(OURS) if "start_0" not in line.text]), "text")
    head = "node2 was lost on 2026-12-23 17:45:15.131 (confirmed by lease and fencing); nothing was started elsewhere\n"
    assert text.startswith(head) and "=" not in text


def test_a_service_that_was_started_again_counts_once() -> None:
    again = _later(
        "node3",
        ("45:20,000", "result of web-ip_stop_0 on node3: rc=0 status=0"),
        ("45:22,000", "result of web-ip_start_0 on node3: rc=0 status=0"),
    )
    assert render_timeline(only(lines(OURS + again)), "text").startswith("web-ip was down for 2.48 s on")


def test_headline_names_nodes_whose_logs_are_missing() -> None:
    loss = only([line for line in lines(OURS) if line.node == "node1"])
    assert loss.unheard == ("node3",)
    assert render_timeline(loss, "text").splitlines()[0].endswith("as far as is known without the logs of node3")


def test_the_loss_of_a_voter_is_no_part_of_a_later_outage() -> None:
    said = "2026-12-23 17:43:00,500 node1 membership[9] NOTICE: {}\n".format
    before = said("A new membership (1.b0) was formed. Members left: 4")
    before += said("Failed to receive the leave message. failed: 4")
    found = find_failovers(lines(before + OURS.partition("\n")[2]), replace(NAMES, voters={"4": "small"}))
    assert [loss.nodes for loss in found] == [("node2",), ("small",)]


def test_lost_quorum_is_reported_below_the_headline() -> None:
    loss = only(lines(OURS))
    assert "quorum" not in render_timeline(loss, "text")
    later = replace(loss.steps[-1], after=20.0, event=Stage.NO_QUORUM)
    assert (
        "quorum was lost after 20.00 s"
        in render_timeline(replace(loss, steps=(*loss.steps, later)), "text").splitlines()[1]
    )


def _said(*events: tuple[str, str, str]) -> list[LogLine]:
    """Return log lines from tuples of minute and second, node and text."""
    return lines("".join(f"2026-12-23 17:{at},000 {node} x[9] NOTICE: {text}\n" for at, node, text in events))


def _lost(at: str, node: str, ring: str, gone: str) -> list[tuple[str, str, str]]:
    formed = f"A new membership ({ring}) was formed. Members left: {gone}"
    return [(at, node, formed), (at, node, f"Failed to receive the leave message. failed: {gone}")]


def test_of_two_split_nodes_the_fenced_one_is_lost() -> None:
    fenced = ("45:20", "node1", "reboot of node2 by node1 for crmd.5@node1 succeeded")
    split = _said(*_lost("45:00", "node1", "1.a", "2"), *_lost("45:00", "node2", "2.a", "1"), fenced)
    assert only(split).nodes == ("node2",)


def test_a_loss_is_over_when_the_node_has_been_back_for_a_while() -> None:
    decided = ("45:01", "node1", "transition 7 with 3 actions")
    back = ("45:10", "node1", "A new membership (1.b) was formed. Members joined: 2")
    twice = _said(*_lost("45:00", "node1", "1.a", "2"), decided, back, *_lost("46:10", "node1", "1.c", "2"))
    assert len(list(find_failovers(twice, NAMES))) == 2


def test_loss_is_over_when_the_returned_node_is_an_idle_dc() -> None:
    decided = ("45:01", "node1", "transition 7 with 3 actions")
    back = ("45:10", "node1", "A new membership (1.b) was formed. Members joined: 2")
    rest = ("45:13", "node2", "S_TRANSITION_ENGINE -> S_IDLE")
    twice = _said(*_lost("45:00", "node1", "1.a", "2"), decided, back, rest, *_lost("45:21", "node1", "1.c", "2"))
    assert len(list(find_failovers(twice, NAMES))) == 2


def test_without_the_voters_log_the_node_that_lost_more_peers_is_isolated() -> None:
    assert only(_said(*_lost("45:00", "node1", "1.a", "2 3"), *_lost("45:00", "node2", "2.a", "1"))).nodes == ("node1",)


def _split(*parts: str, winner: str = "") -> list[tuple[str, str, str]]:
    """Return the events of a short split. Each part is given as the digits of its nodes."""
    events = []
    for part in parts:
        others = " ".join(sorted(set("".join(parts)) - set(part)))
        for node in (f"node{digit}" for digit in part):
            events += [("45:00", node, "Token has not been received for 300 ms, forming new configuration")]
            events += _lost("45:01", node, f"{part[0]}.a", others) + [("45:01", node, "quorum lost")] * (part != winner)
            events += [("45:02", node, f"A new membership (1.b) was formed. Members joined: {others}")]
    return events


def _lost_in(found: list[LogLine], count: int) -> list[str]:
    """Return the digits of the lost nodes for each loss."""
    names = Names({str(number): f"node{number}" for number in range(1, count + 1)})
    return ["".join(sorted(node[-1] for node in loss.nodes)) for loss in find_failovers(found, names)]


def test_all_nodes_are_lost_when_no_partition_had_quorum() -> None:
    """The network switch was off briefly."""
    loss = only(_said(*_split("1", "2", "3")))
    assert len(loss.nodes) == 3 and len({step.after for step in loss.steps if step.event is Stage.LAST}) == 1
    assert _lost_in(_said(*_split("12", "34", "5")), 5) == ["12345"]
    assert _lost_in([line for line in _said(*_split("1", "2", "3")) if line.node != "node3"], 3) == ["123"]
    fenced = ("48:00", "node2", "reboot of node1 by node2 for crmd.5@node2 succeeded")
    assert _lost_in(_said(*_split("1", "2", "3"), fenced), 3) == ["123"]


def _summarize_dropout(*events: tuple[str, str, str], without: str = "") -> list[str]:
    found = _said(*_split("1", "2", "3"), ("45:02", "node1", "quorum gained"), *events)
    return render_timeline(only([line for line in found if line.node != without]), "text").splitlines()[:2]


def test_a_tolerated_dropout_is_reported_as_over() -> None:
    assert _summarize_dropout() == [
        "node1, node2 and node3 lost contact on 2026-12-23 17:44:59.700 and rejoined; nothing was stopped or fenced",
        "quorum was lost after 1.30 s and returned after 2.30 s; "
        "any virtual IPs under a fencing lease were blocked meanwhile",
    ]


@pytest.mark.parametrize(
    "text",
    [
        "result of a_stop_0 on node2: rc=0 status=0",
        "result of a_demote_0 on node2: rc=0 status=0",
        "requesting fencing (reboot) of node3",
    ],
)
def test_a_dropout_with_an_intervention_is_not_reported_as_tolerated(text: str) -> None:
    headline, quorum = _summarize_dropout(("45:03", "node2", text))
    assert "were lost" in headline and quorum.endswith("returned after 2.30 s: see `status`")


def test_a_dropout_is_not_reported_as_tolerated_if_a_log_is_missing() -> None:
    assert "were lost" in _summarize_dropout(without="node3")[0]


@pytest.mark.parametrize("node", NAMES.nodes.values())
@pytest.mark.parametrize("returned", ["45:06", "45:12"])
def test_downtime_of_a_long_dropout_is_distinguished_from_the_stop(node: str, returned: str) -> None:
    whole = [("40:00", f"node{n}", "A new membership (1.9) was formed. Members joined: 3") for n in (1, 2, 3)]
    split = [(returned if at == "45:02" else at, who, text) for at, who, text in _split("1", "2", "3")]
    stop = ("45:07", node, f"result of a_stop_0 on {node}: rc=0 status=0")
    start = ("45:14", node, f"result of a_start_0 on {node}: rc=0 status=0")
    loss = only(_said(*whole, *split, stop, start))
    headline, note = render_timeline(loss, "text").splitlines()[:2]
    assert headline.startswith("a was down for 14.30 s") and "a stopped only after 7.30 s" in note
    assert "stopped only" not in render_timeline(loss, "text", ["other"])


def test_takeover_is_found_when_all_nodes_were_lost() -> None:
    whole = [("40:00", f"node{n}", "A new membership (1.9) was formed. Members joined: 3") for n in (1, 2, 3)]
    for first, second in (("node1", "node2"), ("node2", "node1"), ("node3", "node1")):
        stop = ("45:03", first, f"result of a_stop_0 on {first}: rc=0 status=0")
        start = ("45:04", second, f"result of a_start_0 on {second}: rc=0 status=0")
        loss = only(_said(*whole, *_split("1", "2", "3"), stop, start))
        assert [(each.node, each.resource) for each in loss.taken_over()] == [(second, "a")]


def test_partition_that_kept_quorum_is_not_lost() -> None:
    assert _lost_in(_said(*_split("12", "34", winner="12")), 4) == ["34"]


def test_loss_seen_only_by_the_voter_counts_when_a_node_joins_at_that_time() -> None:
    came = ("45:00", "node2", "A new membership (2.a) was formed. Members joined: 3")
    fenced = ("45:07", "node2", "reboot of node1 by node2 for crmd.5@node2 succeeded")
    started = ("45:08", "node2", "result of web-ip_start_0 on node2: rc=0 status=0")
    names = replace(NAMES, nodes={"1": "node1", "2": "node2"}, voters={"3": "node3"})
    (loss,) = find_failovers(_said(*_lost("45:00", "node3", "2.a", "1"), came, fenced, started), names)
    assert loss.nodes == ("node1",) and round(downtime(loss, "web-ip")) == 8


@pytest.mark.parametrize(("ids", "told"), [("1", [("node1",)]), ("1 2", [])])
def test_voters_log_alone_shows_a_loss_unless_the_voter_was_isolated(ids: str, told: list[object]) -> None:
    names = replace(NAMES, nodes={"1": "node1", "2": "node2"}, voters={"3": "node3"})
    assert [loss.nodes for loss in find_failovers(_said(*_lost("45:00", "node3", "2.a", ids)), names)] == told


def test_resumed_node_does_not_count_the_others_as_lost() -> None:
    said = "2026-12-23 17:45:15,500 node2 membership[9] NOTICE: {}\n".format
    formed = said("A new membership (1.cc) was formed. Members joined: 1 3 left: 1 3")
    assert not list(find_failovers(lines(formed + said("Failed to receive the leave message. failed: 1 3")), Names()))


SECOND = """\
2026-12-23 17:45:{0}00 node1 membership[9] NOTICE: Token has not been received for 284 ms, a processor failed, \
forming new configuration
2026-12-23 17:45:{0}40 node1 membership[9] NOTICE: A new membership (1.cc) was formed. Members left: 3
2026-12-23 17:45:{0}41 node1 membership[9] NOTICE: Failed to receive the leave message. failed: 3
2026-12-23 17:45:{0}42 node1 crmd[5] NOTICE: quorum lost
2026-12-23 17:45:20,100 node1 crmd[5] INFO: S_TRANSITION_ENGINE -> S_IDLE on I_TE_SUCCESS
2026-12-23 17:45:31,398 node1 membership[9] NOTICE: A new membership (1.d0) was formed. Members joined: 2
2026-12-23 17:45:31,400 node1 crmd[5] NOTICE: quorum gained
2026-12-23 17:45:32,131 node1 crmd[5] NOTICE: result of web-ip_start_0 on node1: rc=0 status=0
2026-12-23 17:45:32,200 node1 crmd[5] INFO: S_TRANSITION_ENGINE -> S_IDLE on I_TE_SUCCESS
2026-12-23 17:45:39,000 node1 crmd[5] NOTICE: result of later_start_0 on node1: rc=0 status=0
"""


@pytest.mark.parametrize(
    ("when", "away"), [("15,5", 17.0), ("19,5", 13.396)], ids=["before it was up", "after it was up"]
)
def test_a_second_loss_before_the_first_is_over_is_the_same_outage(when: str, away: float) -> None:
    """The downtime runs from the last response to the next, excluding the time in which the second node served."""
    first = [line for line in lines(OURS) if line.when < lines(SECOND.format(when))[0].when]
    loss = only([*first, *lines(SECOND.format(when))])
    assert loss.nodes == ("node2", "node3")
    assert downtime(loss, "web-ip") == pytest.approx(away, abs=0.002)
    assert [each.node for each in loss.taken_over()] == ["node1"]
    text = render_timeline(loss, "text")
    assert f"{away:.2f} s on 2026-12-23 17:45:15.131: node2 and node3 were lost" in text.splitlines()[0]
    assert "new membership without node3" in text and "later" not in text


def test_downtime_of_each_resource_starts_at_the_loss_of_its_own_node() -> None:
    second = lines(SECOND.format("19,5"))
    told = [*(line for line in lines(OURS) if line.when < second[0].when), *second]
    told = [replace(line, text=line.text.replace("web-ip", "db")) if line in second else line for line in told]
    (loss,) = find_failovers(told, replace(NAMES, running={"node2": ("web-ip",), "node3": ("db",)}))
    assert (downtime(loss, "web-ip"), downtime(loss, "db")) == pytest.approx((0.481, 12.915), abs=0.002)


def test_a_start_that_was_under_way_at_the_loss_is_no_takeover() -> None:
    slow = "2026-12-23 17:45:15,849 node1 crmd[5] NOTICE: result of slow_start_0 on node1: rc=0 status=0\n"
    (loss,) = find_failovers(lines(OURS + slow), replace(NAMES, running={"node1": ("slow",), "node3": ("web-ip",)}))
    assert [each.resource for each in loss.taken_over()] == ["web-ip"]


def _later(node: str, *said: tuple[str, str]) -> str:
    return "".join(f"2026-12-23 17:{when} {node} crmd[5] NOTICE: {text}\n" for when, text in said)


def test_resource_stopped_for_lack_of_quorum_is_down_until_the_manual_confirmation() -> None:
    unfenced = "".join(f"{line}\n" for line in OURS.splitlines()[:14] if "power" not in line)
    voter = _later(
        "node3",
        ("45:30,000", "A new membership (1.d1) was formed. Members left: 4"),
        ("45:30,001", "Failed to receive the leave message. failed: 4"),
        ("45:30,002", "quorum lost"),
        ("45:30,100", "result of web-ip_stop_0 on node3: rc=0 status=0"),
        ("45:37,000", "quorum gained"),
        ("45:38,000", "S_TRANSITION_ENGINE -> S_IDLE on I_TE_SUCCESS"),
        ("45:53,000", "off of node2 by a human for stonith_admin.7@node3 succeeded"),
        ("45:53,100", "result of web-ip_start_0 on node3: rc=0 status=0"),
        ("45:53,200", "S_TRANSITION_ENGINE -> S_IDLE on I_TE_SUCCESS"),
    )
    other = _later("node3", ("45:31,000", "result of db_stop_0 on node3: rc=0 status=0"))
    other += _later("node3", ("45:53,150", "result of db_start_0 on node3: rc=0 status=0"))
    loss = only(lines(unfenced + voter + other))
    assert downtime(loss, "db") == pytest.approx(22.15, abs=0.002), "it had not run on the lost node"
    assert downtime(loss, "web-ip") == pytest.approx(23.481, abs=0.002) and loss.find_quorum_loss() is None


def test_a_standby_long_after_the_return_is_no_part_of_the_loss() -> None:
    standby = _later(
        "node3",
        ("45:31,398", "A new membership (1.d0) was formed. Members joined: 2"),
        ("45:40,000", "transition 10 with 1 actions (/x)"),
        ("46:30,000", "result of web-ip_stop_0 on node3: rc=0 status=0"),
        ("46:45,000", "result of web-ip_start_0 on node3: rc=0 status=0"),
    )
    without_rest = "".join(f"{line}\n" for line in OURS.splitlines()[:14])
    assert downtime(only(lines(without_rest + standby)), "web-ip") == pytest.approx(0.481, abs=0.002)


def test_timeline_uses_the_plural_for_several_nodes() -> None:
    both = [line for line in lines(OURS.replace(": 2\n", ": 2 3\n")) if line.node == "node1"]
    text = render_timeline(only(both), "text")
    for said in ("node2 and node3 were lost", "node3 are missing", "node3 are blocked", "node3 are back"):
        assert f"{said} " in f"{text.replace(chr(10), ' ')} "


def test_without_the_log_of_the_dc_a_loss_is_over_when_the_node_is_back() -> None:
    later = """\
2026-12-23 17:45:31,398 node3 membership[9] NOTICE: A new membership (1.d0) was formed. Members joined: 2
2026-12-23 17:46:20,000 node3 membership[9] NOTICE: A new membership (1.d8) was formed. Members left: 1
2026-12-23 17:46:20,000 node3 membership[9] NOTICE: Failed to receive the leave message. failed: 1
2026-12-23 17:46:21,000 node3 crmd[5] NOTICE: result of web-ip_start_0 on node3: rc=0 status=0
"""
    second, first = find_failovers([line for line in lines(OURS + later) if line.node == "node3"], NAMES)
    assert (first.nodes, round(downtime(first, "web-ip"), 2)) == (("node2",), 0.48)
    assert (second.nodes, downtime(second, "web-ip")) == (("node1",), 1.0)


def test_losses_a_minute_apart_are_separate() -> None:
    again = [replace(line, when=line.when + 60) for line in lines(OURS)]
    again = [replace(line, text=line.text.replace("1.cb", "1.eb")) for line in again]
    assert len(list(find_failovers([*lines(OURS), *again], NAMES))) == 2


def test_resource_that_waited_for_its_node_to_return_has_downtime() -> None:
    """The evidence is in the lost node's log, whose clock differs."""
    own = """\
2026-12-23 17:40:07,000 node2 crmd[5] NOTICE: result of db_start_0 on node2: rc=0 status=0
2026-12-23 17:45:38,898 node2 membership[9] NOTICE: A new membership (1.d0) was formed. Members joined: 1 3
2026-12-23 17:45:40,131 node2 crmd[5] NOTICE: result of db_start_0 on node2: rc=0 status=0
2026-12-23 17:45:40,200 node2 crmd[5] NOTICE: result of new_start_0 on node2: rc=0 status=0
2026-12-23 17:45:40,300 node2 crmd[5] NOTICE: result of web-ip_start_0 on node2: rc=0 status=0
"""
    loss = only(lines(OURS + own))
    assert [(each.resource, each.node) for each in loss.taken_over()] == [("web-ip", "node3"), ("db", "node2")]
    assert downtime(loss, "db") == pytest.approx(17.5, abs=0.01)
    copied = replace(NAMES, copied=frozenset({"db"}))
    assert [each.resource for each in next(find_failovers(lines(OURS + own), copied)).taken_over()] == ["web-ip"]


def test_an_outage_lasts_until_the_node_could_be_fenced() -> None:
    idle = "2026-12-23 17:45:15,900 node1 crmd[5] INFO: S_TRANSITION_ENGINE -> S_IDLE on I_TE_SUCCESS\n"
    early, late = "17:45:15,612 node3 crmd", "17:45:26,900 node3 crmd"
    loss = only(lines(OURS.replace(early, late) + idle))
    assert [(each.resource, round(each.seconds, 1)) for each in loss.taken_over()] == [("web-ip", 11.8)]


def test_resource_started_by_a_returned_node_counts_despite_an_earlier_loss() -> None:
    both = """\
2026-12-23 17:45:10,000 node1 membership[9] NOTICE: A new membership (1.c9) was formed. Members left: 3
2026-12-23 17:45:10,001 node1 membership[9] NOTICE: Failed to receive the leave message. failed: 3
2026-12-23 17:45:10,002 node2 membership[9] NOTICE: A new membership (1.c9) was formed. Members left: 3
2026-12-23 17:45:10,003 node2 membership[9] NOTICE: Failed to receive the leave message. failed: 3
2026-12-23 17:45:11,000 node1 membership[9] NOTICE: A new membership (1.cb) was formed. Members left: 2
2026-12-23 17:45:11,001 node1 membership[9] NOTICE: Failed to receive the leave message. failed: 2
2026-12-23 17:45:11,100 node1 crmd[5] NOTICE: quorum lost
2026-12-23 17:45:41,000 node1 membership[9] NOTICE: A new membership (1.d0) was formed. Members joined: 2
2026-12-23 17:45:41,001 node2 membership[8] NOTICE: A new membership (1.d0) was formed. Members joined: 1
2026-12-23 17:45:41,002 node1 crmd[5] NOTICE: quorum gained
2026-12-23 17:45:43,000 node2 crmd[5] NOTICE: result of web-ip_start_0 on node2: rc=0 status=0
2026-12-23 17:45:44,000 node1 crmd[5] INFO: S_TRANSITION_ENGINE -> S_IDLE on I_TE_SUCCESS
"""
    assert [(each.node, each.resource) for each in only(lines(both)).taken_over()] == [("node2", "web-ip")]


#: node2 is cut off, comes back unfenced, and takes over from node3.
BACK_IN_TIME = "".join(OURS.splitlines(keepends=True)[:14]) + "".join(
    f"2026-12-23 17:45:{second} node{node} daemon[5] NOTICE: {text}\n"
    for second, nodes, text in (
        ("15,800", "2", "A new membership (2.cb) was formed. Members left: 1 3"),
        ("15,801", "2", "Failed to receive the leave message. failed: 1 3"),
        ("15,810", "2", "quorum lost"),
        ("19,000", "13", "A new membership (1.d0) was formed. Members joined: 2"),
        ("19,000", "2", "A new membership (1.d0) was formed. Members joined: 1 3"),
        ("20,000", "1", "fencing of node2: it is back since this was asked for"),
        ("22,000", "12", "A new membership (1.d5) was formed. Members left: 3"),
        ("22,001", "12", "Failed to receive the leave message. failed: 3"),
        ("22,500", "2", "result of server_start_0 on node2: rc=0 status=0"),
        ("23,000", "2", "result of web-ip_start_0 on node2: rc=0 status=0"),
    )
    for node in nodes
)


def test_returned_node_takes_over_from_the_next_lost_node() -> None:
    (loss,) = find_failovers(lines(BACK_IN_TIME), replace(NAMES, copied=frozenset({"server"})))
    told = render_timeline(loss, "text")
    assert told.startswith("web-ip was down for 1.48 s") and "node2 rejoined, fencing cancelled" in told


def test_events_list_each_loss_once_and_omit_the_isolated_nodes_view() -> None:
    told = [
        f"{format_local_time(one.when)} {one.text}"[17:]
        for one in merge_cluster_events(lines(BACK_IN_TIME), NAMES)
        if one.kind != "resource"
    ]
    assert told == ["15 node2 was lost", "15 node2 is isolated and has no quorum", "22 node3 was lost"]


@pytest.mark.parametrize("target", ["node1", "node2"])
@pytest.mark.parametrize("same_membership", [True, False])
def test_recovery_is_reported_if_the_node_rejoins_before_the_dc_reacts(target: str, same_membership: bool) -> None:
    formed = "A new membership ({}) was formed. Members {}".format
    events = [
        ("10,000", "node1", formed("1.a", "joined: 2 left: 2" if same_membership else "left: 2")),
        ("10,001", "node1", "Failed to receive the leave message. failed: 2"),
        ("13,000", "node1", "transition 9 with 8 actions (/x/pe-input-21.bz2)"),
        ("14,000", target, f"result of web-ip_start_0 on {target}: rc=0 status=0"),
        ("15,000", "node1", "S_TRANSITION_ENGINE -> S_IDLE on I_TE_SUCCESS"),
        ("18,000", "node1", "result of later_start_0 on node1: rc=0 status=0"),
    ]
    if same_membership:
        events += [("10,002", "node2", formed("1.a", "joined: 1"))]
    else:
        events += [("12,000", "node1", formed("1.b", "joined: 2")), ("12,002", "node2", formed("1.b", "joined: 1"))]
    loss = only(lines("".join(f"2026-12-23 17:45:{at} {node} daemon[5] NOTICE: {text}\n" for at, node, text in events)))
    assert [(each.node, each.resource) for each in loss.taken_over()] == [(target, "web-ip")]
    assert downtime(loss, "web-ip") == pytest.approx(4, abs=0.01)


FENCED = "reboot of node2 by node1 for crmd.5@node1 succeeded"
REQUESTED = "requesting fencing (reboot) of node2"


def lose_twice(*later: tuple[str, str, str]) -> Failover:
    """Return an outage in which node2 rejoins, runs web for 3 s and is then rebooted by a slow fence device."""
    events = [
        ("10,000", "13", "A new membership (1.a) was formed. Members left: 2"),
        ("10,001", "13", "Failed to receive the leave message. failed: 2"),
        ("10,100", "1", "transition 9 with 8 actions (/x/pe-warn-21.bz2)"),
        ("10,200", "1", REQUESTED),
        ("14,000", "13", "A new membership (1.b) was formed. Members joined: 2"),
        ("15,000", "2", "result of web_start_0 on node2: rc=0 status=0"),
        ("18,000", "13", "A new membership (1.c) was formed. Members left: 2"),
        ("18,001", "13", "Failed to receive the leave message. failed: 2"),
        ("18,100", "13", FENCED),
        ("18,200", "1", "transition 10 with 8 actions (/x/pe-warn-22.bz2)"),
        *later,
    ]
    log = (f"2026-12-23 17:45:{at} node{n} daemon[5] NOTICE: {text}\n" for at, nodes, text in events for n in nodes)
    return only(lines("".join(log)))


@pytest.mark.parametrize("request_lines", [[("30,000", "1", REQUESTED)], []], ids=["by the DC", "by a user"])
def test_each_fencing_is_shown_once(request_lines: list[tuple[str, str, str]]) -> None:
    loss = lose_twice(*request_lines, ("35,000", "1", FENCED), ("35,010", "1", FENCED), ("37,000", "3", FENCED))
    data = json.loads(render_timeline(loss, "json"))
    assert [step["seconds"] for step in data["steps"] if step["event"] == "fenced"] == [8.1, 25]
    assert data["confirmed"] == ["fencing"]
    assert "25.000 s  node1  node2 is fenced" in render_timeline(loss, "text")


def test_fencing_requested_before_a_rejoin_does_not_confirm_the_next_loss() -> None:
    text = render_timeline(lose_twice(), "text")
    assert "outdated fencing of node2" in text and "is fenced" not in text and "confirmed by" not in text


@pytest.mark.parametrize("target", "12")
def test_downtime_excludes_the_time_between_two_losses_of_a_node(target: str) -> None:
    loss = lose_twice(
        ("29,000", "13", "A new membership (1.d) was formed. Members joined: 2"),
        ("30,000", target, f"result of web_start_0 on node{target}: rc=0 status=0"),
    )
    assert downtime(loss, "web") == pytest.approx(5 + 12)
    assert [each.node for each in loss.taken_over()] == [f"node{target}"]


def make_log(*entries: tuple[float, str, str]) -> list[LogLine]:
    """Return log lines from the seconds since node1's last token, the logging node and the event."""
    return lines(
        "".join(f"2026-12-23 17:45:{when:06.3f} {node} crmd[1] NOTICE: text | event={event}\n".replace(".", ",", 1)
                for when, node, event in entries)
    )  # fmt: skip


def make_result(when: float, node: str, resource: str, action: str) -> tuple[float, str, str]:
    return when, node, f"operation.result resource={resource} action={action} interval_ms=0 node={node} outcome=ok"


EXCLUDED = (
    make_result(0, "node1", "db", "start"),
    (0.3, "node3", "membership.token-lost elapsed_ms=300"),
    *((0.35, node, "membership.formed ring=2.19 left=1") for node in ("node2", "node3")),
    *((0.35, node, "membership.failed node_ids=1") for node in ("node2", "node3")),
    (0.5, "node3", "fencing.held node=node1 remaining_ms=5500"),
    (0.5, "node3", "transition.started transition=14 actions=47"),
)
RETURNED = (
    (2, "node1", 'membership.formed ring=1.1d joined="2 3" left="2 3"'),
    (2, "node1", 'membership.failed node_ids="2 3"'),
    *((2, node, "membership.formed ring=1.1d joined=1") for node in ("node2", "node3")),
    (2.1, "node3", "fencing.hold-ended node=node1 reason=returned"),
)


def report(*entries: tuple[float, str, str]) -> dict[str, object]:
    return json.loads(render_timeline(only(make_log(*EXCLUDED, *entries)), "json"))


@pytest.mark.parametrize("dc", ["node1", "node3"])
def test_stall_has_no_downtime_although_a_resource_restarts_later(dc: str) -> None:
    later = (make_result(9, "node1", "db", "stop"), make_result(10, "node1", "db", "start"))
    loss = only(make_log(*EXCLUDED, *RETURNED, (3, dc, "dc.idle"), *later))
    data = json.loads(render_timeline(loss, "json"))
    assert (data["seconds"], data["confirmed"]) == (None, [])
    assert data["holds"] == [{"node": "node1", "began": 0.5, "ended": 2.1, "reason": "returned"}]
    assert loss.find_unfenced_return("node1") == pytest.approx(2)
    assert '<hold node="node1" began="0.5" ended="2.1" reason="returned"/>' in render_timeline(loss, "xml")


def test_stall_shows_the_downtime_of_moved_and_resumed_addresses() -> None:
    moved = (make_result(0.6, "node2", "web-ip", "start"), make_result(2.2, "node1", "web-ip", "stop"))
    resumed = (2.3, "node1", 'lease.resumed node=node1 resources="db-ip db-ip6"')
    loss = only(make_log(*EXCLUDED, *RETURNED, *moved, resumed, (3, "node3", "dc.idle")))
    downtimes = {each.resource: round(downtime(loss, each.resource), 2) for each in loss.taken_over()}
    assert downtimes == {"web-ip": 0.6, "db-ip": 2.3, "db-ip6": 2.3}
    assert "2.30 s" in render_timeline(loss, "text").splitlines()[0]


def test_resource_that_a_node_lost_in_a_quick_reboot_has_downtime() -> None:
    assert report(*RETURNED, make_result(4, "node1", "db", "start"), (5, "node3", "dc.idle"))["seconds"] == 4


def test_hold_that_a_new_dc_continues_until_the_fencing_counts_once() -> None:
    data = report(
        (2, "node2", "fencing.held node=node1 remaining_ms=4000"),
        (6, "node2", "fencing.hold-ended node=node1 reason=expired"),
        (6, "node2", "fencing.requested node=node1 action=reboot"),
        (7, "node2", "fencing.succeeded node=node1 action=reboot executor=node2"),
        make_result(8, "node2", "db", "start"),
    )
    assert (data["seconds"], data["confirmed"]) == (8, ["fencing"])
    assert data["holds"] == [{"node": "node1", "began": 0.5, "ended": 6, "reason": "expired"}]


def test_delay_that_ended_early_is_a_step_and_an_event() -> None:
    ended = (6.5, "node2", "fencing.delay-ended node=node1 devices=bmc remaining_ms=9500")
    data = report((6, "node2", "fencing.requested node=node1 action=reboot"), ended)
    assert {"seconds": 6.5, "who": "node2", "event": "delay-ended", "about": "node1"} in data["steps"]
    assert merge_cluster_events(make_log(*EXCLUDED, ended), NAMES)[-1].id == "fencing.delay-ended"


def test_node_that_was_found_off_is_a_step_and_an_event() -> None:
    found = (0.29, "node2", "fencing.found-off node=node1 devices=bmc")
    assert {"seconds": 0.29, "who": "node2", "event": "found-off", "about": "node1"} in report(found)["steps"]
    assert "fencing.found-off" in [event.id for event in merge_cluster_events(make_log(*EXCLUDED, found), NAMES)]


def test_hold_in_progress_has_no_end() -> None:
    assert report()["holds"] == [{"node": "node1", "began": 0.5}]


def test_events_of_a_stall_do_not_report_the_other_nodes_as_having_left() -> None:
    found = make_log(*EXCLUDED[1:], *RETURNED, (2.3, "node1", "lease.resumed node=node1 resources=db-ip"))
    ids = [event.id for event in merge_cluster_events(found, NAMES)]
    assert ids == ["node.lost", "fencing.held", "fencing.hold-ended", "lease.resumed"]


def lose(when: float, ring: str, lost: str, *survivors: str) -> list[tuple[float, str, str]]:
    events = (f'membership.formed ring={ring} left="{lost}"', f'membership.failed node_ids="{lost}"')
    return [(when, node, event) for node in survivors for event in events]


def flap(*entries: tuple[float, str, str], ahead: float = 0.0) -> list[str]:
    """Return how a loss is confirmed if node1 rejoins and is lost again while it is being fenced."""
    log = make_log(
        *EXCLUDED[1:],
        (0.9, "node3", "fencing.hold-ended node=node1 reason=expired"),
        (0.9, "node3", "fencing.requested node=node1 action=reboot"),
        *((2.6, node, "membership.formed ring=1.1d joined=1") for node in ("node2", "node3")),
        *lose(3.2, "2.21", "1", "node2", "node3"),
        (5.1, "node2", "fencing.succeeded node=node1 action=reboot executor=node2"),
        *((when + ahead * (node == "node1"), node, event) for when, node, event in entries),
    )
    return json.loads(render_timeline(only(log), "json"))["confirmed"]


@pytest.mark.parametrize("ahead", [0, 20])
@pytest.mark.parametrize(("booted", "confirmed"), [(2, []), (6, ["fencing"])], ids=["before the rejoin", "afterwards"])
def test_fencing_is_outdated_only_if_its_target_booted_before_it_rejoined(
    booted: float, confirmed: list[str], ahead: float
) -> None:
    start = (booted, "node1", "membership.formed ring=1.1a joined=1")
    assert flap(start, (2.6, "node1", 'membership.formed ring=1.1d joined="2 3"'), ahead=ahead) == confirmed


def test_without_the_log_of_a_flapping_node_its_fencing_counts_if_recovery_follows() -> None:
    promoted = make_result(8, "node2", "db", "promote")
    assert flap(promoted) == ["fencing"]
    assert flap() == flap((6, "node3", "fencing.requested node=node1 action=reboot"), promoted) == []


def resume(when: float, node: str, ring: str, joined: str, left: str) -> list[tuple[float, str, str]]:
    """Return what a paused node logs when it resumes."""
    formed = f'membership.formed ring={ring} joined="{joined}" left="{left}"'
    return [(when, node, formed), (when, node, f'membership.failed node_ids="{left}"')]


#: node2 is paused from 0 s to 2.6 s, and the DC node3 from 1.5 s to 4.1 s.
OVERLAP = (
    (0.3, "node1", "membership.token-lost elapsed_ms=300"),
    *lose(0.35, "1.10", "2", "node1", "node3"),
    (0.5, "node3", "fencing.held node=node2 remaining_ms=5500"),
    (0.5, "node3", "transition.started transition=14 actions=47"),
    (1.8, "node1", "membership.token-lost elapsed_ms=300"),
    *lose(2.1, "1.14", "3", "node1"),
    (2.2, "node1", "quorum.lost"),
    (2.5, "node1", "transition.started transition=1 actions=3"),
    (2.6, "node1", "membership.formed ring=1.18 joined=2"),
    *resume(2.6, "node2", "1.18", "1", "1 3"),
    (2.7, "node1", "quorum.gained"),
    (3.7, "node2", "fencing.held node=node3 remaining_ms=4900"),
    *resume(4.1, "node3", "1.1c", "1 2", "1"),
    *((4.11, node, "membership.formed ring=1.1c joined=3") for node in ("node1", "node2")),
    (4.2, "node2", "fencing.hold-ended node=node3 reason=returned"),
    (4.3, "node3", "fencing.hold-ended node=node2 reason=returned"),
    make_result(4.6, "node3", "vip", "stop"),
    make_result(5.7, "node1", "vip", "start"),
    (6, "node3", "dc.idle"),
)


def test_overlapping_stalls_lose_only_the_paused_nodes_and_show_both_holds() -> None:
    data = json.loads(render_timeline(only(make_log(*OVERLAP)), "json"))
    assert (data["lost"], data["seconds"]) == (["node2", "node3"], 4.2)
    assert [(hold["node"], hold["ended"]) for hold in data["holds"]] == [("node2", 4.3), ("node3", 4.2)]
    assert [step["about"] for step in data["steps"] if step["event"] == "back"] == ["node2", "node3"]


def test_events_of_overlapping_stalls_do_not_concern_the_node_that_kept_running() -> None:
    events = [event for event in merge_cluster_events(make_log(*OVERLAP), NAMES) if event.kind == "node"]
    assert [(event.id, event["node"]) for event in events] == [("node.lost", "node2"), ("node.lost", "node3")]


def test_two_nodes_that_are_paused_together_are_lost_although_the_third_has_no_quorum() -> None:
    log = make_log(
        *lose(1, "1.10", "2 3", "node1"),
        (1.1, "node1", "quorum.lost"),
        (3, "node1", 'membership.formed ring=1.14 joined="2 3"'),
        *resume(3, "node2", "1.14", "1 3", "1 3"),
        *resume(3, "node3", "1.14", "1 2", "1 2"),
    )
    assert only(log).nodes == ("node2", "node3")


def test_nodes_that_see_an_isolated_node_leave_and_join_at_once_were_not_paused() -> None:
    log = make_log(
        *lose(1, "1.10", "2 3", "node1"),
        (1.1, "node1", "quorum.lost"),
        (1.2, "node1", 'membership.formed ring=1.14 joined="2 3"'),
        *resume(1.2, "node2", "1.14", "1", "1"),
        *resume(1.2, "node3", "1.14", "1", "1"),
    )
    assert only(log).nodes == ("node1",)


FENCING_FAILED = (
    (6, "node3", "fencing.hold-ended node=node1 reason=expired"),
    (6, "node3", "fencing.requested node=node1 action=reboot"),
    (15, "node3", "fencing.failed node=node1 action=reboot executor=node3"),
    (16, "node3", "fencing.requested node=node1 action=reboot"),
)


@pytest.mark.parametrize(
    ("entries", "state"),
    [
        ((), Stage.HELD),
        (RETURNED, None),
        (RETURNED[:-1], None),
        (FENCING_FAILED[:2], Stage.CONDEMNED),
        (FENCING_FAILED, Stage.NOT_FENCED),
        ((*FENCING_FAILED, (17, "node3", "fencing.succeeded node=node1 action=reboot")), Stage.FENCED),
    ],
)
def test_headline_mentions_a_hold_in_progress_and_a_failed_fencing(
    entries: tuple[tuple[float, str, str], ...], state: Stage | None
) -> None:
    loss = only(make_log(*EXCLUDED, *entries))
    headline = render_timeline(loss, "text").splitlines()[0]
    assert loss.find_fencing_state("node1") is state
    assert ("hold" in headline, "not be fenced" in headline) == (state is Stage.HELD, state is Stage.NOT_FENCED)


@pytest.mark.parametrize("entries", [(*EXCLUDED, *FENCING_FAILED), EXCLUDED[:-2]], ids=["failed fencing", "no hold"])
def test_headline_gives_the_return_of_a_node_that_was_not_fenced(entries: tuple[tuple[float, str, str], ...]) -> None:
    loss = only(make_log(*entries, (19.5, "node3", "membership.formed ring=1.1d joined=1")))
    assert "19.50 s" in render_timeline(loss, "text").splitlines()[0]


@pytest.mark.parametrize(("winner", "remains"), [("node3", True), ("node2", False)])
def test_election_after_a_return_shows_whether_the_dc_changed(winner: str, remains: bool) -> None:
    loss = only(make_log(*EXCLUDED, *RETURNED, (2.3, winner, f"dc.elected node={winner}")))
    assert loss.steps[-1].event is Stage.DC
    assert ("remains" in render_timeline(loss, "text").splitlines()[-1]) == remains


def test_paused_node_that_first_forms_its_own_membership_has_not_lost_the_others() -> None:
    log = make_log(
        *OVERLAP[: OVERLAP.index((3.7, "node2", "fencing.held node=node3 remaining_ms=4900"))],
        *lose(4.1, "3.14", "1", "node3"),
        (4.2, "node3", "quorum.lost"),
        (5, "node3", 'membership.formed ring=1.1c joined="1 2"'),
        *((5, node, "membership.formed ring=1.1c joined=3") for node in ("node1", "node2")),
    )
    assert only(log).nodes == ("node2", "node3")


def test_start_on_a_remote_node_is_not_attributed_to_the_node_that_logged_it() -> None:
    loss = only(lines(OURS.replace("web-ip_start_0 on node3", "web-ip_start_0 on remote1")))
    assert [each.node for each in loss.taken_over()] == ["remote1"]
    assert downtime(loss, "web-ip") == downtime(only(lines(OURS)), "web-ip")


def test_fencing_names_a_requester_other_than_the_dc() -> None:
    assert not any(step.requester for step in only(lines(OURS)).steps)
    loss = only(lines(OURS.replace("for crmd.5@", "for hashell.7@")))
    steps = json.loads(render_timeline(loss, "json"))["steps"]
    assert [(step["event"], step["requester"]) for step in steps if "requester" in step] == [("fenced", "hashell")]
    assert "hashell" in render_timeline(loss, "text")


def test_later_failures_of_a_resource_do_not_count_as_downtime() -> None:
    def log(time: str, key: str, rc: int = 0) -> str:
        return f"2026-12-23 17:{time},000 node3 crmd[5] NOTICE: result of {key} on node3: rc={rc} status=0\n"

    text = OURS.partition("2026-12-23 17:45:26,932")[0]  # the loop keeps the DC from becoming idle
    for minute in range(46, 49):
        text += log(f"{minute}:00", "flap_monitor_5000", 7) + log(f"{minute}:01", "flap_start_0")
    text += log("45:27", "db_monitor_3000", 1) + log("45:28", "db_promote_0")
    text += log("48:20", "db_monitor_2000", 9) + log("48:30", "db_promote_0")
    (loss,) = find_failovers(lines(text), replace(NAMES, copied=frozenset({"db"})))
    assert {each.resource: round(each.seconds) for each in loss.taken_over()} == {"web-ip": 0, "db": 13}


@pytest.mark.parametrize("earlier", [OURS, ""], ids=["after-a-failover", "no-failover"])
def test_fencing_that_unblocks_a_restarted_cluster_is_mentioned(earlier: str, tmp_path: Path, hashell: Hashell) -> None:
    unblock = "2026-12-23 19:00:00,000 node1 stonithd[4] NOTICE: reboot of node2 by node1 for hashell.8@node1 succeeded"
    (tmp_path / "hashell.log").write_text(f"{earlier}{unblock}\n")
    result = hashell("--report", str(tmp_path), "history", "failover")
    assert "19:00:00" in (result.out if earlier else result.err)
