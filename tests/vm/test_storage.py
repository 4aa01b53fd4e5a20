"""The DRBD, NFS, GFS2, Samba and iSCSI recipes keep every acknowledged write.

HASHELL_ROUNDS repeats the faults of `test_recipe_survives_faults`, and HASHELL_FAULTS replaces them.
"""

from __future__ import annotations

import os
from dataclasses import replace

import pytest

from tests.vm.nfs_locks import LockContest
from tests.vm.pair import NODES, QuorumDevicePair, VoterPair, find_peer
from tests.vm.trial import Trial, open_trial
from tests.vm.workloads import DRBD, GFS2, LVM, NFS

ROUNDS = int(os.environ.get("HASHELL_ROUNDS", "1"))
CHOSEN_FAULTS = tuple(getattr(Trial, name) for name in os.environ.get("HASHELL_FAULTS", "").split())
#: The recipe's timeouts of the fence-peer handler for a token timeout of 30 s, and those of release 1.3.0.
CLOUD_HANDLER_TIMEOUT, FORMER_HANDLER_TIMEOUT = 160, 60
COMMON = (
    Trial.switch_over,
    Trial.reboot,
    Trial.lose_power,
    Trial.rejoin,
    Trial.partition,
    Trial.rejoin,
    Trial.restart_all,
)
CASES = {
    "drbd": (DRBD, (Trial.cut_replication, Trial.move, *COMMON, Trial.lose_secondary_and_fencing, Trial.rejoin)),
    "nfs": (NFS, COMMON),
    "lvm": (LVM, COMMON),
    "gfs2": (GFS2, (Trial.lose_all_power, *COMMON, Trial.confirm_fencing, Trial.rejoin, Trial.kill_dlm, Trial.rejoin)),
}


@pytest.mark.timeout(1800 + 1800 * ROUNDS)
@pytest.mark.parametrize("case", CASES)
def test_recipe_survives_faults(clusters, record_property, case):
    workload, faults = CASES[case]
    if workload is NFS:
        pair = clusters.create_bare_pair()
        pair.build_site()
        pair.hand_over_to_trial()
    else:
        pair = clusters.create_pair(workload)
    alarms = pair.find_health_alarms("node1")
    locks = LockContest(pair) if workload is NFS else None
    with open_trial(pair) as trial:
        if locks:
            locks.start()
        for fault in (CHOSEN_FAULTS or faults) * ROUNDS:
            if locks and fault is Trial.restart_all:  # After a long outage, a client may miss the grace period.
                locks.finish()
                locks = None
            pause = trial.apply(fault)
            for name, seconds in (trial.pauses if workload.exports else {case: pause}).items():
                record_property("failover", f"{name}-{fault.__name__}: writes paused for {seconds:.0f} s")
            if locks:
                locks.check()
        if locks:
            locks.finish()
    alarms += pair.find_health_alarms("node2")

    for node in NODES:
        assert pair.succeeds("pgrep -x hashelld-member", node)
        assert not pair.succeeds("command -v corosync || ldconfig -p | grep libstonithd", node)
        journal = (pair.logs / f"{node}.journal.log").read_text(errors="replace")
        assert "Starting dlm.service" not in journal
        assert "NFSD: Unable to create client record" not in journal
    pair.run("hashell -y cluster stop --all")
    for node in NODES:
        pair.run(workload.fsck, node)
    # Asserted last, so that a false alarm does not hide the verdict on the data.
    assert not alarms, f"`cluster health` failed on a healthy cluster:\n{alarms}"


@pytest.mark.smoke
@pytest.mark.timeout(1800)  # This may be the case that builds the image.
def test_drbd_fails_over_after_power_loss(clusters):
    with open_trial(clusters.create_pair(DRBD)) as trial:
        trial.apply(Trial.lose_power)


@pytest.mark.smoke
@pytest.mark.timeout(1800)
def test_samba_and_iscsi_fail_over_after_power_loss(clusters):
    with open_trial(clusters.create_pair(LVM)) as trial:
        trial.apply(Trial.lose_power)


