"""hashell and several Pacemaker releases form one cluster, in every combination of three and with any DC.

One combination takes about two minutes: `pytest tests/lab/mixed/test_mixtures.py -k hashell-hashell-2.1.5`. The kind
that is named first is the DC. A DC rejects nodes with an older feature set, so not every kind can lead each
combination.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator

import pytest

from tests.lab.harness import host_faults
from tests.lab.harness.mixed_cluster import FORMER, NEW, NEWEST, OLD, OURS, MixedCluster, configuration
from tests.lab.harness.oracle import uptime
from tests.lab.harness.peerlab import wait_for

#: The first one leads. One node of 2.1.5 with two of 3.0.0 is missing: once it is lost, these lead and shut it out.
MIXTURES = (
    (OURS, OURS, OLD),
    (OLD, OURS, OURS),
    (OURS, NEW, OLD),
    (OLD, OURS, NEW),
    (OURS, OURS, NEW),
    pytest.param((NEW, OURS, OURS), marks=pytest.mark.smoke),
    (OURS, OLD, OLD),
    (OLD, OLD, OURS),
    (OURS, NEW, NEW),
    (NEW, NEW, OURS),
    (OURS, OURS, NEWEST),
    (OURS, NEWEST, OLD),
)
LOAD = ("cibadmin", "--modify", "--allow-create", "--scope", "configuration", "--xml-file", "/root/config.xml")


@pytest.fixture(params=MIXTURES, ids="-".join)
def mixture(lab: None, request: pytest.FixtureRequest) -> Iterator[MixedCluster]:
    with MixedCluster.up(request.param) as found:
        yield found


def _join(mixture: MixedCluster) -> None:
    """Start the first node as DC, then the others. The CIB has the feature set of the oldest release."""
    first, *others = mixture.hosts
    mixture.boot(first, FORMER if mixture.of(OLD) else "")
    wait_for("a DC", lambda: mixture.dc() == first, 90, 0.5)
    for host in others:
        mixture.boot(host)
    wait_for("all nodes online", mixture.online, 120, 0.5)
    # A Pacemaker DC can pause for a second when joins overlap, and the last node then starts an election.
    if mixture.dc() != first:
        _restore_dc(mixture)


def _restore_dc(mixture: MixedCluster) -> None:
    """Make the first node the DC again by restarting the others, with one join at a time."""
    first, *others = mixture.hosts
    for host in others:
        mixture.stop(host)
    wait_for("the first node as DC", lambda: mixture.dc() == first, 90, 0.5)
    for host in others:
        mixture.start(host)
        wait_for(f"the join of {host.name}", lambda host=host: mixture.dc(host) == first, 90, 0.5)
    wait_for("all nodes online", mixture.online, 120, 0.5)


def _configure(mixture: MixedCluster) -> None:
    """Each node writes something."""
    first, second, third = mixture.hosts
    first.write("/root/config.xml", configuration("hashell" if mixture.kinds[1] == OURS else "pacemaker"))
    first.run(*LOAD, check=True)
    second.run("crm_attribute", "--type", "crm_config", "--name", "cluster-delay", "--update", "61s", check=True)
    third.run("crm_attribute", "--node", second.name, "--name", "colour", "--update", "red", check=True)
    for host in mixture.hosts:
        host.run("attrd_updater", "--name", f"of-{host.name}", "--update", "1", check=True)


def _fail(mixture: MixedCluster) -> None:
    """A resource dies on each node, and is started again."""
    since = uptime()
    for host in mixture.hosts:
        host.run("rm", f"/run/lab.w{host.number}", check=True)
    for host in mixture.hosts:
        wanted = f"w{host.number} start node{host.number}"
        wait_for(wanted, lambda: wanted in mixture.oracle.actions(since), 60)  # noqa: B023


def _move(mixture: MixedCluster) -> None:
    """One resource goes round: each node gives and takes one."""
    names = [host.name for host in mixture.hosts]
    for host, goal in zip(mixture.hosts, names[1:] + names[:1]):
        host.run("crm_resource", "--resource", f"w{host.number}", "--move", "--node", goal, check=True)
    goals = {"w1": [2], "w2": [3], "w3": [1]}
    wait_for("all moved", lambda: {name: mixture.oracle.where(name) for name in goals} == goals, 60)
    for host in mixture.hosts:
        host.run("crm_resource", "--resource", f"w{host.number}", "--clear", check=True)
    wait_for("all at home", lambda: all(mixture.oracle.where(f"w{h.number}") == [h.number] for h in mixture.hosts), 60)


def _kill(mixture: MixedCluster) -> None:
    """The controllers of all nodes but the DC's die."""
    dc = mixture.dc()
    for host in mixture.hosts:
        if host != dc:
            ours = mixture.kinds[host.number] == OURS
            host.run("pkill", "-9", "-x", "hashelld-crmd" if ours else "pacemaker-contr", check=True)


