"""A node that was fenced, came back and is lost again is fenced again, whoever is the DC by then."""

from __future__ import annotations

import errno
from collections import Counter
from collections.abc import Callable

import pytest

from hashell.stack.crmd.membership.peers import PeerTable
from hashell.stack.effects import AskCib
from tests.simulation.perfect import PerfectWorld
from tests.stack.crmd.fencing.worlds import leader, world_of
from tests.stack.crmd.unmet_nodes import FENCE, fenced


def lose(world: PerfectWorld, *victims: int) -> None:
    """Crash the nodes, and wait until they are fenced and their resources run elsewhere."""
    for victim in victims:
        world.crash(victim)
    before = Counter(fenced(world))
    names = {world.name(victim) for victim in victims}
    world.run_until(lambda: names <= set(Counter(fenced(world)) - before) and world.settled(), 90)
    assert world.holders("a")


def test_each_controller_knows_that_a_fenced_node_is_back() -> None:
    world = world_of(3)
    follower = next(number for number in world.hosts if number != leader(world))
    for victim in (follower, leader(world), follower):
        lose(world, victim)
        world.start(victim)
        world.run_until(world.settled, 60)


def test_unrecorded_fencing_counts_only_until_the_node_returns() -> None:
    """Without a DC, each controller remembers the fencing in case it becomes DC, which may be days later."""
    world = world_of(5)
    first = leader(world)
    world.crash(first)
    for host in world.hosts.values():
        host.do(lambda core: core.fencing_notice(world.name(first), "off", "human", True, world.now))
    world.run_until(world.settled, 60)
    world.start(first)
    world.run_until(world.settled, 60)
    lose(world, first, leader(world))


def test_failed_attempts_of_an_earlier_loss_are_forgotten() -> None:
    """The node returned by itself. Giving up at the next first failure would keep its resources down."""
    world = world_of(3)
    asked: list[str] = []

    def refuse(by: int, target: str, action: str, done: Callable[[bool], None]) -> None:
        asked.append(target)
        world.at(0.01, lambda: done(False))

    world.fence = refuse  # type: ignore[method-assign]
    victim = next(number for number in world.hosts if number != leader(world))
    for attempts in (10, 20):
        world.crash(victim)
        world.run(60)
        assert len(asked) == attempts
        world.start(victim)
        world.run_until(world.settled, 60)


def test_a_node_that_was_lost_under_load_slows_no_later_dc_down() -> None:
    world = world_of(3)
    first = leader(world)
    for host in world.hosts.values():
        host.core.te.throttle.said(world.name(first), "4096", "4")
    lose(world, first)
    assert all(host.core.te.throttle.batch_limit(0, 2) == 0 for host in world.hosts.values())


def test_a_node_whose_name_is_learned_late_stays_a_member() -> None:
    peers = PeerTable()
    peers.set_members([(1, "n1"), (2, "node2")], 1)
    peers.set_online([(1, "n1"), (2, "node2")], 1, 1)
    peers.set_online([(1, "n1"), (2, "beta")], 2, 2)
    assert peers.active_names() == ["n1", "beta"] and peers.get("node2") is None


def test_late_fencing_notification_does_not_cover_a_later_loss() -> None:
    """The node returned before the notification, and there is no DC at that moment that would know."""
    world = world_of(5)
    first = leader(world)
    victim = next(number for number in world.hosts if number != first)
    world.crash(first)
    for host in world.hosts.values():
        host.do(lambda core: core.fencing_notice(world.name(victim), "reboot", "human", True, world.now))
    world.crash(victim)
    world.run(60)
    assert {world.name(first), world.name(victim)} <= set(fenced(world))


def test_late_fencing_result_does_not_cover_a_later_loss() -> None:
    """The node returned before the result and is then isolated, so its resources keep running."""
    world = world_of(3)
    answers: list[Callable[[bool], None]] = []
    world.fence = lambda by, target, action, done: answers.append(done)  # type: ignore[method-assign]
    victim = next(number for number in world.hosts if number != leader(world))
    world.crash(victim)
    world.run_until(lambda: bool(answers), 10)
    world.start(victim)
    world.run_until(world.settled, 60)
    world.hosts.pop(victim).alive = False
    world._views()
    world.run(5)
    answers[0](True)
    world.run(1)
    state = world.cib.find(f"status/node_state[@uname='{world.name(victim)}']")
    assert state is not None and state.get("expected") == "member"


