"""Two hosts never transmit from one address, with only the lease to prevent it.

The power controller reports success at once, late or never, and does nothing. `make speakers` plays HASHELL_ROUNDS
rounds, each with its own seed, and adds them to the record of all batches.
"""

from __future__ import annotations

import os
import random
import time
from collections import Counter
from collections.abc import Iterator

import pytest

from tests.lab.harness.host_faults import ring_stopped
from tests.lab.harness.pausing import SUPERVISOR, daemon, paused, ring_daemon
from tests.lab.harness.peerlab import Host, wait_for
from tests.lab.harness.web_service import NOW_AND_THEN, WARM, Ring, WebServiceLab
from tests.lab.lease import record
from tests.lab.lease.hosts import TOKEN
from tests.lab.lease.rounds import HOSTS, Rounds
from tests.lab.lease.speakers import (
    ADDRESS6,
    ADDRESSES,
    Clash,
    changes,
    clashes,
    frames,
    hush,
    listening,
    speak,
    speeches,
)

ROUNDS = int(os.environ.get("HASHELL_ROUNDS", "6"))
SEED = int(os.environ.get("HASHELL_SEED", "1"))
KINDS = os.environ.get("HASHELL_KINDS", "")
ADDRESS_BESIDE = f"""primitive ip6 ocf:heartbeat:IPaddr2 \\
    params ip={ADDRESS6} cidr_netmask=64 nic=eth0 nodad=true op monitor interval=10s
colocation same inf: ip6 ip
"""


pytestmark = pytest.mark.programs({"iptables": "iptables"})


@pytest.fixture
def cluster() -> Iterator[WebServiceLab]:
    with (
        WebServiceLab.up(
            Ring(token=round(TOKEN * 1000)), WARM + ADDRESS_BESIDE, count=HOSTS, visits=NOW_AND_THEN
        ) as lab,
        listening(lab.hosts),
    ):
        lab.power.lies, lab.power.before_lie = True, hush
        for host in lab.hosts:
            speak(host)
        yield lab


def test_frame_within_another_hosts_transmission_is_an_overlap() -> None:
    first = [(at / 100, 1) for at in range(100)]
    then = [(at / 100, 2) for at in range(105, 200)]
    assert not clashes(speeches(first + then)) and changes(speeches(first + then)) == [pytest.approx(0.06)]
    (clash,) = clashes(speeches([*first, (0.505, 2), *then]))
    assert clash.hosts == (1, 2) and clash.at == 0.505


def test_overlap_is_detected_when_leases_are_disabled(cluster: WebServiceLab) -> None:
    """Otherwise the rounds below would prove nothing."""
    for name, value in (("fencing-lease", "no"), ("dropout-tolerance", "0")):  # The hold would outlast the stall.
        cluster.alive().run("crm_attribute", "--name", name, "--update", value, check=True)
    cluster.wait_idle()
    victim = cluster.active()
    ring_stopped(victim, 4.0)
    wait_for("another speaker", lambda: len({host for _, host in frames()}) > 1, 30)
    time.sleep(0.5)
    assert clashes(speeches(frames()))


def test_address_started_before_the_lease_is_blocked_when_it_expires(cluster: WebServiceLab) -> None:
    """A node has no filter until there is a use for it, as when a cluster gets its third node or its fencing late."""

    def leases(value: str) -> None:
        cluster.alive().run("crm_attribute", "--name", "fencing-lease", "--update", value, check=True)
        cluster.wait_idle()

    def says(host: Host, key: str, words: str) -> bool:
        return words in host.run("corosync-cmapctl", "-g", f"runtime.lease.{key}").stdout

    leases("no")
    victim = next(host for host in cluster.hosts if host is not cluster.active())
    victim.kill()
    cluster.restore()
    speak(victim)
    cluster.move(victim)
    leases("auto")
    wait_for("the leases", lambda: all(says(host, "state", "held") for host in cluster.hosts), 60)
    cluster.wait_idle()
    began, cluster.power.takes = time.time(), 30.0
    with paused([ring_daemon(victim)]):
        wait_for("another speaker", lambda: any(at > began and n != victim.number for at, n in frames()), 25)
        time.sleep(0.5)
        assert not [clash for clash in clashes(speeches(frames())) if clash.at > began]


def test_member_that_learns_of_its_fencing_is_blocked_before_it_exits(cluster: WebServiceLab) -> None:
    """The device falsely reports fencing a host with a lease, whose supervisor is paused and cannot stop the ring.

    The test expects no failover, because the DC may start nothing while that host is in the ring.
    """
    victim = cluster.active()
    other = next(host for host in cluster.hosts if host is not victim)

    def heard() -> int:
        return sum(host == victim.number for address in ADDRESSES for _, host in frames(address))

    def is_silent() -> bool:
        before = heard()
        time.sleep(2)
        return heard() == before

    wait_for("its frames", heard, 60)
    with paused([daemon(victim, SUPERVISOR)]):
        other.run("stonith_admin", "--fence", victim.name, timeout=60, check=True)
        wait_for("its silence", is_silent, 60)
        assert ring_daemon(victim)


@pytest.mark.timeout(0)
def test_two_hosts_never_transmit_at_once(cluster: WebServiceLab) -> None:
    rounds = Rounds(cluster, random.Random(SEED), TOKEN, KINDS)
    try:
        for _ in range(ROUNDS):
            rounds.play()
        rounds.finish()
    finally:
        both = judge(rounds.played)
    where = [(clash, [what for when, what in rounds.began if when < clash.at][-1:]) for clash in both]
    assert not where, where


def judge(played: Counter[str]) -> list[Clash]:
    """Add the rounds to the record, and return all overlaps."""
    spoken = [speeches(frames(address)) for address in ADDRESSES]
    both = [clash for speech in spoken for clash in clashes(speech)]
    silences = sorted(changes(spoken[0]))
    counts = {
        "frames": sum(len(frames(address)) for address in ADDRESSES),
        "takeovers": len(silences),
        "takeovers within 1 s": sum(silence < 1 for silence in silences),
        "takeovers within 3 s": sum(silence < 3 for silence in silences),
        "two at once": len(both),
    }
    if silences:
        counts |= {"least silence": silences[0], "most silence": silences[-1]}
        print("silences:", " ".join(f"{silence:.2f}" for silence in silences))
    print("all portions:", record.add("speakers", {**played, **counts}))
    return both
