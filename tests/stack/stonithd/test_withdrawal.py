"""A node may disarm its watchdog with resources running only if every quorate partition will know of that."""

from __future__ import annotations

from dataclasses import replace

import pytest

from hashell.stack.effects import SendPeer
from hashell.stack.stonithd.clean_stop import StopSurvey
from hashell.stack.stonithd.reboot_detection import Process
from hashell.stack.stonithd.self_fencing import ACKNOWLEDGES, SaveWatchdogTimeouts
from hashell.stack.stonithd.state_machine import Fencer
from hashell.stack.stonithd.withdrawal import SaveInformed
from hashell.stack.wire.stonithd.messages import RESETS_IN
from tests.stack.stonithd.bus import Bus
from tests.stack.stonithd.self_fencing import NAMES, OPTIONS, REFUSED, waited

FENCED = ("0", "0")
BUSY = StopSurvey(("n3",))


class Site(Bus):
    """Three nodes with watchdogs, of which n3 runs unmanaged resources. `lacking` makes a node an older fencer."""

    def __init__(self, *, extra_votes=0, **lacking):
        self.lacking, self.informed, self.hung_disks = lacking, {}, set()
        self.votes = {"1": 1, "2": 1, "3": 1, "0": extra_votes}
        super().__init__(*NAMES)
        self.start(*NAMES)

    def _do(self, node, effect):
        if isinstance(effect, SaveInformed):
            self.informed[node] = effect
            return
        if isinstance(effect, SendPeer):
            for name in self.lacking.get(node, ()):
                effect.element.attrib.pop(name, None)
        if isinstance(effect, SaveWatchdogTimeouts) and node in self.hung_disks:
            return
        super()._do(node, effect)
        if isinstance(effect, SaveWatchdogTimeouts) and node not in self.lacking:
            self.apply(node, self.cores[node].withdrawal.handle_saved(effect))

    def start(self, *nodes):
        for node in nodes:
            core = self.cores[node] = Fencer(node, self.kept.get(node, {}), Process(f"{node}-{self.now}"), 5000)
            if node in self.informed:
                core.withdrawal.restore(self.informed[node])
            self.apply(node, core.configure(OPTIONS, self.now) + core.withdrawal.set_votes(self.votes))
        self.join(*nodes)

    def join(self, *nodes):
        self.alive += [node for node in nodes if node not in self.alive]
        for node in self.alive:
            self.apply(
                node, self.cores[node].members(self.alive, self.alive if node in nodes else nodes, [], self.at())
            )
        self.report_quorum()

    def report_quorum(self):
        for node in self.alive:
            self.apply(node, self.cores[node].set_membership(self.alive, quorate=len(self.alive) > 1))
        self.run(1)

    def lose(self, node):
        self.kill(node)
        self.report_quorum()

    def withdraw(self, survey=BUSY):
        """Return whether n3 may disarm its watchdog after it has asked its peers."""
        self.apply("n3", self.cores["n3"].withdrawal.withdraw(survey))
        self.run(1)
        return not self.cores["n3"].withdrawal.find_missing(survey)

    def may_begin(self, survey=BUSY):
        return not self.cores["n3"].withdrawal.find_obstacle(survey)

    def stop(self, node):
        core, survey = self.cores[node], replace(BUSY, staying=frozenset(self.alive) - {node})
        self.apply(node, core.handle_clean_stop(core.withdrawal.list_distrusted(survey)))
        self.run(1)
        self.lose(node)


@pytest.mark.parametrize(
    ("extra_votes", "hung", "may_disarm"),
    [(0, (), True), (0, ("n1",), True), (0, ("n1", "n2"), False), (1, ("n1",), False), (4, (), True)],
)
def test_proof_needs_the_disks_of_a_majority_or_of_all_nodes(extra_votes, hung, may_disarm):
    site = Site(extra_votes=extra_votes)
    site.hung_disks.update(hung)
    assert site.may_begin()
    assert site.withdraw() == may_disarm


def test_cluster_that_ignores_quorum_needs_every_node():
    site = Site()
    site.lose("n1")
    assert site.may_begin()
    assert not site.may_begin(replace(BUSY, ignores_quorum=True))


@pytest.mark.parametrize("survey", [StopSurvey(()), replace(BUSY, relies_on_reset=False)])
def test_isolated_node_stops_if_nothing_depends_on_its_reset(survey):
    site = Site()
    site.lose("n1")
    site.lose("n2")
    assert not site.may_begin()
    assert not site.may_begin(replace(BUSY, is_rolling=True))
    assert site.may_begin(survey)
    assert site.withdraw(survey)


