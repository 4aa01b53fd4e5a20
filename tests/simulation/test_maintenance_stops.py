"""Stops in maintenance mode under watchdog fencing: no planned stop resets a host, and no resource starts twice.

The assertions read the machines, not the fencers' records.
"""

from __future__ import annotations

from dataclasses import replace
from itertools import permutations

import pytest

from hashell.stack.supervisor import state_machine
from tests.simulation.combined_scenario import CombinedScenario
from tests.simulation.daemons import fencer
from tests.simulation.script import COMBINED, Settings, Step
from tests.simulation.starts import shared_start


class Site:
    """A cluster in maintenance mode. `home` runs the resource `a`, and `peers` are the other nodes."""

    def __init__(self, nodes=3, voters=0):
        settings = Settings(nodes, voters, site=COMBINED, token=300, fencing="watchdog")
        self.scenario = CombinedScenario(settings)
        self.scenario.begin()
        self.cluster, self.net = self.scenario.cluster, self.scenario.net
        self.resource = self.scenario.site.single[0]
        self.net.run(5)
        (self.home,) = self.list_holders()
        self.peers = [node for node in self.cluster.nodes.values() if node is not self.home]
        self.cluster.judge.touch(*self.cluster.nodes)

    def list_holders(self):
        return [node for node in self.cluster.nodes.values() if self.resource in node.machine.active]

    def operate(self, name, through, **arguments):
        arguments |= {"through": through.name, "wait": 3.0}
        self.scenario.perform(Step("operation", name, {key: [value] for key, value in arguments.items()}))

    def begin_maintenance(self):
        self.operate("maintenance-on", self.home, subject="cluster")

    def end_maintenance(self, through):
        self.operate("maintenance-off", through, subject="cluster")
        self.net.run(60)

    def stop(self, node, seconds=20):
        self.cluster.judge.allow_shutdown(node)
        node.stop()
        self.net.run(seconds)

    def list_resets(self):
        return [line for line in self.cluster.log if "the watchdog resets" in line or "panic of" in line]

    def assert_left_alone(self):
        assert not self.home.up
        assert not self.list_resets()
        assert self.list_holders() == [self.home]


@shared_start
def start_in_maintenance(nodes=3, voters=0):
    site = Site(nodes, voters)
    site.begin_maintenance()
    return site


def test_node_that_stops_while_it_is_cut_off_is_reset():
    site = start_in_maintenance()
    site.net.partition((site.home.id,), tuple(node.id for node in site.peers))
    site.stop(site.home)
    site.end_maintenance(site.peers[0])
    assert site.list_resets()
    assert len(site.list_holders()) == 1


def test_node_that_is_cut_off_as_its_controller_exits_is_reset():
    site = start_in_maintenance()
    site.stop(site.home, 0)
    assert site.net.run_until(lambda: "crmd" not in site.home.processes, 10)
    site.net.partition((site.home.id,), tuple(node.id for node in site.peers))
    site.net.run(20)
    site.end_maintenance(site.peers[0])
    assert site.list_resets()
    assert len(site.list_holders()) == 1


def test_fencer_that_dies_during_the_stop_is_restarted_to_notify_the_peers():
    site = start_in_maintenance()
    site.stop(site.home, 0)
    assert site.net.run_until(lambda: "crmd" not in site.home.processes, 10)
    site.home.kill("stonithd")
    site.net.run(20)
    site.end_maintenance(site.peers[0])
    site.assert_left_alone()


@pytest.mark.parametrize("pause", [0, 20])
@pytest.mark.parametrize("order", list(permutations(range(3)))[::2])
def test_whole_cluster_stops_without_a_reset_and_waits_for_the_holder(order, pause):
    site = start_in_maintenance()
    nodes = [site.home, *site.peers]
    for index in order:
        site.stop(nodes[index], pause)
    site.net.run(30)
    assert not site.cluster.up()
    for node in site.peers:
        node.boot()
    site.net.run(30)
    site.end_maintenance(site.peers[0])
    site.assert_left_alone()


def test_peer_that_was_down_learns_of_the_stop_from_one_that_has_rebooted():
    site = start_in_maintenance()
    absent, witness = site.peers
    absent.power_off()
    site.net.run(10)
    site.stop(site.home, 0)
    assert site.net.run_until(lambda: not site.home.up, 60)
    witness.power_off()
    absent.boot()
    site.net.run(3)
    witness.boot()
    site.net.run(30)
    site.end_maintenance(absent)
    site.assert_left_alone()