@pytest.mark.parametrize(("rejections", "ring_seconds"), [(0, 0.02), (1, 0.02), (1, 1.2)])
@pytest.mark.parametrize("last_request", ["ping", "cib_query"], ids=["before the query", "after the query"])
def test_fencing_that_ends_while_the_dc_reads_the_status_is_not_repeated(
    last_request: str, rejections: int, ring_seconds: float
) -> None:
    """The node's return begins a join round, whose status query overtakes the record of the fencing."""
    world = world_of(3)
    answers: list[Callable[[bool], None]] = []
    world.fence = lambda by, target, action, done: answers.append(done)  # type: ignore[method-assign]
    (victim,) = world.holders("a")
    host, send, moments = world.freeze(victim), world.cib_request, [last_request]
    world.run_until(lambda: bool(answers), 20)
    rejected: list[AskCib] = []

    def request_cib(node_id: int, request: AskCib) -> None:
        # A record consists of an update and a deletion.
        is_record = request.op == "cib_modify" and request.element.get("crm-debug-origin") == "send_stonith_update"
        if len(rejected) % 2 or (is_record and len(rejected) < 2 * rejections):
            rejected.append(request)
            dc = world.hosts[node_id]
            world.at(0, lambda: dc.do(lambda core: core.cib_reply(request.call_id, -errno.ETIMEDOUT, None, world.now)))
            return
        # Writes go around the ring, whereas the local CIB manager answers a query at once.
        world.at(0 if request.op in ("ping", "cib_query") else ring_seconds, lambda: send(node_id, request))
        if request.op == "ping" and victim in world.hosts:
            world.at(0, lambda: world.crash(victim))
        elif victim in world.hosts:
            return
        if request.op in moments:
            moments.clear()
            world.at(0, lambda: answers[0](True))

    world.cib_request = request_cib  # type: ignore[method-assign]
    world.thaw(host)
    world.run(30)
    assert len(answers) == 1 and len(rejected) == 2 * rejections
    assert world.cib.xpath(f"//node_state[@id='{victim}']/@expected") == ["down"], "the scheduler would fence it again"
    assert world.settled() and world.holders("a")


def test_new_transitions_do_not_repeat_a_pending_fencing_request() -> None:
    """Each further request would reboot the node again, which may have just come up."""
    world = world_of(3)
    answers: list[Callable[[bool], None]] = []
    world.fence = lambda by, target, action, done: answers.append(done)  # type: ignore[method-assign]
    victim = next(number for number in world.hosts if number != leader(world))
    world.crash(victim)
    world.run_until(lambda: bool(answers), 10)
    for number in range(3):
        world.configure("crm_config", FENCE.replace('id="', f'id="again{number}-'))
        world.run(2)
    assert len(answers) == 1
    answers[0](True)
    world.run_until(world.settled, 60)
    assert world.holders("a")


@pytest.mark.parametrize("told_first", [False, True])
@pytest.mark.parametrize("frozen", [False, True])
def test_slow_fencing_counts_only_for_the_incarnation_that_it_targeted(frozen: bool, told_first: bool) -> None:
    """A frozen node that returns before its power is cut is still the intended target. A rebooted node is not."""
    world = world_of(3)
    answers: list[Callable[[bool], None]] = []
    world.fence = lambda by, target, action, done: answers.append(done)  # type: ignore[method-assign]
    victim = next(number for number in world.hosts if number != leader(world))
    host = world.freeze(victim)
    world.run_until(lambda: bool(answers), 10)
    world.run(1.3)
    if frozen:
        world.thaw(host)
    else:
        world.start(victim)
    world.run(13)
    assert world.settled()
    if told_first and frozen:
        answers[0](True)
        world.run(0.5)
    world.crash(victim)
    world.run(1)
    if not told_first or not frozen:
        answers[0](True)
    world.run(20)
    assert len(answers) == (1 if frozen else 2)
    answers[-1](True)
    recorded = f"status/node_state[@uname='{world.name(victim)}'][@expected='down']"
    world.run_until(lambda: world.settled() and world.cib.find(recorded) is not None, 60)
    assert world.holders("a")
