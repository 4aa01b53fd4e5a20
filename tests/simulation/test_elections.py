"""The core of ocf:hashell:postgresql keeps every acknowledged write, and restores its redundancy without a command.

The writer checks the first in every test, and `recover` the second.
"""

from __future__ import annotations

import pytest

from hashell.model.election import ORDER_PREFIX, RESTART, Position, Record, read_record
from hashell.ra.postgresql.interfaces import Facts, Mode
from hashell.ra.postgresql.state_machine import _is_in_lineage
from tests.simulation.cluster import Violation
from tests.simulation.database_run import Run
from tests.simulation.replicas.postgres import SimulatedServer, State
from tests.simulation.sites import REPLICATED
from tests.simulation.starts import shared_start

DEAD_DEVICE = "fault bad_fence_device failing=1 hanging=0 seconds=1000 wait=0"
LYING_DEVICE = "fault lying_fence_device wait=0"
ISOLATION = "fault isolation node=n1 seconds=1000 wait=0"
VOTER = "nodes=2 voters=1"
LONG_TOKEN = "nodes=4 fencing=two_levels"  #: the layout of `SlowRing`


class Database(Run):
    token = 1000  # A faster ring only costs CPU time.

    def server(self, name):
        return self.cluster.nodes[int(name[1:])].machine.replica

    def record(self, name="n2"):
        return read_record(self.read_cib(name), REPLICATED)

    def list_primaries(self):
        return [node.name for node in self.cluster.nodes.values() if node.machine.replica.is_writable]

    def wait_until(self, condition, seconds=40.0):
        deadline = self.cluster.now + seconds
        while not condition():
            if self.cluster.now > deadline:
                return False
            self.cluster.net.run(0.005)
        return True

    def wait_for_successor(self, seconds=40.0):
        return self.wait_until(lambda: {*self.list_primaries()} - {"n1"} and self.cluster.writer.is_served, seconds)

    def count(self, event):
        return self.cluster.judge.coverage[event]


class SlowRing(Database):
    token = 30_000


def start(layout="nodes=3"):
    """Return a database with full redundancy, whose primary is on n1."""
    return start_shared(layout)


@shared_start
def start_shared(layout):
    run = (SlowRing if layout == LONG_TOKEN else Database)(f"{layout} replication=postgresql")
    run.cluster.slow = 0.0
    run.cluster.judge.coverage.clear()
    return run


def write_alone(run):
    run.perform("fault broken_replication node=n1 wait=8")
    assert run.record() == run.record()._replace(standbys=frozenset(), copies=0) and run.cluster.writer.is_served


def diverge(run):
    """Lose n1 with writes that no standby has, and wait for its successor."""
    run.perform("fault broken_replication node=n1 wait=1", "fault dead_host node=n1 wait=0")
    assert run.wait_for_successor()


# -- the invariant -------------------------------------------------------------------------------------------


@pytest.mark.parametrize(("layout", "standbys", "copies"), [("nodes=3", 2, 1), (VOTER, 1, 1), ("nodes=5", 4, 2)])
def test_one_database_is_copied_to_all_nodes_and_survives_its_primary(layout, standbys, copies):
    run = start(layout)
    assert (len(run.record().standbys), run.record().copies) == (standbys, copies)
    run.perform("fault dead_host node=n1 wait=0")
    assert run.wait_for_successor()
    run.perform("recover")


def test_a_joining_standby_is_listed_before_it_counts_and_a_leaving_one_after():
    run = start()

    def is_counted_but_unlisted():
        return not run.server("n1").rule[0] <= run.record("n1").standbys

    run.perform("fault broken_replication node=n3 wait=0")
    assert not run.wait_until(is_counted_but_unlisted, 8.0) and run.record().standbys == {"n2"}
    run.server("n3").is_link_broken = False
    assert not run.wait_until(is_counted_but_unlisted, 8.0) and run.record().standbys == {"n2", "n3"}


def test_a_standby_stays_listed_while_it_has_the_only_copy_of_a_commit():
    run = start()
    run.perform("fault broken_replication node=n2 wait=2", "fault broken_replication node=n3 wait=0.5")
    run.perform("fault dead_host node=n3 wait=0", "fault dead_host node=n1 wait=0", "fault repaired_host node=n3")
    run.perform("serve")
    assert run.cluster.writer.is_served


def test_an_isolated_primary_does_not_begin_to_write_alone():
    run = start()
    run.perform(DEAD_DEVICE, ISOLATION)
    assert not run.wait_until(lambda: not run.server("n1").rule[1], 25.0)


