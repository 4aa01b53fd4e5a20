"""Only a failure reboots a guest: operations and the loss of the other node do not."""

from __future__ import annotations

import pytest

from tests.simulation.machine import Machine
from tests.simulation.operations import Operator
from tests.simulation.replays import finish_script, start_script
from tests.simulation.sites import GUEST

# The guest starts on n2. Its migration from there takes 2 s, and hands it over after 1 s.
SITE = "set nodes=2 site=combined workload=guest libvirt=yes"
BEGIN = "operation standby subject=n2\n"
DURING = "fault wait_for event=migrate_to seconds=20 wait=0.5\n"
HANDED_OVER = "fault wait_for event=handover seconds=20\n"
MIGRATED = "fault wait_for event=migrated seconds=20 wait=0.01\n"
END = "fault wait_for event=promote seconds=30\nserve\n"  # the site has no promotion, so this only waits
TO_N1 = ["migrate_to n2", "migrate_from n1", "stop n2"]
TO_N2 = ["migrate_to n1", "migrate_from n2", "stop n1"]


@pytest.fixture
def run(monkeypatch):
    """Return a function that replays steps after `BEGIN`, and returns the guest's actions up to the final rollback."""
    actions, run_agent, roll_back = [], Machine.run, Operator.roll_back

    def record(machine, job, done):
        if job.resource == GUEST and job.action != "monitor":
            actions.append(f"{job.action} {machine._node.name}")
        run_agent(machine, job, done)

    def end_recording(operator, node):
        actions.append("rollback")
        roll_back(operator, node)

    def run_steps(steps):
        scenario = start_script(SITE)
        monkeypatch.setattr(Machine, "run", record)
        monkeypatch.setattr(Operator, "roll_back", end_recording)
        finish_script(scenario, BEGIN + steps + END)
        return actions[actions.index("migrate_to n2") : (*actions, "rollback").index("rollback")]

    return run_steps


@pytest.mark.parametrize(
    ("operations", "expected"),
    [
        (["online subject=n2"], TO_N1),
        (["online subject=n2", "move subject=vm node=n2"], TO_N1 + TO_N2),
        (["online subject=n2", "standby subject=n1"], TO_N1 + TO_N2),
        (["online subject=n2", "restart_node node=n1"], TO_N1 + TO_N2),
        (["stop subject=vm"], ["migrate_to n2", "stop n2", "stop n1"]),
        (["apply subject=vm"], ["migrate_to n2", "stop n2", "stop n1", "start n1"]),
    ],
    ids=["online", "move back", "standby of the target", "shutdown of the target", "stop", "new parameter"],
)
def test_a_change_takes_effect_after_the_migration(run, operations, expected):
    assert run(DURING + "".join(f"operation {each} wait=0.3\n" for each in operations)) == expected


@pytest.mark.parametrize("moment", [DURING, MIGRATED, MIGRATED + END], ids=["during", "at its end", "afterwards"])
@pytest.mark.parametrize("node", ["node=n1", "node=n2", ""])
def test_a_refresh_does_not_restart_the_guest(run, moment, node):
    actions = run(f"{moment}operation refresh subject=vm {node}\n")
    assert "migrate_from n1" in actions and set(actions) <= set(TO_N1)


@pytest.mark.parametrize("node", ["n1", "n2"])
def test_a_controller_restart_lets_the_migration_finish(run, node):
    actions = run(f"{HANDED_OVER}fault killed_daemon node={node} daemon=crmd\n")
    assert "migrate_from n1" in actions and set(actions) <= set(TO_N1)


def test_a_migration_is_finished_once_its_guest_is_managed_again(run):
    assert run(f"{DURING}operation unmanage subject=vm wait=12\noperation manage subject=vm\n") == TO_N1


def test_the_paused_copy_is_stopped_after_the_loss_of_the_source(run):
    assert run(f"{DURING}fault dead_host node=n2\n") == ["migrate_to n2", "stop n1", "start n1"]


def test_the_paused_copy_of_an_unmanaged_guest_is_stopped_once_it_is_managed(run):
    steps = "operation unmanage subject=vm through=n1 wait=0.3\nfault dead_host node=n2 wait=10\n"
    assert run(f"{DURING}{steps}operation manage subject=vm\n") == ["migrate_to n2", "stop n1", "start n1"]


def test_a_guest_that_has_arrived_outlives_its_source(run):
    assert run(f"{MIGRATED}fault dead_host node=n2\n") == ["migrate_to n2", "migrate_from n1"]


def test_a_guest_that_has_not_left_outlives_its_target(run):
    assert run(f"{DURING}operation online subject=n2 wait=0.3\nfault dead_host node=n1\n") == ["migrate_to n2"]
