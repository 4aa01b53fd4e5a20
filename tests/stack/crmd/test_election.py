"""Membership and elections when the services report events in an unusual order."""

from __future__ import annotations

import pytest

from hashell.model.cib.version import FEATURE_SET
from hashell.stack.crmd.election import compute_election_age
from hashell.stack.crmd.membership.peers import OURS, THEIRS, Peer
from hashell.stack.effects import SendPeer
from hashell.stack.wire.pacemaker.envelope import Envelope
from tests.simulation.perfect import PerfectWorld

CPU = (12, 345)
SENIOR, JUNIOR = (1_000_000_012, 345), (0, 0)


def test_a_vote_that_is_read_before_the_ring_names_its_sender_counts() -> None:
    """A paused node reads its services one after another, and a lost vote delays the election by minutes."""
    world = PerfectWorld(3)
    world.start(1, 2, 3)
    world.run_until(world.settled, 60)
    votes = [element for node, _, element in world.trace if node == 1 and element.get("crm_task") == "vote"]
    host, alone = world.hosts[3], [(3, "n3")]
    everybody = [(n, world.name(n)) for n in world.hosts]
    host.do(lambda core: core.quorum(False, "9", alone, world.now))
    host.do(lambda core: core.cpg_members(alone, world.now))
    host.do(lambda core: core.cpg_members(everybody, world.now))
    before = len(host.log)
    host.do(lambda core: core.peer_message("n1", votes[0], world.now))
    host.do(lambda core: core.quorum(True, "13", everybody, world.now))
    assert not [line for line in host.log[before:] if "ignored an election message" in line]


def test_election_priority_counts_a_pacemaker_node_that_is_heard_before_the_ring_names_it() -> None:
    """Otherwise the DC would report a lower priority than the other hashell nodes, and lose its role to one."""
    world = PerfectWorld(3)
    world.start(1, 2, 3)
    world.run_until(world.settled, 60)
    host, everybody = world.hosts[3], [(n, world.name(n)) for n in world.hosts]
    assert world.dc() == "n3"
    world.run(5)
    host.do(lambda core: core.quorum(True, "9", everybody[1:], world.now))
    host.do(lambda core: core.cpg_members(everybody[1:], world.now, fallen=(1,)))
    host.do(lambda core: core.cpg_members(everybody, world.now))
    noop = Envelope(task="noop", reference="1", sys_from="dc", sys_to="crmd", version=FEATURE_SET).element()
    effects = host.core.peer_message("n1", noop, world.now)
    sent = [effect.element for effect in effects if isinstance(effect, SendPeer)]
    (vote,) = [message for message in sent if message.get("crm_task") == "vote"]
    assert int(vote.get("election-age-sec")) >= 1_000_000_000


@pytest.mark.parametrize(("feature_set", "purged_by"), [("3.20.0", {3}), ("3.20.5", {2, 3})])
def test_a_newer_dc_leaves_the_attributes_of_lost_nodes_to_the_others(feature_set: str, purged_by: set[int]) -> None:
    """Its own attribute manager removes them, but another one may be the writer."""
    world = PerfectWorld(3)
    world.start(1, 2, 3)
    world.hosts[3].core.ctx.feature_set = feature_set
    world.run_until(world.settled, 60)
    assert world.dc() == "n3"
    world.requests.clear()
    world.crash(1)
    path = "//node_state[@uname='n1']/transient_attributes"
    assert {node for node, asked in world.requests if asked.op == "cib_delete" and asked.section == path} == purged_by


@pytest.mark.parametrize("is_back", [True, False])
def test_loss_read_after_a_pause_deletes_no_attributes_of_a_returned_node(is_back: bool) -> None:
    """Its attribute manager has written them when it came back, and would not do so again."""
    world = PerfectWorld(3)
    world.start(1, 2, 3)
    world.run_until(world.settled, 60)
    host, everybody = world.hosts[1], [(n, world.name(n)) for n in world.hosts]
    world.requests.clear()
    host.do(lambda core: core.stalled(5.0, world.now))
    host.do(lambda core: core.quorum(False, "9", everybody[:1], world.now))
    host.do(lambda core: core.cpg_members(everybody[:1], world.now, fallen=(2, 3)))
    if is_back:
        host.do(lambda core: core.quorum(True, "13", everybody, world.now))
        host.do(lambda core: core.cpg_members(everybody, world.now))
    world.run(1.0)
    assert not host.core.ctx.membership_check
    path = "//node_state[@uname='n3']/transient_attributes"
    deleted = [asked for _, asked in world.requests if asked.op == "cib_delete" and asked.section == path]
    assert bool(deleted) != is_back


def others(*makes: str, feature_set: str = "3.20.0") -> list[Peer]:
    return [Peer(f"n{number}", number, make=make, feature_set=feature_set) for number, make in enumerate(makes, 2)]


@pytest.mark.parametrize(
    ("makes", "last", "preference", "told"),
    [
        ((OURS, OURS), "", "majority", CPU),
        ((OURS, THEIRS), "", "majority", SENIOR),
        ((THEIRS, THEIRS), OURS, "majority", JUNIOR),
        ((THEIRS,), OURS, "majority", SENIOR),
        ((THEIRS,), THEIRS, "majority", JUNIOR),
        ((THEIRS,), "", "majority", CPU),
        ((THEIRS, THEIRS), "", OURS, SENIOR),
        ((OURS, THEIRS), "", THEIRS, JUNIOR),
        ((OURS, ""), "", "majority", CPU),  # who was not heard yet counts for nobody
    ],
)
def test_election_age_follows_the_majority_and_the_preference(
    makes: tuple[str, ...], last: str, preference: str, told: tuple[int, int]
) -> None:
    assert compute_election_age(CPU, "3.20.0", others(*makes), last, preference) == told


def test_only_nodes_with_the_same_feature_set_affect_the_age() -> None:
    """For other nodes, the feature set decides the election."""
    assert compute_election_age(CPU, "3.16.1", others(THEIRS, THEIRS), "", "majority") == CPU
    assert compute_election_age(CPU, "3.16.1", others(THEIRS, THEIRS, feature_set="3.16.1"), "", "majority") == JUNIOR