def test_the_chosen_standby_fetches_what_another_has_confirmed():
    run = start()
    run.perform("operation ban subject=b node=n3 wait=2", "fault broken_replication node=n2 wait=2")
    run.perform("fault dead_host node=n1 wait=0")
    assert run.server("n2").offset < run.server("n3").offset
    run.server("n2").is_link_broken = False
    assert run.wait_for_primary("n2")


def test_one_of_two_listed_standbys_is_not_promoted_until_the_other_answers():
    run = start()
    run.perform("fault broken_replication node=n2 wait=2", "fault full_data_disk node=n3 wait=0.5")
    run.perform("fault dead_host node=n1 wait=30")
    assert not run.list_primaries()
    run.perform("serve")
    assert run.wait_until(lambda: run.cluster.writer.is_served, 2.0)  # the writer's next attempt


@pytest.mark.parametrize("fault", ["power_loss node=n2", "crashed_server node=n2", "killed_daemon node=n2 daemon=lrmd"])
@pytest.mark.parametrize("moment", ["ballot", "record", "promotion"])
def test_an_election_is_repeated_after_its_winner_has_failed(fault, moment):
    run = start()
    run.server("n2").is_link_broken = moment == "ballot"  # a candidate that has the last record needs no ballot
    run.perform("operation move subject=database node=n2 wait=0")
    has_come = {
        "ballot": lambda: run.record().ballot,
        "record": lambda: run.record().primary == "n2",
        "promotion": lambda: run.server("n2").is_writable,
    }
    assert run.wait_until(has_come[moment])
    run.server("n2").is_link_broken = False
    run.perform(f"fault {fault} wait=5", "serve")
    assert run.cluster.writer.is_served
    run.perform("recover")


@pytest.mark.parametrize("needs_ballot", [False, True])
def test_a_promotion_outwaits_a_long_stall_of_the_ring(needs_ballot):
    run = start(LONG_TOKEN)
    run.server("n2").is_link_broken = needs_ballot
    run.perform("operation move subject=database node=n2 wait=0")
    assert run.wait_until(lambda: run.record().ballot if needs_ballot else run.server("n2").primary)
    run.server("n2").is_link_broken = False
    run.perform("fault dead_host node=n4 wait=0")
    assert run.wait_for_successor(120.0) and not run.count("agent failures")
    run.perform("recover")


def test_the_standbys_keep_running_during_a_long_token_timeout():
    run = start(LONG_TOKEN)
    lives = [run.server(name)._life for name in ("n2", "n3", "n4")]
    run.perform("fault dead_host node=n1 wait=0")
    assert run.wait_for_successor(150.0)
    assert lives == [run.server(name)._life for name in ("n2", "n3", "n4")]


def test_a_new_clone_max_changes_the_copies_of_the_running_primary():
    run = start("nodes=5")
    run.cluster.judge.touch(*run.cluster.net.members)  # one of them loses its instance
    for instances, copies in ((4, 1), (5, 2)):
        pair = f'<nvpair id="clone-max" name="clone-max" value="{instances}"/>'
        run.cluster.configure(1, "resources", f'<meta_attributes id="database-meta">{pair}</meta_attributes>')
        assert run.wait_until(lambda copies=copies: run.record("n1").copies == copies == run.server("n1").rule[1])
    assert not run.count("promotions")


def test_a_standby_is_not_trusted_with_an_unknown_end_of_the_log(monkeypatch):
    """The first look after the promotion gets no answer, and the only remaining standby lags."""
    goals, promote = [], SimulatedServer.promote

    async def promote_silently(server, *arguments, **options):
        async def observe():
            del server.observe
            return Facts(Mode.SILENT)

        await promote(server, *arguments, **options)
        server.observe = observe
        goals.append(server._postgres.offset)

    run = start()
    monkeypatch.setattr(SimulatedServer, "promote", promote_silently)
    run.perform("fault dead_host node=n1 wait=0")
    assert run.wait_for_successor() and run.wait_until(lambda: len(run.record().standbys) == 1)
    assert run.server(run.record().primary).host.instance._list._goal >= goals[0]


@pytest.mark.parametrize("gaps", ["1,1,1", "60,1,1", "1,60,1"])
def test_after_a_power_loss_of_all_nodes_a_majority_elects_a_primary(gaps):
    run = start()
    run.perform(f"fault blackout gap={gaps} wait=3")
    assert run.wait_until(lambda: run.cluster.writer.is_served, 50.0)
    run.perform("recover")


