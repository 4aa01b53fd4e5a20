"""Real commands take effect on a simulated cluster, and a run fails if one of them loses data."""

from __future__ import annotations

import pytest

from hashell.grammar import record_merge
from hashell.operations import deletions
from hashell.operations.commit import Commit
from hashell.why import advice
from tests.simulation.judge import Violation
from tests.simulation.replays import finish_script, start_script
from tests.simulation.script import EXPORT_METHODS

PAIR = "set nodes=2 site=combined workload=tied_ip\n"
#: Only n1 has the latest writes, and it is lost.
OUTDATED = """set nodes=2 site=combined workload=database replication={}
operation move subject=database node=n1 wait=30
recover
fault broken_replication node=n2 wait=20
fault dead_host node=n1
serve
"""
LOAD = "operation load_export method={} through=n2\nserve"
EXPORTS = [("pgsql", each) for each in EXPORT_METHODS] + [("drbd", each) for each in ("replace", "restore", "cibadmin")]


def list_excused(scenario):
    return [line for line in scenario.cluster.log if 'WAIVER of "the services run"' in line]


@pytest.mark.parametrize("remedy", ["follow_advice subject=data", "revert"])
def test_a_command_starts_a_stopped_service_again(replay, remedy):
    stop = PAIR + "operation stop subject=store wait=15\n"
    assert list_excused(replay(f"{stop}serve"))
    assert not list_excused(replay(f"{stop}operation {remedy}\nserve"))


def test_a_restore_keeps_a_later_stop(replay):
    assert list_excused(
        replay(f"{PAIR}operation stop subject=store wait=15\noperation load_export method=restore\nserve")
    )


def test_a_deletion_that_ignores_the_stop_order_is_noticed(replay, monkeypatch):
    text = PAIR + "operation delete_running subject=store\nserve"
    assert len(list_excused(replay(text))) == 2
    monkeypatch.setattr(Commit, "_stop_deleted", lambda *_, **__: None)
    with pytest.raises(Violation, match="before data-ip"):
        replay(text)


@pytest.mark.parametrize("subject", ["store", "a"])
def test_a_deletion_right_after_a_refresh_stops_the_resource(replay, monkeypatch, subject):
    """The DC's scheduler hangs, so that the resource has no history when the user deletes it."""
    hang = "".join(f"fault frozen_daemon node={node} daemon=schedulerd seconds=3 wait=0\n" for node in ("n1", "n2"))
    text = (
        f"{PAIR}{hang}operation refresh subject={subject} wait=0.3\noperation delete_running subject={subject}\nserve"
    )
    replay(text)
    monkeypatch.setattr(deletions, "list_unprobed", lambda *_: [])
    with pytest.raises(Violation):
        replay(text)


@pytest.mark.parametrize(("agent", "method"), EXPORTS)
def test_an_export_keeps_the_data_records(agent, method):
    scenario = start_script(OUTDATED.format(agent))
    assert finish_script(scenario, LOAD.format(method)).cluster.judge.coverage["writes"]


@pytest.mark.parametrize(("agent", "method"), EXPORTS)
def test_an_export_that_overwrites_the_data_records_is_noticed(monkeypatch, agent, method):
    scenario = start_script(OUTDATED.format(agent))
    monkeypatch.setattr(record_merge, "may_differ", lambda *_: False)
    with pytest.raises(Violation, match=r"^seed 0: n2 is promoted without"):
        finish_script(scenario, LOAD.format(method))


def test_advice_that_deletes_the_drbd_ban_is_noticed(replay, monkeypatch):
    lines = (f"operation follow_advice subject=database remedy={number} through=n2 wait=2\n" for number in range(3))
    text = OUTDATED.format("drbd") + "".join(lines) + "serve"
    replay(text)
    advise = advice.Adviser.advise
    deletion = advice.Cause(kind="next", text="", remedy="configure delete drbd-fence-by-handler-r0-database")
    monkeypatch.setattr(advice.Adviser, "advise", lambda *both: advice.replace(advise(*both), causes=(deletion,)))
    with pytest.raises(Violation, match=r"^seed 0: n2 is promoted without"):
        replay(text)
