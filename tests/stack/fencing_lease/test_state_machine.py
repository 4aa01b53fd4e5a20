"""The rules of the lease, checked one by one on one node of three."""

from __future__ import annotations

from dataclasses import replace

import pytest

from hashell.model.timing.formulas import CLOCK_RATE, compute_kernel_deadline
from hashell.stack.fencing_lease.state_machine import Company, Lease, Ring, Terms

NODES = (1, 2, 3)
FIRST: Ring = (1, 4)
SECOND: Ring = (1, 8)
THIRD: Ring = (1, 12)


def terms(company: Company = (), lease: float = 0.3, silence: float = 0.35, nodes: tuple[int, ...] = NODES) -> Terms:
    return Terms(lease=lease, silence=silence, nodes=nodes, company=company)


def since(ring: Ring, *nodes: int) -> Company:
    """Return an announcement's record that these nodes were in every majority ring since `ring`."""
    return tuple((node, ring[1]) for node in nodes)


def hear(lease: Lease, node: int, told: Terms) -> None:
    """Deliver another member's announcement in the current ring, long after any node loss."""
    lease.heard(node, replace(told, ring=lease.ring), 30.0)


def held(arrival: float = 10.0) -> Lease:
    """Return node 1 in a full ring, with a lease that the others know."""
    lease = Lease(1, NODES, 0.35)
    lease.obstacle = ""
    lease.installed(FIRST, NODES, (1,), 0.0)
    lease.begun()
    for node in (2, 3):
        hear(lease, node, terms())
        lease.decide()
    lease.token(arrival - 0.1, ready=True)
    lease.token(arrival, ready=True)
    told = lease.next_announcement(0.0, ())
    assert told is not None and told.lease > 0
    lease.settled(told.number)
    lease.check_invariants()
    return lease


def test_lease_counts_from_the_previous_token() -> None:
    lease = held(10.0)
    assert lease.until() == pytest.approx(9.9 + lease.length())
    lease.token(10.2, ready=True)
    assert lease.until() == pytest.approx(10.0 + lease.length())


def test_lease_is_no_longer_than_the_other_nodes_wait() -> None:
    assert held().length() <= CLOCK_RATE * 0.35


@pytest.mark.parametrize("ready, members", [(False, NODES), (True, (1,))])
def test_lease_is_not_renewed_without_an_operational_ring_and_a_majority(ready: bool, members: tuple[int, ...]) -> None:
    lease = held(10.0)
    until = lease.until()
    lease.installed(SECOND, members, (1,) if members == (1,) else NODES, 10.0)
    for arrival in (10.1, 10.2, 10.3):
        lease.token(arrival, ready=ready)
    assert lease.until() == until


def test_lost_node_counts_as_blocked_when_its_lease_expires_on_the_slowest_clock() -> None:
    lease = held()
    lease.installed(SECOND, (1, 2), (1, 2), 20.0)
    assert lease.silent(20.0 + 0.3) == ()
    assert lease.silent(20.0 + 0.3 / CLOCK_RATE + 1e-6) == (3,)
    lease.installed(THIRD, NODES, (1, 2), 21.0)
    assert lease.silent(30.0) == ()


def test_node_without_a_lease_or_with_another_nodelist_never_counts_as_blocked() -> None:
    for said in (terms(lease=0.0), terms(nodes=(1, 2, 3, 4, 5))):
        lease = held()
        hear(lease, 3, said)
        lease.installed(SECOND, (1, 2), (1, 2), 20.0)
        assert lease.silent(30.0) == ()


def test_node_that_comes_from_a_minority_counts_no_node_as_blocked() -> None:
    lease = held()
    lease.installed(SECOND, (1, 2), (1,), 20.0)
    assert lease.silent(30.0) == ()


def test_minority_of_a_changed_nodelist_counts_no_node_as_blocked() -> None:
    lease = held()
    lease.installed(SECOND, (1, 2), (1, 2), 20.0)
    lease.nodes = (1, 3, 4)
    assert lease.silent(30.0) == ()


