"""The status of a node whose fencing lease has expired in a network dropout."""

from __future__ import annotations

import pytest

from hashell.lightclass import replace
from hashell.model.wait_reasons import Expiry, Wait, WaitReason
from hashell.overview.crm_mon.facts import facts_of
from hashell.status.dashboard.board import Board
from hashell.status.dashboard.daemon_state import DaemonState
from hashell.status.dashboard.problem_detection import problems_of
from hashell.status.listing.display import Display
from hashell.status.membership.lease_view import LeaseView
from tests.model.fencing_lease_policy.cibs import cib

EXPIRED = LeaseView("held", "silent until there is a majority")


def build_board(lease: LeaseView, configuration: str = "") -> Board:
    root = cib(configuration)
    root.attrib.update({"have-quorum": "0", "dc-uuid": "2"})
    facts = facts_of(root, Display(), 1_795_431_600)
    facts.beside = DaemonState(lease=lease)
    return replace(facts.board(), waits=(Wait(WaitReason.DROPOUT, Expiry.PROCEED, 1.0, 5.0),))


@pytest.mark.parametrize("configuration", ["", "property fencing-lease=auto"])
def test_the_remedy_is_to_check_the_network(configuration: str) -> None:
    problems = problems_of(build_board(EXPIRED, configuration))
    assert [problem.remedy for problem in problems if "lease" in problem.what] == ["corosync status"]


@pytest.mark.parametrize("lease", [EXPIRED, LeaseView("none", "a lease needs 3 nodes")])
def test_the_quorum_problem_mentions_blocked_addresses(lease: LeaseView) -> None:
    (text,) = (each.what for each in problems_of(build_board(lease)) if "keeps resources running" in each.what)
    assert ("virtual IPs are blocked" in text) is (lease is EXPIRED)
