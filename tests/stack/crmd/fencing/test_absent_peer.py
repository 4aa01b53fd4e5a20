"""The controller reports the end of its only peer, unless the evidence may predate a join."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.model.quorum.survivor_record import Evidence
from hashell.stack.crmd.context import Context
from hashell.stack.crmd.fencing.absent_peer import AbsentPeer
from tests.model.two_nodes import build_cib


def lose_peer(*, size: int = 2, pair_rings: tuple[str, ...] = ("8",)) -> AbsentPeer:
    """Return a reporter that saw the rings with its peer at time 10, and is now alone."""
    context = Context(1, "a")
    context.peers.set_node_list(list(enumerate("abc"[:size], start=1)))
    reporter, context.now = AbsentPeer(context), 10.0
    for ring in pair_rings:
        reporter.handle_membership(ring, 2)
    reporter.handle_membership("20", 1)
    return reporter


def get_evidence(reporter: AbsentPeer) -> Evidence:
    return reporter.ctx.out[-1].report.evidence


@pytest.mark.parametrize(("requested_at", "evidence"), [(11.0, Evidence.FENCED), (9.0, Evidence.NONE)])
def test_fencing_counts_only_if_requested_after_the_join(requested_at: float, evidence: Evidence) -> None:
    reporter = lose_peer()
    reporter.read(build_cib("last-survivor"))
    reporter.handle_result("b", requested_at)
    assert get_evidence(reporter) is evidence
    assert reporter.ctx.out[-1].report.ring == 8


@pytest.mark.parametrize(("rings", "evidence"), [(("8",), Evidence.FENCED), (("8", "12"), Evidence.NONE)])
def test_notice_does_not_count_after_a_possible_quick_restart(rings: tuple[str, ...], evidence: Evidence) -> None:
    reporter = lose_peer(pair_rings=rings)
    reporter.handle_notice("b", 5.0)
    reporter.read(build_cib("last-survivor"))
    assert get_evidence(reporter) is evidence


@pytest.mark.parametrize(("operation", "evidence"), [("stop", Evidence.STOPPED), ("start", Evidence.NONE)])
def test_shutdown_counts_only_if_it_left_nothing_running(operation: str, evidence: Evidence) -> None:
    reporter, cib = lose_peer(), build_cib("last-survivor")
    history = f'<lrm_resource id="web"><lrm_rsc_op operation="{operation}" rc-code="0" call-id="3"/></lrm_resource>'
    cib.find("status").append(etree.fromstring(f'<node_state id="2" expected="down">{history}</node_state>'))
    reporter.read(cib)
    assert get_evidence(reporter) is evidence


def test_peer_that_may_ignore_quorum_is_never_reported_as_ended() -> None:
    reporter = lose_peer()
    reporter.read(build_cib("last-survivor", options={"no-quorum-policy": "ignore"}))
    reporter.handle_result("b", 11.0)
    reporter.read(build_cib("last-survivor"))
    assert get_evidence(reporter) is Evidence.NONE


def test_three_nodes_report_nothing() -> None:
    reporter = lose_peer(size=3)
    reporter.read(build_cib("last-survivor"))
    reporter.handle_result("b", 11.0)
    assert not reporter.ctx.out