def test_node_without_a_lease_counts_no_node_as_blocked() -> None:
    lease = held()
    lease.obstacle = "not wanted"
    told = lease.next_announcement(0.0, ())
    assert told is not None
    lease.settled(told.number)
    lease.installed(SECOND, (1, 2), (1, 2), 20.0)
    assert lease.silent(30.0) == ()


def teller() -> Terms:
    """Return a node's announcement in a ring of two with a joining node, after the third was lost."""
    lease = held()
    lease.installed(SECOND, (1, 2), (1, 2), 20.0)
    lease.installed(THIRD, (1, 2), (1, 2), 21.0)
    told = lease.next_announcement(0.0, ())
    assert told is not None
    return told


def newcomer(said: Terms, ring: Ring = THIRD) -> Lease:
    """Return node 2 after it has joined, received this announcement from node 1, and decided."""
    lease = Lease(2, NODES, 0.35, closed=True)
    lease.obstacle = ""
    lease.installed(ring, (1, 2), (2,), 21.0)
    lease.heard(1, said, 22.0)
    lease.decide()
    lease.check_invariants()
    return lease


def test_node_that_joins_after_a_loss_learns_when_the_lost_node_is_blocked() -> None:
    lease = newcomer(teller())
    assert lease.silent(22.0 + 0.3) == () and lease.silent(22.0 + 0.3 / CLOCK_RATE + 1e-6) == (3,)
    lease.installed((1, 16), NODES, (1, 2), 23.0)
    assert lease.silent(30.0) == ()


def test_report_of_lost_nodes_counts_only_from_a_peer_with_the_same_ring_and_nodelist() -> None:
    said = teller()
    assert newcomer(said, (1, 16)).silent(30.0) == ()
    assert newcomer(replace(said, nodes=(1, 2, 3, 4))).silent(30.0) == ()
    assert newcomer(replace(said, lost=((2, 0.3),))).silent(30.0) == ()
    alone = held()
    alone.installed(SECOND, (1,), (1,), 20.0)
    alone.installed(THIRD, (1, 2), (1,), 21.0)
    told = alone.next_announcement(0.0, ())
    assert told is not None and not told.lost


def returned(*companies: Company) -> tuple[Lease, bool]:
    """Return node 1 after an isolation and the others' announcements, and whether it was excluded."""
    lease = held()
    lease.installed((1, 6), (1,), (1,), 20.0)
    lease.begun()
    lease.installed(THIRD, NODES, (1,), 21.0)
    lease.begun()
    lease.token(21.0, ready=True)
    lease.token(21.1, ready=True)
    assert (lease.until() or 0) < 20.0
    left_out = False
    for node, company in zip((2, 3), companies):
        hear(lease, node, terms(company))
        left_out |= lease.decide()
    return lease, left_out


def speaks_on(lease: Lease) -> bool:
    lease.token(21.2, ready=True)
    lease.token(21.3, ready=True)
    return lease.until() == pytest.approx(21.2 + lease.length())


WITHOUT_IT = since(FIRST, 2, 3)


def test_exclusion_is_decided_once_all_peers_have_announced() -> None:
    assert returned(WITHOUT_IT)[0].doubt
    lease, left_out = returned(WITHOUT_IT, WITHOUT_IT)
    assert left_out and not lease.doubt


def test_node_that_was_in_every_ring_keeps_transmitting() -> None:
    lease, left_out = returned(since(FIRST, *NODES))
    assert not left_out and not lease.doubt and speaks_on(lease)


@pytest.mark.parametrize("company", [(), since(SECOND, *NODES)])
def test_peer_that_does_not_remember_the_last_common_ring_cannot_rule_out_an_exclusion(company: Company) -> None:
    """It may have been in a ring without this node before it started, or before this node returned."""
    assert returned(company, company)[1]