def _cut(mixture: MixedCluster) -> None:
    """Isolate the last node, unless it is a Pacemaker that is newer than the DC.

    That one would raise the feature set of its CIB, which a DC of 2.1.5 then tries to fetch forever.
    """
    spared = mixture.of(NEW) if mixture.kinds[1] == OLD else []
    host_faults.cut([host for host in mixture.hosts if host not in spared][-1], 4)


def _freeze(mixture: MixedCluster) -> None:
    host_faults.frozen(mixture.hosts[1], 4)


def _lose_power(mixture: MixedCluster) -> None:
    """The DC is lost, and fenced."""
    victim = wait_for("a DC", mixture.dc)
    before = len(mixture.fenced)
    mixture.power_loss(victim)
    wait_for(f"{victim.name} fenced", lambda: victim.name in mixture.fenced[before:], 100)


def _stop(mixture: MixedCluster) -> None:
    """The DC goes in order: nobody is fenced, and what ran there runs elsewhere."""
    leaving = wait_for("a DC", mixture.dc)
    before = len(mixture.fenced)
    mixture.stop(leaving)
    assert mixture.oracle.where(f"w{leaving.number}") != [leaving.number]
    asked = next(host for host in mixture.hosts if host != leaving)
    wait_for("another DC", lambda: mixture.dc(asked) not in (None, leaving), 60)
    assert not mixture.fenced[before:]
    mixture.start(leaving)


STEPS: tuple[Callable[[MixedCluster], None], ...] = (
    _join, _configure, _fail, _move, _kill, _freeze, _cut, _lose_power, _stop
)  # fmt: skip


def test_mixed_cluster_stays_consistent_after_each_step(mixture: MixedCluster) -> None:
    """Pass: all nodes are online with equal CIB digests, and no resource is ever active twice.

    The first node is DC until it is lost, and in the end all nodes know which were fenced.
    """
    for step in STEPS:
        since, began = uptime(), time.monotonic()
        step(mixture)
        mixture.settle(since, watched=step is not _join)
        print(f"{step.__name__[1:]}: {time.monotonic() - began:.0f} s, DC {mixture.led_by()}", flush=True)
        assert step in (_lose_power, _stop) or mixture.dc() == mixture.hosts[0]
    wait_for("the fencings known to all", lambda: all(map(mixture.knows_fencings, mixture.hosts)), 20, 1)


def test_a_node_that_is_refused_stays_down(lab: None) -> None:
    """It rejoins after its fencing and is rejected again, so fencing it for that would never end."""
    with MixedCluster.up((OURS, OURS, OLD)) as mixture:
        first, second, old = mixture.hosts
        mixture.boot(first)
        mixture.boot(second)
        wait_for("two nodes online", lambda: "Online: [ node1 node2 ]" in first.run("crm_mon", "-1").stdout, 120, 0.5)
        first.write("/root/config.xml", configuration("majority"))
        first.run(*LOAD, check=True)
        wait_for("a node that was never seen is fenced", lambda: old.name in mixture.fenced, 120)
        wait_for("it came, and went", lambda: mixture.refused(old), 120)
        wait_for("nothing to do", mixture.idle, 60, 0.5)
        time.sleep(15)
        assert mixture.fenced == [old.name]
        assert f"OFFLINE: [ {old.name} ]" in first.run("crm_mon", "-1").stdout
