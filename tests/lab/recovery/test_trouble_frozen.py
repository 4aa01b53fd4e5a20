"""A frozen node that resumes starts nothing until it has learned that it was excluded."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from tests.lab.harness import peerlab
from tests.lab.harness.fault_lab import FaultLab
from tests.lab.harness.oracle import uptime
from tests.lab.harness.peerlab import Host, wait_for

#: What a controller says when it has joined again, or was elected again.
JOINED = r" crmd\[\d+\] \w+: (DC is|node\d is now the DC)"
#: Two resources of which the second waits for the first, at home on the node.
GROUP = """primitive g1 ocf:lab:Watched params slow=2
primitive g2 ocf:lab:Watched params slow=1
group g g1 g2
location homeg g 100: node{n}
"""


def _freeze(host: Host) -> None:
    peerlab.peerlab("freeze", str(host.number))


def _thaw(host: Host) -> float:
    thawed = uptime()
    peerlab.peerlab("thaw", str(host.number))
    return thawed


def _started_after_it_knew(cluster: FaultLab, victim: Host, thawed: float) -> None:
    """Assert that the resumed node began no start before it had rejoined."""
    (knew, *_) = wait_for(f"{victim.name} joins again", lambda: cluster.said(victim, JOINED, thawed), 120)
    for name in (*cluster.resources, "g1", "g2"):
        early = [at for at in cluster.begun(name, "start", thawed, victim) if at < knew]
        assert not early, f"{name} was started {knew - early[0]:.2f} s before {victim.name} knew"


@pytest.fixture(scope="module")
def cluster(lab: None) -> Iterator[FaultLab]:
    """Yield three nodes, each with a resource that takes a second to start and to stop."""
    with FaultLab.up(3) as troubled:
        troubled.configure_watched(fencing=True, slow=1, stonith=20)
        yield troubled


def _fencing(cluster: FaultLab, value: bool) -> None:
    words = ("crm_attribute", "--type", "crm_config", "--name", "stonith-enabled", "--update", str(value).lower())
    cluster.hosts[0].run(*words, check=True)
    cluster.verify(uptime())


@pytest.mark.parametrize("role", ["DC", "other"])
def test_resumed_node_rejoins_before_starting_anything_without_fencing(cluster: FaultLab, role: str) -> None:
    """Pass: frozen while the first of a group's two resources starts on it, the node was taken for dead and both were
    started elsewhere. Awake, it joins before it starts anything, as the second of the group; at the end every resource
    is active once, and the CIB is as `FaultLab.verify` says. (That the first was active twice between is the price
    of having no fencing.)"""
    _fencing(cluster, False)
    dc = cluster.dc()
    victim = dc if role == "DC" else cluster.others(dc)[0]
    cluster.configure(GROUP.format(n=victim.number))
    wait_for("the group at home", lambda: cluster.oracle.where("g2") == [victim.number], 60)
    cluster.stop_all()
    with cluster.writing():
        since = uptime()
        cluster.start_all()
        wait_for("a start of the first", lambda: cluster.begun("g1", "start", since, victim), 60, 0.02)
        _freeze(victim)
        try:
            others = [host.number for host in cluster.others(victim)]
            wait_for("the group elsewhere", lambda: set(cluster.oracle.where("g2")) & set(others), 120)
        finally:
            thawed = _thaw(victim)
        cluster.verify(since, once=False)
    _started_after_it_knew(cluster, victim, thawed)
    cluster.verify(since, once=False)
    assert len(cluster.oracle.where("g1")) == len(cluster.oracle.where("g2")) == 1


@pytest.mark.parametrize("role", ["DC", "other"])
def test_node_that_resumes_before_its_fencing_rejoins_before_starting_anything(cluster: FaultLab, role: str) -> None:
    """Pass: the fence device hangs, so nothing of the node is started elsewhere. Awake, it joins before it starts
    anything; when the device works the node may be fenced for what it was, and once more because that lost it: it had
    come back since the order was given, so nobody can tell that this loss is no later one. All holds that
    `FaultLab.verify` says."""
    _fencing(cluster, True)
    cluster.controller.seen.clear()
    dc = cluster.dc()
    victim = dc if role == "DC" else cluster.others(dc)[0]
    survivors = cluster.others(victim)
    cluster.controller.moods[victim.number].hangs = True
    with cluster.writing():
        since = uptime()
        _freeze(victim)
        try:
            # The device is asked for the power state long before the fencing.
            wait_for("an attempt to fence", lambda: "pending" in cluster.history(survivors[0], victim.name), 120)
            wait_for("a request at the device", lambda: cluster.controller.waiting(victim.number), 120)
            assert not cluster.begun(f"w{victim.number}", "start", since, *survivors)
        finally:
            thawed = _thaw(victim)
        _started_after_it_knew(cluster, victim, thawed)
        cluster.controller.calm()
        wait_for("no attempt under way", lambda: "pending" not in cluster.history(survivors[0], victim.name), 120)
        cluster.verify(since)
    once = [f"{victim.number} ForceOff", f"{victim.number} On"]
    assert cluster.orders() in ([], once, once * 2)
    cluster.verify(since)
