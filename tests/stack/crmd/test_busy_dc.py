"""A DC that is still stopping resources that failed over in its absence: only its own shutdown waits."""

from __future__ import annotations

from collections.abc import Callable

import pytest

from hashell.model.operation import Operation
from hashell.stack.crmd.state_tables import State
from tests.stack.crmd.failover.slow_fencing import SlowDevice


class BusyDc(SlowDevice):
    """n2 is back, takes 20 seconds for each stop, and is the DC as soon as n1 is gone. The disk runs on node `home`."""

    pace = 0.001  #: seconds that each message and each answer takes

    def __init__(self, home: int) -> None:
        super().__init__(5)
        place = f'<rsc_location id="l2" rsc="data" node="n{home}" score="9"/>'
        self.configure("constraints", f"<constraints>{place}</constraints>")
        self.run_until(lambda: self.settled() and self.holders("door") == [home], 60)
        self.freeze(2)
        self.tell(2)
        self.run_until(lambda: len(self.holders("web")) == 2, 2)
        (self.heir,) = set(self.holders("web")) - {2}
        self.run(1)
        complete = self.frozen._complete

        def slowly(op: Operation) -> None:
            self.at(20 if op.action == "stop" else 0, lambda: complete(op))

        self.frozen._complete = slowly  # type: ignore[method-assign]
        self.thaw()
        self.run(1)

    def latency(self) -> float:
        return self.pace

    def fence(self, by: int, target: str, action: str, done: Callable[[bool], None]) -> None:
        if target == "n1":
            self.at(1, lambda: done(True))

    def lose_the_dc(self) -> None:
        self.crash(1)
        self.tell(1)
        self.run(2)
        assert self.dc() == "n2" and self.heir != 1


def test_recovery_elsewhere_does_not_wait_for_the_dcs_stops() -> None:
    world = BusyDc(home=2)
    world.lose_the_dc()
    world.hosts[world.heir].resource_dies("web")
    world.run_until(lambda: world.heir in world.holders("web"), 2)
    assert 2 in world.holders("web")
    world.run(100)
    assert world.settled() and world.holders("web") == world.holders("ip") == [world.heir]
    assert world.holders("disk") == world.holders("door") == [2]
    assert world.operations("disk").count("disk_start_0") == 1


@pytest.mark.parametrize("early", [True, False])
def test_dc_finishes_its_stops_before_it_exits(early: bool) -> None:
    """The shutdown may be requested before or after the node becomes DC."""
    world = BusyDc(home=1)
    host = world.hosts[2]
    if early:
        host.do(lambda core: core.shutdown(world.now))
        world.run(0.1)
    world.lose_the_dc()
    if not early:
        host.do(lambda core: core.shutdown(world.now))
    asked, world.pace = len(world.questions), 0.5
    world.run_until(lambda: host.core.state is State.STO, 200)
    assert host.exit_code == 0 and not host.machine.active
    assert len(world.questions) - asked < 15, "it asks to leave again and again"
