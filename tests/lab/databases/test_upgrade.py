"""PostgreSQL keeps its writes through a rolling upgrade from the packages of an earlier release, and a downgrade."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import replace

import pytest

from hashell.model.release import OLDEST_PEER
from tests.compat.releases import RELEASES
from tests.lab.databases.recipes import RECIPES
from tests.lab.databases.scenario import Scenario
from tests.lab.harness.packaged import NEXT, apt, offer, offer_revision

pytestmark = pytest.mark.usefixtures("lab")

CALL_TOOL = """tool=$(echo /usr/lib/hashell/lib/*/site-packages/hashell/agenttools/bin/crm_resource)
while [ -e /run/calling ]; do HASHELL_PYTHON=/usr/lib/hashell/bin/python3 $tool --version || exit; done"""


@contextmanager
def expect_working_tools(host):
    """Call a tool without pause while the block runs. An agent's monitor would hit a bad moment only now and then."""
    host.run("touch", "/run/calling", check=True)
    with ThreadPoolExecutor() as pool:
        calls = pool.submit(host.run, "sh", "-c", CALL_TOOL, timeout=900)
        try:
            yield
        finally:
            host.run("rm", "/run/calling")
    assert calls.result().returncode == 0, calls.result().stderr


def read_version(host):
    return host.run("hashell", "--version", check=True).stdout.splitlines()[0]


def list_upgraded(scenario):
    return [host for host in scenario.hosts if OLDEST_PEER not in read_version(host)]


def fail_over(scenario):
    scenario.cut_power()
    scenario.recover_node()


def upgrade_first_node(scenario, first):
    for host in scenario.hosts:
        offer(host, NEXT)
    with scenario.expect_no_interruption(), expect_working_tools(first):
        apt(first, "install", "hashelld")
    assert list_upgraded(scenario) == [first]


def upgrade_other_nodes(scenario, first):
    with scenario.expect_no_interruption():
        upgrade = first.run("hashell", "cluster", "upgrade", "-y", "--install", timeout=900)
        assert upgrade.returncode == 0, upgrade.stdout + upgrade.stderr
    assert list_upgraded(scenario) == scenario.hosts
    scenario.check_no_alarm()


def downgrade(scenario, host, recipe):
    offer_revision(host, RELEASES[OLDEST_PEER])
    packages = [f"{name}={OLDEST_PEER}*" for name in recipe.packages if name.startswith("hashell")]
    daemon = host.run("systemctl", "show", "--property=MainPID", "hashelld", check=True).stdout
    with scenario.expect_no_interruption(), expect_working_tools(host):
        print(apt(host, "install", "--allow-downgrades", *packages))
    assert host not in list_upgraded(scenario)
    assert host.run("systemctl", "show", "--property=MainPID", "hashelld", check=True).stdout != daemon


@pytest.mark.timeout(1800)
def test_an_upgrade_interrupts_no_write_and_mixed_releases_survive_a_power_loss():
    with Scenario.start(replace(RECIPES["paf"], revision=RELEASES[OLDEST_PEER])) as scenario:
        first = scenario.primary
        upgrade_first_node(scenario, first)

        # Old nodes fence the new one. Then the new node and an old one take over from the other old one.
        for _ in range(2):
            fail_over(scenario)

        upgrade_other_nodes(scenario, first)
        scenario.switch_over()


@pytest.mark.timeout(1800)
@pytest.mark.parametrize("name", ["paf", "pgsql"])
def test_a_downgrade_and_a_second_upgrade_lose_no_write(name):
    recipe = RECIPES[name]
    with Scenario.start(replace(recipe, revision=RELEASES[OLDEST_PEER])) as scenario:
        first = scenario.primary
        upgrade_first_node(scenario, first)
        upgrade_other_nodes(scenario, first)

        downgrade(scenario, scenario.primary, recipe)
        fail_over(scenario)

        for host in list_upgraded(scenario):
            downgrade(scenario, host, recipe)
        scenario.check_no_alarm()
        fail_over(scenario)

        first = scenario.primary
        upgrade_first_node(scenario, first)
        upgrade_other_nodes(scenario, first)
        fail_over(scenario)
