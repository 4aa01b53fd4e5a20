"""The DRBD recipe on DRBD 9. HASHELL_DRBD9_MODULES names a directory with its modules, built for the guests' kernel."""

from __future__ import annotations

import base64
import os
import time
from dataclasses import replace
from pathlib import Path

import pytest

from tests.vm.lab import REPO
from tests.vm.pair import NODES, REPLICATION_NET, WITNESS, Pair, QuorumDevicePair, find_peer
from tests.vm.trial import Trial, open_trial
from tests.vm.workloads import DRBD, Workload

MODULES = os.environ.get("HASHELL_DRBD9_MODULES", "")
needs_modules = pytest.mark.skipif(not MODULES, reason="HASHELL_DRBD9_MODULES names no directory")
FILES = {"drbd-r0.res": "8.4.11", "drbd9-r0.res": "9.2.16", "drbd9-r0-tiebreaker.res": "9.2.16"}
STATE = "drbdsetup events2 --now r0"
#: For how long a stale replica is watched. Its monitor, which would give it a promotion score, runs every 31 s.
WATCH_SECONDS = 45


def read_example(name: str) -> str:
    return (REPO / "examples" / name).read_text()


def build_workload(resource_file: str) -> Workload:
    prepare = DRBD.prepare.replace(read_example("drbd-r0.res"), resource_file)
    assert prepare != DRBD.prepare
    peers = resource_file.count("node-id") - 1
    return replace(
        DRBD,
        prepare=prepare,
        is_ready=f"""{STATE} | grep -q ' disk:UpToDate' && {STATE} | grep -q peer-disk:UpToDate &&
            [ $({STATE} | grep -c replication:Established) = {peers} ]""",
        drbd_state="echo ro:$(drbdadm role r0)/ ds:$(drbdadm dstate r0)",
    )


TIEBREAKER_FILE = read_example("drbd9-r0-tiebreaker.res").replace("node3", WITNESS).replace(".3:", ".4:")
# The tiebreaker is no cluster node, so it brings its resource up at boot.
START_TIEBREAKER = """
cat >/etc/drbd.d/r0.res
echo 'drbdadm up r0' >>/root/customize
drbdadm up r0
"""


class Drbd9Pair(Pair):
    """The pair with DRBD 9 in place of the kernel's own module."""

    def _set_up_cluster(self, token_ms: int) -> str:
        for node in self.guests:
            for name in ("drbd.ko", "drbd_transport_tcp.ko"):
                content = base64.b64encode(Path(MODULES, name).read_bytes()).decode()
                self.run(f"base64 -d | install -D /dev/stdin /lib/modules/$(uname -r)/updates/{name}", node, content)
            self.run("modprobe -r drbd; depmod; modprobe drbd; grep '^version: 9' /proc/drbd", node)
        return super()._set_up_cluster(token_ms)


class TiebreakerPair(Drbd9Pair, QuorumDevicePair):
    """A third host is both DRBD's tiebreaker and the quorum device, which gives its vote to a stale node."""

    def _set_up_cluster(self, token_ms: int) -> str:
        script = super()._set_up_cluster(token_ms)
        self.run(START_TIEBREAKER, WITNESS, TIEBREAKER_FILE)
        return script


def cut_tiebreaker(pair: Pair, node: str) -> None:
    """Drop the link between a node and the tiebreaker, and wait until that node has noticed."""
    pair.wait_for(f"{STATE} | grep -q 'conn-name:{WITNESS}.* replication:Established'", node)
    pair.run(f"ip route add blackhole {REPLICATION_NET}.{NODES[node]}", WITNESS)
    pair.wait_for(f"{STATE} | grep -q 'conn-name:{WITNESS}.* connection:Connecting'", node)


def heal_tiebreaker(pair: Pair, node: str) -> None:
    pair.run(f"ip route del blackhole {REPLICATION_NET}.{NODES[node]}", WITNESS)


def lose_tiebreaker(trial: Trial) -> None:
    """Cut the primary off from the tiebreaker. It continues, and the secondary is not banned."""
    pair, primary = trial.pair, trial._choose_victim()
    cut_tiebreaker(pair, primary)
    pair.wait_for(f"{STATE} | grep -q 'conn-name:{WITNESS}.* peer-disk:Outdated'", primary)
    trial._wait_for_writes(primary)
    assert "drbd-fence-by-handler" not in pair.run("cibadmin -Q -o constraints", primary)
    assert "drbd-fence-by-handler" not in pair.run("journalctl -t drbd_fence_peer -n 1", primary)
    heal_tiebreaker(pair, primary)
    pair.wait_until_redundant()