def test_ring_that_only_some_nodes_installed_is_no_exclusion() -> None:
    """Nodes 1 and 2 were in a ring of all that broke before node 3 got there."""
    lease = held()
    lease.installed(SECOND, NODES, NODES, 20.0)
    lease.begun()
    lease.installed(THIRD, NODES, (1,), 21.0)
    lease.begun()
    hear(lease, 3, terms(since(FIRST, *NODES)))
    assert not lease.decide() and not lease.doubt and speaks_on(lease)


def test_announcement_from_an_earlier_ring_does_not_end_the_doubt() -> None:
    """Node 2 came from the same ring, and had announced in the first ring that it knew no peer yet."""
    lease = held()
    lease.installed(SECOND, NODES, (1, 2), 20.0)
    lease.doubt = True
    hear(lease, 3, terms(WITHOUT_IT))
    assert not lease.decide() and lease.doubt
    hear(lease, 2, terms(since(FIRST, *NODES)))
    assert not lease.decide() and not lease.doubt


def test_exclusion_counts_even_if_the_node_left_again_before_it_was_decided() -> None:
    """Node 1 returned, but left again before any peer could announce what it had missed."""
    lease = returned()[0]
    lease.installed((1, 16), (1,), (1,), 22.0)
    lease.installed((1, 20), NODES, (1,), 23.0)
    for node in (2, 3):
        hear(lease, node, terms(since(FIRST, 2, 3) if node == 2 else since(THIRD, *NODES)))
    assert lease.decide()


def test_filter_opens_only_when_all_nodes_have_received_the_announcement() -> None:
    lease = held()
    lease.obstacle = "not wanted"
    told = lease.next_announcement(0.0, ())
    assert told is not None and told.lease == 0
    assert lease.until() is not None
    lease.settled(told.number - 1)
    assert lease.until() is not None
    lease.settled(told.number)
    assert lease.until() is None


def test_filter_does_not_open_in_a_minority() -> None:
    lease = held()
    lease.installed(SECOND, (1,), (1,), 20.0)
    lease.obstacle = "not wanted"
    told = lease.next_announcement(0.0, ())
    assert told is not None
    lease.settled(told.number)
    assert lease.until() is not None


def test_longer_lease_applies_once_all_know_it_and_a_shorter_one_at_once() -> None:
    lease = held()
    short = lease.length()
    lease.silence = 0.7
    for node in (2, 3):
        hear(lease, node, terms(silence=0.7))
    told = lease.next_announcement(0.0, ())
    assert told is not None and told.lease > short
    assert lease.length() == short
    lease.settled(told.number)
    assert lease.length() == told.lease
    lease.silence = 0.2
    assert lease.length() < short


def test_changed_nodelist_needs_a_majority_of_both_lists_until_all_know_it() -> None:
    lease = held()
    lease.nodes = (1, 2, 3, 4, 5)
    assert not lease.majority((1, 2))
    assert not lease.majority((1, 4, 5))
    told = lease.next_announcement(0.0, ())
    assert told is not None
    lease.settled(told.number)
    assert lease.majority((1, 4, 5))


def test_ended_lease_is_not_renewed() -> None:
    lease = held()
    lease.end()
    for arrival in (10.1, 10.2, 10.3):
        lease.token(arrival, ready=True)
    assert lease.until() == 0.0


@pytest.mark.parametrize("rate", [0.9, 1.0, 1.1])
def test_kernel_deadline_precedes_the_lease_end_however_its_clock_is_slewed(rate: float) -> None:
    """It is also close to the end, if it is rewritten every 10 ms."""
    now, end, kernel = 50.0, 50.35, 900.0
    deadline = compute_kernel_deadline(end, now, kernel)
    while kernel < deadline and now < 51:
        deadline = compute_kernel_deadline(end, now, kernel)
        assert now + (deadline - kernel) / rate <= end + 1e-9
        now, kernel = now + 0.01, kernel + 0.01 * rate
    assert end - 0.012 < now < end + 0.01
