"""The options and steps of fencing by watchdog."""

from __future__ import annotations

from hashell.stack.stonithd.configuration import FencingConfiguration
from hashell.stack.wire.stonithd.messages import CallOption
from tests.stack.stonithd.bus import Bus, status

NAMES = ("n1", "n2", "n3")
OPTIONS = FencingConfiguration(
    waiting_ms=10_000, have_watchdog=True, nodeids={name: str(number) for number, name in enumerate(NAMES, 1)}
)


def waited(bus: Bus, target: str = "n3") -> tuple[float, tuple[str | None, str | None]]:
    """Fence the target from n1, and return the elapsed seconds and the result."""
    client, began = bus.client("n1"), bus.now
    bus.fence(client, target, "reboot")
    bus.run()
    return round(bus.now - began, 1), status(bus.result(client))


REFUSED = ("10", "1")


def stop(bus: Bus, node: str, *left_running: str) -> None:
    """Stop a node cleanly, while the given nodes run resources that a stop leaves alone."""
    bus.apply(node, bus.cores[node].handle_clean_stop(left_running))
    bus.run(0.1)
    bus.kill(node)


def confirm(bus: Bus, node: str) -> None:
    client = bus.client("n1")
    bus.fence(client, node, options=int(CallOption.MANUAL_ACK))
    bus.run()
    assert status(bus.result(client)) == ("0", "0")
