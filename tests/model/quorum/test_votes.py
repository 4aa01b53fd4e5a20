"""The clients' vote model predicts what the membership daemon decides."""

from __future__ import annotations

import dataclasses
import random
from itertools import combinations
from unittest.mock import Mock

import pytest

from hashell.lightclass import replace
from hashell.model.quorum.votes import Votes
from hashell.stack.membership.votequorum.calculation import DeviceConfig, VoteConfig
from hashell.stack.membership.votequorum.messages import Flag, NodeInfo
from hashell.stack.membership.votequorum.state_machine import NO_RING, VoteQuorum


def generate_layout(choices: random.Random) -> tuple[dict[int, int], VoteConfig]:
    """Return each node's votes, and the settings that the nodes share."""
    weights = choices.choice([(1,), (1, 1, 2, 3), (0, 1, 1)])
    of = {node: choices.choice(weights) if node > 1 else 1 for node in range(1, choices.randint(2, 6) + 1)}
    rule = choices.choice(["majority", "two_node", "device", "lowest", "highest", "9 3 2"])
    device = DeviceConfig(votes=choices.choice([1, len(of) - 1])) if rule == "device" else None
    return of, VoteConfig(
        node_id=0,
        expected=sum(of.values()) + (device.votes if device else 0),
        node_count=len(of),
        two_node=rule == "two_node" and len(of) == 2,
        auto_tie_breaker=rule in ("lowest", "highest", "9 3 2"),
        tie_breaker_node=rule,
        device=device,
    )


def start_daemon(of: dict[int, int], config: VoteConfig, node: int) -> VoteQuorum:
    """Return a node's vote table after all nodes have joined."""
    config = dataclasses.replace(config, node_id=node, votes=of[node])
    daemon = VoteQuorum(config, [], lambda data: None, lambda quorate: None, Mock(abstainer=0))
    daemon.sync_init((), tuple(of), NO_RING)
    for other, votes in of.items():
        daemon.message(other, NodeInfo(other, votes, config.expected, 0))
    if config.device:
        daemon.us.flags |= Flag.CAST_VOTE
        daemon.message(node, NodeInfo(0, config.device.votes, 0, 0))
    daemon.sync_activate()
    return daemon


def lose_nodes(daemon: VoteQuorum, lost: list[int]) -> bool:
    """Return whether the daemon has quorum after a change of the membership."""
    daemon.sync_init((), tuple(node for node in daemon.members if node not in lost), NO_RING)
    daemon.sync_activate()
    return daemon.quorate


@pytest.mark.parametrize("seed", range(5))
def test_predictions_agree_with_the_membership_daemon(seed: int) -> None:
    choices = random.Random(seed)
    for _ in range(300):
        of, config = generate_layout(choices)
        survivor = choices.choice(list(of))
        daemon = start_daemon(of, config, survivor)
        votes = Votes.of_whole_cluster(of, device=daemon.device_votes, two_node=config.two_node)
        assert (votes.expected, votes.quorum) == (daemon.highest_expected(), daemon.quorum)
        votes = replace(votes, tie_breaker=config.tie_breaker_node if daemon.atb else "")
        while daemon.total_votes() >= daemon.quorum and (others := [n for n in daemon.members if n != survivor]):
            lost = choices.sample(others, choices.randint(1, len(others)))
            predicted = replace(votes, total=daemon.total_votes()).survives_loss(daemon.members, lost)
            assert predicted == lose_nodes(daemon, lost), (of, config, lost)


@pytest.mark.parametrize("device", [0, 1, 2])
@pytest.mark.parametrize("count", range(1, 7))
def test_disjoint_quorums_are_those_that_a_search_finds(count: int, device: int) -> None:
    nodes = set(range(count))
    votes = Votes.of_whole_cluster(dict.fromkeys(nodes, 1), device=device, two_node=False)
    halves = (set(half) for size in range(1, count) for half in combinations(nodes, size))
    found = any(votes.survives_loss(nodes, half) and votes.survives_loss(nodes, nodes - half) for half in halves)
    assert votes.allows_disjoint_quorums(nodes) is found


@pytest.mark.parametrize(
    ("votes", "members", "survives"),
    [
        (Votes(3, 3, 2, {1: 1, 2: 1, 3: 1}), [1, 2, 3], True),
        (Votes(3, 2, 2, {1: 1, 2: 1, 3: 1}), [1, 2], False),
        (Votes(4, 4, 3, {1: 2, 2: 1, 3: 1}), [1, 2, 3], False),
        (Votes(4, 3, 3, {1: 1, 2: 1, 3: 1}, "lowest"), [1, 2, 3], False),
    ],
)
def test_any_loss_is_survived_only_if_every_member_is_dispensable(votes, members, survives) -> None:
    assert votes.survives_any_loss(members) is survives


@pytest.mark.parametrize(
    ("members", "removed", "tie_breaker", "survives"),
    [
        ([1, 2, 3, 4], [3, 4], "", True),
        ([1, 2, 3, 4], [2, 3, 4], "", True),
        ([1, 2, 3], [3, 4], "", True),
        ([1, 2, 3], [3], "", False),
        ([1, 2, 3], [3], "lowest", True),
        ([1, 2, 3], [1], "lowest", False),
    ],
)
def test_removal_from_four_nodes(members, removed, tie_breaker, survives) -> None:
    votes = Votes(4, len(members), 3, dict.fromkeys(members, 1), tie_breaker)
    assert votes.survives_removal(members, [1, 2, 3, 4], removed) is survives
