"""The vote count behind every prediction of quorum, which follows the rules of Corosync's votequorum. No I/O.

Nodes are identified by number. A quorum device is assumed to keep its present vote.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping

from hashell.lightclass import dataclass, replace


def count_needed(expected: int, *, two_node: bool = False) -> int:
    """Return how many of the expected votes give quorum."""
    return 1 if two_node else expected // 2 + 1


@dataclass(frozen=True)
class Votes:
    """The vote counts of a partition. `of` has each known node's votes, and the sums include a quorum device."""

    expected: int
    total: int
    quorum: int
    of: Mapping[int, int]
    tie_breaker: str = ""  #: the value of auto_tie_breaker_node, if auto_tie_breaker is in effect

    @classmethod
    def of_whole_cluster(cls, of: Mapping[int, int], *, device: int = 0, expected: int = 0, two_node: bool) -> Votes:
        """Return the counts while all nodes are members. `expected` overrides the sum, as expected_votes does."""
        total = sum(of.values()) + device
        expected = max(expected, total)
        return cls(expected, total, count_needed(expected, two_node=two_node and len(of) <= 2), of)

    def survives_loss(self, members: Collection[int], lost: Collection[int]) -> bool:
        """Return whether the partition of `members` has quorum after the `lost` nodes have left it together."""
        leaving = [node for node in members if node in lost]
        left = self.total - sum(self.of.get(node, 0) for node in leaving)
        if left >= self.quorum:
            return True
        if not self.tie_breaker or left != self.expected // 2 or len(leaving) >= self.quorum:
            return False
        ids = [str(node) for node in sorted(members)]
        ranking = {"lowest": ids, "highest": ids[::-1]}.get(self.tie_breaker, self.tie_breaker.split())
        return next((int(node) not in lost for node in ranking if node in ids), False)

    def survives_any_loss(self, members: Collection[int]) -> bool:
        """Return whether the partition of `members` keeps quorum whichever one of them fails."""
        return all(self.survives_loss(members, [node]) for node in members)

    def survives_removal(self, members: Collection[int], listed: Collection[int], removed: Collection[int]) -> bool:
        """Return whether quorum lasts while nodes are stopped and taken off the node list in turn, absent ones first.

        A node that has never been a member is assumed to have one vote.
        """
        votes, weights, present = self, {node: self.of.get(node, 1) for node in listed}, set(members)
        for node in sorted(removed, key=lambda node: node in members):
            if not votes.survives_loss(present, [node]):
                return False
            weight = weights.pop(node)
            expected = votes.expected - weight
            total = votes.total - weight if node in present else votes.total
            present.discard(node)
            has_device = expected > sum(weights.values())
            two_node = len(weights) == 2 and not has_device and not self.tie_breaker
            votes = replace(votes, expected=expected, total=total, quorum=count_needed(expected, two_node=two_node))
        return True

    def allows_disjoint_quorums(self, nodes: Collection[int]) -> bool:
        """Return whether two quorums may have none of `nodes` in common, because all other votes can go to both."""
        own = sum(self.of[node] for node in nodes)
        return len(nodes) > 1 and 2 * (self.quorum - (self.total - own)) <= own
