"""A website under load migrates from Pacemaker to hashell and back, node by node, with one command."""

from __future__ import annotations

import os
import random
import time
from collections.abc import Iterator

import pytest

from tests.lab.harness.migrated import MigratedLab
from tests.lab.harness.web_service import WARM, Ring

pytestmark = pytest.mark.timeout(1800)
ROUNDS = int(os.environ.get("HASHELL_ROUNDS", "3"))
SEED = int(os.environ.get("HASHELL_SEED", "1"))
#: The longest time between two kills: most of a node's turn.
_LONGEST = 16.0


@pytest.fixture(scope="module")
def site(lab: None) -> Iterator[MigratedLab]:
    with MigratedLab.up(Ring(token=1000), WARM, real=True) as site:
        yield site


@pytest.mark.parametrize("to", [pytest.param("hashell", marks=[pytest.mark.smoke, pytest.mark.full]), "pacemaker"])
def test_website_stays_available_during_the_migration(site: MigratedLab, to: str) -> None:
    """Pass: the address is unreachable only while it moves, for under 2 s each time, and no node is fenced."""
    site.wait_until_idle()
    assert set(site.check(to)["waiting"]) == {"node1", "node2", "node3"}
    began = time.monotonic()
    done = site.migrate("--to", to)
    print(done.stdout, done.stderr, f"{time.monotonic() - began:.0f} s", sep="\n")
    assert done.returncode == 0
    assert site.stacks() == [to] * 3 and not site.standby()
    site.check_silence(began)
    assert not site.power.asked


@pytest.mark.timeout(900 + 300 * ROUNDS)
def test_migration_killed_at_any_moment_is_completed_by_the_next_call(site: MigratedLab) -> None:
    """Pass: no node is left in standby or fenced, and the website is unreachable only while it moves."""
    chance = random.Random(SEED)
    for number in range(1, ROUNDS + 1):
        site.wait_until_idle()
        began, to = time.monotonic(), "hashell" if site.stacks()[0] == "pacemaker" else "pacemaker"
        moments = [chance.uniform(0.5, _LONGEST) for _ in range(chance.randint(1, 8))]
        way = chance.choice(([], ["--maintenance"]))
        killed = sum(site.kill(moment, "--to", to, *way) for moment in moments)
        then = chance.choice(("hashell", "pacemaker"))
        print(f"round {number}: {way} to {to}, killed {killed} times after {moments}, then to {then}: {site.stacks()}")
        done = site.migrate("--to", then)
        assert done.returncode == 0, done.stdout + done.stderr
        assert site.stacks() == [then] * 3 and not site.standby()
        print(f"  {time.monotonic() - began:.0f} s", flush=True)
        site.check_silence(began)
        assert not site.power.asked
