"""The supervisor's rules, without processes."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from hashell.stack.effects import SetTimer
from hashell.stack.supervisor.state_machine import (
    COMPLETE,
    CONNECT_SECONDS,
    DAEMONS,
    QDEVICE,
    RESPAWN_LIMIT,
    STOPPED_EARLY,
    TICKLE,
    Phase,
    Spawn,
    Terminate,
)
from tests.stack.supervisor.core_node import Node

NAMES = [spec.name for spec in DAEMONS]


def test_all_daemons_start_in_order():
    node = Node()
    assert node.log == [f"+{name}" for name in NAMES]
    assert node.state == "running"


def test_daemons_stop_in_reverse_order_one_at_a_time():
    node = Node()
    node.log.clear()
    node.apply(node.core.stop())
    for name in reversed(NAMES):
        assert node.log == [f"term {name}"]
        assert node.state == ("shutting_down" if name == "crmd" else COMPLETE)
        node.exit(name, 0)
    assert node.log == ["finish 0"] and node.core.phase is Phase.STOPPED


def test_stop_is_complete_only_if_the_controller_exits_cleanly():
    """After any other stop, the watchdog stays armed."""
    node = Node()
    node.apply(node.core.stop())
    assert node.exit("crmd", -9) == node.exit("crmd", -9) == ["+crmd"]
    for name in reversed(NAMES):
        node.exit(name, -9 if name == "crmd" else 0)
        assert node.state == "shutting_down"
    assert node.core.phase is Phase.STOPPED


@pytest.mark.parametrize("died", [False, True])
def test_unconnected_controller_counts_as_a_clean_stop_only_if_it_was_the_first(died):
    node = Node()
    if died:
        node.exit("crmd", -9)
    node.apply(node.core.stop())
    node.run_timers(CONNECT_SECONDS)
    assert node.exit("crmd", STOPPED_EARLY) == (["+crmd"] if died else ["term schedulerd"])
    assert (node.state == COMPLETE) is not died


@pytest.mark.parametrize("deaths", [1, 3])
def test_stop_after_a_controller_crash_lets_a_new_controller_move_resources(deaths):
    node = Node()
    for _ in range(deaths):
        node.exit("crmd")
    node.log.clear()
    node.apply(node.core.stop())
    assert node.log == (["+crmd"] if deaths == 3 else []) and not node.timers.get("respawn crmd")
    assert node.run_timers(CONNECT_SECONDS) == ["term crmd"]
    assert node.exit("crmd", 0) == ["term schedulerd"] and node.state == COMPLETE


def test_controller_is_not_restarted_after_a_stop_timeout_or_fatal_exit():
    slow, fenced = Node(), Node()
    for node in (slow, fenced):
        node.apply(node.core.stop())
    assert slow.run_timers(2000.0) == ["kill crmd"]
    assert slow.exit("crmd", -9) == fenced.exit("crmd", 100) == ["term schedulerd"]


def test_a_stop_goes_on_without_a_controller_that_cannot_be_forked():
    node = Node()
    node.apply(node.core.stop())
    assert Spawn("crmd") in node.core.exited("crmd", -9, "", 0.0)
    assert Terminate("schedulerd") in node.core.not_spawned("crmd", "no memory")


@pytest.mark.parametrize("name", ["schedulerd", "attrd", "stonithd"])
def test_daemon_that_dies_while_the_controller_shuts_down_is_restarted(name):
    node = Node()
    node.apply(node.core.stop())
    node.log.clear()
    node.apply(node.core.exited(name, -9, "", node.now))
    assert node.log == [f"+{name}"]
    node.apply(node.core.exited("crmd", 0, "", node.now))
    assert node.log[-1] == "term schedulerd"


@pytest.mark.parametrize("is_controller_running", [True, False])
def test_daemon_that_keeps_dying_during_a_stop_is_restarted_while_the_controller_needs_it(is_controller_running):
    node = Node()
    node.apply(node.core.stop())
    assert [node.exit("schedulerd", -9) for _ in range(3)] == [["+schedulerd"], ["+schedulerd"], []]
    if not is_controller_running:
        node.exit("crmd", 0)
    assert node.run_timers(5.0) == ["+schedulerd"] * is_controller_running


def test_no_daemon_is_restarted_during_a_stop_once_membership_is_gone():
    node = Node()
    node.apply(node.core.stop())
    node.exit("membership", -9)
    assert node.exit("attrd", 102) == []


def test_daemon_that_does_not_stop_is_killed():
    node = Node()
    node.apply(node.core.stop())
    node.exit("crmd", 0)
    assert node.run_timers(59.0) == []
    assert node.run_timers(2.0) == ["kill schedulerd"]
    assert node.exit("schedulerd", -9) == ["term attrd"]


def test_dead_daemon_is_restarted_at_once_and_then_with_backoff():
    node = Node()
    assert node.exit("attrd", -11) == ["+attrd"]
    assert node.exit("attrd", 0) == ["+attrd"]
    waits = []
    for _ in range(6):
        assert node.exit("attrd") == []
        waits.append(node.timers["respawn attrd"] - node.now)
        node.run_timers(waits[-1])
        assert "attrd" in node.running()
    assert waits == [1.0, 2.0, 4.0, 8.0, 10.0, 10.0]
    node.now += 30.0
    assert node.exit("attrd") == ["+attrd"]


def test_daemon_that_exceeds_the_respawn_limit_stops_the_node():
    node = Node()
    for _ in range(RESPAWN_LIMIT):
        node.exit("cib")
        node.run_timers(10.0)
    assert node.exit("cib") == ["term crmd"]
    assert node.core.exit_code == 100


def test_fatal_or_explained_exit_stops_the_node_with_its_code():
    for code, words in ((100, ""), (78, "corosync.conf:3: error"), (6, "not configured")):
        node = Node()
        assert node.exit("membership", code, words)[:1] == ["term crmd"]
        for name in reversed(NAMES[1:]):
            node.exit(name, 0)
        assert node.log == [f"finish {code}"]


def test_exit_code_101_causes_a_panic():
    assert Node().exit("crmd", 101) == ["panic"]


def test_stopping_node_still_panics():
    node = Node()
    node.core.stop()
    assert node.exit("crmd", 101)[0] == "panic"


def test_losing_membership_restarts_the_ring_daemons_and_spares_the_executor():
    node = Node()
    before = {name: node.core.children[name].pid for name in NAMES}
    assert node.exit("membership", -11) == []
    assert node.exit("crmd", 102) == []
    assert node.exit("attrd", 102) == []
    assert node.run_timers(1.5) == ["kill cib", "kill stonithd"]
    assert node.exit("stonithd", -9) == []
    assert node.exit("cib", -9) == ["+membership", "+cib", "+stonithd", "+attrd", "+crmd"]
    for name in ("lrmd", "schedulerd", "pacemakerd"):
        assert node.core.children[name].pid == before[name]


def test_ring_daemon_restarted_before_membership_died_is_killed_with_the_others():
    node = Node()
    assert node.exit("cib", 102) == ["+cib"]
    assert node.exit("membership", -9) == []
    assert set(node.run_timers(1.5)) == {"kill cib", "kill stonithd", "kill attrd", "kill crmd"}


def test_membership_that_keeps_dying_waits_longer():
    node = Node()
    for _ in range(3):
        node.exit("membership", 1)
        for name in ("cib", "stonithd", "attrd", "crmd"):
            node.exit(name, 102)
    assert "membership" not in node.running()
    assert node.run_timers(1.0)[0] == "+membership" and len(node.running()) == len(NAMES)


def test_stop_during_a_membership_restart_completes():
    node = Node()
    node.exit("membership", -11)
    node.log.clear()
    node.apply(node.core.stop())
    assert node.log == ["term crmd"]
    for name in reversed(NAMES[1:]):
        node.exit(name, 0)
    assert node.log == ["finish 0"]


def test_stop_cancels_a_waiting_start():
    node = Node()
    for _ in range(3):
        node.exit("membership")
        for name in ("crmd", "attrd", "stonithd", "cib"):
            node.exit(name, 102)
    node.log.clear()
    node.apply(node.core.stop())
    assert node.log == ["term schedulerd"] and not node.timers.get("respawn crmd")


def test_stop_restarts_a_daemon_that_the_controller_needs_for_shutdown():
    node = Node()
    for _ in range(3):
        node.exit("attrd")
    node.log.clear()
    node.apply(node.core.stop())
    assert node.log == ["+attrd", "term crmd"]


def test_stop_now_kills_everything():
    node = Node()
    node.log.clear()
    node.apply(node.core.stop_now())
    assert node.log == ["term crmd"] + [f"kill {name}" for name in NAMES]


def test_unresponsive_daemon_is_killed_and_started_again():
    node = Node()
    node.log.clear()
    node.apply(node.core.unresponsive("cib"))
    assert node.log == ["kill cib"]
    assert node.exit("cib", -9) == ["+cib"]
    assert node.core.unresponsive("nonsense") == []


EVENT = st.one_of(
    st.tuples(st.just("exit"), st.integers(0, 7), st.sampled_from([0, 1, 102, -9, -11])),
    st.tuples(st.just("wait"), st.sampled_from([0.5, 3.0, 40.0]), st.none()),
    st.tuples(st.just("stop"), st.none(), st.none()),
)


@given(st.lists(EVENT, max_size=60), st.booleans())
def test_any_history_ends_with_everything_stopped(history, finally_stop):
    node = Node()
    for kind, first, second in history:
        if kind == "exit":
            running = node.running()
            if running:
                node.exit(running[first % len(running)], second)
        elif kind == "wait":
            node.run_timers(first)
        else:
            node.apply(node.core.stop())
        node.core.check_invariants()
    if finally_stop:
        node.apply(node.core.stop())
        for name in reversed(NAMES):
            if name in node.running():
                node.exit(name, 0)
        assert node.core.phase is Phase.STOPPED
    else:
        for _ in range(50):
            if node.core.phase is Phase.STOPPING or node.core.phase is Phase.STOPPED:
                return
            if node.core.ring_lost:
                for name in ("crmd", "attrd", "stonithd", "cib"):
                    if node.core.children[name].pid and node.core.ring_lost:
                        node.exit(name, 102)
            node.run_timers(15.0)
        assert node.running() == NAMES


def test_quorum_device_that_exits_cleanly_is_not_restarted() -> None:
    node = Node(DAEMONS[0], QDEVICE, *DAEMONS[1:])
    assert node.exit(QDEVICE.name, 1) == [f"+{QDEVICE.name}"]
    assert node.exit(QDEVICE.name, 0) == [] and node.core.phase is Phase.RUNNING
    node.run_timers(60)
    assert not node.core.children[QDEVICE.name].pid


@pytest.mark.parametrize(("code", "words"), [(1, ""), (1, "no such module"), (100, ""), (-9, "")])
def test_optional_daemon_that_keeps_exiting_never_stops_the_node(code: int, words: str) -> None:
    node = Node(*DAEMONS[:-1], TICKLE, DAEMONS[-1])
    for _ in range(2 * RESPAWN_LIMIT):
        assert node.exit(TICKLE.name, code, words) + node.run_timers(10) == [f"+{TICKLE.name}"]
    assert node.core.phase is Phase.RUNNING


def test_failed_fork_is_retried_indefinitely():
    node = Node()
    node.core.children["crmd"].pid = 0
    for _ in range(2 * RESPAWN_LIMIT):
        effects = node.core.not_spawned("crmd", "no process to spare")
        node.core.check_invariants()
        assert effects[-1] == SetTimer("respawn crmd", 1.0)
        assert node.core.timer("respawn crmd", node.now) == [Spawn("crmd")]
    assert node.core.phase is Phase.RUNNING


def test_state_is_repaired_after_a_partly_handled_event():
    node = Node()

    def mend(*gone: str) -> None:
        pids = {name: child.pid or 7 for name, child in node.core.children.items() if name not in gone}
        node.log.clear()
        node.apply(node.core.reconcile(pids))
        node.core.check_invariants()

    mend("crmd")  # its end was never told
    assert node.run_timers(5) == ["+crmd"]
    node.core.children["attrd"].pid = 0  # its start was never told
    mend()
    assert not node.run_timers(5) and node.core.children["attrd"].pid == 7
    on_ring = ("membership", "cib", "stonithd", "attrd", "crmd")
    node.core.exited("membership", 1, "", node.now)  # nobody carries out what it wants
    mend("membership")
    assert node.run_timers(5) == ["kill cib", "kill stonithd", "kill attrd", "kill crmd"]
    mend(*on_ring)
    assert [*node.log, *node.run_timers(5)] == [f"+{name}" for name in on_ring]
    node.core.stop()
    mend("crmd")
    assert node.log == ["term schedulerd"]


def test_stop_timeout_allows_for_a_tolerated_pause():
    node = Node(*DAEMONS[:1])
    node.core.tolerated_pause = 66.0
    node.apply(node.core.stop())
    assert node.run_timers(66.0) == []
    assert node.run_timers(DAEMONS[0].stop_seconds + 1) == ["kill membership"]
