"""A DRBD secondary that is cut off or stalled fails `cluster health` and bars a switchover, until it is repaired."""

from __future__ import annotations

import json
import time
from collections.abc import Callable
from dataclasses import replace

import pytest

from tests.support.patience import wait_until
from tests.vm.pair import NODES, REPLICATION_NET, Pair, find_peer
from tests.vm.trial import Trial, open_trial
from tests.vm.workloads import DRBD

#: Seconds from a fault until `status` shows it. `cluster health` reads the same report, but takes long in a guest.
_DETECTION = 15
# DRBD would drop a stalled peer after `ko-count` times 6 s, which is less than the checks take in a guest.
_SUSPENDABLE = replace(
    DRBD,
    prepare="""
        modprobe dm-mod
        dmsetup create backing --table "0 $(blockdev --getsz /dev/vmlab/private) linear /dev/vmlab/private 0"
        dmsetup mknodes
        ln -sf /dev/mapper/backing /dev/vg0/r0
    """
    + DRBD.prepare.replace("ping-int 2;", "ping-int 2; ko-count 0;"),
)


def list_alarms(pair: Pair, node: str) -> dict[str, str]:
    """Return the ids of the health checks that do not pass, by their message."""
    report = json.loads(pair.run("hashell --output-as=json cluster health --no-devices --local || true", node))
    return {check["message"]: check["id"] for check in report["checks"] if check["state"] not in ("ok", "note")}


def disturb_secondary(trial: Trial, fault: str, repair: str, problem: str, record: Callable[[str], None]) -> float:
    """Run `fault` and then `repair` on the secondary, and return the seconds until the cluster reported `problem`."""
    pair = trial.pair
    (primary,) = pair.list_owners()
    secondary = find_peer(primary)
    problem = f"disk-clone on {secondary} {problem}"
    pair.run(fault, secondary)
    began = time.monotonic()

    def find_start_of_reporting_command() -> float | None:
        started = time.monotonic()
        return started if problem in pair.run("hashell status", primary) else None

    started = wait_until(find_start_of_reporting_command, f"the problem: {problem}", timeout=60)
    record(f"{problem}: reported after {started - began:.1f} to {time.monotonic() - began:.1f} s")
    alarms = list_alarms(pair, primary)
    assert any(problem in message and id == "status-replicas" for message, id in alarms.items()), alarms
    for switchover in (f"resource move service {secondary}", f"node standby {primary}"):
        refusal = pair.run(f"! hashell {switchover} 2>&1", primary)
    # After a cut, the handler's constraint already makes the move futile, so only the last refusal has this wording.
    assert "cannot be switched over" in refusal
    assert pair.list_owners() == [primary]
    assert pair.succeeds("! cibadmin -Q -o constraints | grep -q cli-", primary)

    pair.run(repair, secondary)
    repaired = time.monotonic()
    wait_until(lambda: not list_alarms(pair, primary), "passing health checks")
    record(f"health passed {time.monotonic() - repaired:.0f} s after the repair")
    return started - began


@pytest.mark.smoke
@pytest.mark.timeout(1800)  # This may be the case that builds the image.
def test_disturbed_drbd_secondary_fails_health_and_bars_a_switchover(clusters, record_property):
    pair = clusters.create_pair(_SUSPENDABLE)
    assert not pair.find_health_alarms("node1")
    route = f"blackhole {REPLICATION_NET}.{NODES[pair.list_owners()[0]]}"
    delays: list[float] = []

    def record(text: str) -> None:
        print(text, flush=True)
        record_property("failover", f"drbd-replica: {text}")

    def cut_link(trial: Trial) -> None:
        cut, heal = f"ip route add {route}", f"ip route del {route}"
        delays.append(disturb_secondary(trial, cut, heal, "does not follow", record))

    def suspend_disk(trial: Trial) -> None:
        suspend, resume = "dmsetup suspend --nolockfs backing", "dmsetup resume backing"
        delays.append(disturb_secondary(trial, suspend, resume, "is paused", record))

    with open_trial(pair) as trial:
        for fault in (cut_link, suspend_disk, Trial.move, Trial.lose_power):
            record(f"{fault.__name__}: writes paused for {trial.apply(fault):.0f} s")
    assert max(delays) < _DETECTION
