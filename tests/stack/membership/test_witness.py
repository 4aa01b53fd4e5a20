"""The voter's vote in a ring of real cores, with terms and a disk that the test controls."""

from __future__ import annotations

from dataclasses import replace

import pytest

from hashell.model.quorum.witness import ANY_TERM, WITNESS_KEY, WitnessState
from hashell.stack.membership.effects import QuorumChanged, StoreWitnessTerm
from hashell.stack.membership.state_files import RingStorage
from hashell.stack.membership.witness import Announcement
from tests.simulation.network import RingNetwork, converged
from tests.support.ring_config import build_ring_config

VOTER = 3


class Trio:
    """Two nodes and a voter. A node in `unaware` has a corosync.conf without the voter, and announces nothing."""

    def __init__(self, unaware=()):
        self.unaware, self.stored, self.disk_error, self.verdicts = set(unaware), None, "", []
        self.net = RingNetwork(1, (1, 2, VOTER), self._configure, self._perform)

    def _configure(self, node):
        return replace(build_ring_config(node, (1, 2, VOTER), 300), voters=() if node in self.unaware else (VOTER,))

    def _perform(self, node, effect):
        if isinstance(effect, StoreWitnessTerm):
            self.stored = self.stored if self.disk_error else effect.term
            self.net.at(0.01, lambda: self.call(node, lambda ring: ring.witness.handle_stored(self.disk_error)))
        elif isinstance(effect, QuorumChanged):
            self.verdicts.append((node, effect.quorate))

    def call(self, node, action):
        self.net.do(node, lambda ring: ring.call(lambda: action(ring)))

    def settle(self):
        assert self.net.run_until(lambda: converged(self.net), 5.0)
        self.net.run(0.5)

    def start(self, terms):
        """Start the voter unless it is running, and these nodes with their terms."""
        for node in sorted({VOTER, *terms} - set(self.net.up())):
            self.net.start(node)
            self.net.node(node).witness.load(self.stored)
        self.report(terms)

    def report(self, terms, kept=None, is_changing=True):
        for node, term in terms.items():
            self.call(node, lambda ring, term=term: ring.witness.report(term, kept or term, is_changing=is_changing))
        self.settle()

    def crash(self, *nodes):
        for node in nodes:
            self.net.crash(node)
        self.net.run(1.5)

    def read_state(self, node):
        return WitnessState.decode(self.net.node(node).cmap.get(WITNESS_KEY).python())


@pytest.fixture
def trio():
    trio = Trio()
    trio.start({1: 4, 2: 4})
    return trio


def test_the_survivor_of_a_node_never_loses_quorum(trio):
    trio.verdicts.clear()
    trio.crash(2)
    trio.report({1: 6})
    assert {is_quorate for node, is_quorate in trio.verdicts if node == 1} == {True}
    assert trio.stored == trio.read_state(1).stored_term == 6


@pytest.mark.parametrize("restarted", [(1,), (1, VOTER)])
def test_an_outdated_node_waits_for_the_one_that_ran_last(trio, restarted):
    trio.crash(2)
    trio.report({1: 6})
    trio.crash(*restarted)
    trio.start({2: 4})
    assert not trio.net.node(2).quorate and trio.read_state(2).is_abstaining
    trio.crash(2)
    trio.start({1: 6})
    assert trio.net.node(1).quorate


@pytest.mark.parametrize("node", [1, 2])
def test_either_node_starts_after_a_power_loss_of_all_hosts(trio, node):
    trio.crash(1, 2, VOTER)
    trio.start({node: 4})
    assert trio.net.node(node).quorate


def test_an_increment_that_only_marks_a_departure_excludes_no_node(trio):
    trio.crash(2)
    trio.report({1: 5}, is_changing=False)
    trio.net.start(2)
    trio.report({2: 4}, is_changing=False)
    trio.crash(1)
    assert trio.net.node(2).quorate and trio.stored == 4


def test_the_voter_takes_that_increment_once_all_nodes_have_stored_it(trio):
    trio.report({1: 5, 2: 5}, is_changing=False)
    assert trio.stored == 5


def test_a_term_that_is_not_on_disk_counts_until_the_node_restarts(trio):
    trio.report({1: 6})
    trio.report({2: 4}, kept=6)
    trio.crash(1)
    assert trio.net.node(2).quorate
    trio.crash(2)
    trio.start({2: 4})
    assert not trio.net.node(2).quorate


def test_the_voter_never_requires_a_term_that_no_disk_has(trio):
    trio.report({1: 4, 2: 4}, kept=6)
    assert trio.stored == 4


def test_the_current_node_corrects_a_voter_that_was_restored_from_a_snapshot(trio):
    trio.crash(1, 2, VOTER)
    trio.net.start(1)
    trio.report({1: 6}, is_changing=False)
    trio.start({})
    trio.crash(1)
    trio.start({2: 4})
    assert not trio.net.node(2).quorate