@pytest.mark.parametrize("restarted", [(), ("n2",)])
def test_peer_that_kept_running_but_missed_the_stop_learns_of_it(restarted):
    site = Site()
    site.lose("n1")
    assert site.withdraw()
    site.lose("n3")
    site.start(*restarted)
    site.join("n1")
    assert waited(site)[1] == REFUSED


def test_fencing_fails_while_the_only_informed_node_has_no_fencer():
    site = Site()
    site.lose("n1")
    assert site.withdraw()
    site.lose("n3")
    site.lose("n2")
    site.start("n1")
    site.apply("n1", site.cores["n1"].set_membership(["n1", "n2"]))
    assert waited(site)[1] == REFUSED


def test_last_node_has_its_proof_until_a_peer_returns():
    site = Site()
    site.stop("n1")
    site.stop("n2")
    assert site.informed["n3"].is_proved
    site.start("n3")
    assert site.may_begin()
    site.start("n2")
    assert not site.informed["n3"].is_proved
    site.lose("n2")
    assert not site.may_begin()


def test_stop_that_leaves_a_majority_keeps_the_other_watchdogs_in_use():
    site = Site()
    site.stop("n1")
    site.lose("n3")
    site.start("n1")
    assert waited(site)[1] == FENCED


def test_release_without_acknowledgements_counts_once_it_has_received_the_withdrawal():
    site = Site(n1=[ACKNOWLEDGES], n2=[ACKNOWLEDGES])
    assert site.may_begin()
    site.apply("n3", site.cores["n3"].withdrawal.withdraw(BUSY))
    site.run(0.0015)
    assert site.cores["n3"].withdrawal.find_missing(BUSY)
    site.run(1)
    assert not site.cores["n3"].withdrawal.find_missing(BUSY)


def test_pacemaker_peer_prevents_the_stop_except_for_a_migration():
    site = Site(n1=[ACKNOWLEDGES, RESETS_IN])
    assert not site.may_begin()
    assert not site.withdraw()
    assert site.may_begin(replace(BUSY, is_rolling=True))
    assert site.withdraw(replace(BUSY, is_rolling=True))


def test_rolling_restart_needs_the_proof_from_hashell_peers():
    site, survey = Site(extra_votes=2), replace(BUSY, is_rolling=True)
    assert site.may_begin(survey)
    site.lose("n1")
    assert not site.may_begin(survey)
    assert not site.withdraw(survey)
    site.start("n1")
    assert site.withdraw(survey)


def test_host_shutdown_begins_without_the_proof_but_does_not_end():
    site, survey = Site(extra_votes=2), replace(BUSY, is_host_stopping=True)
    site.lose("n1")
    assert site.may_begin(survey)
    assert not site.withdraw(survey)
    site.start("n1")
    assert site.withdraw(survey)


def test_migration_needs_a_proof_for_the_partitions_without_pacemaker():
    site, survey = Site(extra_votes=2, n1=[ACKNOWLEDGES, RESETS_IN]), replace(BUSY, is_rolling=True)
    assert site.may_begin(survey)
    site.lose("n2")
    assert not site.may_begin(survey)


def test_migration_does_not_wait_for_pacemaker_peers_that_have_never_greeted():
    site = Site()
    site.alive = ["n3"]
    site.cores["n3"] = core = Fencer("n3", {}, Process("n3-again"), 5000)
    site.apply("n3", core.configure(OPTIONS, site.now) + core.withdrawal.set_votes(site.votes))
    site.apply("n3", core.members(NAMES, NAMES, [], site.at()) + core.set_membership(NAMES, quorate=True))
    assert not site.may_begin()
    assert site.may_begin(replace(BUSY, is_rolling=True))
    assert site.withdraw(replace(BUSY, is_rolling=True))
    assert "n3" not in site.informed or not site.informed["n3"].is_proved


def test_withdrawal_is_repeated_when_a_member_leaves_before_it_has_met_the_informed_peer():
    site = Site()
    site.stop("n1")
    site.stop("n2")
    site.start("n1")
    assert site.informed["n3"].is_proved  # by n2, so n3 feeds its watchdog even without quorum
    site.cores["n2"] = core = Fencer("n2", site.kept["n2"], Process("n2-again"), 5000)
    site.apply("n2", core.configure(OPTIONS, site.now))
    site.alive = ["n1", "n2"]  # n3 is still in the group, but nothing reaches it any more
    for node, joined in (("n1", ["n2"]), ("n2", NAMES)):
        site.apply(node, site.cores[node].members(NAMES, joined, [], site.at()))
    site.run(1)
    site.alive.append("n3")
    site.lose("n3")
    assert waited(site)[1] == REFUSED