@pytest.mark.timeout(2400)
def test_drbd_does_not_wait_for_its_timeouts_after_a_fencing(clusters, record_property):
    patient = DRBD.prepare.replace("ping-int 2;", "ping-int 120; timeout 600; connect-int 61;")
    assert patient != DRBD.prepare
    pair = clusters.create_pair(replace(DRBD, prepare=patient))
    with open_trial(pair) as trial:
        for fault in (Trial.lose_secondary, Trial.rejoin, Trial.lose_power):
            pause = trial.apply(fault)
            record_property("failover", f"drbd-long-timeouts-{fault.__name__}: writes paused for {pause:.0f} s")
            assert pause < 60
            assert pair.succeeds("! grep cs:StandAlone /proc/drbd", *pair.list_owners())
    (owner,) = pair.list_owners()
    assert pair.succeeds(f"fence_vmlab -o status -n {find_peer(owner)}; [ $? = 2 ]", owner)


@pytest.mark.timeout(2400)
@pytest.mark.parametrize("kind", [VoterPair, QuorumDevicePair], ids=["voter", "qdevice"])
def test_drbd_survives_faults_with_a_third_vote(clusters, record_property, kind):
    pair = clusters.create_pair(DRBD, kind=kind)
    alarms = pair.find_health_alarms("node1")
    with open_trial(pair) as trial:
        for fault in (Trial.cut_replication_without_witness, Trial.partition, Trial.rejoin, Trial.lose_power):
            pause = trial.apply(fault)
            record_property("failover", f"drbd-{kind.__name__}-{fault.__name__}: writes paused for {pause:.0f} s")
    assert not alarms, f"`cluster health` failed on a healthy cluster:\n{alarms}"


@pytest.mark.timeout(2400)
def test_isolated_drbd_primary_loses_no_write_with_cloud_timing(clusters, record_property):
    pair = clusters.create_pair(DRBD, token_ms=30000)
    pair.slow_down_fencing(20)
    assert pair.check_timeouts("node1") == {"node1": "ok", "node2": "ok"}
    with open_trial(pair) as trial:
        pause = trial.apply(Trial.partition)
    record_property("failover", f"drbd-cloud-partition: writes paused for {pause:.0f} s")


@pytest.mark.timeout(2400)
def test_handler_of_drbd_utils_loses_no_write_with_the_advised_timeouts(clusters, record_property):
    pair = clusters.create_pair(DRBD.with_drbd_utils_handler())
    pair.slow_down_fencing(20)
    pair.run("hashell resource param power set pcmk_delay_base 10s")  # as in the fencing recipe
    assert pair.check_timeouts("node1") == {"node1": "ok", "node2": "ok"}

    assert "--dc-timeout" in pair.run("! hashell corosync set totem.token 30000 2>&1")
    pair.set_handler_timeouts(CLOUD_HANDLER_TIMEOUT, "node1")
    pair.run("hashell corosync set totem.token 30000 totem.token_retransmits_before_loss_const 10")
    pair.run("hashell corosync push; hashell corosync reload")
    pair.set_handler_timeouts(FORMER_HANDLER_TIMEOUT, "node2")
    assert pair.check_timeouts("node1") == {"node1": "ok", "node2": "problem"}
    pair.set_handler_timeouts(CLOUD_HANDLER_TIMEOUT, "node2")
    alarms = pair.find_health_alarms("node1")

    with open_trial(pair) as trial:
        pause = trial.apply(Trial.partition)
    writes = sum(attempt.acknowledged for attempt in trial.client.history)
    record_property("failover", f"drbd-utils-cloud-partition: {writes} writes kept, writes paused for {pause:.0f} s")
    assert not alarms, f"`cluster health` failed on a healthy cluster:\n{alarms}"


@pytest.mark.timeout(2400)
def test_only_the_last_survivor_starts_drbd_alone(clusters):
    pair = clusters.create_pair(DRBD)
    pair.run("hashell configure property start-alone-delay=5s")
    with open_trial(pair) as trial:
        trial.apply(Trial.lose_power)
        trial.apply(Trial.restart_alone)


@pytest.mark.timeout(2400)
def test_with_a_voter_only_the_current_drbd_replica_is_promoted(clusters):
    with open_trial(clusters.create_pair(DRBD, kind=VoterPair)) as trial:
        for fault in (Trial.lose_power, Trial.restart_stale_node_first, Trial.lose_power, Trial.restart_survivor):
            trial.apply(fault)
