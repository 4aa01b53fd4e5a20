"""The faults that a drill's summary predicts to be survived, and those that it leaves to an operator."""

from __future__ import annotations

from pathlib import Path

import pytest
from lxml import etree

from hashell.lightclass import replace
from hashell.model.hints import commands_in
from hashell.model.quorum.survivor_record import SurvivorRecord, SurvivorState
from hashell.model.quorum.votes import Votes
from hashell.operations.survival import Survival, predict_survival
from hashell.prediction.recorder import as_if_down
from hashell.prediction.resulting_cib import as_if_started
from hashell.status.membership.absent_nodes import Membership
from hashell.status.membership.ring_status import RingView, Stalls
from hashell.status.time_formats import host_now
from tests.grammar.constraint_text.constraints import configured

EXAMPLES = Path(__file__).parents[2] / "examples"
WEB, NFS, POSTGRESQL = ((EXAMPLES / f"{name}.crm").read_text() for name in ("web-systemd", "nfs-drbd", "postgresql-ha"))
POWER = 'primitive power stonith:fence_redfish params pcmk_host_list="node1 node2 node3"\n'
SBD = "primitive sbd stonith:fence_sbd params devices=/dev/sdb\n"
WATCHDOG = "property stonith-watchdog-timeout=10s\n"
CLEARSTATE, UNBLOCK, OVERRIDE = "node clearstate NODE", "cluster unblock", "cluster unblock --confirm-down"


def build_cib(text: str, nodes: int) -> etree._Element:
    names = "".join(f"node {number}: node{number}\n" for number in range(1, nodes + 1))
    cib = configured(f"{names}property stonith-enabled=true\n{text}")
    return as_if_started(cib.root)[0]


def build_ring(nodes: int, *, has_voter: bool = False, device: int = 0) -> RingView:
    """Return the view of hashell's membership daemon while all hosts are members."""
    names = dict(enumerate([f"node{n}" for n in range(1, nodes + 1)] + ["witness"] * has_voter, 1))
    is_pair = len(names) + device == 2
    return RingView(
        here=1, names=names, transport="udp", token=0.3, configured_token=0.3, coefficient=0, members=tuple(names),
        votes=Votes.of_whole_cluster(dict.fromkeys(names, 1), device=device, two_node=is_pair),
        voters={"witness": True} if has_voter else {},
        stalls=Stalls(0, 0, 0, 0, ""),
        membership=Membership(survivor=("node1", SurvivorState(1, 2, SurvivorRecord(), 0)) if is_pair else None),
        facts={"runtime.lease.state": "held" if len(names) > 2 else "none"},
    )  # fmt: skip


def predict(text: str, ring: RingView) -> Survival:
    return predict_survival(build_cib(text, len(ring.names) - len(ring.voters)), ring, host_now())


def list_remedies(survival: Survival) -> list[str]:
    return [commands_in(fault)[0] for fault in survival.manual]


def list_named(text: str, *ids: str) -> set[str]:
    return set(text.replace(",", " ").replace(":", " ").split()).intersection(ids)


@pytest.mark.parametrize(
    ("text", "ring", "remedies"),
    [
        (POWER + WEB, build_ring(2, has_voter=True), [CLEARSTATE, OVERRIDE]),
        (POWER + NFS, build_ring(2), [CLEARSTATE, UNBLOCK]),
        (POWER + NFS, replace(build_ring(2), membership=Membership()), [CLEARSTATE]),
        (POWER + NFS, build_ring(2, device=1), [CLEARSTATE, "help Quorum"]),
        (POWER + POSTGRESQL, build_ring(3), [CLEARSTATE, OVERRIDE]),
        (POWER + POSTGRESQL, build_ring(2, has_voter=True), [CLEARSTATE, OVERRIDE, OVERRIDE]),
        (SBD + NFS, build_ring(2), [UNBLOCK]),
        (POWER + SBD + WEB + "fencing_topology power sbd", build_ring(3), [OVERRIDE]),
        (POWER + SBD + WEB + "fencing_topology power,sbd", build_ring(3), [CLEARSTATE, OVERRIDE]),
        (POWER + WATCHDOG + WEB, build_ring(3), [OVERRIDE]),
        (POWER + WATCHDOG + WEB, build_ring(2), [CLEARSTATE, UNBLOCK]),
        (POWER + WEB + "property no-quorum-policy=ignore", build_ring(3), [CLEARSTATE]),
    ],
    ids=["voter", "pair", "no-wait-for-all", "quorum-device", "three", "replicas-with-voter", "sbd", "sbd-level",
         "sbd-beside-power", "watchdog", "watchdog-without-majority", "quorum-ignored"],
)  # fmt: skip
def test_remedies_fit_the_fencing_and_the_votes(text: str, ring: RingView, remedies: list[str]) -> None:
    survival = predict(text, ring)
    assert survival.predicted and list_remedies(survival) == remedies


@pytest.mark.parametrize(
    ("text", "ring", "early", "blocked"),
    [
        (WEB, build_ring(2, has_voter=True), {"web"}, set()),
        (WEB, build_ring(2), set(), {"web"}),
        (WEB + "property fencing-lease=no", build_ring(3), set(), {"web"}),
        (WEB + NFS, build_ring(2, has_voter=True), {"web"}, {"nfs"}),
        (POSTGRESQL, build_ring(3), {"db", "db-ip", "db-read-ip"}, set()),
        (POSTGRESQL, replace(build_ring(3), facts={}), set(), {"db", "db-ip", "db-read-ip"}),
    ],
    ids=["voter", "pair", "lease-off", "mixed", "election", "election-without-lease"],
)
def test_dead_fence_device_blocks_what_no_lease_covers(
    text: str, ring: RingView, early: set[str], blocked: set[str]
) -> None:
    survival, ids = predict(POWER + text, ring), ("web", "nfs", "db", "db-ip", "db-read-ip")
    assert list_named(" ".join(survival.predicted), *ids) == early
    assert list_named(survival.manual[0], *ids) == blocked


def test_node_with_a_pinned_resource_is_not_survived() -> None:
    survival = predict(POWER + WEB + "location pin web rule -inf: #uname ne node1", build_ring(3))
    assert list_named(survival.manual[0], "node1", "node2", "node3") == {"node1"}
    assert list_named(survival.predicted[0], "node1", "node2", "node3") == {"node2", "node3"}


def test_cluster_without_a_spare_vote_survives_nothing() -> None:
    ring = replace(build_ring(3), members=(1, 2), votes=Votes(3, 2, 2, dict.fromkeys((1, 2, 3), 1)))
    assert predict_survival(as_if_down(build_cib(POWER + WEB, 3), ["node3"]), ring, host_now()).predicted == []


def test_start_alone_changes_the_outage_only_if_it_takes_effect() -> None:
    option = "property start-alone=last-survivor\n"
    never, effective, obstructed = (
        predict(POWER + NFS + text, build_ring(2)).manual[-1] for text in ("", option, option + WATCHDOG)
    )
    assert never == obstructed != effective


def test_unknown_votes_give_no_advice_on_quorum() -> None:
    assert list_remedies(predict_survival(build_cib(POWER + WEB, 3), None, host_now())) == [CLEARSTATE]
