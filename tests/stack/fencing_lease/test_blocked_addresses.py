"""For which addresses a node calls itself mute."""

from __future__ import annotations

from hashell.stack.fencing_lease.blocked_addresses import HEARD_WITHIN, BlockedAddresses

BOTH = ["here", "gone"]


def _at(muteness: BlockedAddresses, now: float, *, epoch: int = 1, leased: bool = True) -> list[str]:
    return muteness.addresses(BOTH, "here".__eq__, epoch=epoch, leased=leased, now=now)


def test_an_address_that_has_left_its_card_counts_until_the_node_was_back_for_a_while() -> None:
    muteness = BlockedAddresses()
    assert _at(muteness, 0, leased=False) == _at(muteness, 100, leased=False) == BOTH
    assert _at(muteness, 101) == _at(muteness, 100 + HEARD_WITHIN) == BOTH
    assert _at(muteness, 101 + HEARD_WITHIN) == ["here"]


def test_a_return_that_does_not_last_is_none() -> None:
    muteness = BlockedAddresses()
    _at(muteness, 0)
    _at(muteness, 1, leased=False)
    assert _at(muteness, 100) == BOTH


def test_it_counts_anew_only_when_the_node_is_left_out_again() -> None:
    muteness = BlockedAddresses()
    _at(muteness, 0)
    assert _at(muteness, 100) == _at(muteness, 101, leased=False) == _at(muteness, 102) == ["here"]
    assert _at(muteness, 103, epoch=2) == BOTH