def test_a_primary_that_has_just_been_demoted_is_promoted_again_at_the_first_attempt():
    run = start()
    run.perform("operation move subject=database node=n1 wait=1", "operation demote subject=database wait=0")
    assert run.wait_until(lambda: not run.list_primaries())
    run.perform("operation promote subject=database wait=0")
    assert run.wait_for_primary("n1") and not run.count("agent failures")


def test_a_switchover_needs_no_repair():
    run = start()
    run.perform("operation move subject=database node=n2 wait=0")
    assert run.wait_for_primary("n2", 5.0)
    assert run.wait_until(lambda: run.record().standbys == {"n1", "n3"}, 10.0)
    assert run.count("rewinds") == run.count("copies") == 0


# -- returning and rebuilding --------------------------------------------------------------------------------


@pytest.mark.parametrize("node", ["n1", "n2"])
def test_a_crashed_server_is_started_again_without_an_election(node):
    run = start()
    run.perform(f"fault crashed_server node={node} wait=3", "recover")
    assert run.list_primaries() == ["n1"] and not run.count("promotions")


@pytest.mark.parametrize("has_started", [True, False])
def test_an_ordered_restart_counts_as_a_crash_only_if_it_fails(has_started):
    run = start()
    node, server = run.cluster.nodes[1], run.server("n1")
    run.cluster.judge.touch(node.id)
    run.cluster.update_attribute(node, node, ORDER_PREFIX + REPLICATED, f"{RESTART} 1")
    assert run.wait_until(lambda: server.state is State.STARTING)
    run.cluster.net.run(3.0 if has_started else 0.0)
    run.perform("fault crashed_server node=n1 wait=10")
    assert run.cluster.writer.is_served and bool(run.count("promotions")) is not has_started


@pytest.mark.parametrize("node", ["n1", "n2"])
def test_a_full_disk_gets_no_node_fenced(node):
    run = start()
    run.perform(f"fault full_data_disk node={node} wait=30")
    assert run.cluster.writer.is_served and not run.cluster.judge.fencings.total()
    run.perform("recover")


def test_a_diverged_primary_is_rewound():
    run = start()
    diverge(run)
    run.perform("recover")
    assert (run.count("rewinds"), run.count("copies")) == (1, 0)


def test_an_interrupted_rewind_is_followed_by_a_copy():
    run = start()
    diverge(run)
    run.server("n1").is_link_broken = False
    run.perform("fault repaired_host node=n1 wait=0")
    assert run.wait_until(lambda: run.server("n1").phase)
    run.perform("fault power_loss node=n1 wait=1", "recover")
    assert (run.count("rewinds"), run.count("copies")) == (0, 1)


def test_a_first_copy_that_is_ahead_of_the_next_primary_is_rewound():
    run = start()
    run.perform("fault dead_host node=n3 wait=10")
    new = run.server("n3")
    new.replace_log([])
    new.lineage = ""
    run.perform("fault repaired_host node=n3 wait=0")
    assert run.wait_until(lambda: new.phase)
    run.perform("fault broken_replication node=n2 wait=0")
    assert run.wait_until(lambda: new.log)
    run.perform("fault dead_host node=n1 wait=0", "fault dead_host node=n3 wait=3", "fault repaired_host node=n3")
    assert new.offset > run.server("n2").offset
    run.server("n2").is_link_broken = False
    assert run.wait_for_successor()
    run.perform("recover")


def test_a_primary_whose_executor_ended_during_the_promotion_is_rewound():
    run = start()
    run.perform("operation move subject=database node=n2 wait=0")
    assert run.cluster.net.run_until(lambda: run.server("n2").is_writable, 30.0)
    run.perform("fault killed_daemon node=n2 daemon=lrmd wait=0", "fault broken_replication node=n2 wait=3")
    assert run.server("n2").lineage.startswith(run.record("n1").lineage)
    run.perform("fault dead_host node=n2 wait=0", "serve", "recover")


def test_what_a_forced_promotion_has_left_behind_waits_for_a_rebuild():
    run = start(VOTER)
    write_alone(run)
    run.perform("fault dead_host node=n1 wait=15", "operation force-promote subject=database node=n2 through=n2")
    assert run.wait_for_successor()
    kept = run.server("n1").data
    run.server("n1").is_link_broken = False
    run.perform("fault repaired_host node=n1 wait=25")
    assert run.server("n1").data == kept and run.server("n1").upstream is None
    run.perform("recover")


