"""A website with visitors goes from Corosync and Pacemaker to hashell and back, node by node, by one command."""

from __future__ import annotations

import os
import random
import time
from collections.abc import Iterator

import pytest

from tests.lab.harness.migrated import MigratedLab
from tests.lab.harness.visited import WARM, Ring

pytestmark = pytest.mark.timeout(1800)
ROUNDS = int(os.environ.get("HASHELL_ROUNDS", "3"))
SEED = int(os.environ.get("HASHELL_SEED", "1"))
#: The longest time between two kills: most of a node's turn.
_LONGEST = 16.0


@pytest.fixture(scope="module")
def site(lab: None) -> Iterator[MigratedLab]:
    with MigratedLab.up(Ring(token=1000), WARM, real=True) as site:
        yield site


@pytest.mark.parametrize("to", ["hashell", "pacemaker"])
def test_the_website_answers_all_the_way(site: MigratedLab, to: str) -> None:
    """Pass: the address is silent only while it moves, for less than 2 s each time, and nobody is fenced."""
    site.wait_calm()
    assert set(site.check(to)["waiting"]) == {"node1", "node2", "node3"}
    began = time.monotonic()
    done = site.migrate("--to", to)
    print(done.stdout, done.stderr, f"{time.monotonic() - began:.0f} s", sep="\n")
    assert done.returncode == 0
    assert site.stacks() == [to] * 3 and not site.standby()
    site.check_silence(began)
    assert not site.power.asked


@pytest.mark.timeout(900 + 300 * ROUNDS)
def test_killed_at_any_moment_it_is_finished_by_the_next_call(site: MigratedLab) -> None:
    """Pass: after each kill another call goes on or back to the end. No node is left in standby, nobody is fenced, and
    the website is silent only while it moves."""
    chance = random.Random(SEED)
    for number in range(1, ROUNDS + 1):
        site.wait_calm()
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
