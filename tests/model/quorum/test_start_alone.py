"""The decision to start alone, and the configuration that rules it out."""

from __future__ import annotations

import pytest

from hashell.model.quorum.start_alone import Verdict, decide, read_policy
from hashell.model.quorum.survivor_record import MAX_STARTS, Evidence, Mode, SurvivorRecord
from tests.model.two_nodes import DRBD, HOLDER, build_cib, pairs


def build_service(meta: dict[str, str]) -> str:
    return (
        f'<clone id="all">{pairs("meta_attributes", "meta", meta)}<primitive id="web" class="lsb" type="web"/></clone>'
    )


@pytest.mark.parametrize(
    ("record", "last_survivor", "any_node"),
    [
        (HOLDER, Verdict.RAN_LAST, Verdict.RAN_LAST),
        (SurvivorRecord(), Verdict.NO_RECORD, Verdict.ANY_NODE),
        (HOLDER._replace(is_binding=False), Verdict.NO_RECORD, Verdict.ANY_NODE),
        (SurvivorRecord(Evidence.INVALID), Verdict.INVALID_RECORD, Verdict.INVALID_RECORD),
        (HOLDER._replace(epoch=8), Verdict.OLDER_CIB, Verdict.OLDER_CIB),
        (HOLDER._replace(starts=MAX_STARTS), Verdict.REPEATED_STARTS, Verdict.REPEATED_STARTS),
    ],
)
def test_verdict_follows_from_mode_and_record(
    record: SurvivorRecord, last_survivor: Verdict, any_node: Verdict
) -> None:
    verdicts = [decide(read_policy(build_cib(mode)), record) for mode in (*Mode, "invalid")]
    assert verdicts == [Verdict.DISABLED, last_survivor, any_node, Verdict.DISABLED]


@pytest.mark.parametrize(
    "change",
    [
        {"options": {"stonith-enabled": "false"}},
        {"options": {"no-quorum-policy": "ignore"}},
        {"options": {"stonith-watchdog-timeout": "10s"}},
        {"options": {"maintenance-mode": "true"}},
        {"node": pairs("instance_attributes", "node", {"maintenance": "on"})},
        {"resources": '<primitive id="scsi" class="stonith" type="fence_scsi"/>'},
        {"resources": build_service({"is-managed": "false"})},
        {"resources": build_service({"maintenance": "true"})},
    ],
)
def test_peer_that_may_still_run_resources_prevents_the_start(change: dict) -> None:
    assert decide(read_policy(build_cib("last-survivor", **change)), HOLDER) is Verdict.OBSTACLE


@pytest.mark.parametrize("resources", [DRBD, build_service({"promotable": "true"})])
def test_any_node_needs_the_record_for_replicated_data(resources: str) -> None:
    policy = read_policy(build_cib("any-node", resources))
    assert [decide(policy, record) for record in (HOLDER, SurvivorRecord())] == [Verdict.RAN_LAST, Verdict.NO_RECORD]
