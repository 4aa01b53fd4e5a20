"""Ring advice and token timeout proposals, from the cmap values of Corosync and hashell."""

from __future__ import annotations

import json

import pytest
from lxml import etree

from hashell.stack.membership.stalls import TICK
from hashell.status.membership import output_formats
from hashell.status.membership.advice import advice
from hashell.status.membership.ring_status import LinkView, view
from hashell.status.membership.token_proposal import propose
from tests.status.membership.samples import CONFIG, FLAT, LINK, late, seen

STALL = {
    "stats.hashell.stall.count": 2,
    "stats.hashell.stall.longest_ms": 3400,
    "stats.hashell.stall.last_ms": 3400,
    "stats.hashell.stall.since_ms": 20_000,
    "stats.hashell.stall.cause": "others had the processor",
}


def test_healthy_ring_is_reported_as_healthy() -> None:
    assert advice(seen()) == "the ring is healthy: 3 of 3 nodes, no significant packet loss"


@pytest.mark.parametrize(
    ("stats", "words"),
    [
        (STALL, "this node stalled for 3.4 s, longer than the token timeout of 1.6 s: others had the processor"),
        ({LINK + "connected": 0}, "link 0 to node2 (10.0.0.1 -> 10.0.0.2) is down"),
        ({"stats.hashell.ignored.key": 7}, "7 packets signed with a different key"),
        ({"stats.hashell.ignored.duplicate-id": 1}, "duplicate node id"),
        ({LINK + "rx_pong_packets": 78}, "loses 20 % of its packets"),
        ({"stats.hashell.node2.link0.loss_permille": 100}, "loses 10 % of its packets"),
        ({LINK + "latency_ave": 80_000}, "round trip of 80 ms"),
        ({LINK + "mtu": 552}, "MTU of only 552 bytes"),
        ({"stats.srp.continuous_gather": 30}, "cannot agree"),
    ],
)
def test_advice_names_the_most_urgent_problem(stats: dict[str, object], words: str) -> None:
    assert words in advice(seen(**stats))


def test_all_links_down_suggests_that_the_other_nodes_are_stopped() -> None:
    def heard(connected: dict[tuple[int, int], bool]) -> str:
        links = {node: tuple(LinkView(node, n, "", "", connected[node, n]) for n in (0, 1)) for node in (2, 3)}
        return advice(
            view(1, CONFIG, {f"stats.knet.node{a}.link{b}.connected": int(c) for (a, b), c in connected.items()}, links)
        )

    nobody = {(node, link): False for node in (2, 3) for link in (0, 1)}
    assert heard(nobody).startswith(
        "no other node answers: `hashell cluster start node2` starts that node if it is stopped"
    )
    assert heard({**nobody, (2, 1): True, (3, 1): True}).startswith("link 0 is down to every node")


def test_a_stall_comes_before_the_links_it_took_down() -> None:
    assert advice(seen(**{**STALL, LINK + "connected": 0})).startswith("this node stalled")


def test_old_stall_is_not_reported() -> None:
    assert "stalled" not in advice(seen(**{**STALL, "stats.hashell.stall.since_ms": 7_200_000}))


def test_absent_node_is_named() -> None:
    assert (
        advice(seen({"runtime.members.3.status": "left"})) == "node3 is not in the membership: start the cluster there"
    )


def test_a_quiet_ring_keeps_its_token() -> None:
    proposal = propose(seen())
    assert (proposal.token, proposal.effective, proposal.changes) == (1000, 1650, False)
    assert "keep 1000 ms" in output_formats.tune_text(proposal)


