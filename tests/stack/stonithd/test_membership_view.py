"""The fencers' notifications name the boot that a fencing has ended."""

from __future__ import annotations

import pytest

from hashell.stack.boots import FencingTiming
from hashell.stack.stonithd.reboot_detection import Process
from hashell.stack.stonithd.state_machine import Fencer
from tests.stack.stonithd.bus import GOOD, Bus


def restart_target(bus: Bus, process: Process) -> None:
    bus.kill("n3")
    bus.cores["n3"] = Fencer("n3", process=process)
    bus.alive.append("n3")
    for name in bus.alive:
        bus.apply(name, bus.cores[name].members(bus.alive, bus.alive if name == "n3" else ["n3"], [], bus.at()))
    bus.run(1)


@pytest.mark.parametrize(
    ("before", "after", "is_unfenced", "counts"),
    [("A", "A", False, True), ("A", "B", False, False), ("A", "A", True, False), ("", "", False, False)],
    ids=["same boot", "new boot", "unfenced", "older release"],
)
def test_restarted_target_and_its_peers_agree(before: str, after: str, is_unfenced: bool, counts: bool) -> None:
    bus = Bus("n1", "n2", "n3")
    restart_target(bus, Process("first", boot=before))
    bus.device("n1", "F")
    bus.behaviour = lambda node, options: (10, GOOD)
    bus.fence(bus.client("n1"), "n3", "off")
    bus.run(1)
    restart_target(bus, Process("second", boot=after))
    clients = bus.client("n2"), bus.client("n3")
    if is_unfenced:
        bus.fence(bus.client("n1", "other"), "n3", "on")
    bus.run()
    peer, target = (
        FencingTiming.of(notification, 1)
        for client in clients
        for event in bus.events[client]
        for notification in event.iterfind(".//st_notify_fence[@st_device_action='off']")
    )
    assert (peer.new_boot_since is None, peer.boot == "A", target.is_for_this_boot) == (counts,) * 3
