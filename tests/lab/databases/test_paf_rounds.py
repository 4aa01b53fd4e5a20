"""Generated faults on PostgreSQL with PAF, including its guard and its rebuild, under the write checker.

HASHELL_SEED is the first round's seed, and HASHELL_ROUNDS the number of rounds. They share one cluster.
"""

from __future__ import annotations

import os
import random
import time
from functools import partial

import pytest

from tests.lab.databases.recipes import RECIPES
from tests.lab.databases.scenario import Scenario
from tests.lab.harness.peerlab import Host, wait_for
from tests.lab.harness.stalls import TOLERANCE, cut, freeze
from tests.lab.harness.website import run

#: The default seeds draw every choice at least once.
FIRST_SEED = int(os.environ.get("HASHELL_SEED", "2725"))
ROUNDS = int(os.environ.get("HASHELL_ROUNDS", "7"))
DATA = "/var/lib/postgresql/17/main"
#: The phases of a rebuild, each with the file that appears when it begins.
PHASES = {"setting aside": "/var/lib/pacemaker/rebuild-db-server.json", "base backup": f"{DATA}/backup_label"}

pytestmark = pytest.mark.usefixtures("lab")


class PafScenario(Scenario):
    """Adds the faults that can hit a lost primary before it is a standby again."""

    def wait_until_disabled(self, victim: Host) -> None:
        """Wait until the victim has joined without its database."""
        report = f"needs a rebuild on {victim.name}"
        wait_for(report, lambda: report in run(self.primary, "status"), 180, 2)
        run(self.primary, "cluster", "wait_for_startup", "120")

    def crash_again(self, victim: Host) -> None:
        """Cut the victim's power, and wait until it has been fenced and has joined."""
        injected = time.monotonic()
        victim.kill()
        self._cluster.wait_for_fencing(victim, injected)
        self._fenced.append(victim.name)
        self.wait_until_disabled(victim)

    def restart_victim(self, victim: Host) -> None:
        victim.run("systemctl", "restart", "hashelld", timeout=180, check=True)
        self.wait_until_disabled(victim)

    def clean_up_early(self, victim: Host) -> None:
        """Clear the failures without a rebuild, which must not start the old data."""
        run(self.primary, "resource", "refresh", "db", victim.name)
        self.wait_until_disabled(victim)

    def interrupt_rebuild(self, victim: Host, phase: str, fault: str) -> None:
        """Start a rebuild, and end it in one of its phases by a signal or a power loss."""
        # The rebuild is stopped on the host, because a phase can be shorter than a command from outside.
        script = f"""set -m; hashell resource rebuild db >/root/rebuild.log 2>&1 &
            until [ -e {PHASES[phase]} ]; do kill -0 $! || exit; sleep 0.005; done
        """
        if fault == "power loss":
            script += "kill -STOP -$!; touch /run/interrupted; sleep infinity"
        else:
            script += f"kill -{fault} -$!; wait; touch /run/interrupted"
        victim.run("systemd-run", "--expand-environment=no", "bash", "-c", script, check=True)
        wait_for(f"the rebuild's {phase}", victim.place("/run/interrupted").exists, 120)
        assert "Traceback" not in victim.read("/root/rebuild.log")
        if fault == "power loss":
            self.crash_again(victim)


def do_nothing(*_arguments: object) -> None:
    pass


LOSSES = {
    "power loss": Scenario.cut_power,
    "partition": Scenario.partition,
    "freeze": partial(Scenario.stall_primary, fault=freeze, seconds=TOLERANCE + 2),
    "return during fencing": partial(Scenario.return_during_fencing, fault=cut),
}
BEFORE_REBUILD = {
    "nothing": do_nothing,
    "power loss": PafScenario.crash_again,
    "restart": PafScenario.restart_victim,
    "refresh": PafScenario.clean_up_early,
}
DURING_REBUILD = {"nothing": do_nothing} | {
    f"{fault} in {phase}": partial(PafScenario.interrupt_rebuild, phase=phase, fault=fault)
    for phase in PHASES
    for fault in ("INT", "KILL", "power loss")
}
AFTER_REBUILD = {
    "nothing": do_nothing,
    "switchover": Scenario.switch_over,
    "power loss of a standby": Scenario.crash_replica,
    "restart": Scenario.restart,
    "blackout": partial(Scenario.restart_after_power_loss, heading="After a power loss of all nodes"),
}


def hash_directories(host: Host, pattern: str) -> list[str]:
    """Return a digest of the files in each directory that matches a pattern."""
    script = f"for each in {pattern}; do cd $each; find . -type f | sort | xargs cksum | cksum; done"
    return host.run("bash", "-ec", script, check=True).stdout.splitlines()


@pytest.mark.timeout(900 + 600 * ROUNDS)
def test_lost_primary_returns_as_a_standby_and_keeps_its_old_data() -> None:
    with PafScenario.start(RECIPES["paf"]) as scenario:
        for seed in range(FIRST_SEED, FIRST_SEED + ROUNDS):
            dice = random.Random(seed)
            rows = (LOSSES, BEFORE_REBUILD, DURING_REBUILD, AFTER_REBUILD)
            loss, before, during, after = (dice.choice(list(row)) for row in rows)
            print(f"seed {seed}: {loss}; before the rebuild: {before}; during: {during}; after: {after}", flush=True)

            victim = scenario.primary
            LOSSES[loss](scenario)
            if scenario.returns_as_standby(victim):  # test_stalls.py covers that case
                scenario.recover_node()
                continue
            scenario.wait_until_disabled(victim)
            victim.run("bash", "-c", f"rm -rf {DATA}.old-*", check=True)  # of the wizard, or of an earlier round
            old_data = hash_directories(victim, DATA)
            BEFORE_REBUILD[before](scenario, victim)
            DURING_REBUILD[during](scenario, victim)
            scenario.recover_node()
            assert hash_directories(victim, f"{DATA}.old-*") == old_data
            AFTER_REBUILD[after](scenario)