def start_beside_outdated_node(trio, term_of_node_1):
    """Let the voter meet node 2 first, which cannot reach node 1."""
    trio.report({1: 6})
    trio.crash(1, 2, VOTER)
    trio.start({2: 4})
    trio.net.deaf[1, 2] = trio.net.deaf[2, 1] = None
    trio.net.start(1)
    trio.call(1, lambda ring: ring.witness.report(term_of_node_1, term_of_node_1, is_changing=False))


def test_an_abstaining_voter_goes_to_the_current_node_and_stays_there(trio):
    start_beside_outdated_node(trio, 6)
    assert trio.net.run_until(lambda: trio.net.node(1).quorate, 10.0)
    trio.verdicts.clear()
    trio.net.run(40.0)
    assert {is_quorate for node, is_quorate in trio.verdicts if node == 1} <= {True}


@pytest.mark.parametrize("seconds", [3.0, 3.5, 4.0, 10.0, 60.0])
def test_a_voter_that_finds_no_current_node_does_not_delay_the_merge(trio, seconds):
    start_beside_outdated_node(trio, 4)
    trio.net.run(seconds)
    trio.net.heal()
    assert trio.net.run_until(lambda: converged(trio.net) and trio.net.node(1).quorate, 12.0)


def test_an_abstaining_voter_stays_while_it_hears_no_other_node(trio):
    trio.report({1: 6})
    trio.crash(1)
    ring = trio.net.node(2).ring
    trio.net.run(20.0)
    assert trio.net.node(2).ring == ring and trio.read_state(2).is_abstaining


def test_a_node_has_no_vote_until_its_cib_manager_has_reported(trio):
    trio.crash(1, 2)
    trio.net.start(1)
    trio.settle()
    assert not trio.net.node(1).quorate
    trio.report({1: 4})
    assert trio.net.node(1).quorate


def test_a_new_voter_abstains_until_it_has_met_both_nodes():
    trio = Trio()
    trio.start({1: 4})
    assert not trio.net.node(1).quorate
    trio.start({2: 6})
    assert trio.stored == 6


def test_the_voter_follows_both_nodes_back_to_an_earlier_term(trio):
    trio.report({1: 0, 2: 0})
    trio.crash(2)
    assert trio.net.node(1).quorate


@pytest.mark.parametrize("has_met", [True, False], ids=["outdated node", "new voter"])
def test_an_operator_can_override_the_abstention(has_met):
    trio = Trio()
    trio.stored = 9 if has_met else None
    trio.start({1: 4})
    trio.call(1, lambda ring: ring.votes.cancel_wait_for_all())
    trio.settle()
    assert trio.net.node(1).quorate and trio.stored == 4


def test_a_member_that_announces_nothing_does_not_make_the_voter_forget_its_term(trio):
    trio.crash(2)
    trio.report({1: 6})
    trio.crash(1)
    trio.unaware.add(2)
    trio.start({2: 4})
    assert trio.stored == 6 and trio.read_state(VOTER).is_abstaining
    trio.crash(2)
    trio.unaware.clear()
    trio.start({2: 4})
    assert not trio.net.node(2).quorate


def test_a_voter_that_announces_nothing_gives_no_quorum():
    trio = Trio(unaware=(VOTER,))
    trio.start({1: 0})
    assert not trio.net.node(1).quorate
    trio.start({2: 0})
    assert trio.net.node(1).quorate


def test_an_absent_voter_does_not_count_as_abstaining(trio):
    trio.crash(2, VOTER)
    assert not trio.read_state(1).is_abstaining


def test_nodes_that_waive_the_check_get_the_vote_with_any_term(trio):
    trio.report({1: ANY_TERM, 2: ANY_TERM})
    trio.crash(1, 2)
    trio.start({2: 0})
    assert trio.net.node(2).quorate and trio.stored == ANY_TERM


def test_an_announcement_of_release_1_5_makes_the_voter_require_its_term():
    assert Announcement.decode(b'[1, 5, null, ""]') == Announcement(1, 5, None, "", kept_term=None, is_changing=True)


def test_a_failed_write_is_reported_and_repeated(trio):
    trio.disk_error = "Read-only file system"
    trio.report({1: 5})
    assert (trio.read_state(1).stored_term, trio.read_state(1).error) == (None, trio.disk_error)
    trio.disk_error = ""
    assert trio.net.run_until(lambda: trio.read_state(1).stored_term == 5, 6.0)
    assert not trio.read_state(1).error


@pytest.mark.parametrize("data", [b"", b"{}", b"[1]", b'[1, "2", 2, ""]', b'[1, -2, 2, ""]', b"[" * 100_000], ids=len)
def test_a_malformed_announcement_is_ignored(data):
    assert Announcement.decode(data) is None


@pytest.mark.parametrize("damage", [b"", b"abc", b"\xff" * 7 + b"\x80"])
def test_a_damaged_file_counts_as_a_new_voter(tmp_path, damage):
    storage = RingStorage(tmp_path, VOTER)
    storage.store_witness_term(7)
    assert storage.witness_term() == 7
    (tmp_path / f"witness_{VOTER}").write_bytes(damage)
    assert storage.witness_term() is None
