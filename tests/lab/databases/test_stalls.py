"""PostgreSQL with PAF keeps its primary through short stalls, and its writes through long ones."""

from __future__ import annotations

import pytest

from tests.lab.databases.recipes import RECIPES
from tests.lab.databases.scenario import Scenario
from tests.lab.harness.stalls import TOLERANCE, cut, freeze

BELOW_LIMIT, ABOVE_LIMIT = TOLERANCE - 1, TOLERANCE + 1
#: A host whose link was down may need one more ARP retry to reach its peers.
ARP_RETRY = 1.0

pytestmark = pytest.mark.usefixtures("lab")


@pytest.mark.timeout(1800)
def test_only_long_or_repeated_stalls_and_a_power_loss_are_fenced() -> None:
    with Scenario.start(RECIPES["paf"]) as scenario:
        for fault, seconds in ((freeze, BELOW_LIMIT), (cut, BELOW_LIMIT - ARP_RETRY / 2)):
            for host in scenario.hosts:  # the primary, the standbys and, among them, the DC
                scenario.stall_briefly(fault, host, seconds)
        scenario.stall_primary(freeze, ABOVE_LIMIT)
        scenario.recover_node()
        scenario.return_during_fencing(cut)
        scenario.recover_node()
        scenario.stall_primary_repeatedly(freeze, cut)
        scenario.recover_node()
        scenario.cut_power()
        scenario.recover_node()


@pytest.mark.timeout(900)
@pytest.mark.parametrize(("action", "runs_again"), [("demote", False), ("stop", True)])
def test_primary_that_was_fenced_after_its_demotion_is_reported_and_rebuilt(action: str, runs_again: bool) -> None:
    with Scenario.start(RECIPES["paf"]) as scenario:
        former = scenario.primary
        scenario.isolate_primary_until(action)
        assert scenario.returns_as_standby(former) is runs_again
        scenario.recover_node()
        assert list(former.place("/var/lib/postgresql/17").glob("main.old-*"))