def restart_stale_replica(trial: Trial) -> None:
    """After the loss of a node, restart only that node and the tiebreaker, and drop their link.

    DRBD's quorum must prevent the promotion. Without it, health must report a problem and the handler must refuse.
    """
    pair, stale = trial.pair, trial._victim
    survivor = find_peer(stale)
    pair.power_off(survivor, WITNESS)
    pair.power_on(stale, WITNESS)
    trial._fenced.append(survivor)
    cut_tiebreaker(pair, stale)
    pair.wait_until_idle()
    time.sleep(WATCH_SECONDS)
    assert "role:Primary" not in pair.run(STATE, stale)
    assert pair.list_fenced() == trial._fenced

    pair.run("sed -i 's/quorum majority/quorum off/' /etc/drbd.d/r0.res; drbdadm adjust r0", stale)
    assert "quorum majority" in pair.find_health_alarms(stale)
    assert not pair.succeeds("drbdadm primary r0", stale)
    assert "role:Primary" not in pair.run(f"{STATE}; journalctl -b -t drbd_fence_peer", stale)
    assert not pair.list_owners()
    pair.run("sed -i 's/quorum off/quorum majority/' /etc/drbd.d/r0.res; sync", stale)

    heal_tiebreaker(pair, stale)
    pair.power_off(stale)
    trial._boot_survivor()


@pytest.mark.smoke
@pytest.mark.timeout(1800)  # This may be the case that builds the image.
def test_resource_files_set_the_fencing_policy_on_their_versions(clusters):
    assert {path.name for path in (REPO / "examples").glob("*.res")} == set(FILES)
    lab, _ = clusters.create_lab(())
    lab.call("boot", 1)
    for name, version in FILES.items():
        drbdadm = f"DRBD_DRIVER_VERSION_OVERRIDE={version} drbdadm --dry-run -c /run/r0.res"
        for node in NODES:
            script = f"cat >/run/r0.res; hostname {node}.example.com; {drbdadm} up r0"
            assert "--fencing=resource-and-stonith" in lab.run(1, script, read_example(name))


@needs_modules
@pytest.mark.timeout(3600)
def test_recipe_survives_faults(clusters, record_property):
    pair = clusters.create_pair(build_workload(read_example("drbd9-r0.res")), kind=Drbd9Pair)
    alarms = pair.find_health_alarms("node1")
    faults = (Trial.cut_replication, Trial.move, Trial.switch_over, Trial.lose_power, Trial.rejoin, Trial.restart_all)
    with open_trial(pair) as trial:
        for fault in (*faults, Trial.lose_secondary_and_fencing, Trial.rejoin):
            pause = trial.apply(fault)
            record_property("failover", f"drbd9-{fault.__name__}: writes paused for {pause:.0f} s")
        pair.slow_down_fencing(20)
        pause = trial.apply(Trial.partition)
        record_property("failover", f"drbd9-partition with a slow fence device: writes paused for {pause:.0f} s")
        trial.apply(Trial.rejoin)
    alarms += pair.find_health_alarms("node2")

    pair.run("hashell -y cluster stop --all")
    for node in NODES:
        pair.run(DRBD.fsck, node)
    assert not alarms, f"`cluster health` failed on a healthy cluster:\n{alarms}"


@needs_modules
@pytest.mark.timeout(2400)
def test_drbd_does_not_wait_for_its_timeouts_after_a_fencing(clusters, record_property):
    patient = read_example("drbd9-r0.res").replace("ping-int 2;", "ping-int 120; timeout 600; connect-int 61;")
    assert "ping-int 120" in patient
    pair = clusters.create_pair(build_workload(patient), kind=Drbd9Pair)
    with open_trial(pair) as trial:
        for fault in (Trial.lose_secondary, Trial.rejoin, Trial.lose_power):
            pause = trial.apply(fault)
            record_property("failover", f"drbd9-long-timeouts-{fault.__name__}: writes paused for {pause:.0f} s")
            assert pause < 60
            assert "connection:StandAlone" not in pair.run(STATE, *pair.list_owners())


@needs_modules
@pytest.mark.timeout(3600)
def test_tiebreaker_neither_bans_a_current_replica_nor_promotes_a_stale_one(clusters, record_property):
    pair = clusters.create_pair(build_workload(TIEBREAKER_FILE), kind=TiebreakerPair)
    alarms = pair.find_health_alarms("node1")
    faults = (lose_tiebreaker, Trial.lose_secondary, restart_stale_replica, Trial.rejoin, Trial.partition)
    with open_trial(pair) as trial:
        for fault in faults:
            pause = trial.apply(fault)
            record_property("failover", f"drbd9-tiebreaker-{fault.__name__}: writes paused for {pause:.0f} s")
    assert not alarms, f"`cluster health` failed on a healthy cluster:\n{alarms}"