def test_single_outlier_neither_raises_nor_lowers_the_token() -> None:
    """A packet that took 60 ms, a node that was late by 400 ms, and a stall of 3.4 s."""
    once = {LINK + "latency_max": 60_000, "stats.hashell.node2.link0.trip_usual_us": 900, **late(5, 400)}
    for stats in (once, {**once, **STALL}):
        assert not propose(seen(FLAT, **stats)).changes
        assert not propose(seen({**FLAT, "totem.token": 1000}, **stats)).changes
    assert propose(seen({**FLAT, "totem.token": 1000}, **late(5, 5))).token == 300
    kept = propose(seen({**FLAT, "totem.token": 1000}, **once)).reasons[0]
    assert kept.startswith("the worst single event below needs 1.6 s") and kept.endswith("an hour after that event")


def test_typical_latency_raises_the_token() -> None:
    proposal = propose(seen(FLAT, **late(120, 150)))
    assert proposal.token == 500 and "at most 120.0 ms" in proposal.reasons[0]
    assert "the last 60 min" in proposal.reasons[-1]
    text = output_formats.tune_text(proposal)
    assert "hashell corosync set totem.token 500\n" in text and text.endswith("hashell corosync reload")
    slow = {**late(5, 5), LINK + "latency_max": 400_000, "stats.hashell.node2.link0.trip_usual_us": 200_000}
    assert propose(seen(FLAT, **slow)).token == 600


@pytest.mark.parametrize("measured", [1, 50, 75, 76, 150, 290])
def test_a_lowered_token_covers_the_unsampled_part_of_a_pause(measured: int) -> None:
    proposal = propose(seen({**FLAT, "totem.token": 3000}, **late(1, measured)))
    assert 1.5 * (measured + 1000 * TICK) <= proposal.token < 3000


def test_nothing_is_proposed_before_enough_was_measured() -> None:
    proposal = propose(seen(FLAT, **late(200, 200, minutes=3)))
    assert not proposal.changes and "only 3 min" in proposal.reasons[0]


def test_a_token_that_is_too_long_is_shortened() -> None:
    proposal = propose(seen({"totem.token": 10_000, "runtime.config.totem.token": 10_650}))
    assert proposal.token == 1000 and proposal.changes


def test_proposal_removes_the_token_coefficient() -> None:
    proposal = propose(seen(**late(12, 12)))
    assert (proposal.token, proposal.effective, proposal.changes) == (300, 300, True)
    assert "totem.token_coefficient 0" in output_formats.tune_text(proposal)


def test_packet_loss_raises_the_retransmit_count() -> None:
    proposal = propose(seen(**{"stats.hashell.node2.link0.loss_permille": 200}))
    assert proposal.retransmits > 4 and proposal.effective > 1650


def test_scheduling_delay_is_shown_only_if_known() -> None:
    ring = seen(**{"stats.hashell.late_us": 12_340})
    assert "scheduling delay on this node in the last hour: 12.3 ms" in output_formats.status_text(ring)
    assert etree.fromstring(output_formats.status_xml(ring)).get("late") == "0.012340"
    assert "scheduling delay" not in output_formats.status_text(seen())


def test_text_json_and_xml_agree() -> None:
    ring = seen(**STALL)
    assert json.loads(output_formats.status_json(ring))["advice"] == advice(ring)
    assert etree.fromstring(output_formats.status_xml(ring)).findtext("advice") == advice(ring)
    assert output_formats.status_text(ring).endswith(advice(ring))
    proposal = propose(ring)
    assert json.loads(output_formats.tune_json(proposal))["token"] == proposal.token
    assert etree.fromstring(output_formats.tune_xml(proposal)).get("token") == str(proposal.token)


def test_false_alarms_are_shown_only_with_an_automatic_token() -> None:
    silent, told = (seen(conf, **late(5, 5)) for conf in ({}, {"runtime.token.false_alarms": 2}))
    assert "false alarms" not in output_formats.status_text(
        silent
    ) and "`hashell help Token`" in output_formats.status_text(silent)
    assert "false alarms within a day: 2" in output_formats.status_text(told)
    assert json.loads(output_formats.status_json(told))["false_alarms"] == 2
    assert etree.fromstring(output_formats.status_xml(told)).get("false-alarms") == "2"