def test_a_standby_that_has_exceeded_its_slot_is_copied():
    run = start(VOTER)
    run.perform("fault broken_replication node=n2 wait=130", "recover")
    assert run.count("copies") == 1


# -- when fencing does not succeed ---------------------------------------------------------------------------


@pytest.mark.parametrize("layout", ["nodes=3", VOTER, "nodes=3 fencing=two_levels"])
@pytest.mark.parametrize("fault", [ISOLATION, "fault dead_host node=n1 wait=0"])
def test_the_database_fails_over_while_the_fence_device_is_dead(layout, fault):
    run = start(layout)
    run.perform(DEAD_DEVICE, fault)
    assert run.wait_for_successor()
    assert run.wait_until(lambda: {*run.cluster.holders("b")} - {"n1"}, 10.0)
    assert run.wait_until(lambda: "n1" not in run.list_primaries()) and not run.cluster.judge.fencings.total()
    run.perform("recover")


@pytest.mark.parametrize("device", [LYING_DEVICE, DEAD_DEVICE])
@pytest.mark.parametrize("moment", ["ballot", "record", "promotion"])
def test_a_primary_that_thaws_during_the_election_acknowledges_nothing(device, moment):
    run = start()
    node = run.cluster.nodes[1]
    run.perform(device, "fault frozen_node node=n1 seconds=0.1 wait=0")
    has_come = {
        "ballot": lambda: run.record().ballot,
        "record": lambda: run.record().primary != "n1",
        "promotion": lambda: len(run.list_primaries()) == 2,
    }
    assert run.wait_until(lambda: has_come[moment]() or node.freeze(0.01))
    run.cluster.net.run(10.0)
    run.perform("serve", "recover")


@pytest.mark.parametrize("device", [DEAD_DEVICE, LYING_DEVICE])
def test_nothing_succeeds_a_primary_that_was_writing_alone(device):
    run = start()
    write_alone(run)
    run.perform(device, ISOLATION)
    assert not run.wait_for_successor()
    run.perform("recover")


def test_a_primary_that_a_lying_device_has_left_running_acknowledges_nothing():
    run = start("nodes=3 no_quorum_policy=freeze")
    run.perform(LYING_DEVICE, ISOLATION)
    assert run.wait_for_successor() and len(run.list_primaries()) == 2
    run.cluster.net.run(20.0)
    run.perform("recover")


@pytest.mark.parametrize(
    "layout", ["nodes=2", "nodes=3 no_quorum_policy=freeze", f"nodes=3 tuned={REPLICATED} meta.fencing-lease=no"]
)
def test_with_two_votes_or_without_a_lease_the_promotion_waits_for_the_fencing(layout):
    run = start(layout)
    run.perform(DEAD_DEVICE, "fault dead_host node=n1 wait=0")
    assert not run.wait_for_successor()
    run.perform("serve")
    assert run.wait_for_successor()


# -- the checker notices a broken product --------------------------------------------------------------------


def test_an_election_by_too_few_standbys_is_noticed(monkeypatch):
    run = start()
    monkeypatch.setattr(Record, "is_decisive", lambda *_: True)
    run.perform("fault broken_replication node=n2 wait=2", "fault full_data_disk node=n3 wait=0.5")
    with pytest.raises(Violation, match="promoted without"):
        run.perform("fault dead_host node=n1 wait=30")


def test_a_second_primary_that_acknowledges_is_noticed():
    run = start("nodes=3 no_quorum_policy=freeze")
    run.perform(LYING_DEVICE, ISOLATION)
    assert run.wait_for_successor()
    run.server("n1").rule = frozenset(), 0
    with pytest.raises(Violation, match="beside the primary"):
        run.cluster.net.run(1.0)


def test_a_former_primary_that_is_never_repaired_is_noticed(monkeypatch):
    async def do_nothing(*_):
        pass

    run = start(VOTER)
    diverge(run)
    monkeypatch.setattr(SimulatedServer, "rewind", do_nothing)
    with pytest.raises(Violation, match="does not follow"):
        run.perform("recover")


def test_older_data_that_is_mounted_after_a_forced_promotion_is_not_rewound():
    record = Record("n2", timeline=5, lineage="new")
    facts = Facts(Mode.STANDBY, lineage="new/5")
    assert _is_in_lineage(facts, record, Position(5, 1))
    assert not _is_in_lineage(facts, record, Position(4, 1))
    assert not _is_in_lineage(facts._replace(lineage="old/2"), record, Position(5, 1))
