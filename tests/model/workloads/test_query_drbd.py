"""What the DRBD query concludes from output in the style of `drbdsetup events2 --now`."""

from __future__ import annotations

import pytest

from hashell.model.replica_state import Answer, Report, State
from hashell.model.workloads.drbd import query_drbd
from hashell.stack.lrmd.replica_review import ReplicaReview
from tests.model.workloads.queries import replay

PEER = """exists connection name:r0 conn-name:peer connection:{} role:{}
exists peer-device name:r0 conn-name:peer volume:0 replication:{} peer-disk:{}
"""
PRIMARY = PEER.format("Connected", "Primary", "Established", "UpToDate")
SECONDARY = PEER.format("Connected", "Secondary", "Established", "UpToDate")
TIEBREAKER = PEER.format("Connected", "Secondary", "Established", "Diskless")
LOST = PEER.format("Connecting", "Unknown", "Off", "DUnknown")


def ask(role: str, disk: str, peers: str) -> Answer:
    events = f"exists resource name:r0 role:{role}\nexists device name:r0 volume:0 minor:0 disk:{disk}\n{peers}"
    return replay(query_drbd, {"drbd_resource": "r0"}, events + "exists -\n")[0]


@pytest.mark.parametrize(
    ("disk", "peers", "state"),
    [
        ("UpToDate", PRIMARY, State.CURRENT),
        ("UpToDate", SECONDARY + LOST, State.CURRENT),
        ("UpToDate", LOST + TIEBREAKER, State.DISCONNECTED),
        ("Inconsistent", PEER.format("Connected", "Primary", "SyncTarget", "UpToDate"), State.BEHIND),
    ],
)
def test_secondary_needs_its_disk_and_a_peer_with_data(disk: str, peers: str, state: State) -> None:
    assert ask("Secondary", disk, peers).state is state


def test_secondary_is_paused_while_its_disk_completes_no_request() -> None:
    review, primary = ReplicaReview("node1"), ask("Primary", "UpToDate", SECONDARY)

    def judge(now: float, read: int, written: int, pending: int) -> State:
        answer = ask("Secondary", f"UpToDate read:{read} written:{written} lower-pending:{pending}", PRIMARY)
        return review.judge(primary, {"node2": Report(answer)}, now)["node2"].state

    idle, writing, verifying = [(0, 8, 0)] * 2, [(0, 12, 3), (0, 16, 3)], [(4, 16, 1), (8, 16, 1)]
    assert {judge(10 * n, *counts) for n, counts in enumerate(idle + writing + verifying)} == {State.CURRENT}
    assert [judge(now, 8, 16, 2) for now in (60, 70)] == [State.CONNECTING, State.PAUSED]
    assert judge(80, 8, 24, 0) is State.CURRENT


def test_primary_reports_lost_peers_and_blocked_writes() -> None:
    assert ask("Primary suspended:no", "UpToDate quorum:yes", SECONDARY) == Answer(State.CURRENT, is_primary=True)
    assert ask("Primary suspended:no", "UpToDate", LOST + TIEBREAKER).lost
    assert ask("Primary suspended:fencing", "UpToDate", LOST).state is State.BLOCKED
    assert ask("Primary suspended:no", "UpToDate quorum:no", LOST).state is State.BLOCKED


def test_resource_that_is_down_gives_no_answer() -> None:
    with pytest.raises(LookupError):
        replay(query_drbd, {"drbd_resource": "r0"}, "exists -\n")
