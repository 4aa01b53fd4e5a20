"""One of two nodes falls silent. It is recovered before the token times out if it is off, and spared if it stalls."""

from __future__ import annotations

import json
import time

import pytest

from hashell.model.events import EventId
from tests.lab.harness.stalls import EventLog, cut, freeze
from tests.lab.harness.web_service import COLD, Ring, WebServiceLab

TOKEN_SECONDS = 30


@pytest.fixture(scope="module")
def running_cluster(lab):
    with WebServiceLab.up(Ring("knet", 1000 * TOKEN_SECONDS), COLD, count=2) as cluster:
        cluster.alive().run("hashell", "resource", "param", "power", "set", "pcmk_delay_base", "20s", check=True)
        yield cluster


@pytest.fixture
def cluster(running_cluster):
    running_cluster.restore()
    running_cluster.power.asked.clear()
    return running_cluster


@pytest.mark.smoke
@pytest.mark.full
def test_a_power_loss_is_fenced_and_recovered_before_the_token_timeout(cluster):
    victim = cluster.active()
    survivor = next(host for host in cluster.nodes if host is not victim)
    events = EventLog([survivor])

    takeover = cluster.lose(victim)

    assert takeover.gap < TOKEN_SECONDS / 3
    assert cluster.power.asked == [victim.name] and events.find(EventId.FOUND_OFF, victim)
    print(survivor.run("hashell", "history", "failover").stdout)
    timeline = json.loads(survivor.run("hashell", "--output-as=json", "history", "failover", check=True).stdout)
    stages = [step["event"] for step in timeline["steps"]]
    assert stages.index("found-off") < stages.index("fenced") < stages.index("started")


@pytest.mark.parametrize("fault", [freeze, cut])
def test_a_stall_fences_nobody(cluster, fault):
    victim, events = cluster.active(), EventLog(cluster.nodes)

    with fault(victim):
        time.sleep(4.0)
    cluster.restore()

    assert cluster.active() is victim and not cluster.power.asked
    assert not events.find(EventId.FOUND_OFF, victim)


def test_a_requested_fencing_ends_before_the_token_timeout(cluster):
    victim = cluster.active()
    survivor = next(host for host in cluster.nodes if host is not victim)
    survivor.run("hashell", "resource", "param", "power", "delete", "pcmk_delay_base", check=True)
    cluster.wait_idle()

    began = time.monotonic()
    survivor.run("hashell", "--force", "node", "fence", victim.name, check=True, timeout=3 * TOKEN_SECONDS)
    seconds = time.monotonic() - began

    print(f"{seconds:.1f} s", survivor.run("hashell", "why", victim.name).stdout)
    assert seconds < TOKEN_SECONDS / 3 and cluster.power.asked == [victim.name]
