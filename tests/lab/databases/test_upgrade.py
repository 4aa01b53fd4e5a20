"""PostgreSQL with PAF keeps its writes through a rolling upgrade from the packages of an earlier release."""

from __future__ import annotations

from dataclasses import replace

import pytest

from tests.compat.test_release import RELEASES
from tests.lab.databases.recipes import RECIPES
from tests.lab.databases.scenario import Scenario
from tests.lab.harness.packaged import NEXT, apt, offer

pytestmark = pytest.mark.usefixtures("lab")


def list_upgraded(scenario):
    return [host for host in scenario.hosts if NEXT in host.run("hashell", "--version", check=True).stdout]


@pytest.mark.timeout(1800)
@pytest.mark.parametrize("release", ["1.3.0", "1.4.0"])
def test_an_upgrade_interrupts_no_write_and_mixed_releases_survive_a_power_loss(release):
    with Scenario.start(replace(RECIPES["paf"], revision=RELEASES[release])) as scenario:
        for host in scenario.hosts:
            offer(host, NEXT)
        first = scenario.primary
        with scenario.expect_no_interruption():
            apt(first, "install", "hashelld")
        assert list_upgraded(scenario) == [first]

        # Old nodes fence the new one. Then the new node and an old one take over from the other old one.
        for _ in range(2):
            scenario.cut_power()
            scenario.recover_node()

        with scenario.expect_no_interruption():
            upgrade = first.run("hashell", "cluster", "upgrade", "-y", "--install", timeout=900)
            assert upgrade.returncode == 0, upgrade.stdout + upgrade.stderr
        assert list_upgraded(scenario) == scenario.hosts
        scenario.check_no_alarm()
        scenario.switch_over()