def test_stop_waits_until_a_peer_has_the_withdrawal_on_disk():
    site = start_in_maintenance()
    for node in site.peers:
        node.machine.disk.blocked = []
    site.stop(site.home, 30)
    assert site.home.up
    site.peers[0].machine.disk.resume()
    site.net.run(20)
    site.assert_left_alone()


@pytest.mark.parametrize("is_noticed", [False, True])
def test_stop_waits_for_a_crashed_peer_that_could_form_a_quorum_with_the_voter(is_noticed):
    site = start_in_maintenance(nodes=2, voters=1)
    (peer,) = site.peers
    peer.power_off()
    site.net.run(10 * is_noticed)
    site.stop(site.home, 30)
    assert site.home.up
    assert ("crmd" in site.home.processes) == is_noticed
    peer.boot()
    site.net.run(40)
    site.end_maintenance(peer)
    site.assert_left_alone()


def test_host_that_is_slow_to_shut_down_does_not_count_as_reset_for_a_peer_that_boots(monkeypatch):
    survey = fencer.survey_stop
    monkeypatch.setattr(
        fencer, "survey_stop", lambda *args, **more: replace(survey(*args, **more), is_host_stopping=True)
    )
    site = start_in_maintenance(nodes=2, voters=1)
    (peer,) = site.peers
    peer.power_off()
    site.net.run(10)
    site.stop(site.home, 30)
    peer.boot()
    site.net.run(40)
    site.end_maintenance(peer)
    site.assert_left_alone()


def test_shutdown_attribute_alone_is_no_clean_stop_for_a_peer_that_boots(monkeypatch):
    monkeypatch.setattr(state_machine, "_CHECKING", (*state_machine._CHECKING, "attrd"))  # as if it exits slowly
    site = start_in_maintenance(nodes=2, voters=1)
    (peer,) = site.peers
    peer.power_off()
    site.stop(site.home, 10)
    peer.boot()
    site.net.run(25)
    site.end_maintenance(peer)
    site.assert_left_alone()


def reboot_with_slow_controller(site, peer):
    peer.power_off()
    site.net.run(10)
    peer.boot()
    assert site.net.run_until(lambda: "crmd" in peer.processes, 10)
    peer.processes["crmd"].freeze(12)
    site.net.run(3)


def test_peer_that_has_not_joined_yet_does_not_take_the_stopped_node_for_idle():
    site = start_in_maintenance(nodes=2, voters=1)
    (peer,) = site.peers
    reboot_with_slow_controller(site, peer)
    site.stop(site.home, 25)
    site.end_maintenance(peer)
    site.assert_left_alone()


def test_dc_does_not_record_the_stop_in_a_cib_without_history():
    site = start_in_maintenance()
    peer, dc = sorted(site.peers, key=lambda node: node.processes["crmd"].core.ctx.is_dc)
    assert dc.processes["crmd"].core.ctx.is_dc
    reboot_with_slow_controller(site, peer)
    site.stop(site.home, 3)
    down = f"status/node_state[@id='{site.home.id}'][@expected='down']"
    assert dc.processes["cib"].core.document.xpath(f"{down}[lrm]")
    assert not peer.processes["cib"].core.document.xpath(f"{down}[not(lrm)]")


def restart_after_maintenance(site, nodes):
    for node in site.cluster.nodes.values():
        site.stop(node, 10)
    for node in nodes:
        node.boot()
    site.net.run(30)
    site.end_maintenance(site.home)


def test_failover_works_once_every_node_has_returned_from_a_maintenance():
    site = start_in_maintenance()
    absent, witness = site.peers
    restart_after_maintenance(site, [site.home, witness])
    absent.boot()
    site.net.run(20)
    assert not any(node.unmet for node in site.cluster.nodes.values())
    (holder,) = site.list_holders()
    holder.power_off()
    site.net.run(40)
    assert site.list_holders()


def test_operator_recovers_a_lost_node_that_a_peer_has_not_met_since_its_maintenance_stop():
    site = start_in_maintenance()
    absent, witness = site.peers
    site.stop(site.home)
    absent.power_off()
    site.home.boot()
    site.net.run(30)
    site.end_maintenance(site.home)
    site.home.power_off()
    absent.boot()
    site.net.run(60)
    assert witness.up
    assert not site.list_holders()
    site.scenario._recover_disarmed()
    site.net.run(30)
    assert site.list_holders()


def test_end_of_the_maintenance_lets_a_waiting_stop_continue():
    site = Site(nodes=2, voters=1)
    site.stop(site.peers[0])
    site.begin_maintenance()
    site.stop(site.home)
    assert site.home.up
    site.end_maintenance(site.home)
    assert not site.home.up
    assert not site.list_holders()
    assert not site.list_resets()
